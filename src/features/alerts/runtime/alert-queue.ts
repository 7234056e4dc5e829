/**
 * The queue of alerts of one trigger. Each alert is first recorded as pending, then sent, then recorded as sent. Both
 * servers keep the record, so the next active server sends what is still pending.
 */
import type { Cancel } from '../../../base/index.ts';
import { subjectOf, type PairEvent } from '../../../core/events/index.ts';
import {
  AlertPolicy,
  EMPTY_TRIGGER_RECORD,
  alertMethodsOf,
  combineAlerts,
  digestOf,
  type AlertMethod,
  type AlertNotice,
  type PendingAlert,
  type TriggerRecord,
} from '../core/index.ts';
import type { Trigger } from '../options.ts';
import type { SendResult } from '../ports.ts';
import type { AlertResult } from '../../../reports/index.ts';
import { Outbox, type OutboxDeps } from './outbox.ts';

export type AlertQueueDeps = Pick<OutboxDeps, 'clock' | 'mailLimit' | 'onFailed'> &
  Readonly<{
    name: string;
    server: PairEvent['server'];
    trigger: Trigger;
    /** Never rejects. */
    send: (alert: PendingAlert, trigger: Trigger, notice: string | null) => Promise<SendResult>;
    /**
     * Stores the record. `done` is called when it can no longer be lost, and never if this server stops being
     * active first.
     */
    save: (record: () => TriggerRecord, done: () => void) => void;
    /** Everything that currently applies, as events. */
    activeEvents: () => readonly PairEvent[];
    /** False while the other server reports the events of this trigger. */
    isReporting: () => boolean;
    /** End of the time in which nothing is sent, in wall-clock milliseconds; null if the trigger is not muted. */
    mutedUntil: () => number | null;
  }>;

export class AlertQueue {
  readonly #deps: AlertQueueDeps;
  #trigger: Trigger;
  #policy: AlertPolicy;
  readonly #outboxes = new Map<AlertMethod, Outbox>();
  /** The revision of the policy in the last write of the record. */
  #savedRevision = 0;
  #writesInFlight = 0;
  #cancelCheck: Cancel = () => undefined;
  #isStopped = false;

