/**
 * Measures the queues of MQTT sessions for the list of problems, and reports changes as events. Only a few clients are
 * reported. It reads the lengths every ten seconds, a few in each turn, instead of counting every message.
 */
import { addToTopN, minuteText, type SlicedWork } from '../../base/index.ts';
import type { Broker, Session } from '../../core/broker/index.ts';
import {
  isSessionQueueFull,
  SessionQueueCounter,
  sessionQueueLevels,
  levelsPassed,
  type QueueLevels,
  type QueueSize,
} from '../../core/verdict/index.ts';
import { triggerThresholds } from '../../features/alerts/core/index.ts';
import type { Triggers } from '../../features/alerts/options.ts';
import {
  ConditionMonitor,
  POLL_MS,
  type ConditionMonitorDeps,
  type Report,
} from '../../runtime/monitor/index.ts';
import type { SessionQueuesReport, SessionQueue } from '../../reports/index.ts';
import type { EventRecorder } from './event-recorder.ts';

/**
 * Minimum interval for each session. With more than 100,000 sessions, the checks are therefore less frequent and
 * use less than a hundredth of a core.
 */
const POLL_MS_PER_SESSION = 0.1;
/**
 * Maximum number of reported clients. Each keeps its slot for an hour, so this is also the maximum number of new ones
 * per hour.
 */
const SLOTS = 20;
const SLOT_MS = 3_600_000;
/** Maximum number of clients to remember until the next check. If there are more, the others get their turn later. */
const CANDIDATES_MAX = 1_000;
const DROPPED_MS = 600_000;
/** Shortens client IDs, which can have 64 KiB. */
const CLIENT_MAX = 100;
/** Number of queues in `longest`. */
const LONGEST_MAX = 10;

/**
 * `rank`: number of levels that were passed at the last report; 0 if the client reads again. `peak`: highest rank
 * since `at`.
 */
type Reported = Report<'queue'> & Readonly<{ rank: number; peak: number; at: number }>;

type Settings = Readonly<{
  triggers: Triggers;
  /** Maximum queue of one client. */
  limits: Readonly<{ messages: number; bytes: number }>;
}>;

export type ClientQueueMonitorDeps = ConditionMonitorDeps &
  Readonly<{
    settings: () => Settings;
    broker: Pick<Broker, 'droppedMessages' | 'sessionOf'>;
    sessions: () => Iterable<Session>;
    recorder: Pick<EventRecorder, 'emit'>;
  }>;

export class ClientQueueMonitor extends ConditionMonitor<Reported> {
  readonly #deps: ClientQueueMonitorDeps;
  #levels: QueueLevels;
  /** Queue lengths of clients that were not reported, at the last check. */
  #previousLengths: ReadonlyMap<string, number> = new Map();
  #dropped = { before: 0, at: -Infinity };
  #last: Readonly<{ longest: readonly Session[]; report: SessionQueuesReport }> | null = null;

  constructor(deps: ClientQueueMonitorDeps) {
    super(deps, { name: 'queues', form: 'list', type: 'queue', key: 'client' });
    this.#deps = deps;
    this.#levels = levelsOf(deps.settings());
  }

  /** Returns the sessions with the longest queues at the last check; null if there was none yet. */
  get longest(): readonly Session[] | null {
    return this.#last?.longest ?? null;
  }

  /** Null if the last check has found nothing. */
  get report(): SessionQueuesReport | null {
    const found = this.#last?.report;
    return found && (found.count > 0 || found.full !== null) ? found : null;
  }

  protected override reset(): void {
    super.reset();
    this.#last = null;
    this.#previousLengths = new Map();
    if (this.isRunning) this.#dropped = { before: this.#deps.broker.droppedMessages, at: -Infinity };
  }

