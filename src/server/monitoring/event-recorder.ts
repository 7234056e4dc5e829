/**
 * Records changes of the pair as events, as seen by this server. A condition that comes and goes is recorded once.
 */
import { pairVerdict } from '../../core/verdict/index.ts';
import type { Cancel, Clock } from '../../base/index.ts';
import {
  eventTypes,
  endsCondition,
  subjectOf,
  type EventType,
  type EventPayload,
  type PairEvent,
} from '../../core/events/index.ts';
import { serves } from '../../core/pair/index.ts';
import type { PairVerdict, ReportedStatus } from '../../reports/index.ts';

/** A new verdict must last this long, so that a takeover or a short synchronisation does not count as a change. */
const VERDICT_MS = 1_000;
/** A need must be met for this long before it is reported as met: two checks and a margin. */
const RECOVERY_MS = 12_000;

/** The work that an event causes, in the steps of `Turns`. */
export const EVENT_STEPS = 100;

export type EventRecorderDeps = Readonly<{
  server: PairEvent['server'];
  clock: Clock;
  /** Receives events for the log, in the order in which they are reported. `at` may be a moment ago. */
  onRecorded: (event: PairEvent) => void;
  /** Receives the same events, and those that the other server reports in place of this one. */
  onEvent: (event: PairEvent) => void;
}>;

type Pending = Readonly<{ word: PairVerdict['word']; at: number; cancel: Cancel }>;

export class EventRecorder {
  readonly #deps: EventRecorderDeps;
  #previous: ReportedStatus | null = null;
  #word: PairVerdict['word'] = 'NO ANSWER';
  #pending: Pending | null = null;
  /** Needs that were reported as not met, each with the timer that ends it. */
  readonly #unmetNeeds = new Map<string, { recoveryTimer: Cancel | null }>();
  readonly #conditions = new Map<string, PairEvent>();
  #lastAt: number | null = null;
  #isStopped = false;

  constructor(deps: EventRecorderDeps) {
    this.#deps = deps;
  }

  emit<P extends EventPayload>(payload: P, at = this.#deps.clock.wall()): P & PairEvent {
    const event = this.#apply(payload, at);
    this.#lastAt = this.#deps.clock.wall();
    this.#deps.onRecorded(event);
    return event;
  }

  /** The same for an event that only triggers need. It is not added to the log. */
  announce<P extends EventPayload>(payload: P): P & PairEvent {
    return this.#apply(payload, this.#deps.clock.wall());
  }

  /** When this server recorded its last event. Null before the first. */
  get lastAt(): number | null {
    return this.#lastAt;
  }

