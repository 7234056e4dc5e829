/**
 * Turns the findings about forwards into events. The list of problems shows a finding at once. An event waits until it
 * has lasted, and is repeated for each level that the forward's queue passes.
 */
import { minuteText, type SlicedWork } from '../../../base/index.ts';
import { totalOf, type Drops } from '../../../core/broker/index.ts';
import { FORWARD_HOURS_MAX, type EventFields } from '../../../core/events/index.ts';
import {
  ConditionMonitor,
  POLL_MS,
  type ConditionMonitorDeps,
  type Report,
} from '../../../runtime/monitor/index.ts';
import { triggerThresholds } from '../../alerts/core/index.ts';
import type { Triggers } from '../../alerts/options.ts';
import { dropReasonsText } from '../../../core/verdict/index.ts';
import { withOtherProfile, type ForwardAdmin, type ForwardStatus } from '../runtime/index.ts';
import type { EventRecorder } from '../../../server/monitoring/event-recorder.ts';
import type { DropMonitor } from '../../../server/monitoring/drop-monitor.ts';

/** What counts only once it has lasted. */
type ForwardFinding = 'notRunning' | 'standbyBlocked';

/** Shorter interruptions are not reported. */
const OUTAGE_MS_MIN = 60_000;
const HOUR_MS = 3_600_000;
/** A forward is too slow if its queue is longer than this and has only grown for an hour. */
const WAITING_USUAL = 10_000;
/** Forwards that are no longer in any profile are reported once a day. */
const LEFT_OVER_MS = 24 * HOUR_MS;
/** Each of these is reported once. */
const HOURS = [24, 8, 2];
const REMOVED = { present: 'runs', waiting: 0, aside: 0, dropped: 0, why: '', todo: '' };

type Fields = EventFields<'forward'>;

/** `rank`: number of levels that were passed at the last report. */
type Reported = Report<'forward'> & Readonly<{ rank: number }>;

/** `findings`: since when each has lasted. `shortest`: when the queue was last this short. */
type Observation = Readonly<{
  status: ForwardStatus;
  findings: ReadonlyMap<ForwardFinding, number>;
  shortest: Readonly<{ at: number; waiting: number }>;
}>;

type Levels = Readonly<Record<'hours' | 'waiting' | 'aside', readonly number[]>>;

export type ForwardMonitorDeps = ConditionMonitorDeps &
  Readonly<{
    triggers: () => Triggers;
    forwards: Pick<ForwardAdmin, 'list'>;
    /** Returns true if the other server has different `forwards`. */
    profilesDiffer?: () => boolean;
    dropMonitor: Pick<DropMonitor, 'takeForwardDrops'>;
    recorder: Pick<EventRecorder, 'emit'>;
  }>;

export class ForwardMonitor extends ConditionMonitor<Reported> {
  readonly #deps: ForwardMonitorDeps;
  #levels: Levels;
  /** Since this server became active. */
  #observed: ReadonlyMap<string, Observation> = new Map();

  constructor(deps: ForwardMonitorDeps) {
    super(deps, { name: 'forwards', form: 'list', type: 'forward', key: 'forward' });
    this.#deps = deps;
    this.#levels = levelsOf(deps.triggers());
  }

  protected override reset(): void {
    super.reset();
    this.#observed = new Map();
    this.#levels = levelsOf(this.#deps.triggers());
  }

