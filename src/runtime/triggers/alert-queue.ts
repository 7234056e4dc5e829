/**
 * The queue of alerts of one trigger. Each alert is first recorded as pending, then sent, then recorded as sent. Both
 * servers keep the record, so the next active server sends what is still pending. Each delivery method sends one alert
 * at a time, in order. An alert that fails is retried for a day.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { subjectOf, type PairEvent } from '../../core/events/index.ts';
import {
  Alarm,
  NEW_RECORD,
  OWED_MAX,
  patienceMs,
  waysOf,
  type Arrival,
  type Arrivals,
  type Owed,
  type TriggerRecord,
  type Way,
} from '../../core/triggers/index.ts';
import type { Trigger } from '../../core/triggers/options.ts';
import type { Delivery } from '../../ports/index.ts';

/** Maximum length of a reason, because a mail server may return a long text. */
const WHY_MAX = 500;

export type AlertQueueParts = Readonly<{
  name: string;
  trigger: Trigger;
  clock: Clock;
  /** Never rejects. */
  send: (owed: Owed) => Promise<Delivery>;
  /**
   * Stores the record. `done` is called when it can no longer be lost, and never if this server stops being
   * active first.
   */
  keep: (record: TriggerRecord, done: () => void) => void;
  failed: (owed: Owed, outcome: 'waits' | 'lost', why: string) => void;
  /** Everything that currently applies, as events. */
  present: () => readonly PairEvent[];
  /** End of the time in which nothing is sent, in wall-clock milliseconds; null if the trigger is not muted. */
  mutedUntil: () => number | null;
}>;

export class AlertQueue {
  readonly #parts: AlertQueueParts;
  readonly #alarm: Alarm;
  #owed: readonly Owed[];
  #arrivals: Arrivals;
  /** Messages whose record can no longer be lost. Only these are sent. */
  readonly #kept = new Set<Owed>();
  readonly #busy = new Set<Way>();
  readonly #timers = new Set<Cancel>();
  #look: Cancel = () => undefined;
  #isOver = false;

