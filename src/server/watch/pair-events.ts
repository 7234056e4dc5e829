/** Reads the latest events of both servers. Every open page asks for them after each event, and all share one answer. */
import { AdminFault } from '../../admin/index.ts';
import { eventsIn, statesSeen, type PairEvent } from '../../core/events/index.ts';
import { otherServer } from '../../core/pair/index.ts';

/**
 * Limits the events that are read from each server. These are more than a thousand, which takes a few milliseconds.
 */
const EVENTS_BYTES = 256 * 1024;

export type PairEventsParts = Readonly<{
  server: PairEvent['server'];
  /** The events as lines of text. */
  own: (bytesMax: number) => Promise<Uint8Array>;
  /** Resolves with null if the other server is not responding. */
  other: (bytesMax: number) => Promise<readonly PairEvent[] | null>;
}>;

/** `events`: sorted by time. `missing`: why some are missing; null if all are there. */
type Found = Readonly<{ events: readonly PairEvent[]; missing: string | null }>;

export class PairEvents {
  readonly #parts: PairEventsParts;
  /** The pending answer. */
  #asked: Promise<Found> | null = null;
  /** The last answer of the other server. Its events stay on the page when that server fails. */
  #others: readonly PairEvent[] = [];

  constructor(parts: PairEventsParts) {
    this.#parts = parts;
  }

  latest(): Promise<Found> {
    this.#asked ??= this.#read().finally(() => (this.#asked = null));
    return this.#asked;
  }

  async #read(): Promise<Found> {
    const { server, own: lines, other: ask } = this.#parts;
    const other = otherServer(server);
    const [own, others] = await Promise.all([
      lines(EVENTS_BYTES).then((bytes) => eventsIn(Buffer.from(bytes).toString('utf8'))),
      ask(EVENTS_BYTES).catch((error: unknown) => {
        if (error instanceof AdminFault) return null;
        throw error;
      }),
    ]);
    this.#others = others ?? this.#others;
    const knownUntil = this.#others.at(-1)?.at ?? -Infinity;
    const seen = others === null ? statesSeen(own, other).filter(({ at }) => at > knownUntil) : [];
    const isStopped = own.findLast((event) => event.type === 'peer')?.fields.previous === 'STOPPED';
    const why = isStopped ? 'was stopped' : 'is not responding';
    return {
      events: [...own, ...this.#others, ...seen].sort((a, b) => a.at - b.at),
      missing: others === null ? `The ${other} ${why}, so some of its events are missing.` : null,
    };
  }
}
