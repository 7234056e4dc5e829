/**
 * Keeps a copy of the queues' history on the standby, so that charts go on after a takeover. It bypasses the journal.
 * After each connection, both servers fetch all that the other has. Then the standby fetches the changes.
 */
import * as z from 'zod';
import { turnsOf, type Cancel, type Clock, type SlicedWork } from '../../base/index.ts';
import type { PeerRpc } from '../../ports/index.ts';
import { seriesCopySchema, type QueueHistory, type SeriesCopy } from './queue-history.ts';

const SUBJECT = 'queue-history';
const FETCH_MS = 5_000;
/** Approximate size of one answer. */
const PAGE_BYTES = 32 * 1024;
/** The wait after each page, and the further wait for each page of a round, leave the line to the messages. */
const [PAGE_MS, ROUND_MS_PER_PAGE, ROUND_MS_MAX] = [250, 2_500, 60_000] as const;
/** Samples are dated to the start of their round, which may have been in progress. */
const OVERLAP_MS = 10_000;
const COPY_STEPS = 10;

/** `since`: pair time (ms); null for the next page. */
const requestSchema = z.object({ since: z.number().nullable() });
const pageSchema = z.object({
  at: z.number(),
  hasMore: z.boolean(),
  copies: z.array(seriesCopySchema),
});
type Page = z.infer<typeof pageSchema>;

export type HistoryReplicationDeps = Readonly<{
  history: QueueHistory;
  exists: (queue: string) => boolean;
  pairTime: () => number;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  clock: Clock;
}>;

/** Lasts while both servers are in sync and keep their roles. `round`: null between two rounds. */
type Session = {
  readonly isActive: boolean;
  since: number;
  round: { readonly at: number; pages: number } | null;
  cancel: Cancel;
};

export class HistoryReplication {
  readonly #deps: HistoryReplicationDeps;
  #session: Session | null = null;
  /** The rest of what the other server is fetching. */
  #unsent: Iterator<SeriesCopy | null, void> | null = null;

  /** Must be called before the pair starts. */
  constructor(deps: HistoryReplicationDeps) {
    this.#deps = deps;
    deps.rpc.handle(SUBJECT, (body) => turnsOf(deps.clock).run(this.#page(requestSchema.parse(body).since)));
  }

  /** Must be called after every step of the pair. */
  update(state: string): void {
    const isActive = state === 'ACTIVE' ? true : state === 'PASSIVE' ? false : undefined;
    if (isActive === this.#session?.isActive) return;
    this.#session?.cancel();
    this.#session =
      isActive === undefined ? null : { isActive, since: 0, round: null, cancel: () => undefined };
    if (this.#session !== null) this.#fetchAfter(this.#session, isActive === true ? FETCH_MS : 0);
  }

  #fetchAfter(session: Session, ms: number): void {
    if (session === this.#session)
      session.cancel = this.#deps.clock.after(ms, () => void this.#fetch(session));
  }

  async #fetch(session: Session): Promise<void> {
    const { history, exists, rpc, clock } = this.#deps;
    const turns = turnsOf(clock);
    const response = await rpc.request(SUBJECT, { since: session.round === null ? session.since : null });
    const page = response.kind === 'answered' ? pageSchema.safeParse(response.value).data : undefined;
    if (page === undefined) {
      session.round = null;
      return this.#fetchAfter(session, FETCH_MS);
    }
    await turns.each(page.copies, (copy) => {
      history.merge(copy);
      turns.count(COPY_STEPS);
    });
    const round = (session.round ??= { at: page.at, pages: 0 });
    round.pages += 1;
    if (page.hasMore) return this.#fetchAfter(session, PAGE_MS);
    if (session.isActive || session !== this.#session) return;
    [session.since, session.round] = [round.at - OVERLAP_MS, null];
    await turns.run(history.prune(page.at, exists));
    this.#fetchAfter(session, Math.min(FETCH_MS + (round.pages - 1) * ROUND_MS_PER_PAGE, ROUND_MS_MAX));
  }

  *#page(since: number | null): SlicedWork<Page> {
    const at = this.#deps.pairTime();
    if (since !== null) this.#unsent = this.#deps.history.copies(since);
    const unsent = this.#unsent;
    const copies: SeriesCopy[] = [];
    for (let bytes = 0; bytes < PAGE_BYTES;) {
      const next = unsent?.next();
      if (next === undefined || next.done === true) return { at, hasMore: false, copies };
      if (next.value !== null) {
        copies.push(next.value);
        bytes += JSON.stringify(next.value).length;
      }
      yield next.value === null ? 1 : COPY_STEPS;
    }
    return { at, hasMore: true, copies };
  }
}
