/**
 * The alert policy of a trigger. It passes each event to the state of its subject, so that no subject hides another, and
 * decides which alerts are due. If there are too many, they wait and are then sent together; none is dropped. The
 * caller passes the time (wall clock in milliseconds). Source: docs/operate/alerts.md.
 */
import { eventTypes, endsCondition, subjectOf, type PairEvent } from '../../../core/events/index.ts';
import { parseCause } from '../../../core/verdict/index.ts';
import {
  alertHistory,
  EMPTY_ALERT_HISTORY,
  newSubjectRecord,
  subjectsIn,
  type AlertHistory,
  type SubjectRecord,
} from './alert-history.ts';
import { isAboutPair, isCritical, isPolled, rankOf } from './alert-traits.ts';
import { meetsConditions, watchesQueues } from './conditions.ts';
import { REDISCOVERY_MS, SubjectState, type AlertNotice } from './subject-state.ts';
import type { Trigger } from './trigger-options.ts';

/** After this many alerts within `atMostEvery`, further subjects share one. Ends have a count of their own. */
const ALERTS_MAX = 5;
/** The time between two shared alerts, two with a critical problem, and two shared ends. */
const [SHARED_MS, SHARED_CRITICAL_MS, SHARED_END_MS] = [300_000, 60_000, 60_000] as const;
/** No event ends some subjects, such as a service that was removed. So the oldest are forgotten above this number. */
const SUBJECTS_MAX = 2_000;

/**
 * `all`: the trigger reports everything. `ends`: the other server does, so this one reports only the ends of what it has
 * reported itself. `muted`: it reports nothing for now.
 */
export type AlertScope = 'all' | 'ends' | 'muted';

type Sent = Readonly<{ at: number; rank: number }>;

export class AlertPolicy {
  readonly #name: string;
  #trigger: Trigger;
  #scope: AlertScope;
  readonly #subjects = new Map<string, SubjectState>();
  /** The latest alerts, and the latest ends. */
  #alerts: readonly Sent[];
  #ends: readonly Sent[] = [];
  /** Rises whenever the history may have changed. */
  revision = 0;

  constructor(name: string, trigger: Trigger, history: AlertHistory = EMPTY_ALERT_HISTORY) {
    const records = subjectsIn(history, trigger.on);
    this.#name = name;
    this.#trigger = trigger;
    this.#scope = history.isHushed ? 'muted' : 'all';
    for (const record of records) this.#add(record);
    const sent = records.flatMap(({ last }) => last ?? []);
    this.#alerts = sent.sort((a, b) => a.at - b.at).slice(-ALERTS_MAX);
  }