  /** Returns the current conditions: the last event of each lasting type, and of each need. */
  get conditions(): readonly PairEvent[] {
    return [...this.#conditions.values()];
  }

  /** Replaces the current conditions of this type with those that the previously active server has reported. */
  inherit(type: EventType, events: readonly PairEvent[]): void {
    for (const [subject, event] of this.#conditions)
      if (event.type === type) this.#conditions.delete(subject);
    for (const event of events) this.#conditions.set(subjectOf(event), event);
  }

  #apply<P extends EventPayload>(payload: P, at: number): P & PairEvent {
    const event = { at, server: this.#deps.server, ...payload } as P & PairEvent; // `P` is a payload.
    if (endsCondition(event)) this.#conditions.delete(subjectOf(event));
    else if (eventTypes[event.type].isLasting) this.#conditions.set(subjectOf(event), event);
    this.#deps.onEvent(event);
    return event;
  }

  /** Stops recording. */
  close(): void {
    this.#isStopped = true;
    this.#pending?.cancel();
    for (const { recoveryTimer } of this.#unmetNeeds.values()) recoveryTimer?.();
  }

  update(now: ReportedStatus): void {
    if (this.#isStopped) return;
    const previous = this.#previous;
    this.#previous = now;
    const cause = now.hasHandedOver === true && now.state === 'WAITING' ? 'switchover' : 'other';
    if (previous?.state !== now.state)
      this.emit({
        type: 'state',
        fields: { present: now.state, previous: previous?.state ?? 'STOPPED', why: now.why, cause },
      });
    this.#updatePeer(previous?.peer.state ?? 'DEAD', now.peer);
    if ((previous?.lock.isHeld ?? false) !== now.lock.isHeld)
      this.emit({ type: 'lock', fields: { held: now.lock.isHeld ? 'yes' : 'no', file: now.lock.path } });
    this.#updateNeeds(now);
    this.#updateVerdict(now);
  }

  #updatePeer(previous: ReportedStatus['peer']['state'], peer: ReportedStatus['peer']): void {
    const { state: present, heardAt, isStopped = false } = peer;
    if (present === previous) return;
    if (present !== 'DEAD') return void this.emit({ type: 'peer', fields: { present, previous } });
    // A failed server stopped responding before this one noticed.
    const at = heardAt ?? undefined;
    // A standby drops the connection in the same step in which it learns that the active server has stopped.
    if (isStopped && previous !== 'STOPPED')
      this.emit({ type: 'peer', fields: { present: 'STOPPED', previous } }, at);
    this.emit({ type: 'peer', fields: { present, previous: isStopped ? 'STOPPED' : previous } }, at);
  }

  #updateNeeds({ looks, lock: { kind: lock = 'share' } }: ReportedStatus): void {
    for (const { need, isMet, why, remedy } of looks) {
      const reported = this.#unmetNeeds.get(need);
      if (isMet === false) {
        reported?.recoveryTimer?.();
        this.#unmetNeeds.set(need, { recoveryTimer: null });
        if (reported === undefined)
          this.emit({ type: 'need', fields: { need, met: 'no', why, todo: remedy, lock } });
      } else if (reported !== undefined)
        reported.recoveryTimer ??= this.#deps.clock.after(RECOVERY_MS, () => {
          this.#unmetNeeds.delete(need);
          this.emit({ type: 'need', fields: { need, met: 'yes', why: '', todo: '', lock } });
        });
    }
  }

  #updateVerdict(now: ReportedStatus): void {
    const { clock } = this.#deps;
    // A stopped server has left the pair and no longer sees which server is active.
    if (now.state === 'STOPPED') return this.#pending?.cancel();
    const verdict = verdictOf(now);
    const { word } = verdict;
    if (this.#pending?.word === word) return;
    this.#pending?.cancel();
    this.#pending = null;
    if (word === this.#word) return this.#refresh(verdict);
    const isRecovery = this.#word === 'AT RISK' && word === 'PROTECTED';
    const cancel = clock.after(isRecovery ? RECOVERY_MS : VERDICT_MS, () => this.#recordVerdict());
    this.#pending = { word, at: clock.wall(), cancel };
  }

  /** Updates the reason if the verdict stays the same, so that later readers get the current one. */
  #refresh({ means, why, todo }: PairVerdict): void {
    for (const [subject, event] of this.#conditions)
      if (event.type === 'verdict' && event.fields.why !== why)
        this.#conditions.set(subject, { ...event, fields: { ...event.fields, means, why, todo } });
  }

  /** Records the new verdict. If both servers know it, only the active one reports it. */
  #recordVerdict(): void {
    const [pending, now] = [this.#pending, this.#previous];
    this.#pending = null;
    if (pending === null || now === null) return;
    const former = this.#word;
    const { word, means, why, todo } = verdictOf(now);
    this.#word = word;
    const isPeers = !serves(now.state) && now.peer.state !== 'DEAD' && serves(now.peer.state);
    const payload = { type: 'verdict', fields: { word, former, means, why, todo } } as const;
    if (isPeers) this.#apply(payload, pending.at);
    else this.emit(payload, pending.at);
  }
}

const verdictOf = (now: ReportedStatus): PairVerdict =>
  pairVerdict({ primary: null, secondary: null, [now.server]: now });
