/**
 * The queue of alerts of one trigger. Each alert is first recorded as pending, then sent, then recorded as sent. Both
 * servers keep the record, so the next active server sends what is still pending. Each delivery method sends one alert
 * at a time, in order. An alert that fails is retried for a day.
 */
import type { Cancel, Clock } from '../../../base/index.ts';
import { subjectOf, type PairEvent } from '../../../core/events/index.ts';
import {
  AlertPolicy,
  EMPTY_TRIGGER_RECORD,
  PENDING_ALERTS_MAX,
  alertBackoffMs,
  alertMethodsOf,
  type AlertResult,
  type AlertResults,
  type PendingAlert,
  type TriggerRecord,
  type AlertMethod,
} from '../core/index.ts';
import type { Trigger } from '../options.ts';
import type { SendResult } from '../ports.ts';

/** Maximum length of a reason, because a mail server may return a long text. */
const WHY_MAX = 500;

export type AlertQueueDeps = Readonly<{
  name: string;
  trigger: Trigger;
  clock: Clock;
  /** Never rejects. */
  send: (alert: PendingAlert) => Promise<SendResult>;
  /**
   * Stores the record. `done` is called when it can no longer be lost, and never if this server stops being
   * active first.
   */
  save: (record: TriggerRecord, done: () => void) => void;
  onFailed: (alert: PendingAlert, outcome: 'waits' | 'lost', why: string) => void;
  /** Everything that currently applies, as events. */
  activeEvents: () => readonly PairEvent[];
  /** End of the time in which nothing is sent, in wall-clock milliseconds; null if the trigger is not muted. */
  mutedUntil: () => number | null;
}>;

export class AlertQueue {
  readonly #deps: AlertQueueDeps;
  readonly #policy: AlertPolicy;
  #pending: readonly PendingAlert[];
  #results: AlertResults;
  /** Messages whose record can no longer be lost. Only these are sent. */
  readonly #saved = new Set<PendingAlert>();
  readonly #busy = new Set<AlertMethod>();
  readonly #timers = new Set<Cancel>();
  #cancelCheck: Cancel = () => undefined;
  #isStopped = false;

