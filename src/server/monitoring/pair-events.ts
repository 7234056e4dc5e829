/** Reads the latest events of both servers. Every open page asks for them after each event, and all share one answer. */
import { AdminError } from '../../admin/index.ts';
import { otherServer } from '../../base/index.ts';
import { mergeEvents, parseEvents, type PairEvent, type RecordedEvents } from '../../core/events/index.ts';

/**
 * Limits the events that are read from each server. These are more than a thousand, which takes a few milliseconds.
 */
const EVENTS_BYTES = 256 * 1024;

export type PairEventsDeps = Readonly<{
  server: PairEvent['server'];
  /** The events that this server has of both, as lines of text. */
  own: (bytesMax: number) => Promise<Uint8Array>;
  /** Resolves with null if the other server is not responding. */
  other: (bytesMax: number) => Promise<readonly PairEvent[] | null>;
}>;

/** `missing`: why some are missing; null if all are there. */
type LatestEvents = RecordedEvents & Readonly<{ missing: string | null }>;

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
    const isStopped =
      own.filter((event) => event.server === server).findLast((event) => event.type === 'peer')?.fields
        .previous === 'STOPPED';
    const why = isStopped ? 'was stopped' : 'is not responding';
    return {
      events: mergeEvents(own, this.#others),
      unreachable: others === null ? [other] : [],
      missing: others === null ? `The ${other} ${why}, so some of its events may be missing.` : null,
    };
  }
}
