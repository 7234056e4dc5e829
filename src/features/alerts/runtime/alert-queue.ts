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
const REMOVED = 'it was removed from the profile';

export type AlertQueueDeps = Readonly<{
  name: string;
  server: PairEvent['server'];
  trigger: Trigger;
  clock: Clock;
  /** Never rejects. */
  send: (alert: PendingAlert, trigger: Trigger) => Promise<SendResult>;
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

/** An alert that has failed, and waits for its next attempt. */
type Retry = Readonly<{ alert: PendingAlert; attempts: number; cancel: Cancel }>;

export class AlertQueue {
  readonly #deps: AlertQueueDeps;
  #trigger: Trigger;
  #policy: AlertPolicy;
  #pending: readonly PendingAlert[];
  #results: AlertResults;
  /** Messages whose record can no longer be lost. Only these are sent. */
  readonly #saved = new Set<PendingAlert>();
  readonly #inFlight = new Map<AlertMethod, PendingAlert>();
  readonly #retries = new Map<AlertMethod, Retry>();
  #cancelCheck: Cancel = () => undefined;
  #isStopped = false;
  #isRemoved = false;

  /** `record`: the stored record; null if there is none. */
  constructor(deps: AlertQueueDeps, record: TriggerRecord | null) {
    this.#deps = deps;
    this.#trigger = deps.trigger;
    const now = deps.clock.wall();
    const { memory, owed, arrivals } = record ?? EMPTY_TRIGGER_RECORD;
    // The other server's clock may have been ahead, which must not prolong the silence.
    const toldAt = memory.toldAt === null ? null : Math.min(memory.toldAt, now);
    this.#policy = new AlertPolicy(deps.name, deps.trigger, { ...memory, toldAt });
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
    this.#policy.resume(activeEvents, { at: this.#deps.clock.wall(), server: this.#deps.server });
    this.#enqueueDue();
  }

  get firing(): ReturnType<AlertPolicy['firing']> {
    return this.#policy.firing(this.#deps.clock.wall());
  }

  matches(event: PairEvent): boolean {
    return this.#policy.matches(event);
  }

  onEvent(event: PairEvent): void {
    if (event.type !== this.#trigger.on) return;
    const before = this.#policy.history;
    this.#policy.onEvent(event);
    this.#enqueueDue(before);
  }

  /**
   * Continues with new settings, also for pending alerts. Those of a delivery method that was removed are given up.
   * `activeEvents`: see `AlertPolicy.change`.
   */
  change(trigger: Trigger, activeEvents: readonly PairEvent[]): void {
    const added = trigger.email.to.filter((address) => !this.#trigger.email.to.includes(address));
    if (trigger.on === this.#trigger.on) this.#policy.change(trigger, activeEvents);
    else {
      const { isHushed } = this.#policy.history;
      this.#policy = new AlertPolicy(this.#deps.name, trigger, { ...EMPTY_TRIGGER_RECORD.memory, isHushed });
      this.#policy.resume(activeEvents, { at: this.#deps.clock.wall(), server: this.#deps.server });
    }
    this.#trigger = trigger;
    this.#giveUpExcept(alertMethodsOf(trigger));
    // A new address may be the correction of one that has failed.
    const retry = this.#retries.get('email');
    if (retry?.alert.left !== undefined)
      this.#retries.set('email', {
        ...retry,
        alert: this.#left(retry.alert, [...retry.alert.left, ...added]),
      });
    this.#enqueueDue();
    this.#save();
    for (const way of alertMethodsOf(trigger)) this.retryNow(way);
  }

  /** Ends the wait of an alert that has failed, because new settings may be what it needed. */
  retryNow(way: AlertMethod): void {
    const retry = this.#retries.get(way);
    if (retry === undefined) return;
    retry.cancel();
    this.#retries.delete(way);
    void this.#send(retry.alert, retry.attempts + 1);
  }

  /** Gives up the pending alerts, because the trigger was removed. */
  remove(): void {
    this.#isRemoved = true;
    this.#giveUpExcept([]);
    this.close();
  }

  /** Stops sending. The record of pending alerts is kept. */
  close(): void {
    this.#isStopped = true;
    this.#cancelCheck();
    for (const { cancel } of this.#retries.values()) cancel();
    this.#retries.clear();
  }

  /** Leaves an alert that is in flight to `#send`, because it may still arrive. */
  #giveUpExcept(methods: readonly AlertMethod[]): void {
    for (const alert of this.#pending) {
      const { way } = alert;
      if (methods.includes(way) || this.#inFlight.get(way) === alert) continue;
      this.#retries.get(way)?.cancel();
      this.#retries.delete(way);
      this.#finish(alert, { kind: 'refused', why: REMOVED });
    }
  }

  /** `before`: the history that is stored. */
  #enqueueDue(before = this.#policy.history): void {
    this.#cancelCheck();
    const { clock, name } = this.#deps;
    const now = clock.wall();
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
      // Several subjects can have an event in the same millisecond.
      const which = subjectOf(event) === event.type ? '' : `-${digestOf(subjectOf(event))}`;
      const id = `${event.server}-${event.at}${which}-${name}-${phase}`;
      const alerts = alertMethodsOf(this.#trigger).map((way) => ({ ...notice, event, id, way, owedAt: now }));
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
    for (const way of alertMethodsOf(this.#trigger)) {
      const first = this.#pending.find((alert) => alert.way === way);
      const isBusy = this.#inFlight.has(way) || this.#retries.has(way);
      if (!this.#isStopped && first !== undefined && this.#saved.has(first) && !isBusy)
        void this.#send(first, 1);
    }
  }

  async #send(alert: PendingAlert, attempts: number): Promise<void> {
    const { clock, send, onFailed } = this.#deps;
    const { way } = alert;
    this.#inFlight.set(way, alert);
    const result = await send(alert, this.#trigger);
    this.#inFlight.delete(way);
    if (this.#isRemoved) return this.#finish(alert, result);
    if (this.#isStopped) return;
    const ms = alertBackoffMs(attempts, clock.wall() - alert.owedAt);
    if (result.kind !== 'failed' || ms === null || !alertMethodsOf(this.#trigger).includes(way)) {
      this.#finish(alert, result);
      return this.#save();
    }
    const rest = result.left === undefined ? alert : this.#left(alert, result.left);
    this.#retries.set(way, { alert: rest, attempts, cancel: clock.after(ms, () => this.retryNow(way)) });
    if (attempts === 1) {
      onFailed(alert, 'waits', result.why);
      this.#recordResult(alert, 'waits', result.why);
    }
    if (attempts === 1 || rest !== alert) this.#save();
  }

  /** Takes an alert out of the queue, with its last result. */
  #finish(alert: PendingAlert, result: SendResult): void {
    if (result.kind === 'sent') this.#recordResult(alert, 'sent', '');
    else {
      this.#deps.onFailed(alert, 'lost', result.why);
      this.#recordResult(alert, 'lost', result.why);
    }
    this.#saved.delete(alert);
    this.#pending = this.#pending.filter((one) => one !== alert);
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

/** FNV-1a. The text itself may be too long for a header, or not allowed in it. */
const digestOf = (text: string): string =>
  (Buffer.from(text).reduce((hash, byte) => Math.imul(hash ^ byte, 0x0100_0193), 0x811c_9dc5) >>> 0).toString(
    36,
  );