  /** `record`: the stored record; null if there is none. */
  constructor(parts: AlertQueueParts, record: TriggerRecord | null) {
    this.#parts = parts;
    const now = parts.clock.wall();
    const { memory, owed, arrivals } = record ?? NEW_RECORD;
    // The other server's clock may have been ahead, which must not prolong the silence.
    const toldAt = memory.toldAt === null ? null : Math.min(memory.toldAt, now);
    this.#alarm = new Alarm(parts.trigger, { ...memory, toldAt });
    const ways = waysOf(parts.trigger);
    this.#arrivals = arrivals;
    this.#owed = owed.filter(({ way }) => ways.includes(way));
    for (const one of this.#owed) this.#kept.add(one);
    this.#tellDue();
    this.#sendNext();
  }

  /** The pending alerts, the policy's history, and the results of sent alerts. */
  get record(): TriggerRecord {
    return { memory: this.#alarm.memory, owed: this.#owed, arrivals: this.#arrivals };
  }

  /** Called when an operator has muted or unmuted the trigger. */
  lookAgain(): void {
    if (!this.#isOver) this.#tellDue();
  }

  /** Takes conditions into account that apply now and may have started before this trigger did. */
  resume(present: readonly PairEvent[]): void {
    if (this.#isOver) return;
    this.#alarm.resume(present);
    this.#tellDue();
  }

  matches(event: PairEvent): boolean {
    return this.#alarm.matches(event);
  }

  take(event: PairEvent): void {
    if (event.type !== this.#parts.trigger.on) return;
    this.#alarm.take(event);
    this.#tellDue();
  }

  /** Stops sending. The record of pending alerts is kept. */
  close(): void {
    this.#isOver = true;
    this.#look();
    for (const cancel of this.#timers) cancel();
  }

  #tellDue(): void {
    this.#look();
    const { clock, name, trigger } = this.#parts;
    const now = clock.wall();
    const before = this.#alarm.memory;
    const until = this.#parts.mutedUntil();
    if (until !== null) {
      this.#alarm.hush();
      if (this.#alarm.memory !== before) this.#keep();
      if (!this.#isOver) this.#look = clock.after(Math.max(until - now, 1), () => this.#tellDue());
      return;
    }
    for (let notice = this.#alarm.due(now); notice !== null; notice = this.#alarm.due(now)) {
      const { phase } = notice;
      const event = phase === 'begun' ? this.#asItIsNow(notice.event) : notice.event;
      const id = `${event.server}-${event.at}-${name}-${phase}`;
      const owed = waysOf(trigger).map((way) => ({ ...notice, event, id, way, owedAt: now }));
      this.#owed = [...this.#owed, ...owed].slice(-OWED_MAX);
    }
    if (this.#alarm.memory !== before) this.#keep();
    const next = this.#alarm.next();
    if (next !== null && !this.#isOver)
      this.#look = clock.after(Math.max(next - now, 1), () => this.#tellDue());
  }

  /** Returns the event with its current reason, which may have changed since the start. */
  #asItIsNow(event: PairEvent): PairEvent {
    const same = ({ at, type, server }: PairEvent): boolean =>
      at === event.at && type === event.type && server === event.server;
    return this.#parts.present().find((one) => same(one) && subjectOf(one) === subjectOf(event)) ?? event;
  }

  #keep(): void {
    const owed = this.#owed;
    this.#parts.keep(this.record, () => {
      for (const one of owed) this.#kept.add(one);
      this.#sendNext();
    });
  }

  #sendNext(): void {
    for (const way of waysOf(this.#parts.trigger)) {
      const first = this.#owed.find((owed) => owed.way === way);
      if (this.#isOver || first === undefined || !this.#kept.has(first) || this.#busy.has(way)) continue;
      this.#busy.add(way);
      void this.#send(first, 1);
    }
  }

  async #send(owed: Owed, tries: number): Promise<void> {
    const { clock, send, failed } = this.#parts;
    const delivery = await send(owed);
    if (this.#isOver) return;
    if (delivery.kind === 'failed') {
      const ms = patienceMs(tries, clock.wall() - owed.owedAt);
      if (ms !== null) {
        const rest = delivery.left === undefined ? owed : this.#left(owed, delivery.left);
        if (tries === 1) {
          failed(owed, 'waits', delivery.why);
          this.#came(owed, 'waits', delivery.why);
        }
        if (tries === 1 || rest !== owed) this.#keep();
        const cancel = clock.after(ms, () => {
          this.#timers.delete(cancel);
          void this.#send(rest, tries + 1);
        });
        this.#timers.add(cancel);
        return;
      }
    }
    if (delivery.kind !== 'sent') failed(owed, 'lost', delivery.why);
    this.#came(
      owed,
      delivery.kind === 'sent' ? 'sent' : 'lost',
      delivery.kind === 'sent' ? '' : delivery.why,
    );
    this.#busy.delete(owed.way);
    this.#kept.delete(owed);
    this.#owed = this.#owed.filter((one) => one !== owed);
    this.#keep();
  }

  /** Some recipients have received the message, so it is now pending only for the others. */
  #left(owed: Owed, left: readonly string[]): Owed {
    const rest = { ...owed, left };
    this.#owed = this.#owed.map((one) => (one === owed ? rest : one));
    this.#kept.delete(owed);
    this.#kept.add(rest);
    return rest;
  }

  #came({ way }: Owed, is: Arrival['is'], why: string): void {
    const at = this.#parts.clock.wall();
    const sentAt = is === 'sent' ? at : (this.#arrivals[way]?.sentAt ?? null);
    this.#arrivals = { ...this.#arrivals, [way]: { is, at, why: why.slice(0, WHY_MAX), sentAt } };
  }
}