  get history(): AlertHistory {
    const records = Array.from(this.#subjects.values(), ({ record }) => record);
    return alertHistory(records, this.#scope === 'muted');
  }

  /** Returns the conditions that match and have lasted long enough. */
  firing(now: number): Readonly<{ event: PairEvent; since: number }>[] {
    return [...this.#subjects.values()]
      .flatMap(({ condition }) => condition ?? [])
      .filter(({ since }) => now >= since + this.#trigger.for);
  }

  /** Events that only another trigger has asked for don't match. */
  matches({ type, fields }: PairEvent): boolean {
    if (type !== this.#trigger.on || !meetsConditions(this.#trigger, fields)) return false;
    if (type === 'problem') return fields.why !== '';
    if (type !== 'named-queue') return true;
    // The numbers of an inherited event may be old, so the monitor must have named the trigger.
    if (watchesQueues(this.#trigger)) return fields.triggers.split(', ').includes(this.#name);
    return fields.present !== 'well' || fields.deadLetters > 0;
  }

  /** Returns false if the event does not concern this trigger. `isRepeat`: see `SubjectState.onMatch`. */
  onEvent(event: PairEvent, isRepeat = isPolled(event.type)): boolean {
    if (event.type !== this.#trigger.on) return false;
    const { isLasting, isEnduring } = eventTypes[event.type];
    const isMatch = this.matches(event) && !endsCondition(event);
    const known = this.#subjects.get(subjectOf(event));
    if (!isMatch && (known === undefined || !isLasting)) return false;
    const state = known ?? this.#add(newSubjectRecord(subjectOf(event)));
    if (state.record.reported !== null) this.revision += 1;
    if (!isMatch) state.onEnd(event);
    else if (isLasting) {
      state.onMatch(event, isRepeat);
      // The other server has reported this, or will.
      if (this.#scope === 'ends') state.forgetCauses();
      this.#countIfLasted(state, event.at);
    } else if (this.#scope === 'all' || isEnduring) {
      state.count(event);
      this.revision += 1;
    }
    return true;
  }

  /** Passes the events that apply now to a server that has just started to report. Those that were already reported are not new. */
  resume(events: readonly PairEvent[], { at, server }: Pick<PairEvent, 'at' | 'server'>): void {
    this.#repeat(events);
    for (const state of this.#subjects.values()) {
      const isProblem = this.#trigger.on === 'problem';
      state.onMissing(isProblem ? endOfProblem(state.record, { at: at + REDISCOVERY_MS, server }) : null);
    }
  }

  /**
   * Continues with new settings for the same event. Conditions that were reported are not reported again, and those that
   * no longer match are forgotten. `events`: those that apply now; the ones that did not match before count as new.
   */
  change(trigger: Trigger, events: readonly PairEvent[]): void {
    this.#trigger = trigger;
    this.#repeat(events.filter((event) => this.matches(event)));
    for (const state of this.#subjects.values()) {
      const { condition, record } = state;
      if (condition !== null && !this.matches(condition.event)) state.abandon();
      else if (record.unsent !== null && !this.matches(record.unsent.event)) state.dropUnsent();
    }
    this.revision += 1;
  }

  /** Events that start and end while the trigger is muted are forgotten, and those that still apply afterwards are new. */
  setScope(scope: AlertScope): void {
    const previous = this.#scope;
    if (scope === previous) return;
    this.#scope = scope;
    this.revision += 1;
    for (const state of this.#subjects.values()) {
      if (scope === 'muted') state.forgetCauses();
      if (previous === 'muted') state.endRateLimit();
      if (!eventTypes[this.#trigger.on].isEnduring && scope !== 'all') state.dropUnsent();
    }
    if (previous === 'muted') this.#alerts = [];
  }

  /** Returns the notices for the next alert that is due, and counts them as reported. Empty if none is due. */
  takeDue(now: number): readonly AlertNotice[] {
    if (this.#scope === 'muted') return [];
    for (const [subject, state] of this.#subjects) {
      this.#countIfLasted(state, now);
      if (state.isIdle(now) || this.#subjects.size > SUBJECTS_MAX) this.#subjects.delete(subject);
    }
    const isRecent = ({ at }: Sent): boolean => now - at < this.#trigger.atMostEvery;
    [this.#alerts, this.#ends] = [this.#alerts.filter(isRecent), this.#ends.filter(isRecent)];
    const states = [...this.#subjects.values()];
    const ending = states.filter((state) => this.#endAt(state) <= now);
    const alerting = states.filter((state) => this.#alertAt(state) <= now);
    if (ending.length + alerting.length === 0) return [];
    this.revision += 1;
    const takesEnds = ending.length > 0 && (ending.some(goesFirst) || !alerting.some(goesFirst));
    const notices = takesEnds ? this.#takeEnds(ending, now) : this.#takeAlerts(alerting, now);
    return notices.length > 0 ? notices : this.takeDue(now);
  }

  /** Returns when to call `takeDue` again; null if only after the next event. */
  nextDueAt(): number | null {
    let next = Infinity;
    for (const state of this.#scope === 'muted' ? [] : this.#subjects.values()) {
      const countAt = this.#scope === 'all' ? state.countAt : Infinity;
      next = Math.min(next, countAt, this.#alertAt(state), this.#endAt(state));
    }
    return next === Infinity ? null : next;
  }

  #takeEnds(due: readonly SubjectState[], now: number): AlertNotice[] {
    const notices = this.#together(due, this.#ends).flatMap((state) => state.takeEnd() ?? []);
    if (notices.length > 0) this.#ends = [...this.#ends, { at: now, rank: 0 }].slice(-ALERTS_MAX);
    return notices;
  }

  #takeAlerts(due: readonly SubjectState[], now: number): AlertNotice[] {
    const worstFirst = due.toSorted((a, b) => rankIn(b) - rankIn(a));
    const notices = this.#together(worstFirst, this.#alerts).map((state) => state.takeAlert(now));
    const rank = Math.max(...notices.map(({ event }) => rankOf(event)));
    this.#alerts = [...this.#alerts, { at: now, rank }].slice(-ALERTS_MAX);
    return notices;
  }

  /** Returns the subjects of the next alert. One that is about the pair has it to itself. */
  #together(due: readonly SubjectState[], latest: readonly Sent[]): readonly SubjectState[] {
    const first = due.find(goesFirst);
    if (first !== undefined) return [first];
    return latest.length + due.length > ALERTS_MAX && this.#trigger.atMostEvery > 0 ? due : due.slice(0, 1);
  }

  /** What is worse than the latest alerts, or the first critical problem among them, does not wait for other subjects. */
  #alertAt(state: SubjectState): number {
    const { alertAt, event } = state;
    if (this.#scope !== 'all' || event === null) return Infinity;
    const isAhead = ({ rank }: Sent): boolean =>
      isCritical(event) ? rank !== rankOf(event) : rank < rankOf(event);
    return alertAt === Infinity || isAboutPair(event) || this.#alerts.every(isAhead)
      ? alertAt
      : Math.max(alertAt, this.#nextAt(this.#alerts, isCritical(event) ? SHARED_CRITICAL_MS : SHARED_MS));
  }

  #endAt(state: SubjectState): number {
    return goesFirst(state) ? state.endAt : Math.max(state.endAt, this.#nextAt(this.#ends, SHARED_END_MS));
  }

  #nextAt(latest: readonly Sent[], pauseMs: number): number {
    const [first, last] = [latest[0]?.at ?? 0, latest.at(-1)?.at ?? 0];
    return latest.length < ALERTS_MAX ? 0 : Math.min(first + this.#trigger.atMostEvery, last + pauseMs);
  }

  #repeat(events: readonly PairEvent[]): void {
    for (const event of events)
      if (this.#subjects.get(subjectOf(event))?.condition?.event !== event) this.onEvent(event, true);
  }

  #countIfLasted(state: SubjectState, now: number): void {
    if (this.#scope === 'all' && state.countIfLasted(now)) this.revision += 1;
  }

  #add(record: SubjectRecord): SubjectState {
    const state = new SubjectState(() => this.#trigger, record);
    this.#subjects.set(record.subject, state);
    return state;
  }
}

const goesFirst = ({ event }: SubjectState): boolean => event !== null && isAboutPair(event);

const rankIn = ({ event, condition }: SubjectState): number =>
  event === null || (condition === null && eventTypes[event.type].isLasting) ? -1 : rankOf(event);

function endOfProblem(
  { subject, reported }: SubjectRecord,
  seen: Pick<PairEvent, 'at' | 'server'>,
): PairEvent {
  const area = parseCause(reported?.[0] ?? '')?.area ?? '';
  const fields = { subject, area, name: '', cause: '', severity: '', why: '', todo: '' };
  return { ...seen, type: 'problem', fields };
}
