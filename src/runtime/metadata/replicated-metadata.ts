/**
 * Replicated metadata: short texts (notes) that both servers keep, and that a server still has after a takeover,
 * for example which alerts were sent and who stopped a service. They are retained messages under addresses that no
 * client can name, so every release keeps, replicates and removes them.
 * Source: docs/operate/upgrade.md.
 */
import { turnsOf, type Cancel, type Clock, type ServerName } from '../../base/index.ts';
import { NO_PROPERTIES, NOTE_PREFIX, type Broker, type Op, type OpId } from '../../core/broker/index.ts';
import type { Proposals } from '../proposals.ts';

export type ReplicatedMetadataDeps = Readonly<{
  broker: Pick<Broker, 'retainedAt' | 'retainedMatching'>;
  proposals: Pick<Proposals, 'propose'>;
  clock: Clock;
  /** Returns the pair time (ms since 1970). */
  now: () => number;
}>;

/** How often watched notes are checked. Only the active server learns directly what was applied. */
const POLL_MS = 100;

export class ReplicatedMetadata {
  readonly #deps: ReplicatedMetadataDeps;
  readonly #watched = new Map<string, { text: string | null; listener: (text: string | null) => void }>();
  #cancelPoll: Cancel | null = null;

  constructor(deps: ReplicatedMetadataDeps) {
    this.#deps = deps;
  }

  /** The note as this server has it; null if there is none. On a standby, it may be a moment old. */
  read(name: string): string | null {
    const kept = this.#deps.broker.retainedAt(addressOf(name));
    return kept === null ? null : Buffer.from(kept.payload).toString('utf8');
  }

  /** Returns the last level of each note whose name has these levels before it. `prefix` ends with a slash. */
  async namesBelow(prefix: string): Promise<string[]> {
    const start = addressOf(prefix);
    const found = await turnsOf(this.#deps.clock).run(
      this.#deps.broker.retainedMatching(`${start}+`, Infinity),
    );
    return found.map((address) => address.slice(start.length));
  }

  /**
   * Writes a note, which only the active server can do. `done` is called when the note is committed, and
   * never if this server stops being active first. An empty text removes the note. Otherwise it expires after
   * `forMs`, or never if that is null.
   */
  write(name: string, text: string, forMs: number | null, done: () => void): void {
    this.#deps.proposals.propose(this.operation(name, text, forMs), done);
  }

  /** Returns the same as an operation, to be proposed together with others. */
  operation(name: string, text: string, forMs: number | null): Op {
    return {
      type: 'publish',
      address: addressOf(name),
      payload: Buffer.from(text),
      qos: 1,
      isRetained: true,
      properties: NO_PROPERTIES,
      expiresAt: forMs === null ? null : this.#deps.now() + forMs,
      from: null,
    };
  }

  /** Calls `listener` with the current text, and again after each change on either server. */
  watch(name: string, listener: (text: string | null) => void): void {
    const text = this.read(name);
    this.#watched.set(name, { text, listener });
    listener(text);
    this.#cancelPoll ??= this.#deps.clock.after(POLL_MS, () => this.#poll());
  }

  close(): void {
    this.#cancelPoll?.();
    this.#cancelPoll = null;
    this.#watched.clear();
  }

  #poll(): void {
    this.#cancelPoll = this.#deps.clock.after(POLL_MS, () => this.#poll());
    for (const [name, watched] of this.#watched) {
      const text = this.read(name);
      if (text === watched.text) continue;
      watched.text = text;
      watched.listener(text);
    }
  }
}

const addressOf = (name: string): string => `${NOTE_PREFIX}${name}`;

/** Returns the ID of the operation that last wrote a note; null if there is no such note. */
export const noteWrittenAt = (broker: Pick<Broker, 'retainedAt'>, name: string): OpId | null =>
  broker.retainedAt(addressOf(name))?.opId ?? null;

/** Returns the name of the note at this address; null if it is no note. */
export const noteNameOf = (address: string): string | null =>
  address.startsWith(NOTE_PREFIX) ? address.slice(NOTE_PREFIX.length) : null;

/** The note with the operators and their tokens: a JSON object by name. */
export const OPERATORS_NOTE = 'operators';

const REPLACED = 'replaced/';
/** The name of the note with the generation of a server's newest machine. Source: PROTOCOL.md §2 Replace. */
export const replacementNote = (server: ServerName): string => REPLACED + server;

/** True if a published message is a note that the servers wrote for themselves. That of a replacement is not. */
export const isMetadataMessage = ({ address }: Readonly<{ address: string }>): boolean =>
  address.startsWith(NOTE_PREFIX) && !address.startsWith(addressOf(REPLACED));
