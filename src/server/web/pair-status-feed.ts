/**
 * Feeds the status of both servers to the web console. It is collected once for all open pages, and only while a page
 * is open.
 */
import { jsonLine, QUICK_MS_MAX, type EncodedLists, type StreamedResponse } from '../../admin/index.ts';
import {
  otherServer,
  STEP_BYTES,
  turnsOf,
  type Cancel,
  type Clock,
  type ServerName,
} from '../../base/index.ts';
import type { EventFields, PairEvent } from '../../core/events/index.ts';
import { pairVerdict, openProblems, pairTodo } from '../../core/verdict/index.ts';
import { withTimeout } from '../../ports/index.ts';
import { REUSE_MS_PER_QUEUE } from '../monitoring/worst-queues.ts';
import type {
  ServerStatus,
  PairVerdict,
  QueueReport,
  ReportedStatus,
  PairReport,
  PairOverview,
} from '../../reports/index.ts';

const POLL_MS = 1_000;
/** Interval between requests to a standby, in seconds. Its heartbeats show a new state immediately. */
const STANDBY_EACH = 5;
/** A new verdict is shown only once it has lasted this long, which is longer than a takeover takes. */
const SETTLE_MS = 1_000;
/** Maximum number of open pages, counting browser tabs and wall displays. */
const VIEWERS_MAX = 16;
/**
 * A page that is this many lines behind misses the oldest ones. Its computer may be asleep, so it is disconnected
 * if another page needs its slot.
 */
const BACKLOG_MAX = 16;

/** Returns an event as a viewer may see it. */
type Redact = (event: PairEvent) => PairEvent;

export type PairStatusFeedDeps = Readonly<{
  server: ServerName;
  name: string;
  otherPage: string | null;
  /** Like `other`, it has only the worst of many queues. */
  own: () => ServerStatus;
  /** Lists all queues of the server with this status. Resolves with null if it is not responding. */
  allQueues: (of: ServerStatus) => Promise<readonly QueueReport[] | null>;
  /** Resolves with null if the other server is not responding. */
  other: (timeoutMs: number) => Promise<ServerStatus | null>;
  /** The current conditions, each with its start time. */
  conditions: () => readonly PairEvent[];
  clock: Clock;
}>;

/** Returns the pieces of a line, with all queues or only the worst. */
type Line = (isComplete: boolean, redact: Redact) => readonly Buffer[] | Promise<readonly Buffer[]>;
type QueueList = {
  readonly queues: ReturnType<PairStatusFeedDeps['allQueues']>;
  readonly state: string;
  until: number;
};
type Viewer = { readonly backlog: Line[]; wake: () => void; close: () => void };

export class PairStatusFeed {
  readonly #deps: PairStatusFeedDeps;
  readonly #viewers = new Set<Viewer>();
  /** The long lists of queues in the latest lines. */
  readonly #lists = new Map<ServerName, QueueList>();
  readonly #encoded: EncodedLists = new WeakMap();
  #other: ServerStatus | null = null;
  /** The answer that `now` is waiting for. */
  #pending: Promise<void> | null = null;
  #shown: PairOverview['verdict'] | null = null;
  /** When the verdict started to differ from the one shown; null if they are the same. */
  #changed: number | null = null;
  #timer: Cancel | null = null;
  /** Seconds since the other server was asked, if it is the standby; null if it must be asked each second. */
  #steady: number | null = null;

