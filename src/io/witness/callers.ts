/**
 * The connections of one pair. Each has at most one request in progress, and the witness stops reading from a
 * client that does not read its responses. So a flood uses no memory, and other connections get their turn after
 * each request.
 */
import type { TLSSocket } from 'node:tls';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { RareWarnings } from '../../base/index.ts';
import { isShape } from '../../core/pair/index.ts';
import { readQuestion } from '../../core/witness/index.ts';
import { lineOf, LineReader, witnessFaults, type WitnessAbout } from '../witness-client/index.ts';
import type { KeptPair } from './kept-pair.ts';

/** Two keepers, their dead predecessors, and some commands. */
export const CALLERS_MAX = 8;

export type CallerSurroundings = Readonly<{
  release: string;
  about: (pair: KeptPair, measures: boolean) => Promise<WitnessAbout>;
  warnings: RareWarnings;
}>;

export class Callers {
  readonly pair: KeptPair;
  readonly #surroundings: CallerSurroundings;
  /** Connections by number. The one that has been idle longest comes first. */
  readonly #sockets = new Map<number, TLSSocket>();
  #connections = 0;

  constructor(pair: KeptPair, surroundings: CallerSurroundings) {
    this.pair = pair;
    this.#surroundings = surroundings;
  }

  take(socket: TLSSocket): void {
    this.#connections += 1;
    const connection = this.#connections;
    if (this.#sockets.size >= CALLERS_MAX) this.#makeWay();
    this.#sockets.set(connection, socket);
    socket.once('close', () => this.#end(connection));
    void this.#converse(connection, socket)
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

  #makeWay(): void {
    const [connection, socket] = [...this.#sockets].find(([one]) => !this.pair.isHolder(one)) ?? [];
    if (connection === undefined) return;
    const code = 'LS_WITNESS_CROWDED';
    this.#surroundings.warnings.warn(code, witnessFaults[code](socket?.remoteAddress ?? ''));
    this.#end(connection);
  }

  async #converse(connection: number, socket: TLSSocket): Promise<void> {
    const from = socket.remoteAddress ?? '';
    const lines = new LineReader();
    // The cast is safe, because no encoding is set.
    for await (const chunk of socket as AsyncIterable<Buffer>)
      for (const value of lines.values(chunk)) {
        if (!this.#sockets.delete(connection)) return;
        this.#sockets.set(connection, socket);
        const answer = await this.#answer(connection, value);
        if (!this.#sockets.has(connection)) return;
        if (answer === null) {
          const code = 'LS_WITNESS_BAD_LINE';
          return this.#surroundings.warnings.warn(code, witnessFaults[code](from, this.pair.entry.name));
        }
        await new Promise((written) => socket.write(lineOf(answer), written));
        await nextTurn();
      }
  }

  /** Null if the connection must end. */
  async #answer(connection: number, value: unknown): Promise<object | null> {
    const { about, release } = this.#surroundings;
    if (!isShape(value)) return null;
    if (value['type'] === 'about') return about(this.pair, value['measures'] === true);
    const question = readQuestion(value);
    if (question === 'unknown')
      return {
        type: 'failed',
        why: witnessFaults.LS_WITNESS_QUESTION(String(value['type']).slice(0, 64), release),
      };
    // The key decides which pair this is. A hello can't name another.
    if (question === null || (question.type === 'hello' && question.pair !== this.pair.entry.name))
      return null;
    const { answer, ends } = await this.pair.ask(connection, question);
    for (const former of ends) this.#end(former);
    return answer;
  }
}
