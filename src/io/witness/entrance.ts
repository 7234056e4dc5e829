/**
 * The witness's listener. A connection is accepted only once the TLS handshake has shown that the client has a
 * pair's key. Until then it has a short timeout, and may be closed to make space for newer ones. Servers also use
 * the port as their gateway, so it is normal for a connection to close without sending anything.
 */
import { constants } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { RareWarnings } from '../../base/index.ts';
import { endsOf, identityOf, KEYED_CIPHER, keyOf } from '../tls-port/index.ts';
import { sharedKeyOf, WitnessFault, witnessFaults, witnessText } from '../witness-client/index.ts';
import { PAIRS_MAX, whyOf, type PairEntry } from './directory.ts';

/** After a restart, both servers of every pair connect at the same time. */
export const GREETING_MAX = 2 * PAIRS_MAX;
const HANDSHAKE_MS = 5_000;
/** Detects connections from machines that have lost power. */
const KEEPALIVE_MS = 30_000;

export class Entrance {
  readonly #server: Server;
  readonly #warnings: RareWarnings;
  /** The pairs, by the PSK identity that a client sends to select their key. */
  #entries = new Map<string, PairEntry>();
  /** The pair that each client has named; null if it is unknown. */
  readonly #named = new WeakMap<TLSSocket, Readonly<{ entry: PairEntry | null; from: string }>>();
  /** Connections with a handshake in progress, by address and then by their endpoints, oldest first. */
  readonly #greeting = new Map<string, Map<string, Socket>>();
  #greetings = 0;

  constructor(warnings: RareWarnings, entered: (socket: TLSSocket, entry: PairEntry) => void) {
    this.#warnings = warnings;
    this.#server = createServer({
      minVersion: 'TLSv1.3',
      ciphers: KEYED_CIPHER,
      // A resumed session would not prove that the client has the key.
      secureOptions: constants.SSL_OP_NO_TICKET,
      handshakeTimeout: HANDSHAKE_MS,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEPALIVE_MS,
      pskCallback: (socket, identity) => {
        const entry = this.#entries.get(identity) ?? null;
        this.#named.set(socket, { entry, from: socket.remoteAddress ?? 'an unknown address' });
        return entry === null ? null : keyOf(sharedKeyOf(entry.name, entry.key));
      },
    });
    this.#server.prependListener('connection', (socket: Socket) => this.#arrived(socket));
    this.#server.on('tlsClientError', (error, socket) => this.#refused(socket, error));
    this.#server.on('secureConnection', (socket) => {
      const entry = this.#named.get(socket)?.entry ?? null;
      this.#greeted(socket.remoteAddress ?? '', endsOf(socket));
      socket.on('error', () => undefined);
      if (entry === null) socket.destroy();
      else entered(socket, entry);
    });
  }

  admit(entries: readonly PairEntry[]): void {
    this.#entries = new Map(entries.map((entry) => [identityOf(sharedKeyOf(entry.name, entry.key)), entry]));
  }

  /** Returns the port. */
  async listen(host: string, port: number): Promise<number> {
    try {
      await once(this.#server.listen({ host, port, backlog: GREETING_MAX }), 'listening');
    } catch (error) {
      const code = 'LS_WITNESS_PORT';
      throw new WitnessFault(
        code,
        witnessFaults[code](host === '' ? `port ${port}` : witnessText({ host, port }), whyOf(error)),
      );
    }
    // A connection that can't be accepted, for example because too many files are open, must not stop the witness.
    this.#server.on('error', () => undefined);
    return (this.#server.address() as AddressInfo).port; // it listens on TCP
  }

  close(): void {
    this.#server.close();
    for (const sockets of this.#greeting.values()) for (const socket of sockets.values()) socket.destroy();
  }

  #arrived(socket: Socket): void {
    const [from, ends] = [socket.remoteAddress, endsOf(socket)];
    // Without an address, the connection is already gone.
    if (from === undefined) return;
    this.#greeted(from, ends);
    this.#greeting.set(from, (this.#greeting.get(from) ?? new Map<string, Socket>()).set(ends, socket));
    this.#greetings += 1;
    socket.once('close', () => {
      if (this.#greeting.get(from)?.get(ends) === socket) this.#greeted(from, ends);
    });
    if (this.#greetings > GREETING_MAX) this.#makeWay();
  }

  /** Closes the oldest connection of the address that has the most. */
  #makeWay(): void {
    const [from, sockets] = [...this.#greeting].reduce((a, b) => (b[1].size > a[1].size ? b : a));
    const [oldest] = sockets;
    if (oldest === undefined) return;
    this.#greeted(from, oldest[0]);
    oldest[1].destroy();
    this.#warnings.warn('LS_WITNESS_CROWDED', witnessFaults.LS_WITNESS_CROWDED(from));
  }

  #greeted(from: string, ends: string): void {
    const sockets = this.#greeting.get(from);
    if (sockets?.delete(ends) !== true) return;
    this.#greetings -= 1;
    if (sockets.size === 0) this.#greeting.delete(from);
  }

  #refused(socket: TLSSocket, error: Error): void {
    const named = this.#named.get(socket);
    // After an error of TLS itself, the connection ends once the client has been told the reason.
    if (!whyOf(error).startsWith('ERR_SSL_')) return void socket.destroy();
    if (named === undefined) return;
    const { entry, from } = named;
    if (entry === null)
      this.#warnings.warn('LS_WITNESS_UNKNOWN_PAIR', witnessFaults.LS_WITNESS_UNKNOWN_PAIR(from));
    else this.#warnings.warn('LS_WITNESS_WRONG_KEY', witnessFaults.LS_WITNESS_WRONG_KEY(from, entry.name));
  }
}