  constructor(deps: PairStatusFeedDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the state, with the other server's answer if it comes within `ms`. Concurrent callers share one
   * request, because anyone can open the first page.
   */
  async current(ms = QUICK_MS_MAX): Promise<PairOverview> {
    const { own, clock } = this.#deps;
    // A machine that is off would never answer.
    if (own().peer.state !== 'DEAD') await withTimeout(clock, ms, this.#fetchOther(QUICK_MS_MAX));
    return this.overview();
  }

  /** The same with all queues. */
  async complete(): Promise<PairReport> {
    return withAllQueues(withProblems(await this.current()), this.#deps.allQueues);
  }

  /** Returns the state as JSON lines: each second, and after each step of the pair. Null if too many pages are open. */
  subscribe(hasAllQueues = false, redact: Redact = (event) => event): StreamedResponse | null {
    if (this.#viewers.size >= VIEWERS_MAX)
      [...this.#viewers].find(({ backlog }) => backlog.length >= BACKLOG_MAX)?.close();
    if (this.#viewers.size >= VIEWERS_MAX) return null;
    let isOpen = true;
    const close = (): void => {
      isOpen = false;
      this.#viewers.delete(viewer);
      if (this.#viewers.size === 0) this.#lists.clear();
      viewer.wake();
    };
    const viewer: Viewer = { backlog: [], wake: () => undefined, close };
    this.#viewers.add(viewer);
    const turns = turnsOf(this.#deps.clock);
    async function* bytes(): AsyncGenerator<Uint8Array> {
      while (isOpen) {
        const line = viewer.backlog.shift();
        if (line === undefined) await new Promise<void>((resolve) => (viewer.wake = resolve));
        else
          for (const [n, piece] of (await line(hasAllQueues, redact)).entries()) {
            if (n > 0) await turns.spend(piece.length / STEP_BYTES);
            yield piece;
          }
      }
    }
    // The first line is sent immediately, with what is known about the other server.
    if (this.#timer === null) void this.#poll();
    else this.#broadcastOverview();
    return { bytes: bytes(), close };
  }

  /** Must be called after each step of the pair. */
  onTransition(own: ReportedStatus): void {
    // The health of a standby depends on the active server's queues.
    if (own.state === 'PASSIVE' && own.peer.state === 'ACTIVE' && this.#other?.state !== 'ACTIVE')
      void this.#fetchOther(QUICK_MS_MAX);
    if (this.#viewers.size > 0) this.#broadcastOverview();
    // A page that is opened after a failover then gets the previous verdict until the new one has settled.
    else this.#debounce(pairVerdict({ primary: null, secondary: null, [own.server]: own }));
  }

  onEvent(event: PairEvent): void {
    if (this.#viewers.size > 0)
      this.#send((_, redact) => [Buffer.from(`${JSON.stringify({ event: redact(event) })}\n`)]);
  }

  close(): void {
    this.#timer?.();
    for (const { wake } of this.#viewers) wake();
    this.#viewers.clear();
  }

  async #poll(): Promise<void> {
    this.#timer = this.#deps.clock.after(POLL_MS, () => {
      this.#timer = null;
      if (this.#viewers.size > 0) void this.#poll();
    });
    if (this.#steady !== null) this.#steady = (this.#steady + 1) % STANDBY_EACH;
    if ((this.#steady ?? 0) === 0) await this.#fetchOther(POLL_MS);
    this.#broadcastOverview();
  }

  #fetchOther(ms: number): Promise<void> {
    this.#pending ??= this.#deps
      .other(ms)
      .then((found) => void (this.#other = found))
      .finally(() => (this.#pending = null));
    return this.#pending;
  }

  #broadcastOverview(): void {
    const pair = withProblems(this.overview());
    const short = shortLine({ pair });
    if ((pair.primary?.moreQueues ?? pair.secondary?.moreQueues) === undefined) return this.#send(short);
    let long: Promise<readonly Buffer[]> | undefined;
    this.#send((isComplete) => (isComplete ? (long ??= this.#longLine(pair)) : short()));
  }

  async #longLine(brief: PairReport): Promise<readonly Buffer[]> {
    const pair = await withAllQueues(brief, (of) => this.#recentQueues(of));
    return turnsOf(this.#deps.clock).run(jsonLine({ pair }, this.#encoded));
  }

  async #recentQueues(of: ServerStatus): QueueList['queues'] {
    const { allQueues, clock } = this.#deps;
    const known = this.#lists.get(of.server);
    if (known?.state === of.state && clock.now() < known.until) return known.queues;
    const list: QueueList = { queues: allQueues(of), state: of.state, until: Infinity };
    this.#lists.set(of.server, list);
    const queues = await list.queues.finally(() => (list.until = clock.now()));
    list.until += (queues?.length ?? 0) * REUSE_MS_PER_QUEUE;
    return queues;
  }

  #send(line: Line): void {
    for (const viewer of this.#viewers) {
      if (viewer.backlog.length >= BACKLOG_MAX) viewer.backlog.shift();
      viewer.backlog.push(line);
      viewer.wake();
    }
  }

  /** Returns the state with the other server's last answer. */
  overview(): PairOverview {
    const { server, name, otherPage, own, clock } = this.#deps;
    const status = own();
    // Heartbeats show first that the other server has a new state, or is not responding. Otherwise, a server could
    // be PROTECTED beside one that seems to be stopped.
    const { state, missedHeartbeats } = status.peer;
    const isSilent = state === 'DEAD' || missedHeartbeats !== undefined;
    const other = isSilent || this.#other === null ? null : { ...this.#other, state };
    this.#steady = other?.state === 'PASSIVE' ? (this.#steady ?? 0) : null;
    const both = { primary: null, secondary: null, [server]: status, [otherServer(server)]: other };
    return {
      at: clock.wall(),
      from: server,
      name,
      verdict: this.#debounce(pairVerdict(both)),
      ...both,
      otherPage,
    };
  }

  /** Returns the verdict. A new one is returned only once it has settled. */
  #debounce(verdict: PairVerdict): PairOverview['verdict'] {
    const now = this.#deps.clock.wall();
    let shown = this.#shown ?? this.#recordedVerdict() ?? { ...verdict, since: now };
    // Good news needs no delay.
    if (shown.word === verdict.word || verdict.word === 'PROTECTED') {
      shown = { ...verdict, since: shown.word === verdict.word ? shown.since : now };
      this.#changed = null;
    } else {
      this.#changed ??= now;
      if (now - this.#changed >= SETTLE_MS) shown = { ...verdict, since: this.#changed };
    }
    this.#shown = shown;
    return shown;
  }

  /** Returns the verdict as this server has recorded it. */
  #recordedVerdict(): PairOverview['verdict'] | null {
    const event = this.#deps.conditions().find(({ type }) => type === 'verdict');
    if (event === undefined) return null;
    const { word, means, why, todo } = event.fields as EventFields<'verdict'>;
    return { word: word as PairVerdict['word'], means, why, todo, since: event.at }; // Written by the recorder.
  }
}

const withProblems = (pair: PairOverview): PairReport => ({
  ...pair,
  open: {
    ...openProblems(pair, pair.at),
    todo: pair.verdict.word === 'PROTECTED' ? '' : pairTodo({ ...pair, now: pair.at }),
  },
});

function shortLine(value: unknown): () => Buffer[] {
  const pieces = [Buffer.from(`${JSON.stringify(value)}\n`)];
  return () => pieces;
}

async function withAllQueues(pair: PairReport, list: PairStatusFeedDeps['allQueues']): Promise<PairReport> {
  const completed = async (status: ServerStatus | null): Promise<ServerStatus | null> => {
    if (status?.moreQueues === undefined) return status;
    const [{ moreQueues: _, ...rest }, queues] = [status, await list(status)];
    return queues && { ...rest, queues };
  };
  const [primary, secondary] = await Promise.all([completed(pair.primary), completed(pair.secondary)]);
  return { ...pair, primary, secondary };
}
