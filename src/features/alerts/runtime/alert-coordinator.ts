/**
 * Coordinates which server alerts the operators: the active server, and each server for events that only it knows
 * about. If no server is active, each one reports everything about itself, once an hour at most. The servers can't
 * share a record then, so an alert may be sent twice. Source: docs/operate/alerts.md.
 */
import type { Cancel, Clock } from '../../../base/index.ts';
import { eventTypes, subjectText, type EventPayload, type PairEvent } from '../../../core/events/index.ts';
import { withTimeout } from '../../../ports/index.ts';
import {
  triggerConditionText,
  alertFieldsOf,
  escapeEventMarkup,
  EMPTY_TRIGGER_RECORD,
  recipientOf,
  parseTriggerRecord,
  triggerRecordText,
  alertMethodsOf,
  escapeMarkup,
  mergedHistory,
  type Mutes,
  type PendingAlert,
  type TriggerRecord,
  type AlertMethod,
} from '../core/index.ts';
import type { MailOptions, Trigger, Triggers } from '../options.ts';
import type { SendResult, Notifier } from '../ports.ts';
import type { Mute, TriggerStatus } from '../../../reports/index.ts';
import { MailRateLimiter } from './mail-rate-limiter.ts';
import { addInstanceHints, buildAlertMessage } from './build-message.ts';
import { sampleAlerts } from './sample-alert.ts';
import { hasArrived } from './outbox.ts';
import { AlertQueue, type AlertQueueDeps } from './alert-queue.ts';

/** `serving`: clients are accepted here. `following`: the other server is active. `leaderless`: no server is. */
export type AlertRole = 'serving' | 'following' | 'leaderless';

export type AlertSettings = Readonly<{ triggers: Triggers; mail: MailOptions }>;

export type AlertCoordinatorDeps = Readonly<{
  pair: string;
  server: PairEvent['server'];
  /** The name of a further pair, which is added to the commands that an alert suggests. */
  instance?: string | undefined;
  /** The settings at the start. */
  triggers: Triggers;
  mail: MailOptions;
  clock: Clock;
  notifier: Notifier;
  /** The record of a trigger that both servers keep. */
  records: Readonly<{
    read: (trigger: string) => string | null;
    /** `done` is called when the record is committed. An empty text removes it. */
    write: (trigger: string, text: string, done: () => void) => void;
  }>;
  /** Publishes with QoS 1. Never settles if this server stops being active first. */
  publish: (topic: string, payload: string) => Promise<SendResult>;
  /** Publishes through the other server, if that is active. */
  publishViaPeer: (topic: string, payload: string) => Promise<SendResult>;
  /** The mutes in force, by the names of their triggers. */
  mutes: () => Mutes;
  /** Everything that currently applies, as events. */
  activeEvents: () => readonly PairEvent[];
  /** Reports alerts that could not be sent, for the event log. */
  emit: (event: EventPayload) => void;
}>;

const LISTED_MAX = 10;
const HOUR_MS = 3_600_000;
const LEADERLESS_MS = 10_000;
/**
 * After a start without a connection to the other server, this one must read the share twice to learn
 * whether the other is active.
 */
const STARTED_MS = 20_000;
/** A server that becomes active first sees conditions that are just ending, for example that no server was active. */
const SETTLING_MS = 2_000;

/** An operator is waiting for the test. A real message gets more time. */
const TEST_TIMEOUT_MS = 30_000;
const TEST_TIMEOUT_TEXT = `no response within ${TEST_TIMEOUT_MS / 1_000} s: check the address and the port, and whether that port expects TLS from the start`;

export class AlertCoordinator {
  readonly #deps: AlertCoordinatorDeps;
  #settings: AlertSettings;
  readonly #queues = new Map<string, AlertQueue>();
  readonly #mailRateLimiter: MailRateLimiter;
  readonly #startedAt: number;
  #role: AlertRole | null = null;
  #observedRole: AlertRole | null = null;
  #waiting: Cancel = () => undefined;
  /** Null once the queues have been given the conditions that apply. */
  #settling: Cancel | null = null;
  #isClosed = false;

