/**
 * Coordinates which server alerts the operators: the active server, and each server for events that only it knows
 * about. If no server is active, each one reports everything about itself, once an hour at most. The servers can't
 * share a record then, so an alert may be sent twice. Source: docs/ALARMS.md.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { eventTable, type Happening, type PairEvent } from '../../core/events/index.ts';
import {
  conditionText,
  fieldsOf,
  forChat,
  NEW_RECORD,
  recipientOf,
  recordFrom,
  recordText,
  waysOf,
  type Arrival,
  type Mute,
  type Mutes,
  type Owed,
  type TriggerRecord,
  type Way,
} from '../../core/triggers/index.ts';
import type { MailOptions, Trigger, Triggers } from '../../core/triggers/options.ts';
import type { Delivery, Messenger } from '../../ports/index.ts';
import { MailRate } from './mail-rate.ts';
import { hinted, outgoingOf } from './message-for.ts';
import { sampleOf } from './sample.ts';
import { AlertQueue, type AlertQueueParts } from './alert-queue.ts';

/** `serving`: clients are accepted here. `following`: the other server is active. `leaderless`: no server is. */
export type Role = 'serving' | 'following' | 'leaderless';

export type DeskParts = Readonly<{
  pair: string;
  /** The name of a further pair, which is added to the commands that an alert suggests. */
  instance?: string | undefined;
  triggers: Triggers;
  mail: MailOptions;
  clock: Clock;
  messenger: Messenger;
  /** The record of a trigger that both servers keep. */
  ledger: Readonly<{
    read: (trigger: string) => string | null;
    /** `done` is called when the record is committed. */
    write: (trigger: string, text: string, done: () => void) => void;
  }>;
  /** Publishes with QoS 1. `done` is called when the message is committed. */
  publish: (topic: string, payload: string, done: () => void) => void;
  /** Publishes through the other server, if that is active. */
  publishThere: (topic: string, payload: string) => Promise<Delivery>;
  /** The mutes in force, by the names of their triggers. */
  mutes: () => Mutes;
  /** Everything that currently applies, as events. */
  present: () => readonly PairEvent[];
  /** Reports alerts that could not be sent, for the event log. */
  tell: (happening: Happening) => void;
}>;

/** A trigger of the profile, as this server knows it. */
export type TriggerStanding = Readonly<{
  name: string;
  /** The event and its conditions, in short. */
  when: string;
  ways: readonly Readonly<{
    way: Way;
    /** Without anything that may be a secret. */
    to: string;
    /** Number of messages that are still to be sent. */
    owed: number;
    /** The result of the latest message; null if this server knows of none. */
    latest: Arrival | null;
  }>[];
  muted: Mute | null;
}>;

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
const SAMPLE_MS = 30_000;
const SAMPLE_SILENT = `no response within ${SAMPLE_MS / 1_000} s: check the address and the port, and whether that port expects TLS from the start`;

export class TriggerDesk {
  readonly #parts: DeskParts;
  readonly #queues = new Map<string, AlertQueue>();
  readonly #rate: MailRate;
  readonly #startedAt: number;
  #role: Role | null = null;
  #seen: Role | null = null;
  #waiting: Cancel = () => undefined;
  #settling: Cancel = () => undefined;

  constructor(parts: DeskParts) {
    this.#parts = parts;
    this.#startedAt = parts.clock.now();
    this.#rate = new MailRate(parts.clock, parts.mail.perHourMax);
    this.#become('following');
  }

