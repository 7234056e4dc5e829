/** Reads the latest events of both servers. Every open page asks for them after each event, and all share one answer. */
import { AdminError } from '../../admin/index.ts';
import { otherServer } from '../../base/index.ts';
import { parseEvents, observedStates, type PairEvent } from '../../core/events/index.ts';

/**
 * Limits the events that are read from each server. These are more than a thousand, which takes a few milliseconds.
 */
const EVENTS_BYTES = 256 * 1024;

export type PairEventsDeps = Readonly<{
  server: PairEvent['server'];
  /** The events as lines of text. */
  own: (bytesMax: number) => Promise<Uint8Array>;
  /** Resolves with null if the other server is not responding. */
  other: (bytesMax: number) => Promise<readonly PairEvent[] | null>;
}>;

/** `events`: sorted by time. `missing`: why some are missing; null if all are there. */
type LatestEvents = Readonly<{ events: readonly PairEvent[]; missing: string | null }>;

export class PairEvents {
  readonly #deps: PairEventsDeps;
  /** The pending answer. */
  #pending: Promise<LatestEvents> | null = null;
  /** The last answer of the other server. Its events stay on the page when that server fails. */
  #others: readonly PairEvent[] = [];

  constructor(deps: PairEventsDeps) {
    this.#deps = deps;
  }

  latest(): Promise<LatestEvents> {
    this.#pending ??= this.#read().finally(() => (this.#pending = null));
    return this.#pending;
  }

  async #read(): Promise<LatestEvents> {
    const { server, own: lines, other: fetchOthers } = this.#deps;
    const other = otherServer(server);
    const [own, others] = await Promise.all([
      lines(EVENTS_BYTES).then((bytes) => parseEvents(Buffer.from(bytes).toString('utf8'))),
      fetchOthers(EVENTS_BYTES).catch((error: unknown) => {
        if (error instanceof AdminError) return null;
        throw error;
      }),
    ]);
    this.#others = others ?? this.#others;
    const knownUntil = this.#others.at(-1)?.at ?? -Infinity;
    const observed = others === null ? observedStates(own, other).filter(({ at }) => at > knownUntil) : [];
    const isStopped = own.findLast((event) => event.type === 'peer')?.fields.previous === 'STOPPED';
    const why = isStopped ? 'was stopped' : 'is not responding';
    return {
      events: [...own, ...this.#others, ...observed].sort((a, b) => a.at - b.at),
      missing: others === null ? `The ${other} ${why}, so some of its events are missing.` : null,
    };
  }
}
