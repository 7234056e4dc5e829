/**
 * Monitors the queues that clients share, and reports those that fill up, have dead letters or meet the conditions of a
 * trigger, and those that have recovered.
 */
import type { SlicedWork } from '../../base/index.ts';
import { endsCondition, type EventFields } from '../../core/events/index.ts';
import { fillLevelOf } from '../../core/verdict/index.ts';
import { meetsConditions, watchesQueues } from '../../features/alerts/core/index.ts';
import type { Trigger, Triggers } from '../../features/alerts/options.ts';
import {
  ConditionMonitor,
  POLL_MS,
  type ConditionMonitorDeps,
  type Report,
} from '../../runtime/monitor/index.ts';
import type { QueueReport } from '../../reports/index.ts';
import { EVENT_STEPS, type EventRecorder } from './event-recorder.ts';

/** Maximum number of queues that are reported for one trigger at a time. The others follow when these recover. */
export const WATCHED_MAX = 200;
/** Queues that keep crossing the limit of a trigger must not push other events out of the log. */
const [LOGGED_MAX, LOGGED_MS] = [60, 3_600_000] as const;
/** A server that has become active needs this long to see again why a queue is not moving. */
export const SETTLING_MS = 25_000;

/** A trigger with conditions on a queue's numbers, and how many queues are reported for it. */
type Watch = { readonly name: string; readonly trigger: Trigger; count: number };
/** The part of a queue's report that is cheap to get. */
export type QueueLevel = Pick<QueueReport, 'name' | 'fill' | 'deadLetters'>;
type Fields = EventFields<'named-queue'>;

export type DeclaredQueueMonitorDeps = ConditionMonitorDeps &
  Readonly<{
    /** Null: one that is not monitored, or whose report is not needed. */
    queues: (needsReport: (queue: QueueLevel) => boolean) => Iterable<QueueReport | null>;
    triggers: () => Triggers;
    pairTime: () => number;
    recorder: Pick<EventRecorder, 'emit' | 'announce'>;
  }>;

export class DeclaredQueueMonitor extends ConditionMonitor<Report<'named-queue'>> {
  readonly #deps: DeclaredQueueMonitorDeps;
  #activeSince = 0;
  #logged = { since: -Infinity, count: 0 };

  constructor(deps: DeclaredQueueMonitorDeps) {
    super(deps, { name: 'named queues', form: 'lines', type: 'named-queue', key: 'queue' });
    this.#deps = deps;
  }

  protected override reset(): void {
    super.reset();
    this.#activeSince = this.#deps.clock.now();
  }

  protected *check(): SlicedWork<number> {
    const watches = yield* this.#watches();
    const removed = new Set(this.reported.keys());
    const needsReport = ({ name, fill, deadLetters }: QueueLevel): boolean =>
      watches.length > 0 || deadLetters > 0 || fillLevelOf(fill) !== 'well' || this.reported.has(name);
    for (const row of this.#deps.queues(needsReport)) {
      if (row !== null) removed.delete(row.name);
      yield row !== null && this.#report(row.name, row, watches) ? EVENT_STEPS : 1 + watches.length;
    }
    for (const queue of removed) {
      this.#report(queue, undefined, []);
      yield EVENT_STEPS;
    }
    // An alert that is sent after its `for` takes the current numbers from there.
    this.updateConditions();
    return POLL_MS;
  }

  *#watches(): SlicedWork<readonly Watch[]> {
    const watches = Object.entries(this.#deps.triggers())
      .filter(([, trigger]) => watchesQueues(trigger))
      .map(([name, trigger]) => ({ name, trigger, count: 0 }));
    for (const { event } of this.reported.values()) {
      for (const watch of watches) if (isReportedFor(event.fields, watch)) watch.count += 1;
      yield 1 + watches.length;
    }
    return watches;
  }

  /** Returns false if the queue is as it was last reported. */
  #report(queue: string, row: QueueReport | undefined, watches: readonly Watch[]): boolean {
    const { recorder, pairTime, clock } = this.#deps;
    const reported = this.reported.get(queue)?.event;
    const was = reported?.fields ?? { present: 'well', deadLetters: 0, cause: '', triggers: '' };
    const measured = fieldsOf(queue, row, was.present, pairTime());
    const fields = { ...measured, triggers: triggersFor(measured, was, watches) };
    const isSameLevel = fields.present === was.present && fields.deadLetters > 0 === was.deadLetters > 0;
    const hasLostCause = was.cause !== '' && fields.cause !== was.cause && fields.messages > 0;
    if (isSameLevel && hasLostCause && clock.now() - this.#activeSince < SETTLING_MS) return false;
    if (isSameLevel && fields.triggers === was.triggers) {
      if (reported !== undefined) this.reported.set(queue, { event: { ...reported, fields } });
      return false;
    }
    const event = recorder[isSameLevel && !this.#mayLog() ? 'announce' : 'emit']({
      type: 'named-queue',
      fields,
    });
    this.remember(queue, endsCondition(event) ? null : { event });
    return true;
  }

  #mayLog(): boolean {
    const now = this.#deps.clock.now();
    if (now - this.#logged.since >= LOGGED_MS) this.#logged = { since: now, count: 0 };
    return (this.#logged.count += 1) <= LOGGED_MAX;
  }
}

/** Returns the names of the triggers for which the queue is reported, and counts it for those to which it is new. */
const triggersFor = (fields: Fields, was: Pick<Fields, 'triggers'>, watches: readonly Watch[]): string =>
  watches
    .filter((watch) => meetsConditions(watch.trigger, fields))
    .filter((watch) => isReportedFor(was, watch) || (watch.count += 1) <= WATCHED_MAX)
    .map(({ name }) => name)
    .join(', ');

const isReportedFor = ({ triggers }: Pick<Fields, 'triggers'>, { name }: Watch): boolean =>
  triggers.split(', ').includes(name);

/** `row`: absent if the queue was removed. `was`: the level that was reported last. */
function fieldsOf(queue: string, row: QueueReport | undefined, was: string, now: number): Fields {
  const { fill = 0, messages = 0, readers = 0, deadLetters = 0, oldestAt, stall } = row ?? {};
  const { ready = messages, unacknowledged = 0, consumers = readers, waitingSince = oldestAt } = row ?? {};
  const { cause = '', why = '', todo = '' } = stall ?? {};
  const age = Math.max(0, Math.floor((now - (waitingSince ?? now)) / 1_000));
  return {
    queue,
    present: fillLevelOf(fill, was),
    messages,
    ready,
    unacknowledged,
    age,
    consumers,
    readers,
    deadLetters,
    cause,
    why,
    todo,
    triggers: '',
  };
}