  /** `record`: the stored record; null if there is none. */
  constructor(deps: AlertQueueDeps, record: TriggerRecord | null) {
    this.#deps = deps;
    this.#trigger = deps.trigger;
    const { memory, ...stored } = record ?? EMPTY_TRIGGER_RECORD;
    // The other server's clock may have been ahead, which must not prolong the silence.
    const toldAt = memory.toldAt === null ? null : Math.min(memory.toldAt, deps.clock.wall());
    this.#policy = new AlertPolicy(deps.name, deps.trigger, { ...memory, toldAt });
    this.#openOutboxes(stored);
    this.update();
    for (const outbox of this.#outboxes.values()) outbox.sendNext();
  }

  /** The pending alerts, the policy's history, and the results of sent alerts. */
  get record(): TriggerRecord {
    const outboxes = [...this.#outboxes];
    return {
      memory: this.#policy.history,
      owed: outboxes.flatMap(([, { alerts }]) => alerts),
      arrivals: Object.fromEntries(
        outboxes.flatMap(([way, { result }]) => (result === null ? [] : [[way, result]])),
      ),
    };
  }

  /** Returns how many alerts are pending for a delivery method, its latest result, and the same for people. */
  outboxOf(
    way: AlertMethod,
  ): Readonly<{ owed: number; result: AlertResult | null; status: AlertResult | null }> {
    const { alerts = [], result = null, status = null } = this.#outboxes.get(way) ?? {};
    return { owed: alerts.length, result, status };
  }

  get firing(): ReturnType<AlertPolicy['firing']> {
    return this.#policy.firing(this.#deps.clock.wall());
  }

  matches(event: PairEvent): boolean {
    return this.#policy.matches(event);
  }

  /** Adds the conditions that apply now. They may be older than this trigger. */
  resume(activeEvents: readonly PairEvent[]): void {
    this.#policy.resume(activeEvents, { at: this.#deps.clock.wall(), server: this.#deps.server });
    this.update();
  }

  onEvent(event: PairEvent): void {
    if (this.#policy.onEvent(event)) this.update();
  }

  /**
   * Continues with new settings, also for pending alerts. Those of a delivery method that was removed are given up.
   * `activeEvents`: see `AlertPolicy.change`.
   */
  change(trigger: Trigger, activeEvents: readonly PairEvent[]): void {
    const previous = this.#trigger;
    for (const [way, outbox] of this.#outboxes) {
      if (alertMethodsOf(trigger).includes(way)) continue;
      outbox.remove();
      this.#outboxes.delete(way);
    }
    this.#trigger = trigger;
    this.#openOutboxes(EMPTY_TRIGGER_RECORD);
    this.#outboxes
      .get('email')
      ?.addRecipients(trigger.email.to.filter((one) => !previous.email.to.includes(one)));
    if (trigger.on === previous.on) this.#policy.change(trigger, activeEvents);
    else {
      this.#policy = new AlertPolicy(this.#deps.name, trigger);
      this.update();
      this.resume(activeEvents);
    }
    this.update();
    this.#save();
    for (const outbox of this.#outboxes.values()) outbox.retry();
  }

  /** Ends the wait of an alert that has failed, because new settings may be what it needed. */
  retryNow(way: AlertMethod): void {
    this.#outboxes.get(way)?.retry();
  }

  /** Gives up the pending alerts, because the trigger was removed. */
  remove(): void {
    this.close();
    for (const outbox of this.#outboxes.values()) outbox.remove();
  }

  /** Stops sending. The record of pending alerts is kept. */
  close(): void {
    this.#isStopped = true;
    this.#cancelCheck();
    for (const outbox of this.#outboxes.values()) outbox.close();
  }

  /** Queues the alerts that are due. Call it when the trigger was muted or unmuted, or `isReporting` has changed. */
  update(): void {
    if (this.#isStopped) return;
    const { clock, mutedUntil, isReporting } = this.#deps;
    const [policy, now, until] = [this.#policy, clock.wall(), mutedUntil()];
    policy.setScope(until !== null ? 'muted' : isReporting() ? 'all' : 'ends');
    let hasAlerts = false;
    for (let due = policy.takeDue(now); due.length > 0; due = policy.takeDue(now)) {
      hasAlerts = true;
      const alerts = combineAlerts(due.map((notice) => this.#alertOf(notice, now)));
      for (const [way, outbox] of this.#outboxes) for (const alert of alerts) outbox.add({ ...alert, way });
    }
    // The events of many subjects come together, and each write has them all.
    if (hasAlerts || (policy.revision !== this.#savedRevision && this.#writesInFlight === 0)) this.#save();
    const next = until ?? policy.nextDueAt();
    this.#cancelCheck();
    if (next !== null) this.#cancelCheck = clock.after(Math.max(next - now, 1), () => this.update());
  }

  #openOutboxes({ owed, arrivals }: Omit<TriggerRecord, 'memory'>): void {
    const deps: OutboxDeps = {
      ...this.#deps,
      trigger: () => this.#trigger,
      send: (alert, notice) => this.#deps.send(alert, this.#trigger, notice),
      onChange: () => this.#save(),
    };
    for (const way of alertMethodsOf(this.#trigger).filter((one) => !this.#outboxes.has(one))) {
      const saved = owed.filter((alert) => alert.way === way);
      this.#outboxes.set(way, new Outbox(way, deps, saved, arrivals[way] ?? null));
    }
  }

  #alertOf(notice: AlertNotice, owedAt: number): PendingAlert {
    const { phase } = notice;
    const event = phase === 'begun' ? this.#withCurrentReason(notice.event) : notice.event;
    // Several subjects can have an event in the same millisecond.
    const which = subjectOf(event) === event.type ? '' : `-${digestOf(subjectOf(event))}`;
    const id = `${event.server}-${event.at}${which}-${this.#deps.name}-${phase}`;
    return { ...notice, event, id, way: 'email', owedAt };
  }

  /** Returns the event with its current reason, which may have changed since the start. */
  #withCurrentReason(event: PairEvent): PairEvent {
    const same = ({ at, type, server }: PairEvent): boolean =>
      at === event.at && type === event.type && server === event.server;
    return this.#deps.activeEvents().find((one) => same(one) && subjectOf(one) === subjectOf(event)) ?? event;
  }

  #save(): void {
    const onSaved = Array.from(this.#outboxes.values(), (outbox) => outbox.onSaving());
    this.#savedRevision = this.#policy.revision;
    this.#writesInFlight += 1;
    this.#deps.save(
      () => this.record,
      () => {
        this.#writesInFlight -= 1;
        for (const done of onSaved) done();
        if (this.#policy.revision !== this.#savedRevision) this.update();
      },
    );
  }
}
