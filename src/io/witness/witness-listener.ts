/**
 * The witness's listener. A connection is accepted only once the TLS handshake has shown that the client has a
 * pair's key. Until then it has a short timeout, and may be closed to make space for newer ones. Servers also use
 * the port as their gateway, so it is normal for a connection to close without sending anything.
 */
import { constants } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { ThrottledWarnings } from '../../base/index.ts';
import {
  connectionKey,
  pskIdentity,
  KEYED_CIPHER,
  derivePsk,
  chosenSecret,
  keyNameIn,
} from '../tls-port/index.ts';
import { sharedKeyOf, WitnessError, witnessErrors, witnessText } from '../witness-client/index.ts';
import { PAIRS_MAX, describeFsError, type PairEntry } from './directory.ts';

/** After a restart, both servers of every pair connect at the same time. */
export const HANDSHAKES_MAX = 2 * PAIRS_MAX;
const HANDSHAKE_MS = 5_000;
/** Detects connections from machines that have lost power. */
const KEEPALIVE_MS = 30_000;

export class WitnessListener {
  readonly #server: Server;
  readonly #warnings: ThrottledWarnings;
  /** The pairs, by the PSK identity that a client sends to select their key. */
  #entries = new Map<string, PairEntry>();
  /** The pair that each client has named; null if it is unknown. */
  readonly #named = new WeakMap<
    TLSSocket,
    Readonly<{ entry: PairEntry | null; key: string; from: string }>
  >();
  /** Connections with a handshake in progress, by address and then by their endpoints, oldest first. */
  readonly #handshakes = new Map<string, Map<string, Socket>>();
  #handshakeCount = 0;

  constructor(
    warnings: ThrottledWarnings,
    onAuthenticated: (socket: TLSSocket, name: string, key: string) => void,
  ) {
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
        const entry = this.#entries.get(keyNameIn(identity)) ?? null;
        const key = entry === null ? '' : chosenSecret(sharedKeyOf(entry.name, entry), identity);
        this.#named.set(socket, { entry, key, from: socket.remoteAddress ?? 'an unknown address' });
        return entry === null ? null : derivePsk(sharedKeyOf(entry.name, { key }));
      },
    });
    this.#server.prependListener('connection', (socket: Socket) => this.#onConnection(socket));
    this.#server.on('tlsClientError', (error, socket) => this.#refused(socket, error));
    this.#server.on('secureConnection', (socket) => {
      const { entry = null, key = '' } = this.#named.get(socket) ?? {};
      this.#endHandshake(socket.remoteAddress ?? '', connectionKey(socket));
      socket.on('error', () => undefined);
      if (entry === null) socket.destroy();
      else onAuthenticated(socket, entry.name, key);
    });
  }

  admit(entries: readonly PairEntry[]): void {
    this.#entries = new Map(entries.map((entry) => [pskIdentity(sharedKeyOf(entry.name, entry)), entry]));
  }

  /** Returns the port. */
  async listen(host: string, port: number): Promise<number> {
    try {
      await once(this.#server.listen({ host, port, backlog: HANDSHAKES_MAX }), 'listening');
    } catch (error) {
      const code = 'LS_WITNESS_PORT';
      throw new WitnessError(
        code,
        witnessErrors[code](
          host === '' ? `port ${port}` : witnessText({ host, port }),
          describeFsError(error),
        ),
      );
    }
    // A connection that can't be accepted, for example because too many files are open, must not stop the witness.
    this.#server.on('error', () => undefined);
    return (this.#server.address() as AddressInfo).port; // it listens on TCP
  }

  close(): void {
    this.#server.close();
    for (const sockets of this.#handshakes.values()) for (const socket of sockets.values()) socket.destroy();
  }

  #onConnection(socket: Socket): void {
    const [from, ends] = [socket.remoteAddress, connectionKey(socket)];
    // Without an address, the connection is already gone.
    if (from === undefined) return;
    this.#endHandshake(from, ends);
    this.#handshakes.set(from, (this.#handshakes.get(from) ?? new Map<string, Socket>()).set(ends, socket));
    this.#handshakeCount += 1;
    socket.once('close', () => {
      if (this.#handshakes.get(from)?.get(ends) === socket) this.#endHandshake(from, ends);
    });
    if (this.#handshakeCount > HANDSHAKES_MAX) this.#evict();
  }

  /** Closes the oldest connection of the address that has the most. */
  #evict(): void {
    const [from, sockets] = [...this.#handshakes].reduce((a, b) => (b[1].size > a[1].size ? b : a));
    const [oldest] = sockets;
    if (oldest === undefined) return;
    this.#endHandshake(from, oldest[0]);
    oldest[1].destroy();
    this.#warnings.warn('LS_WITNESS_CROWDED', witnessErrors.LS_WITNESS_CROWDED(from));
  }

  #endHandshake(from: string, ends: string): void {
    const sockets = this.#handshakes.get(from);
    if (sockets?.delete(ends) !== true) return;
    this.#handshakeCount -= 1;
    if (sockets.size === 0) this.#handshakes.delete(from);
  }

  #refused(socket: TLSSocket, error: Error): void {
    const named = this.#named.get(socket);
    // After an error of TLS itself, the connection ends once the client has been told the reason.
    if (!describeFsError(error).startsWith('ERR_SSL_')) return void socket.destroy();
    if (named === undefined) return;
    const { entry, from } = named;
    if (entry === null)
      this.#warnings.warn('LS_WITNESS_UNKNOWN_PAIR', witnessErrors.LS_WITNESS_UNKNOWN_PAIR(from));
    else this.#warnings.warn('LS_WITNESS_WRONG_KEY', witnessErrors.LS_WITNESS_WRONG_KEY(from, entry.name));
  }
}