  constructor(deps: AlertCoordinatorDeps) {
    this.#deps = deps;
    this.#settings = { triggers: deps.triggers, mail: deps.mail };
    this.#startedAt = deps.clock.now();
    this.#mailRateLimiter = new MailRateLimiter(deps.clock, deps.mail.perHourMax);
    this.#transition('following');
  }

  onEvent(event: PairEvent): void {
    for (const queue of this.#queues.values()) queue.onEvent(event);
  }

  /** Continues with new settings. Triggers that have not changed are left alone. */
  change({ triggers, mail }: AlertSettings): void {
    if (this.#isClosed) return;
    const previous = this.#settings;
    this.#settings = { triggers, mail };
    this.#mailRateLimiter.setMax(mail.perHourMax);
    for (const name of Object.keys(previous.triggers)) if (!Object.hasOwn(triggers, name)) this.#remove(name);
    for (const [name, trigger] of Object.entries(triggers))
      if (!isSame(trigger, previous.triggers[name])) this.#addOrChange(name, trigger);
    if (!isSame(mail, previous.mail)) for (const queue of this.#queues.values()) queue.retryNow('email');
  }

  #remove(name: string): void {
    this.#queues.get(name)?.remove();
    this.#queues.delete(name);
    // A later trigger with this name must not continue where this one has stopped.
    if (this.#role === 'serving') this.#deps.records.write(name, '', () => undefined);
  }

  #addOrChange(name: string, trigger: Trigger): void {
    const isServing = this.#role === 'serving';
    const events = this.#settling === null ? this.#deps.activeEvents() : [];
    const queue = this.#queues.get(name);
    if (queue !== undefined) queue.change(isServing ? trigger : this.#localTrigger(name, trigger), events);
    else {
      const added = isServing ? this.#sharedQueue(name, trigger, null) : this.#localQueue(name, trigger);
      this.#queues.set(name, added);
      if (this.#settling === null) added.resume(events);
    }
  }

  /** After every step of the pair. */
  updateRole(role: AlertRole): void {
    if (role === this.#observedRole) return;
    this.#observedRole = role;
    this.#waiting();
    // No server is active during a takeover either, so that counts only after a while.
    const { clock } = this.#deps;
    const waitMs = Math.max(LEADERLESS_MS, this.#startedAt + STARTED_MS - clock.now());
    if (role === 'leaderless') this.#waiting = clock.after(waitMs, () => this.#transition(role));
    this.#transition(role === 'leaderless' ? 'following' : role);
  }

  #transition(role: AlertRole): void {
    const previous = this.#role;
    if (role === previous) return;
    this.#role = role;
    for (const [name, trigger] of Object.entries(this.#settings.triggers)) {
      const queue = this.#queues.get(name);
      if (role === 'serving') {
        const own = queue?.record ?? null;
        queue?.close();
        this.#queues.set(name, this.#sharedQueue(name, trigger, own));
      } else if (queue === undefined || previous === 'serving') {
        const served = this.#isOwn(name) ? this.#openRecord(name) : null;
        queue?.close();
        const local = this.#localQueue(name, trigger, served);
        this.#queues.set(name, local);
        if (served !== null) local.resume(this.#deps.activeEvents());
      }
      // It keeps its pending alerts, and still reports the end of what it has reported.
      else queue.update();
    }
    this.#settling?.();
    this.#settling = null;
    if (role === 'following') return;
    this.#settling = this.#deps.clock.after(SETTLING_MS, () => {
      this.#settling = null;
      for (const queue of this.#queues.values()) queue.resume(this.#deps.activeEvents());
    });
  }

  /**
   * Returns the record if this server reported something while it was active that still applies here. The
   * other server can't report the end of it. Null if there is nothing like that.
   */
  #openRecord(name: string): TriggerRecord | null {
    const queue = this.#queues.get(name);
    if (queue?.record.memory.isOpen !== true) return null;
    const isActive = this.#deps.activeEvents().some((event) => queue.matches(event));
    return isActive ? { ...queue.record, owed: [] } : null;
  }

  /** Only the server that received a command knows about it. The same applies to a service that fails on the standby. */
  #isReporting(name: string): boolean {
    return this.#role !== 'following' || this.#isOwn(name);
  }

  #isOwn(name: string): boolean {
    const trigger = this.#settings.triggers[name];
    return trigger !== undefined && eventTypes[trigger.on].isOwn;
  }

  /** Called when an operator has muted or unmuted triggers. */
  mutesChanged(): void {
    for (const queue of this.#queues.values()) queue.update();
  }

  /** Returns the triggers with an alert that this server has failed to send. One that it has given up counts for an hour. */
  unsent(): Readonly<{ trigger: string; why: string }>[] {
    const since = this.#deps.clock.wall() - HOUR_MS;
    return Object.entries(this.#settings.triggers).flatMap(([trigger, settings]) => {
      const outboxes = alertMethodsOf(settings).flatMap(
        (way) => this.#queues.get(trigger)?.outboxOf(way) ?? [],
      );
      const failure = (
        outboxes.find(({ owed, result }) => owed > 0 && result?.is === 'waits') ??
        outboxes.find(({ result }) => result?.is === 'lost' && result.at > since)
      )?.result;
      return failure ? [{ trigger, why: failure.why }] : [];
    });
  }

  /**
   * Returns all triggers of the profile. Messages that only the other server has sent are included if both
   * servers keep a record of them.
   */
  list(): readonly TriggerStatus[] {
    const { triggers } = this.#settings;
    return Object.entries(triggers).map(([name, trigger]) => {
      const [queue, isReporting] = [this.#queues.get(name), this.#isReporting(name)];
      const { owed, arrivals } = isReporting ? EMPTY_TRIGGER_RECORD : this.#storedRecord(name);
      const firing = isReporting ? (queue?.firing ?? []) : [];
      return {
        name,
        when: triggerConditionText(trigger),
        ways: alertMethodsOf(trigger).map((way) => {
          const { owed: own = 0, status = null } = queue?.outboxOf(way) ?? {};
          const latest = own > 0 ? status : (arrivals[way] ?? status);
          return {
            way,
            to: recipientOf(trigger, way),
            owed: own + owed.filter((one) => one.way === way).length,
            latest,
          };
        }),
        muted: this.#muteOf(name),
        open: firing.slice(0, LISTED_MAX).map(({ event, since }) => ({
          subject: subjectText(event),
          since,
          ...(event.type === 'named-queue' && { queue: event.fields.queue }),
        })),
        openCount: firing.length,
      };
    });
  }

  #muteOf(name: string): Mute | null {
    const mutes = this.#deps.mutes();
    return Object.hasOwn(mutes, name) ? (mutes[name] ?? null) : null;
  }

  #storedRecord(name: string): TriggerRecord {
    return parseTriggerRecord(this.#deps.records.read(name) ?? '') ?? EMPTY_TRIGGER_RECORD;
  }

  close(): void {
    this.#isClosed = true;
    this.#waiting();
    this.#settling?.();
    for (const queue of this.#queues.values()) queue.close();
    this.#queues.clear();
  }

  /**
   * Sends a sample by every delivery method of this trigger, immediately and without retries. Null if there is no
   * such trigger.
   */
  async sendTest(name: string): Promise<readonly Readonly<{ way: string; delivery: SendResult }>[] | null> {
    const { triggers } = this.#settings;
    const trigger = Object.hasOwn(triggers, name) ? triggers[name] : undefined;
    if (trigger === undefined) return null;
    const { clock } = this.#deps;
    const timedOut = { kind: 'failed', why: TEST_TIMEOUT_TEXT } as const;
    return Promise.all(
      sampleAlerts(name, trigger, clock.wall()).map(async (alert) => {
        const delivery = await withTimeout(clock, TEST_TIMEOUT_MS, () =>
          this.#sendSample(name, trigger, alert),
        );
        return { way: alert.way, delivery: delivery ?? timedOut };
      }),
    );
  }

  async #sendSample(name: string, trigger: Trigger, alert: PendingAlert): Promise<SendResult> {
    if (alert.way !== 'email') return this.#send(name, trigger, alert, null);
    const permit = this.#mailRateLimiter.take(true);
    if (permit === null)
      return { kind: 'refused', why: 'mail.perHourMax e-mails were already sent within the last hour' };
    const result = await this.#send(name, trigger, alert, permit.notice);
    permit.settle(hasArrived(result));
    return result;
  }

  /** `own`: what this server reported and still has to send from the time when it was not active. */
  #sharedQueue(name: string, trigger: Trigger, own: TriggerRecord | null): AlertQueue {
    const { records } = this.#deps;
    const stored = this.#storedRecord(name);
    const record = {
      arrivals: { ...stored.arrivals, ...own?.arrivals },
      memory: own === null ? stored.memory : mergedHistory(stored.memory, own.memory, trigger.on),
      owed: [...stored.owed, ...(own?.owed ?? [])],
    };
    const save: AlertQueueDeps['save'] = (now, done) => records.write(name, triggerRecordText(now()), done);
    return new AlertQueue({ ...this.#queueDeps(name, trigger), save }, record);
  }

  #localQueue(name: string, trigger: Trigger, record: TriggerRecord | null = null): AlertQueue {
    const save: AlertQueueDeps['save'] = (_, done) => this.#deps.clock.soon(done);
    return new AlertQueue({ ...this.#queueDeps(name, this.#localTrigger(name, trigger)), save }, record);
  }

  /** Returns the trigger as it applies on a server that is not active. */
  #localTrigger(name: string, trigger: Trigger): Trigger {
    return this.#isOwn(name) ? trigger : { ...trigger, atMostEvery: Math.max(trigger.atMostEvery, HOUR_MS) };
  }

  #queueDeps(name: string, trigger: Trigger) {
    const { clock, emit, server } = this.#deps;
    return {
      name,
      server,
      trigger,
      clock,
      mailLimit: this.#mailRateLimiter,
      send: (alert: PendingAlert, current: Trigger, notice: string | null) =>
        this.#send(name, current, alert, notice),
      isReporting: () => this.#isReporting(name),
      onFailed: (way: AlertMethod, outcome: 'waits' | 'lost', why: string) =>
        emit({ type: 'trigger', fields: { trigger: name, way, outcome, why } }),
      activeEvents: this.#deps.activeEvents,
      mutedUntil: () => this.#muteOf(name)?.until ?? null,
    };
  }

  /** `notice`: a sentence to add to an e-mail. */
  #send(name: string, trigger: Trigger, alert: PendingAlert, notice: string | null): Promise<SendResult> {
    const { pair, instance, notifier, publish, publishViaPeer } = this.#deps;
    const labels = { pair, trigger: name, watched: Object.keys(trigger.when) };
    const fields = addInstanceHints(instance, alertFieldsOf(alert, labels));
    const chat = addInstanceHints(
      instance,
      alertFieldsOf(
        {
          ...alert,
          event: escapeEventMarkup(alert.event),
          ...(alert.lines && {
            lines: alert.lines.map((line) => ({ ...line, text: escapeMarkup(line.text) })),
          }),
          ...(alert.others && { others: alert.others.map(escapeMarkup) }),
        },
        labels,
      ),
    );
    const message = buildAlertMessage(trigger, alert, { fields, chat });
    if (message.way === 'message' && this.#role !== 'serving')
      return publishViaPeer(message.topic, message.payload);
    if (message.way === 'message') return publish(message.topic, message.payload);
    const hasNotice = message.way === 'email' && notice !== null;
    return notifier.send(hasNotice ? { ...message, text: `${message.text}\n${notice}\n` } : message);
  }
}

const isSame = (one: Trigger | MailOptions, other: Trigger | MailOptions | undefined): boolean =>
  JSON.stringify(one) === JSON.stringify(other);
