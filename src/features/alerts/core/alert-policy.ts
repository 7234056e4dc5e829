/**
 * The alert policy of a trigger. It decides when to send an alert: once an event has lasted long enough, not too often,
 * and again when it is over. Each subject has its own alerts, so that none hides another. If too many are due, one alert
 * names them. The caller passes the time (wall clock in milliseconds). Source: docs/reference/alerts.md.
 */
import {
  eventTypes,
  endsCondition,
  subjectOf,
  subjectText,
  type PairEvent,
} from '../../../core/events/index.ts';
import {
  alertHistory,
  EMPTY_ALERT_HISTORY,
  subjectsIn,
  type AlertHistory,
  type Unsent,
} from './alert-history.ts';
import { meetsConditions, watchesQueues } from './conditions.ts';
import type { Trigger } from './trigger-options.ts';

/** Something to report. `past`: it has started and is already over. `test`: nothing has happened. */
export type AlertNotice = Readonly<{
  phase: 'begun' | 'over' | 'past' | 'test';
  /** Of events about this subject; with `others`, of subjects. */
  count: number;
  event: PairEvent;
  /** The first of the other subjects that it stands for. */
  others?: readonly string[];
}>;

/** A shorter interruption does not count as the end. */
const RESOLVE_MS = 10_000;
/** A reported problem that a new active server has not found again within this time is over. */
const REDISCOVERY_MS = 180_000;
/** After this many alerts within `atMostEvery`, further subjects share one in each `SUMMARY_MS`. */
const [ALERTS_MAX, SUMMARY_MS] = [5, 300_000] as const;
/** Maximum number of subjects that wait for their "over", that one alert names, and whose unsent events are stored. */
const [OPEN_MAX, NAMED_MAX, STORED_MAX] = [200, 50, 20] as const;

type Condition = Readonly<{ event: PairEvent; since: number }>;

export class AlertPolicy {
  readonly #name: string;
  #trigger: Trigger;
  /** The conditions that match now. This and the following are by subject. */
  readonly #matching = new Map<string, Condition>();
  /** Those that become unsent when they have lasted long enough. */
  readonly #fresh = new Set<string>();
  readonly #unsent: Map<string, Unsent>;
  readonly #recent: Map<string, Readonly<{ at: number; severity: number }>>;
  /** Reported as begun, each with the event that has ended it. */
  readonly #open: Map<string, PairEvent | null>;
  /** Those of them that were reported as critical problems. */
  readonly #critical: Set<string>;
  #summarisedAt: number | null;
  #isMuted: boolean;
  /** Muting has ended, but it is not known yet which events still apply. */
  #isJustUnmuted: boolean;
  /** No alert is due before this time. */
  #dueAt = 0;
  /** Null after a change. */
  #history: AlertHistory | null = null;

  constructor(name: string, trigger: Trigger, history: AlertHistory = EMPTY_ALERT_HISTORY) {
    const { about, recent, endings, critical, summarisedAt, unsent = [] } = subjectsIn(history, trigger.on);
    this.#name = name;
    this.#trigger = trigger;
    this.#unsent = new Map(unsent.map((one) => [subjectOf(one.event), one]));
    this.#recent = new Map(recent.map(([subject, at, severity = 0]) => [subject, { at, severity }]));
    this.#open = new Map(about.map((subject) => [subject, null]));
    for (const event of endings) this.#open.set(subjectOf(event), event);
    this.#critical = new Set(critical);
    this.#summarisedAt = summarisedAt;
    this.#isMuted = this.#isJustUnmuted = history.isHushed;
  }