  protected *check(): SlicedWork<number> {
    const { forwards, recorder, profilesDiffer = () => false } = this.#deps;
    this.#updateLevels();
    const statuses = forwards.list().map((status) => withOtherProfile(status, profilesDiffer));
    this.#observed = new Map(statuses.map((status) => [status.name, this.#observe(status)]));
    for (const observation of this.#observed.values()) this.#evaluate(observation);
    for (const [name, { event }] of this.reported) {
      if (this.#observed.has(name)) continue;
      recorder.emit({ type: 'forward', fields: { ...event.fields, ...REMOVED } });
      this.remember(name, null);
    }
    yield statuses.length;
    return POLL_MS;
  }

  /** Ranks the last reports again, so that a level that was added or removed does not look like a change of a forward. */
  #updateLevels(): void {
    const previous = this.#levels;
    this.#levels = levelsOf(this.#deps.triggers());
    for (const [name, { event, rank }] of this.reported) {
      const more = rankOf(this.#levels, event.fields) - rankOf(previous, event.fields);
      // A forward that was only reported for a level keeps a rank, so that its end is reported too.
      const least = Number(event.fields.present === 'runs');
      if (more !== 0) this.remember(name, { event, rank: Math.max(rank + more, least) });
    }
  }

  #evaluate({ status, findings, shortest }: Observation): void {
    const { name, waiting, aside, roomMs } = status;
    const now = this.#deps.clock.now();
    const reported = this.reported.get(name);
    const previous = reported?.event.fields ?? null;
    const lasts = (finding: ForwardFinding): boolean => now - (findings.get(finding) ?? now) >= OUTAGE_MS_MIN;
    const isSlow = waiting > WAITING_USUAL && now - shortest.at >= HOUR_MS;
    const drops = this.#deps.dropMonitor.takeForwardDrops(name);
    const dropped = totalOf(drops);
    const present = withDrops(conditionOf(status, previous, lasts('notRunning')), drops);
    // A server that has just taken over doesn't know yet how fast the queue grows.
    const hours =
      roomMs === null
        ? (previous?.hours ?? FORWARD_HOURS_MAX)
        : Math.min(Math.floor(roomMs / HOUR_MS), FORWARD_HOURS_MAX);
    const notices = [
      ...(lasts('standbyBlocked') ? [`the standby could not take it over: ${status.blocked ?? ''}`] : []),
      ...(status.missing === undefined ? [] : [status.missing]),
    ];
    const isFilling = isSlow || present !== 'runs';
    const size = { waiting, aside, hours: isFilling ? hours : FORWARD_HOURS_MAX };
    const rank = Number(isSlow) + notices.length + rankOf(this.#levels, size);
    const left = Number(isSlow) + notices.length + rankOf(this.#levels, size, 2);
    const isNew =
      present !== (previous?.present ?? 'runs') || dropped > 0 || isDue(reported, this.#deps.clock.wall());
    if (!isNew && rank <= (reported?.rank ?? 0) && left >= (reported?.rank ?? 0)) return;
    const fields = {
      forward: name,
      present,
      ...size,
      since: minuteText(status.since > 0 ? status.since : this.#deps.clock.wall()),
      dropped,
      why: [
        dropped > 0 ? dropReasonsText(drops) : '',
        whyOf(status, { isSlow, isPassed: rank > notices.length }),
        ...notices,
      ]
        .filter((why) => why !== '')
        .join('; '),
      todo: status.todo,
    };
    const event = this.#deps.recorder.emit({ type: 'forward', fields });
    this.remember(name, present === 'runs' && rank === 0 ? null : { event, rank });
  }

  #observe(status: ForwardStatus): Observation {
    const [{ clock }, { name, waiting }] = [this.#deps, status];
    const [at, before] = [clock.now(), this.#observed.get(name)];
    const found = [
      ...(status.state === 'runs' ? [] : ['notRunning' as const]),
      ...(status.state === 'runs' && status.blocked !== undefined ? ['standbyBlocked' as const] : []),
    ];
    const isGrowing =
      before !== undefined && !found.includes('notRunning') && waiting > before.shortest.waiting;
    const findings = new Map(found.map((one) => [one, before?.findings.get(one) ?? at]));
    return { status, findings, shortest: isGrowing ? before.shortest : { at, waiting } };
  }
}

/** Returns how many levels are passed if everything is `times` as bad. */
const rankOf = (levels: Levels, size: Pick<Fields, keyof Levels>, times = 1): number =>
  levels.hours.filter((level) => size.hours / times < level).length +
  levels.waiting.filter((level) => size.waiting * times > level).length +
  levels.aside.filter((level) => size.aside * times > level).length;

function conditionOf({ state }: ForwardStatus, previous: Fields | null, hasLasted: boolean): string {
  if (state === 'runs') return 'runs';
  // The reported state stays until the forward is running again.
  if (previous?.present === 'full') return 'full';
  if (state === 'waits') return hasLasted ? 'waits' : (previous?.present ?? 'runs');
  return state === 'leftOver' ? 'left over' : state;
}

/** Messages that were only too old don't hide why the forward is not sending. */
function withDrops(present: string, drops: Drops): string {
  const old = drops.expired + drops.age;
  if (totalOf(drops) > old) return 'full';
  return old > 0 && present === 'runs' ? 'expired' : present;
}

/** True if a leftover forward must be reported again. */
const isDue = (reported: Reported | undefined, now: number): boolean =>
  reported?.event.fields.present === 'left over' && now - reported.event.at >= LEFT_OVER_MS;

/** Empty if nothing needs attention. */
function whyOf(
  { state, why, aside }: ForwardStatus,
  { isSlow, isPassed }: Readonly<Record<'isSlow' | 'isPassed', boolean>>,
): string {
  if (state !== 'runs') return why;
  if (isSlow) return 'messages arrive faster than it can send them';
  if (!isPassed) return '';
  return aside > 0
    ? `${aside} ${aside === 1 ? 'message was' : 'messages were'} refused`
    : 'many messages are queued';
}

const levelsOf = (triggers: Triggers): Levels => ({
  hours: [...HOURS, ...triggerThresholds(triggers, 'forward', 'hours', 'below')],
  waiting: triggerThresholds(triggers, 'forward', 'waiting', 'above'),
  aside: triggerThresholds(triggers, 'forward', 'aside', 'above'),
});
