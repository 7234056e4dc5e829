/**
 * The connections of one pair. Each has at most one request in progress, and the witness stops reading from a
 * client that does not read its responses. So a flood uses no memory, and other connections get their turn after
 * each request.
 */
import type { TLSSocket } from 'node:tls';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ThrottledWarnings } from '../../base/index.ts';
import { isJsonObject } from '../../core/pair/index.ts';
import { parseWitnessRequest } from '../../core/witness/index.ts';
import { lineOf, LineReader, witnessErrors, type WitnessInfo } from '../witness-client/index.ts';
import type { HostedPair } from './hosted-pair.ts';

/** Two keepers, their dead predecessors, and some commands. */
export const PAIR_CONNECTIONS_MAX = 8;

export type PairConnectionsContext = Readonly<{
  release: string;
  about: (pair: HostedPair, measures: boolean) => Promise<WitnessInfo>;
  warnings: ThrottledWarnings;
}>;

export class PairConnections {
  readonly pair: HostedPair;
  readonly #context: PairConnectionsContext;
  /** Connections by number. The one that has been idle longest comes first. */
  readonly #sockets = new Map<number, TLSSocket>();
  #connections = 0;

  constructor(pair: HostedPair, context: PairConnectionsContext) {
    this.pair = pair;
    this.#context = context;
  }

  take(socket: TLSSocket): void {
    this.#connections += 1;
    const connection = this.#connections;
    if (this.#sockets.size >= PAIR_CONNECTIONS_MAX) this.#evict();
    this.#sockets.set(connection, socket);
    socket.once('close', () => this.#end(connection));
    void this.#serve(connection, socket)
      .catch(() => undefined)
      .then(() => this.#end(connection));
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
        const response = await this.#handle(connection, value);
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
  async #handle(connection: number, value: unknown): Promise<object | null> {
    const { about, release } = this.#context;
    if (!isJsonObject(value)) return null;
    if (value['type'] === 'about') return about(this.pair, value['measures'] === true);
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
}