  /** `record`: the stored record; null if there is none. */
  constructor(deps: AlertQueueDeps, record: TriggerRecord | null) {
    this.#deps = deps;
    const now = deps.clock.wall();
    const { memory, owed, arrivals } = record ?? EMPTY_TRIGGER_RECORD;
    // The other server's clock may have been ahead, which must not prolong the silence.
    const toldAt = memory.toldAt === null ? null : Math.min(memory.toldAt, now);
    this.#policy = new AlertPolicy(deps.trigger, { ...memory, toldAt });
    const methods = alertMethodsOf(deps.trigger);
    this.#results = arrivals;
    this.#pending = owed.filter(({ way }) => methods.includes(way));
    for (const one of this.#pending) this.#saved.add(one);
    this.#enqueueDue();
    this.#sendNext();
  }

  /** The pending alerts, the policy's history, and the results of sent alerts. */
  get record(): TriggerRecord {
    return { memory: this.#policy.history, owed: this.#pending, arrivals: this.#results };
  }

  /** Called when an operator has muted or unmuted the trigger. */
  onMutesChanged(): void {
    if (!this.#isStopped) this.#enqueueDue();
  }

  /** Takes conditions into account that apply now and may have started before this trigger did. */
  resume(activeEvents: readonly PairEvent[]): void {
    if (this.#isStopped) return;
    this.#policy.resume(activeEvents);
    this.#enqueueDue();
  }

  matches(event: PairEvent): boolean {
    return this.#policy.matches(event);
  }

  onEvent(event: PairEvent): void {
    if (event.type !== this.#deps.trigger.on) return;
    this.#policy.onEvent(event);
    this.#enqueueDue();
  }

  /** Stops sending. The record of pending alerts is kept. */
  close(): void {
    this.#isStopped = true;
    this.#cancelCheck();
    for (const cancel of this.#timers) cancel();
  }

  #enqueueDue(): void {
    this.#cancelCheck();
    const { clock, name, trigger } = this.#deps;
    const now = clock.wall();
    const before = this.#policy.history;
    const until = this.#deps.mutedUntil();
    if (until !== null) {
      this.#policy.mute();
      if (this.#policy.history !== before) this.#save();
      if (!this.#isStopped)
        this.#cancelCheck = clock.after(Math.max(until - now, 1), () => this.#enqueueDue());
      return;
    }
    for (let notice = this.#policy.takeDue(now); notice !== null; notice = this.#policy.takeDue(now)) {
      const { phase } = notice;
      const event = phase === 'begun' ? this.#withCurrentReason(notice.event) : notice.event;
      const id = `${event.server}-${event.at}-${name}-${phase}`;
      const alerts = alertMethodsOf(trigger).map((way) => ({ ...notice, event, id, way, owedAt: now }));
      this.#pending = [...this.#pending, ...alerts].slice(-PENDING_ALERTS_MAX);
    }
    if (this.#policy.history !== before) this.#save();
    const next = this.#policy.nextDueAt();
    if (next !== null && !this.#isStopped)
      this.#cancelCheck = clock.after(Math.max(next - now, 1), () => this.#enqueueDue());
  }

  /** Returns the event with its current reason, which may have changed since the start. */
  #withCurrentReason(event: PairEvent): PairEvent {
    const same = ({ at, type, server }: PairEvent): boolean =>
      at === event.at && type === event.type && server === event.server;
    return this.#deps.activeEvents().find((one) => same(one) && subjectOf(one) === subjectOf(event)) ?? event;
  }

  #save(): void {
    const pending = this.#pending;
    this.#deps.save(this.record, () => {
      for (const one of pending) this.#saved.add(one);
      this.#sendNext();
    });
  }

  #sendNext(): void {
    for (const way of alertMethodsOf(this.#deps.trigger)) {
      const first = this.#pending.find((alert) => alert.way === way);
      if (this.#isStopped || first === undefined || !this.#saved.has(first) || this.#busy.has(way)) continue;
      this.#busy.add(way);
      void this.#send(first, 1);
    }
  }

  async #send(alert: PendingAlert, attempts: number): Promise<void> {
    const { clock, send, onFailed } = this.#deps;
    const result = await send(alert);
    if (this.#isStopped) return;
    if (result.kind === 'failed') {
      const ms = alertBackoffMs(attempts, clock.wall() - alert.owedAt);
      if (ms !== null) {
        const rest = result.left === undefined ? alert : this.#left(alert, result.left);
        if (attempts === 1) {
          onFailed(alert, 'waits', result.why);
          this.#recordResult(alert, 'waits', result.why);
        }
        if (attempts === 1 || rest !== alert) this.#save();
        const cancel = clock.after(ms, () => {
          this.#timers.delete(cancel);
          void this.#send(rest, attempts + 1);
        });
        this.#timers.add(cancel);
        return;
      }
    }
    if (result.kind !== 'sent') onFailed(alert, 'lost', result.why);
    this.#recordResult(
      alert,
      result.kind === 'sent' ? 'sent' : 'lost',
      result.kind === 'sent' ? '' : result.why,
    );
    this.#busy.delete(alert.way);
    this.#saved.delete(alert);
    this.#pending = this.#pending.filter((one) => one !== alert);
    this.#save();
  }

  /** Some recipients have received the message, so it is now pending only for the others. */
  #left(alert: PendingAlert, left: readonly string[]): PendingAlert {
    const rest = { ...alert, left };
    this.#pending = this.#pending.map((one) => (one === alert ? rest : one));
    this.#saved.delete(alert);
    this.#saved.add(rest);
    return rest;
  }

  #recordResult({ way }: PendingAlert, is: AlertResult['is'], why: string): void {
    const at = this.#deps.clock.wall();
    const sentAt = is === 'sent' ? at : (this.#results[way]?.sentAt ?? null);
    this.#results = { ...this.#results, [way]: { is, at, why: why.slice(0, WHY_MAX), sentAt } };
  }
}
