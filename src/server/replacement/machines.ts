/**
 * Knows which machines form the pair: the generation of this one, and the generation and address of the other.
 * Source: PROTOCOL.md §2 Replace.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeText, errorCode, errorText } from '../../base/index.ts';
import type { Generations } from '../../io/backchannel/index.ts';
import { writeDurably } from '../../io/side-process/index.ts';
import { generationFileOf, type Profile } from '../../profile/index.ts';
import { GenerationError, replacementErrors } from '../errors.ts';

export class Machines implements Generations {
  readonly own: number;
  peer = 0;
  /** The other server has refused this machine, and has not accepted it since. */
  isReplaced = false;
  /** The backchannel reads it for each new connection. */
  readonly peerAddress: { host: string; port: number };
  readonly #peerFile: string;
  readonly #peerCopy: string;
  #saved: Promise<unknown> = Promise.resolve();

  constructor({ peer, store }: Profile, profileFile: string) {
    this.peerAddress = { host: peer.host, port: peer.port };
    this.own = numberIn(generationFileOf(profileFile));
    this.#peerFile = join(store.path, 'other.generation');
    this.#peerCopy = `${this.#peerFile}.copy`;
  }

  /**
   * Must be called when the store is open, and before the pair starts. The file has no checksum, so it has a copy, and the
   * lower number counts: one that is too high would refuse the other server, and one that is too low is learnt again.
   */
  load(): void {
    const files = [this.#peerFile, ...[this.#peerCopy].filter((file) => existsSync(file))];
    const numbers = files.flatMap((file) => {
      try {
        return [numberIn(file)];
      } catch {
        return [];
      }
    });
    this.peer = numbers.length === 0 ? 0 : Math.min(...numbers);
  }

  refused(): void {
    this.isReplaced = true;
  }

  met(generation: number): void {
    this.isReplaced = false;
    // After a write error the number holds for this run, and the next run learns it again.
    if (generation > this.peer) this.refuseBelow(generation).catch(() => undefined);
  }

  /** Takes effect immediately, and is durable when it fulfils. */
  refuseBelow(generation: number): Promise<void> {
    this.peer = generation;
    const saved = this.#saved.then(async () => {
      for (const file of [this.#peerFile, this.#peerCopy]) await writeDurably(file, `${generation}\n`);
    });
    this.#saved = saved.catch(() => undefined);
    return saved;
  }
}

function numberIn(file: string): number {
  try {
    const text = decodeText(readFileSync(file)).trim();
    if (!/^\d{1,9}$/.test(text)) throw new Error('it must contain only a number');
    return Number(text);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return 0;
    const code = 'LS_PROFILE_GENERATION';
    throw new GenerationError(code, replacementErrors[code](file, errorText(error)));
  }
}