  /** The same object until something changes. */
  get history(): AlertHistory {
    return (this.#history ??= alertHistory(
      {
        recent: Array.from(this.#recent, ([subject, { at, severity }]) => [subject, at, severity]),
        endings: this.#endings,
        critical: [...this.#critical],
        summarisedAt: this.#summarisedAt,
        unsent: this.#isPolled ? [] : [...this.#unsent.values()].slice(-STORED_MAX),
      },
      [...this.#open.keys()],
      this.#isMuted,
    ));
  }

  /** Returns the conditions that match and have lasted long enough. */
  firing(now: number): Condition[] {
    return [...this.#matching.values()].filter(({ since }) => now >= since + this.#trigger.for);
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

  onEvent(event: PairEvent): void {
    if (event.type !== this.#trigger.on) return;
    const isMatch = this.matches(event) && !endsCondition(event);
    if (!eventTypes[event.type].isLasting) {
      if (isMatch && (!this.#isMuted || eventTypes[event.type].isEnduring)) this.#count(event);
      return;
    }
    const subject = subjectOf(event);
    const previous = this.#matching.get(subject);
    const ending = this.#open.get(subject);
    if (ending !== undefined && isMatch === (ending !== null)) {
      this.#open.set(subject, isMatch ? null : event);
      this.#history = null;
    }
    if (!isMatch) return this.#unmatch(subject);
    const since = previous?.since ?? event.at;
    this.#matching.set(subject, { event, since });
    const isKnown =
      previous === undefined
        ? this.#isReported(event)
        : this.#levelOf(previous.event) === this.#levelOf(event);
    if (this.#isPolled && isKnown && !this.#unsent.has(subject)) return;
    this.#fresh.add(subject);
    const lastedAt = since + this.#trigger.for;
    if (lastedAt <= event.at) this.#countFresh(event);
    else this.#dueAt = Math.min(this.#dueAt, lastedAt);
  }

  /** Passes the events that apply now to a server that has just started to report. Those that were already reported are not new. */
  resume(events: readonly PairEvent[], { at, server }: Pick<PairEvent, 'at' | 'server'>): void {
    for (const event of events.filter(({ type }) => type === this.#trigger.on)) {
      const subject = subjectOf(event);
      if (this.#matching.get(subject)?.event === event) continue;
      const unsent = this.#unsent.get(subject);
      this.onEvent(event);
      if (this.#isJustUnmuted) {
        if (this.#matching.has(subject) && !this.#unsent.has(subject)) this.#fresh.add(subject);
      } else if (
        unsent !== undefined ||
        this.#isReported(event) ||
        event.at + this.#trigger.for < (this.#summarisedAt ?? -Infinity)
      ) {
        this.#fresh.delete(subject);
        if (unsent === undefined) this.#unsent.delete(subject);
        else this.#unsent.set(subject, unsent);
      }
    }
    this.#isJustUnmuted = false;
    this.#dueAt = 0;
    // No event will end these, and they would suppress the next alert about their subject.
    for (const [subject, ending] of this.#isPolled ? this.#open : []) {
      if (ending !== null || this.#matching.has(subject)) continue;
      this.#close(subject);
      if (this.#trigger.on !== 'problem') continue;
      const fields = { subject, area: '', name: '', severity: '', why: '', todo: '' };
      this.#open.set(subject, { at: at + REDISCOVERY_MS, server, type: 'problem', fields });
    }
  }

  /**
   * Continues with new settings for the same event. Conditions that were reported are not reported again, and those that
   * no longer match are forgotten. `events`: those that apply now; the ones that did not match before count as new.
   */
  change(trigger: Trigger, events: readonly PairEvent[]): void {
    const candidates = events.filter((event) => this.#isPolled || !this.matches(event));
    this.#trigger = trigger;
    for (const event of candidates) if (this.matches(event)) this.onEvent(event);
    for (const [subject, { event }] of this.#unsent) if (!this.matches(event)) this.#unsent.delete(subject);
    for (const [subject, { event }] of this.#matching) {
      if (this.matches(event)) continue;
      this.#unmatch(subject);
      this.#close(subject);
    }
    this.#history = null;
    this.#dueAt = 0;
  }

  /** Lasts until the next `takeDue`. Events that start and end meanwhile are forgotten, and those that still apply count as new. */
  mute(): void {
    if (!this.#isMuted) this.#history = null;
    this.#isMuted = true;
  }

  /** Returns what to report now, and counts it as reported. */
  takeDue(now: number): AlertNotice | null {
    if (this.#isMuted) this.#unmute();
    for (const event of this.#endings) {
      if (now < event.at + this.#resolveMs) continue;
      const count = this.#unsent.get(subjectOf(event))?.count ?? 0;
      this.#close(subjectOf(event));
      if (this.#trigger.whenOver) return { phase: 'over', count, event };
    }
    return now < this.#dueAt ? null : this.#takeAlert(now);
  }

  /** Returns when to call `takeDue` again; null if only after the next event. */
  nextDueAt(): number | null {
    const next = Math.min(this.#dueAt, ...this.#endings.map(({ at }) => at + this.#resolveMs));
    return next === Infinity ? null : next;
  }

  #takeAlert(now: number): AlertNotice | null {
    const due = this.#due(now);
    if (due.length === 0) return null;
    const weightOf = ({ event }: Unsent): number =>
      !this.#matching.has(subjectOf(event))
        ? -1
        : event.type === 'named-queue'
          ? event.fields.messages
          : severityOf(event);
    const first = due.reduce((a, b) => (weightOf(b) > weightOf(a) ? b : a));
    const isSummary = this.#recent.size + due.length > ALERTS_MAX && this.#trigger.atMostEvery > 0;
    const others = isSummary ? due.filter((one) => one !== first).map(({ event }) => event) : [];
    const { event, count } = first;
    const subject = subjectOf(event);
    const isOpen = this.#matching.has(subject);
    for (const one of others) this.#unsent.delete(subjectOf(one));
    this.#close(subject);
    if (isOpen) this.#open.set(subject, null);
    if (isOpen && isCritical(event)) this.#critical.add(subject);
    for (const old of [...this.#open.keys()].slice(0, -OPEN_MAX)) {
      this.#open.delete(old);
      this.#critical.delete(old);
    }
    this.#recent.delete(subject);
    this.#recent.set(subject, { at: now, severity: severityOf(event) });
    const phase = isOpen || !eventTypes[event.type].isLasting ? 'begun' : 'past';
    if (others.length === 0) return { phase, count, event };
    this.#summarisedAt = now;
    return { phase, count: due.length, event, others: others.slice(0, NAMED_MAX).map(subjectText) };
  }

  /** Returns the unsent events that may be reported now, and finds out when to look again. */
  #due(now: number): Unsent[] {
    for (const [subject, { at }] of this.#recent)
      if (now - at >= this.#trigger.atMostEvery) this.#recent.delete(subject);
    this.#dueAt = Infinity;
    for (const [subject, { event, since }] of this.#matching) {
      if (!this.#fresh.has(subject)) continue;
      if (now >= since + this.#trigger.for) this.#countFresh(event);
      else this.#dueAt = Math.min(this.#dueAt, since + this.#trigger.for);
    }
    return [...this.#unsent.values()].filter(({ event }) => this.#schedule(event) <= now);
  }

  /** Returns when this event may be reported. What is worse than all before it is reported immediately. */
  #schedule(event: PairEvent): number {
    const { atMostEvery } = this.#trigger;
    const [own, latest] = [this.#recent.get(subjectOf(event)), [...this.#recent.values()].slice(-ALERTS_MAX)];
    const isWorse = ({ severity }: Readonly<{ severity: number }>): boolean => severityOf(event) > severity;
    const isFirstCritical =
      isCritical(event) && latest.every(({ severity }) => severity !== severityOf(event));
    const dueAt = Math.max(
      own === undefined || isWorse(own) ? 0 : own.at + atMostEvery,
      latest.length < ALERTS_MAX || latest.every(isWorse) || isFirstCritical
        ? 0
        : Math.min((latest[0]?.at ?? 0) + atMostEvery, (latest.at(-1)?.at ?? 0) + SUMMARY_MS),
    );
    this.#dueAt = Math.min(this.#dueAt, dueAt);
    return dueAt;
  }

  /** An open alert about a warning does not cover a problem that is now critical. */
  #isReported(event: PairEvent): boolean {
    return (isCritical(event) ? this.#critical : this.#open).has(subjectOf(event));
  }

  #countFresh(event: PairEvent): void {
    this.#fresh.delete(subjectOf(event));
    if (!this.#isMuted) this.#count(event);
  }

  #count(event: PairEvent): void {
    const before = this.#isPolled ? 0 : (this.#unsent.get(subjectOf(event))?.count ?? 0);
    this.#unsent.set(subjectOf(event), { event, count: before + 1 });
    if (!this.#isPolled) this.#history = null;
    this.#schedule(event);
  }

  #unmatch(subject: string): void {
    this.#matching.delete(subject);
    this.#fresh.delete(subject);
  }

  #close(subject: string): void {
    this.#open.delete(subject);
    this.#critical.delete(subject);
    this.#unsent.delete(subject);
    this.#history = null;
  }

  #unmute(): void {
    if (!eventTypes[this.#trigger.on].isEnduring) this.#unsent.clear();
    for (const subject of this.#matching.keys()) this.#fresh.add(subject);
    this.#recent.clear();
    this.#isMuted = false;
    this.#history = null;
    this.#dueAt = 0;
  }

  /** A polled condition is news only at another level. */
  #levelOf(event: PairEvent): string {
    if (event.type !== 'named-queue') return String(severityOf(event));
    return watchesQueues(this.#trigger) ? '' : `${event.fields.present} ${event.fields.deadLetters > 0}`;
  }

  /** True if there can be very many subjects, which the next active server finds again. */
  get #isPolled(): boolean {
    return this.#trigger.on === 'named-queue' || this.#trigger.on === 'problem';
  }

  get #endings(): PairEvent[] {
    return [...this.#open.values()].filter((event) => event !== null);
  }

  get #resolveMs(): number {
    return Math.max(RESOLVE_MS, this.#trigger.for);
  }
}

const isCritical = ({ type, fields }: PairEvent): boolean =>
  type === 'problem' && fields.severity === 'critical';

const VERDICTS: readonly string[] = ['PROTECTED', 'CATCHING UP', 'AT RISK', 'ALONE', 'DOWN'];

/** Among problems, one of the pair itself never waits behind those of queues. */
const severityOf = ({ type, fields }: PairEvent): number =>
  type === 'verdict'
    ? VERDICTS.indexOf(fields.word)
    : type === 'problem'
      ? 2 * Number(fields.area === 'pair') + Number(fields.severity === 'critical')
      : 0;
