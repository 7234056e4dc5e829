/**
 * Records changes of the pair as events, as seen by this server. A condition that comes and goes is recorded once.
 */
import { pairVerdict, type PairVerdict, type Standing } from '../../core/verdict/index.ts';
import type { Cancel, Clock } from '../../base/index.ts';
import {
  eventTable,
  isEnd,
  subjectOf,
  type EventType,
  type Happening,
  type PairEvent,
} from '../../core/events/index.ts';
import { serves } from '../../core/pair/index.ts';

/** A new verdict must last this long, so that a takeover or a short synchronisation does not count as a change. */
const VERDICT_MS = 1_000;
/** A need must be met for this long before it is reported as met: two checks and a margin. */
const WELL_MS = 12_000;

export type ChronicleParts = Readonly<{
  server: PairEvent['server'];
  clock: Clock;
  /** Receives events for the log, in the order in which they are reported. `at` may be a moment ago. */
  told: (event: PairEvent) => void;
  /** Receives the same events, and those that the other server reports in place of this one. */
  noticed: (event: PairEvent) => void;
}>;

type Pending = Readonly<{ word: PairVerdict['word']; at: number; cancel: Cancel }>;

export class Chronicle {
  readonly #parts: ChronicleParts;
  #former: Standing | null = null;
  #word: PairVerdict['word'] = 'NO ANSWER';
  #pending: Pending | null = null;
  /** Needs that were reported as not met, each with the timer that ends it. */
  readonly #lacks = new Map<string, { ending: Cancel | null }>();
  readonly #present = new Map<string, PairEvent>();
  #lastAt: number | null = null;
  #isOver = false;

  constructor(parts: ChronicleParts) {
    this.#parts = parts;
  }

  tell(happening: Happening, at = this.#parts.clock.wall()): PairEvent {
    const event = this.#keep(happening, at);
    this.#lastAt = this.#parts.clock.wall();
    this.#parts.told(event);
    return event;
  }

  /** When this server recorded its last event. Null before the first. */
  get lastAt(): number | null {
    return this.#lastAt;
  }

  /** Returns the current conditions: the last event of each lasting type, and of each need. */
  get present(): readonly PairEvent[] {
    return [...this.#present.values()];
  }

  /** Replaces the current conditions of this type with those that the previously active server has reported. */
  inherit(type: EventType, events: readonly PairEvent[]): void {
    for (const [subject, event] of this.#present) if (event.type === type) this.#present.delete(subject);
    for (const event of events) this.#present.set(subjectOf(event), event);
  }

  #keep(happening: Happening, at: number): PairEvent {
    const event = { at, server: this.#parts.server, ...happening };
    if (isEnd(event)) this.#present.delete(subjectOf(event));
    else if (eventTable[event.type].isLasting) this.#present.set(subjectOf(event), event);
    this.#parts.noticed(event);
    return event;
  }

  /** Stops recording. */
  close(): void {
    this.#isOver = true;
    this.#pending?.cancel();
    for (const { ending } of this.#lacks.values()) ending?.();
  }

  see(now: Standing): void {
    if (this.#isOver) return;
    const former = this.#former;
    this.#former = now;
    if (former?.state !== now.state)
      this.tell({
        type: 'state',
        fields: { present: now.state, previous: former?.state ?? 'STOPPED', why: now.why },
      });
    this.#seePeer(former?.peer.state ?? 'DEAD', now.peer);
    if ((former?.lock.isHeld ?? false) !== now.lock.isHeld)
      this.tell({ type: 'lock', fields: { held: now.lock.isHeld ? 'yes' : 'no', file: now.lock.path } });
    this.#seeNeeds(now);
    this.#seeVerdict(now);
  }

  #seePeer(previous: Standing['peer']['state'], peer: Standing['peer']): void {
    const { state: present, heardAt, isStopped = false } = peer;
    if (present === previous) return;
    if (present !== 'DEAD') return void this.tell({ type: 'peer', fields: { present, previous } });
    // A failed server stopped responding before this one noticed.
    const at = heardAt ?? undefined;
    // A standby drops the connection in the same step in which it learns that the active server has stopped.
    if (isStopped && previous !== 'STOPPED')
      this.tell({ type: 'peer', fields: { present: 'STOPPED', previous } }, at);
    this.tell({ type: 'peer', fields: { present, previous: isStopped ? 'STOPPED' : previous } }, at);
  }

  #seeNeeds({ looks = [], lock: { kind: lock = 'share' } }: Standing): void {
    for (const { need, isMet, why, remedy } of looks) {
      const told = this.#lacks.get(need);
      if (isMet === false) {
        told?.ending?.();
        this.#lacks.set(need, { ending: null });
        if (told === undefined)
          this.tell({ type: 'need', fields: { need, met: 'no', why, todo: remedy, lock } });
      } else if (told !== undefined)
        told.ending ??= this.#parts.clock.after(WELL_MS, () => {
          this.#lacks.delete(need);
          this.tell({ type: 'need', fields: { need, met: 'yes', why: '', todo: '', lock } });
        });
    }
  }

  #seeVerdict(now: Standing): void {
    const { clock } = this.#parts;
    // A stopped server has left the pair and no longer sees which server is active.
    if (now.state === 'STOPPED') return this.#pending?.cancel();
    const verdict = verdictOf(now);
    const { word } = verdict;
    if (this.#pending?.word === word) return;
    this.#pending?.cancel();
    this.#pending = null;
    if (word === this.#word) return this.#refresh(verdict);
    const isWell = this.#word === 'AT RISK' && word === 'PROTECTED';
    const cancel = clock.after(isWell ? WELL_MS : VERDICT_MS, () => this.#settled());
    this.#pending = { word, at: clock.wall(), cancel };
  }

  /** Updates the reason if the verdict stays the same, so that later readers get the current one. */
  #refresh({ means, why, todo }: PairVerdict): void {
    for (const [subject, event] of this.#present)
      if (event.type === 'verdict' && event.fields.why !== why)
        this.#present.set(subject, { ...event, fields: { ...event.fields, means, why, todo } });
  }

  /** Records the new verdict. If both servers know it, only the active one reports it. */
  #settled(): void {
    const [pending, now] = [this.#pending, this.#former];
    this.#pending = null;
    if (pending === null || now === null) return;
    const former = this.#word;
    const { word, means, why, todo } = verdictOf(now);
    this.#word = word;
    const isPeers = !serves(now.state) && now.peer.state !== 'DEAD' && serves(now.peer.state);
    const happening = { type: 'verdict', fields: { word, former, means, why, todo } } as const;
    if (isPeers) this.#keep(happening, pending.at);
    else this.tell(happening, pending.at);
  }
}

const verdictOf = (now: Standing): PairVerdict =>
  pairVerdict({ primary: null, secondary: null, [now.server]: now });