  take(event: PairEvent): void {
    for (const [name, queue] of this.#queues) {
      // An event about the pair is reported by the other server from now on.
      if (this.#role === 'following' && !this.#isOwn(name) && queue.matches(event)) this.#drop(name);
      else queue.take(event);
    }
  }

  /** After every step of the pair. */
  see(role: Role): void {
    if (role === this.#seen) return;
    this.#seen = role;
    this.#waiting();
    // No server is active during a takeover either, so that counts only after a while.
    const { clock } = this.#parts;
    const waitMs = Math.max(LEADERLESS_MS, this.#startedAt + STARTED_MS - clock.now());
    if (role === 'leaderless') this.#waiting = clock.after(waitMs, () => this.#become(role));
    this.#become(role === 'leaderless' ? 'following' : role);
  }

  #become(role: Role): void {
    const former = this.#role;
    if (role === former) return;
    this.#role = role;
    for (const [name, trigger] of Object.entries(this.#parts.triggers)) {
      const own = former === 'serving' ? null : (this.#queues.get(name)?.record ?? null);
      // The server that reported that no server was active also reports the end of that.
      if (role === 'following' && own?.memory.isOpen === true) continue;
      // A server continues to report what only it knows.
      if (role !== 'serving' && own !== null && this.#isOwn(name)) continue;
      const served = role === 'following' && this.#isOwn(name) ? this.#stillSo(name) : null;
      this.#drop(name);
      if (role === 'serving') this.#queues.set(name, this.#sharedQueue(name, trigger, own));
      else if (role === 'leaderless') this.#queues.set(name, this.#alone(name, trigger));
      // Only the server that received a command knows about it. The same applies to a service that fails on
      // the standby.
      else if (this.#isOwn(name)) {
        const queue = this.#alone(name, trigger, served);
        this.#queues.set(name, queue);
        if (served !== null) queue.resume(this.#parts.present());
      }
    }
    this.#settling();
    if (role === 'following') return;
    const begun = [...this.#queues.values()];
    this.#settling = this.#parts.clock.after(SETTLING_MS, () => {
      for (const queue of begun) queue.resume(this.#parts.present());
    });
  }

  /**
   * Returns the record if this server reported something while it was active that still applies here. The
   * other server can't report the end of it. Null if there is nothing like that.
   */
  #stillSo(name: string): TriggerRecord | null {
    const queue = this.#queues.get(name);
    if (queue?.record.memory.isOpen !== true) return null;
    const isSo = this.#parts.present().some((event) => queue.matches(event));
    return isSo ? { ...queue.record, owed: [] } : null;
  }

  #drop(name: string): void {
    this.#queues.get(name)?.close();
    this.#queues.delete(name);
  }

  #isOwn(name: string): boolean {
    const trigger = this.#parts.triggers[name];
    return trigger !== undefined && eventTable[trigger.on].isOwn;
  }

  /** Called when an operator has muted or unmuted triggers. */
  mutesChanged(): void {
    for (const queue of this.#queues.values()) queue.lookAgain();
  }

  /**
   * Returns all triggers of the profile. Messages that only the other server has sent are included if both
   * servers keep a record of them.
   */
  listing(): readonly TriggerStanding[] {
    const { triggers } = this.#parts;
    return Object.entries(triggers).map(([name, trigger]) => {
      const { owed, arrivals } = this.#queues.get(name)?.record ?? this.#kept(name);
      return {
        name,
        when: conditionText(trigger),
        ways: waysOf(trigger).map((way) => ({
          way,
          to: recipientOf(trigger, way),
          owed: owed.filter((one) => one.way === way).length,
          latest: arrivals[way] ?? null,
        })),
        muted: this.#muteOf(name),
      };
    });
  }

  #muteOf(name: string): Mute | null {
    const mutes = this.#parts.mutes();
    return Object.hasOwn(mutes, name) ? (mutes[name] ?? null) : null;
  }

  #kept(name: string): TriggerRecord {
    return recordFrom(this.#parts.ledger.read(name) ?? '') ?? NEW_RECORD;
  }

  close(): void {
    this.#waiting();
    this.#settling();
    for (const name of [...this.#queues.keys()]) this.#drop(name);
  }

  /**
   * Sends a sample by every delivery method of this trigger, immediately and without retries. Null if there is no
   * such trigger.
   */
  async sample(name: string): Promise<readonly Readonly<{ way: string; delivery: Delivery }>[] | null> {
    const trigger = Object.hasOwn(this.#parts.triggers, name) ? this.#parts.triggers[name] : undefined;
    if (trigger === undefined) return null;
    const { clock } = this.#parts;
    const silent = { kind: 'failed', why: SAMPLE_SILENT } as const;
    return Promise.all(
      sampleOf(name, trigger, clock.wall()).map(async (owed) => {
        const tooLong = new Promise<Delivery>((settle) => clock.after(SAMPLE_MS, () => settle(silent)));
        return { way: owed.way, delivery: await Promise.race([this.#send(name, trigger, owed), tooLong]) };
      }),
    );
  }

  /** `own`: what this server reported and still has to send from the time when no server was active. */
  #sharedQueue(name: string, trigger: Trigger, own: TriggerRecord | null): AlertQueue {
    const { ledger } = this.#parts;
    const kept = this.#kept(name);
    const record = {
      arrivals: { ...kept.arrivals, ...own?.arrivals },
      memory: own?.memory.isOpen === true ? own.memory : kept.memory,
      owed: [...kept.owed, ...(own?.owed ?? [])],
    };
    const keep: AlertQueueParts['keep'] = (now, done) => ledger.write(name, recordText(now), done);
    return new AlertQueue({ ...this.#common(name, trigger), keep }, record);
  }

  #alone(name: string, trigger: Trigger, record: TriggerRecord | null = null): AlertQueue {
    const atMostEvery = this.#isOwn(name) ? trigger.atMostEvery : Math.max(trigger.atMostEvery, HOUR_MS);
    const keep: AlertQueueParts['keep'] = (_, done) => this.#parts.clock.soon(done);
    return new AlertQueue({ ...this.#common(name, { ...trigger, atMostEvery }), keep }, record);
  }

  #common(name: string, trigger: Trigger) {
    const { clock, tell } = this.#parts;
    return {
      name,
      trigger,
      clock,
      send: (owed: Owed) => this.#send(name, trigger, owed),
      failed: ({ way }: Owed, outcome: 'waits' | 'lost', why: string) =>
        tell({ type: 'trigger', fields: { trigger: name, way, outcome, why } }),
      present: this.#parts.present,
      mutedUntil: () => this.#muteOf(name)?.until ?? null,
    };
  }

  #send(name: string, trigger: Trigger, owed: Owed): Promise<Delivery> {
    const { pair, instance, messenger, publish, publishThere } = this.#parts;
    const fields = hinted(instance, fieldsOf(owed, { pair, trigger: name }));
    const chat = hinted(instance, fieldsOf({ ...owed, event: forChat(owed.event) }, { pair, trigger: name }));
    const outgoing = outgoingOf(trigger, owed, { fields, chat });
    if (outgoing.way === 'message' && this.#role !== 'serving')
      return publishThere(outgoing.topic, outgoing.payload);
    if (outgoing.way === 'message')
      return new Promise((settle) =>
        publish(outgoing.topic, outgoing.payload, () => settle({ kind: 'sent' })),
      );
    if (outgoing.way !== 'email') return messenger.send(outgoing);
    const allowed = this.#rate.take();
    if (allowed === 'none')
      return Promise.resolve({
        kind: 'refused',
        why: 'mail.perHourMax e-mails were already sent within the last hour',
      });
    return messenger.send(
      allowed === 'last' ? { ...outgoing, text: `${outgoing.text}\n${this.#rate.lastWords}\n` } : outgoing,
    );
  }
}
