/**
 * The connections of one pair. Each has at most one request in progress, and the witness stops reading from a
 * client that does not read its responses. So a flood uses no memory, and other connections get their turn after
 * each request.
 */
import type { TLSSocket } from 'node:tls';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type ThrottledWarnings, errorText } from '../../base/index.ts';
import { isJsonObject } from '../../core/pair/index.ts';
import { parseWitnessRequest } from '../../core/witness/index.ts';
import {
  lineOf,
  LineReader,
  witnessErrors,
  type WitnessInfo,
  isWitnessKey,
  type WitnessKeys,
} from '../witness-client/index.ts';
import type { HostedPair } from './hosted-pair.ts';

/** Two keepers, their dead predecessors, and some commands. */
export const PAIR_CONNECTIONS_MAX = 8;

export type PairConnectionsContext = Readonly<{
  release: string;
  about: (pair: HostedPair, measures: boolean) => Promise<WitnessInfo>;
  /** Fulfils when the keys are stored and in effect. */
  setKeys: (pair: HostedPair, keys: WitnessKeys) => Promise<void>;
  warnings: ThrottledWarnings;
}>;

export class PairConnections {
  readonly pair: HostedPair;
  readonly #context: PairConnectionsContext;
  /** Connections by number. The one that has been idle longest comes first. */
  readonly #sockets = new Map<number, TLSSocket>();
  /** The key that each client has proved. */
  readonly #keys = new WeakMap<TLSSocket, string>();
  #connections = 0;

  constructor(pair: HostedPair, context: PairConnectionsContext) {
    this.pair = pair;
    this.#context = context;
  }

  take(socket: TLSSocket, key: string): void {
    this.#keys.set(socket, key);
    // The key may have been replaced during the handshake.
    if (!this.#hasKeyIn(this.pair.entry, socket)) return void socket.destroy();
    this.#connections += 1;
    const connection = this.#connections;
    if (this.#sockets.size >= PAIR_CONNECTIONS_MAX) this.#evict();
    this.#sockets.set(connection, socket);
    socket.once('close', () => this.#end(connection));
    void this.#serve(connection, socket)
      .catch(() => undefined)
      .then(() => this.#end(connection));
  }

  /** Ends the connections whose key the pair no longer has. */
  endOutdated(): void {
    for (const [connection, socket] of this.#sockets)
      if (!this.#hasKeyIn(this.pair.entry, socket)) this.#end(connection);
  }

  #hasKeyIn({ key, otherKey }: WitnessKeys, socket: TLSSocket): boolean {
    const own = this.#keys.get(socket);
    return own !== undefined && (own === key || own === otherKey);
  }

  endAll(): void {
    for (const connection of this.#sockets.keys()) this.#end(connection);
  }

  #end(connection: number): void {
    const socket = this.#sockets.get(connection);
    if (socket === undefined) return;
    this.#sockets.delete(connection);
    socket.destroy();
    this.pair.closed(connection);
  }

  #evict(): void {
    const [connection, socket] = [...this.#sockets].find(([one]) => !this.pair.isHolder(one)) ?? [];
    if (connection === undefined) return;
    const code = 'LS_WITNESS_CROWDED';
    this.#context.warnings.warn(code, witnessErrors[code](socket?.remoteAddress ?? ''));
    this.#end(connection);
  }

  async #serve(connection: number, socket: TLSSocket): Promise<void> {
    const from = socket.remoteAddress ?? '';
    const lines = new LineReader();
    // The cast is safe, because no encoding is set.
    for await (const chunk of socket as AsyncIterable<Buffer>)
      for (const value of lines.values(chunk)) {
        if (!this.#sockets.delete(connection)) return;
        this.#sockets.set(connection, socket);
        const response = await this.#handle(connection, socket, value);
        if (!this.#sockets.has(connection)) return;
        if (response === null) {
          const code = 'LS_WITNESS_BAD_LINE';
          return this.#context.warnings.warn(code, witnessErrors[code](from, this.pair.entry.name));
        }
        await new Promise((written) => socket.write(lineOf(response), written));
        await nextTurn();
      }
  }

  /** Null if the connection must end. */
  async #handle(connection: number, socket: TLSSocket, value: unknown): Promise<object | null> {
    const { about, release } = this.#context;
    if (!isJsonObject(value)) return null;
    if (value['type'] === 'about') return about(this.pair, value['measures'] === true);
    if (value['type'] === 'keys') return this.#setKeys(socket, value['key'], value['otherKey']);
    const request = parseWitnessRequest(value);
    if (request === 'unknown')
      return {
        type: 'failed',
        why: witnessErrors.LS_WITNESS_QUESTION(String(value['type']).slice(0, 64), release),
      };
    // The key decides which pair this is. A hello can't name another.
    if (request === null || (request.type === 'hello' && request.pair !== this.pair.entry.name)) return null;
    const { response, ends } = await this.pair.handle(connection, request);
    for (const previous of ends) this.#end(previous);
    return response;
  }

  /** The client's own key must stay, so that a pair never locks itself out. */
  async #setKeys(socket: TLSSocket, key: unknown, other: unknown): Promise<object | null> {
    if (!isWitnessKey(key) || !(other === '' || isWitnessKey(other))) return null;
    const keys = { key, otherKey: other === '' ? undefined : other };
    if (!this.#hasKeyIn(keys, socket)) return null;
    return this.#context.setKeys(this.pair, keys).then(
      () => ({ type: 'stored' }),
      (error: unknown) => ({ type: 'failed', why: errorText(error) }),
    );
  }
}
