/**
 * Coordinates which server alerts the operators: the active server, and each server for events that only it knows
 * about. If no server is active, each one reports everything about itself, once an hour at most. The servers can't
 * share a record then, so an alert may be sent twice. Source: docs/reference/alerts.md.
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
  type AlertResult,
  type Mute,
  type Mutes,
  type PendingAlert,
  type TriggerRecord,
  type AlertMethod,
} from '../core/index.ts';
import type { MailOptions, Trigger, Triggers } from '../options.ts';
import type { SendResult, Notifier } from '../ports.ts';
import { MailRateLimiter } from './mail-rate-limiter.ts';
import { addInstanceHints, buildAlertMessage } from './build-message.ts';
import { sampleAlerts } from './sample-alert.ts';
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

/** A trigger of the profile, as this server knows it. */
export type TriggerStatus = Readonly<{
  name: string;
  /** The event and its conditions, in short. */
  when: string;
  ways: readonly Readonly<{
    way: AlertMethod;
    /** Without anything that may be a secret. */
    to: string;
    /** Number of messages that are still to be sent. */
    owed: number;
    /** The result of the latest message; null if this server knows of none. */
    latest: AlertResult | null;
  }>[];
  muted: Mute | null;
  /** The first of the subjects for which it is firing, and their number. */
  open: readonly Readonly<{ subject: string; since: number; queue?: string }>[];
  openCount: number;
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
    for (const [name, queue] of this.#queues) {
      // An event about the pair is reported by the other server from now on.
      if (this.#role === 'following' && !this.#isOwn(name) && queue.matches(event)) this.#drop(name);
      else queue.onEvent(event);
    }
  }

  /** Continues with new settings. Triggers that have not changed are left alone. */
  change({ triggers, mail }: AlertSettings): void {
    if (this.#isClosed) return;
    const previous = this.#settings;
    this.#settings = { triggers, mail };
    this.#mailRateLimiter.max = mail.perHourMax;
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
    const isReporting = this.#role !== 'following' || this.#isOwn(name);
    const events = isReporting && this.#settling === null ? this.#deps.activeEvents() : [];
    const queue = this.#queues.get(name);
    if (queue !== undefined) queue.change(isServing ? trigger : this.#localTrigger(name, trigger), events);
    else if (isReporting) {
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
      const own = previous === 'serving' ? null : (this.#queues.get(name)?.record ?? null);
      // The server that reported that no server was active also reports the end of that.
      if (role === 'following' && own?.memory.isOpen === true) continue;
      // A server continues to report what only it knows.
      if (role !== 'serving' && own !== null && this.#isOwn(name)) continue;
      const served = role === 'following' && this.#isOwn(name) ? this.#openRecord(name) : null;
      this.#drop(name);
      if (role === 'serving') this.#queues.set(name, this.#sharedQueue(name, trigger, own));
      else if (role === 'leaderless') this.#queues.set(name, this.#localQueue(name, trigger));
      // Only the server that received a command knows about it. The same applies to a service that fails on
      // the standby.
      else if (this.#isOwn(name)) {
        const queue = this.#localQueue(name, trigger, served);
        this.#queues.set(name, queue);
        if (served !== null) queue.resume(this.#deps.activeEvents());
      }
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

  #drop(name: string): void {
    this.#queues.get(name)?.close();
    this.#queues.delete(name);
  }

  #isOwn(name: string): boolean {
    const trigger = this.#settings.triggers[name];
    return trigger !== undefined && eventTypes[trigger.on].isOwn;
  }

  /** Called when an operator has muted or unmuted triggers. */
  mutesChanged(): void {
    for (const queue of this.#queues.values()) queue.onMutesChanged();
  }

  /** Returns the triggers with an alert that this server has failed to send. One that it has given up counts for an hour. */
  unsent(): Readonly<{ trigger: string; why: string }>[] {
    const since = this.#deps.clock.wall() - HOUR_MS;
    return Object.entries(this.#settings.triggers).flatMap(([trigger, settings]) => {
      const { owed, arrivals } = this.#queues.get(trigger)?.record ?? EMPTY_TRIGGER_RECORD;
      const failure =
        owed.map(({ way }) => arrivals[way]).find((one) => one?.is === 'waits') ??
        alertMethodsOf(settings)
          .map((way) => arrivals[way])
          .find((one) => one?.is === 'lost' && one.at > since);
      return failure === undefined ? [] : [{ trigger, why: failure.why }];
    });
  }

  /**
   * Returns all triggers of the profile. Messages that only the other server has sent are included if both
   * servers keep a record of them.
   */
  list(): readonly TriggerStatus[] {
    const { triggers } = this.#settings;
    return Object.entries(triggers).map(([name, trigger]) => {
      const { owed, arrivals } = this.#queues.get(name)?.record ?? this.#storedRecord(name);
      const firing = this.#queues.get(name)?.firing ?? [];
      return {
        name,
        when: triggerConditionText(trigger),
        ways: alertMethodsOf(trigger).map((way) => ({
          way,
          to: recipientOf(trigger, way),
          owed: owed.filter((one) => one.way === way).length,
          latest: arrivals[way] ?? null,
        })),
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
    for (const name of [...this.#queues.keys()]) this.#drop(name);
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
        const delivery = await withTimeout(clock, TEST_TIMEOUT_MS, () => this.#send(name, trigger, alert));
        return { way: alert.way, delivery: delivery ?? timedOut };
      }),
    );
  }

  /** `own`: what this server reported and still has to send from the time when no server was active. */
  #sharedQueue(name: string, trigger: Trigger, own: TriggerRecord | null): AlertQueue {
    const { records } = this.#deps;
    const stored = this.#storedRecord(name);
    const record = {
      arrivals: { ...stored.arrivals, ...own?.arrivals },
      memory: own?.memory.isOpen === true ? own.memory : stored.memory,
      owed: [...stored.owed, ...(own?.owed ?? [])],
    };
    const save: AlertQueueDeps['save'] = (now, done) => records.write(name, triggerRecordText(now), done);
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
      send: (alert: PendingAlert, current: Trigger) => this.#send(name, current, alert),
      onFailed: ({ way }: PendingAlert, outcome: 'waits' | 'lost', why: string) =>
        emit({ type: 'trigger', fields: { trigger: name, way, outcome, why } }),
      activeEvents: this.#deps.activeEvents,
      mutedUntil: () => this.#muteOf(name)?.until ?? null,
    };
  }

  #send(name: string, trigger: Trigger, alert: PendingAlert): Promise<SendResult> {
    const { pair, instance, notifier, publish, publishViaPeer } = this.#deps;
    const labels = { pair, trigger: name, watched: Object.keys(trigger.when) };
    const fields = addInstanceHints(instance, alertFieldsOf(alert, labels));
    const chat = addInstanceHints(
      instance,
      alertFieldsOf(
        {
          ...alert,
          event: escapeEventMarkup(alert.event),
          ...(alert.others && { others: alert.others.map(escapeMarkup) }),
        },
        labels,
      ),
    );
    const message = buildAlertMessage(trigger, alert, { fields, chat });
    if (message.way === 'message' && this.#role !== 'serving')
      return publishViaPeer(message.topic, message.payload);
    if (message.way === 'message') return publish(message.topic, message.payload);
    if (message.way !== 'email') return notifier.send(message);
    if (message.to.length === 0)
      return Promise.resolve({ kind: 'refused', why: 'its recipients were removed from the profile' });
    const allowed = this.#mailRateLimiter.take();
    if (allowed === 'none')
      return Promise.resolve({
        kind: 'refused',
        why: 'mail.perHourMax e-mails were already sent within the last hour',
      });
    return notifier.send(
      allowed === 'last'
        ? { ...message, text: `${message.text}\n${this.#mailRateLimiter.limitNotice}\n` }
        : message,
    );
  }
}

const isSame = (one: Trigger | MailOptions, other: Trigger | MailOptions | undefined): boolean =>
  JSON.stringify(one) === JSON.stringify(other);
