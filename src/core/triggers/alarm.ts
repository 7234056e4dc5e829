/**
 * The alert policy of a trigger. It decides when to send an alert: once an event has lasted long enough, not too
 * often, and again when it is over. It has no clock, so the caller passes the time (wall clock in milliseconds).
 * Source: docs/ALARMS.md.
 */
import type { Condition } from '../../base/index.ts';
import { eventTable, isEnd, subjectOf, type PairEvent } from '../events/index.ts';
import type { Trigger } from './trigger-options.ts';

/** What survives a failover. */
export type Memory = Readonly<{
  /** Time of the last notice; null if there was none. */
  toldAt: number | null;
  /** Severity of that notice; see `gravityOf`. */
  gravity: number;
  /** Number of matching events since then, and the last one. */
  unsaid: number;
  last: PairEvent | null;
  /** The beginning was reported, but not the end. */
  isOpen: boolean;
  /** Subjects of the last notice. Empty if an older release has not stored them, so it could be any. */
  about: readonly string[];
  /** The trigger is muted, or nothing was due since. */
  isHushed: boolean;
}>;

export const NEW_MEMORY: Memory = {
  toldAt: null,
  gravity: 0,
  unsaid: 0,
  last: null,
  isOpen: false,
  about: [],
  isHushed: false,
};

/** Maximum number of subjects to store for a notice. */
const ABOUT_MAX = 20;

/** Something to report. `past`: it has started and is already over. `test`: nothing has happened. */
export type Notice = Readonly<{ phase: 'begun' | 'over' | 'past' | 'test'; count: number; event: PairEvent }>;

/** A shorter interruption does not count as the end. */
const OVER_MS = 10_000;

type Present = Readonly<{ event: PairEvent; since: number; isCounted: boolean }>;

export class Alarm {
  readonly #trigger: Trigger;
  #memory: Memory;
  /** The events that match now, by subject. */
  readonly #present = new Map<string, Present>();
  /** The event that ended the condition; null if it has not ended or this is not known. */
  #over: PairEvent | null = null;
  /** Muting has ended, but it is not known yet which events still apply. */
  #isAnew: boolean;

  constructor(trigger: Trigger, memory: Memory = NEW_MEMORY) {
    this.#trigger = trigger;
    this.#memory = memory;
    this.#isAnew = memory.isHushed;
  }

  get memory(): Memory {
    return this.#memory;
  }

  matches({ type, fields }: PairEvent): boolean {
    const { on, when } = this.#trigger;
    return (
      type === on &&
      Object.entries(when).every(([name, condition]) => isMet(condition, Reflect.get(fields, name)))
    );
  }