  protected *check(): SlicedWork<number> {
    this.#updateLevels();
    const counter = new SessionQueueCounter(this.#levels);
    const found = new Map<string, SessionQueue>();
    const longest: Session[] = [];
    let scanned = 0;
    for (const session of this.#deps.sessions()) {
      scanned += 1;
      yield;
      const { length: waiting, bytes } = session.queue;
      if (waiting > 0) addToTopN(longest, session, isLonger, LONGEST_MAX);
      // If a reported client has at most half of the lowest level left, it is reading again.
      const isShort = this.#rankOf({ waiting, bytes }, 2) === 0;
      // With low limits, even a short queue can be full.
      if (isShort && !isSessionQueueFull({ waiting, bytes }, session.bounds)) continue;
      const queue = queueOf(nameOf(session.clientId), session);
      counter.add(queue, session.bounds);
      if (isShort) continue;
      // Durable sessions that were reported can be found by name later.
      if (found.size < CANDIDATES_MAX || (!session.isDurable && this.reported.has(queue.client)))
        found.set(queue.client, queue);
    }
    const report = counter.report;
    this.#last = { longest, report };
    this.#reportChanges(found, report);
    this.#reportDropped(report);
    return Math.max(POLL_MS, scanned * POLL_MS_PER_SESSION);
  }

  /** Ranks the last reports again, so that a level that was added or removed does not look like a change of a queue. */
  #updateLevels(): void {
    this.#levels = levelsOf(this.#deps.settings());
    for (const [client, reported] of this.reported) {
      if (reported.rank === 0) continue;
      const fields = reported.event.fields;
      const rank = Math.max(1, this.#rankOf(fields, fields.present === 'shrinks' ? 2 : 1));
      this.reported.set(client, { ...reported, rank, peak: reported.peak + rank - reported.rank });
    }
  }

  #reportChanges(found: ReadonlyMap<string, SessionQueue>, { count }: SessionQueuesReport): void {
    const now = this.#deps.clock.wall();
    const emit = (view: SessionQueue, present: string, ranks: Omit<Reported, 'event'>): void => {
      const { client, waiting, bytes, awaySince } = view;
      const since = awaySince === null ? '' : minuteText(awaySince);
      const fields = { client, present, waiting, bytes, since, clients: count };
      this.remember(client, { ...ranks, event: this.#deps.recorder.emit({ type: 'queue', fields }) });
    };
    for (const [client, reported] of this.reported) {
      const { peak, at } = reported;
      // The check has skipped a client that reads again, or whose session has ended.
      const view = found.get(client) ?? queueOf(client, this.#deps.broker.sessionOf(client));
      const [rank, left] = [this.#rankOf(view, 1), this.#rankOf(view, 2)];
      const isOld = now - at >= SLOT_MS;
      if (rank > reported.rank && (isOld || rank > peak))
        emit(view, 'grows', { rank, peak: rank, at: isOld ? now : at });
      else if (left < reported.rank)
        emit(view, left === 0 ? 'read again' : 'shrinks', { rank: left, peak, at });
      else if (reported.rank === 0 && isOld) this.reported.delete(client);
    }
    const others = [...found.values()].filter(
      (view) => !this.reported.has(view.client) && this.#rankOf(view, 1) > 0,
    );
    const grown = others.filter(
      ({ client, waiting }) => waiting >= (this.#previousLengths.get(client) ?? Infinity),
    );
    grown.sort((a, b) => b.waiting - a.waiting);
    for (const view of grown.slice(0, Math.max(0, SLOTS - this.reported.size))) {
      const rank = this.#rankOf(view, 1);
      emit(view, 'grows', { rank, peak: rank, at: now });
    }
    this.#previousLengths = new Map(others.map(({ client, waiting }) => [client, waiting]));
  }

  #reportDropped({ full }: SessionQueuesReport): void {
    const { broker, recorder, clock } = this.#deps;
    const messages = broker.droppedMessages - this.#dropped.before;
    if (messages <= 0 || clock.now() - this.#dropped.at < DROPPED_MS) return;
    this.#dropped = { before: broker.droppedMessages, at: clock.now() };
    recorder.emit({
      type: 'dropped',
      fields: { messages, client: full?.client ?? '', queue: '', why: '' },
    });
  }

  #rankOf(size: QueueSize, times: number): number {
    return levelsPassed(size, this.#levels, times);
  }
}

const levelsOf = ({ triggers, limits }: Settings): QueueLevels =>
  sessionQueueLevels(limits, (field) => triggerThresholds(triggers, 'queue', field));

/** `session`: null if it has ended. */
const queueOf = (client: string, session: Session | null): SessionQueue => ({
  client,
  waiting: session?.queue.length ?? 0,
  bytes: session?.queue.bytes ?? 0,
  awaySince: session?.detachedAt ?? null,
});

/** Returns a short name without control characters, which could affect a terminal. */
const nameOf = (clientId: string): string =>
  clientId.slice(0, CLIENT_MAX).replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, ' ');

const isLonger = (a: Session, b: Session): boolean => a.queue.length > b.queue.length;