  take(event: PairEvent): void {
    if (event.type !== this.#trigger.on) return;
    const isMatch = this.matches(event) && !isEnd(event);
    const subject = subjectOf(event);
    if (!eventTable[event.type].isLasting) {
      if (isMatch && (!this.#memory.isHushed || eventTable[event.type].isEnduring)) this.#count(event);
    } else if (isMatch) {
      const since = this.#present.get(subject)?.since ?? event.at;
      this.#present.set(subject, { event, since, isCounted: false });
      this.#over = null;
    } else {
      const wasSo = this.#present.delete(subject);
      const { about } = this.#memory;
      // After a failover, this server does not know everything that was reported. A service that is healthy
      // says nothing about another one.
      const isIts = wasSo || about.length === 0 || about.includes(subject);
      if (this.#present.size === 0 && isIts) this.#over ??= event;
    }
  }

  /**
   * Passes the events that apply now to a server that has just started to report. Those that were already
   * reported are not new.
   */
  resume(events: readonly PairEvent[]): void {
    for (const event of events) {
      const subject = subjectOf(event);
      if (this.#present.get(subject)?.event === event) continue;
      this.take(event);
      const present = this.#present.get(subject);
      if (present?.event === event && this.#memory.isOpen && !this.#isAnew)
        this.#present.set(subject, { ...present, isCounted: true });
    }
    this.#isAnew = false;
  }

  /**
   * Mutes the trigger. Events that start and end meanwhile are forgotten. Those that still apply afterwards
   * count as new.
   */
  hush(): void {
    for (const [subject, present] of this.#present)
      if (present.isCounted) this.#present.set(subject, { ...present, isCounted: false });
    const { isHushed, last } = this.#memory;
    const isForgotten = last !== null && !eventTable[last.type].isEnduring;
    if (isHushed && !isForgotten) return;
    this.#memory = { ...this.#memory, isHushed: true, ...(isForgotten ? { unsaid: 0, last: null } : {}) };
  }

  /** Returns what to report now, and counts it as reported. */
  due(now: number): Notice | null {
    if (this.#memory.isHushed) this.#memory = { ...this.#memory, isHushed: false, toldAt: null };
    for (const [subject, present] of this.#present)
      if (!present.isCounted && now >= present.since + this.#trigger.for) {
        this.#present.set(subject, { ...present, isCounted: true });
        this.#count(present.event);
      }
    const { unsaid: count, last, isOpen } = this.#memory;
    const isOver = this.#present.size === 0 && eventTable[this.#trigger.on].isLasting;
    if (last !== null && now >= this.#mayTellAt(last)) {
      this.#memory = {
        toldAt: now,
        gravity: gravityOf(last),
        unsaid: 0,
        last: null,
        isOpen: !isOver && this.#isLasting,
        about: isOver ? [] : [...this.#present.keys()].slice(0, ABOUT_MAX),
        isHushed: false,
      };
      return { phase: isOver ? 'past' : 'begun', count, event: last };
    }
    if (!isOpen || this.#over === null || now < this.#over.at + this.#overMs) return null;
    this.#memory = { ...this.#memory, unsaid: 0, last: null, isOpen: false, about: [] };
    return this.#trigger.whenOver ? { phase: 'over', count, event: this.#over } : null;
  }

  /** Returns when to call `takeDue` again; null if only after the next event. */
  next(): number | null {
    const { last, isOpen } = this.#memory;
    const times = [
      ...[...this.#present.values()]
        .filter(({ isCounted }) => !isCounted)
        .map(({ since }) => since + this.#trigger.for),
      ...(last === null ? [] : [this.#mayTellAt(last)]),
      ...(isOpen && this.#over !== null ? [this.#over.at + this.#overMs] : []),
    ];
    return times.length === 0 ? null : Math.min(...times);
  }

  #count(event: PairEvent): void {
    this.#memory = { ...this.#memory, unsaid: this.#memory.unsaid + 1, last: event };
  }

  /** A deterioration is reported immediately, whatever `atMostEvery` is. */
  #mayTellAt(last: PairEvent): number {
    const { toldAt, gravity } = this.#memory;
    return toldAt === null || gravityOf(last) > gravity ? 0 : toldAt + this.#trigger.atMostEvery;
  }

  get #isLasting(): boolean {
    return eventTable[this.#trigger.on].isLasting;
  }

  get #overMs(): number {
    return Math.max(OVER_MS, this.#trigger.for);
  }
}

const GRAVITY: readonly string[] = ['PROTECTED', 'CATCHING UP', 'AT RISK', 'ALONE', 'DOWN'];

/** Only the pair's verdict has different severities. */
const gravityOf = (event: PairEvent): number =>
  event.type === 'verdict' ? GRAVITY.indexOf(event.fields.word) : 0;

/** Returns true if a field meets the condition of a trigger. Ignores case. */
export function isMet(condition: Condition, value: unknown): boolean {
  if ('above' in condition) return Number(value) > condition.above;
  if ('below' in condition) return Number(value) < condition.below;
  const text = String(value).toLowerCase();
  return 'anyOf' in condition
    ? condition.anyOf.some((one) => one.toLowerCase() === text)
    : isLike(text, condition.matches.toLowerCase().split('*'));
}

/**
 * Finds the pieces in their order, the first at the start and the last at the end. A regular expression could
 * take very long for some texts.
 */
function isLike(text: string, [first = '', ...rest]: readonly string[]): boolean {
  if (!text.startsWith(first)) return false;
  const last = rest.pop();
  if (last === undefined) return text === first;
  let at = first.length;
  for (const piece of rest) {
    const found = text.indexOf(piece, at);
    if (found === -1) return false;
    at = found + piece.length;
  }
  return text.length - last.length >= at && text.endsWith(last);
}
