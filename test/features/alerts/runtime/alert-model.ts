/**
 * A seeded model of alerts. It generates problems, a trigger, a limit, failing recipients and takeovers, runs the real
 * monitor and triggers of two servers in virtual time, and judges by the e-mails alone.
 */
import assert from 'node:assert/strict';
import { otherServer, SERVERS, type ServerName } from '../../../../src/base/index.ts';
import type { Trigger } from '../../../../src/features/alerts/options.ts';
import type { AlertMessage, SendResult } from '../../../../src/features/alerts/ports.ts';
import { AlertCoordinator } from '../../../../src/features/alerts/runtime/index.ts';
import { EventRecorder } from '../../../../src/server/monitoring/event-recorder.ts';
import { ProblemMonitor } from '../../../../src/server/monitoring/problem-monitor.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../../src/verify/simulator/time/sim-random.ts';
import { ORDERS } from '../../../support/samples/forward-status.ts';
import { active, passive } from '../../../support/samples/server-status.ts';
import type { ServerStatus, QueueReport } from '../../../../src/reports/index.ts';
import { MAIL, MINUTE, SENT, unprotected } from './alert-pair.ts';
import { guard } from '../../../support/strict-guard.ts';

const HOUR = 60 * MINUTE;
const PAIR = 'The pair';
const RECIPIENTS = ['ann@example.org', 'bob@example.org'];
/** The words by which a reader knows each cause: while it applies, and when it has ended. */
const CAUSES = {
  dead: [/1 dead letter/, /it has dead letters/],
  hung: [/it hangs/i, /does not acknowledge/],
  full: [/it is full/i, /it is full/],
  alone: [/ALONE:/, /ALONE/],
  risk: [/AT RISK:/, /AT RISK/],
} as const;
type Cause = keyof typeof CAUSES;
const ALL_CAUSES = Object.keys(CAUSES) as Cause[];

/** A cause has lasted if it applies for this much longer than `for`: polls, and a new active server that finds it again. */
const SLACK_MS = 2 * MINUTE;

type Episode = { subject: string; cause: Cause; from: number; to: number; wasKnownTo: string[] };
type Line = Readonly<{ at: number; subject: string; isOver: boolean; causes: Cause[]; ended: Cause[] }>;

/** Throws if the recipients miss something, or get too much. Returns what has happened. */
export async function runAlertModel(seed: number): Promise<Record<string, number>> {
  const world = new World(seed);
  const { random, clock } = world;
  for (let step = 0; step < 40; step += 1) {
    world.change();
    await clock.run(random.oneOf([1_000, 12_000, 40_000, 2 * MINUTE, 4 * MINUTE]));
  }
  // The outage outlasts any time after which a sender might give up.
  if (random.chance(0.05)) await world.withoutMail(25 * HOUR);
  await world.settle();
  world.checkBeliefs();
  world.heal();
  await world.settle();
  world.checkBeliefs();
  world.checkEpisodes();
  return world.counts;
}

class World {
  readonly clock = new SimClock();
  readonly random: SimRandom;
  readonly counts: Record<string, number> = {};
  readonly #trigger: Trigger;
  readonly #perHourMax: number;
  readonly #queues: string[];
  readonly #episodes: Episode[] = [];
  readonly #notes = new Map<string, string>();
  readonly #read = new Map(RECIPIENTS.map((recipient) => [recipient, [] as Line[]]));
  readonly #servers: Record<ServerName, ReturnType<World['start']>>;
  #failing: readonly string[] = [];
  #active: ServerName = 'primary';
  #activeSince = 0;
  #takeoversAt: number[] = [];
  #violation: string | null = null;

  constructor(seed: number) {
    const random = (this.random = new SimRandom(seed));
    this.#perHourMax = random.oneOf([1, 3, 30]);
    this.#queues = Array.from({ length: random.oneOf([1, 3, 12]) }, (_, n) => `q${n}`);
    this.#trigger = {
      ...unprotected,
      on: 'problem',
      when: {},
      for: random.oneOf([0, 30_000, MINUTE]),
      atMostEvery: random.oneOf([0, 10 * MINUTE, HOUR]),
      whenOver: random.chance(0.8),
      email: { to: RECIPIENTS, subject: '{{headline}}', text: '{{summary}}\n{{details}}' },
    };
    this.#servers = { primary: this.start('primary'), secondary: this.start('secondary') };
    this.#servers.primary.alerts.updateRole('serving');
  }

  start(server: ServerName) {
    const { clock } = this;
    const acceptedAt: number[] = [];
    const recorder = new EventRecorder({
      server,
      clock,
      onEvent: (event) => alerts.onEvent(event),
      onRecorded: () => {},
    });
    const alerts: AlertCoordinator = new AlertCoordinator({
      ...{ pair: 'plant-a', server, clock, emit: () => {}, mutes: () => ({}) },
      triggers: { problems: this.#trigger },
      mail: { ...MAIL, perHourMax: this.#perHourMax },
      notifier: {
        send: (mail) =>
          new Promise((settle) => clock.after(200, () => settle(this.#receive(mail, acceptedAt)))),
      },
      records: {
        read: (name) => this.#notes.get(name) ?? null,
        // A write is lost if its server is no longer active.
        write: (name, text, done) => {
          const term = this.#activeSince;
          clock.after(5, () => term === this.#activeSince && (this.#notes.set(name, text), done()));
        },
      },
      publish: async () => SENT,
      publishViaPeer: async () => SENT,
      activeEvents: () => recorder.conditions,
    });
    const monitor = new ProblemMonitor({
      guard,
      pair: () => this.#pair(),
      refresh: () => {},
      recorder,
      clock,
    });
    monitor.update(true);
    return { alerts, monitor };
  }

  change(): void {
    const { random } = this;
    const queue = `Queue ${random.oneOf(this.#queues)}`;
    const cause = random.oneOf(['dead', 'hung', 'full'] as const);
    const steps = {
      cause: () => this.#set(queue, cause, !this.#has(queue, cause)),
      all: () => {
        const applies = !this.#has(queue, cause);
        for (const name of this.#queues) this.#set(`Queue ${name}`, cause, applies);
      },
      pair: () => {
        const next = random.oneOf(['alone', 'risk', 'none']);
        for (const one of ['alone', 'risk'] as const) this.#set(PAIR, one, one === next);
      },
      mail: () => (this.#failing = random.oneOf([[], [], RECIPIENTS, RECIPIENTS.slice(1)])),
      switchover: () => {
        // The new active server may never see a problem that ends now.
        if (random.chance(0.5))
          for (const one of ['dead', 'hung', 'full'] as const) this.#set(queue, one, false);
        this.#takeOver(false);
      },
      kill: () => this.#takeOver(true),
    };
    const name = random.oneOf([
      'cause',
      'cause',
      'cause',
      'cause',
      'all',
      'pair',
      'mail',
      'switchover',
      'kill',
    ] as const);
    this.#count(name);
    steps[name]();
  }

  heal(): void {
    for (const { subject, cause } of this.#episodes) this.#set(subject, cause, false);
  }

  async withoutMail(ms: number): Promise<void> {
    this.#failing = RECIPIENTS;
    await this.#idle(ms);
  }

  /** Waits until the trigger has nothing left to send. */
  async settle(): Promise<void> {
    this.#failing = [];
    await this.#idle(this.#trigger.atMostEvery + 15 * MINUTE);
    const isDone = (): boolean => this.#servers[this.#active].alerts.list()[0]?.ways[0]?.owed === 0;
    for (let hours = 0; hours < 40 && !isDone(); hours += 1) await this.#idle(HOUR);
    assert.equal(this.#violation, null);
  }

  /** Each recipient must take for open just what is open. Without `whenOver`, it may take more. */
  checkBeliefs(): void {
    for (const recipient of RECIPIENTS)
      for (const subject of [PAIR, ...this.#queues.map((name) => `Queue ${name}`)]) {
        const open = ALL_CAUSES.filter((cause) => this.#has(subject, cause));
        const believed = this.#belief(recipient, subject).filter(
          (one) => this.#trigger.whenOver || open.includes(one),
        );
        assert.deepEqual(believed, open, `what ${recipient} takes for the causes of ${subject}`);
      }
  }

  /** Each recipient must have heard of each cause that has lasted, unless it knew it from before. */
  checkEpisodes(): void {
    for (const { subject, cause, from, to, wasKnownTo } of this.#episodes) {
      const marks = [from, ...this.#takeoversAt.filter((at) => at > from && at < to), to];
      if (!marks.some((at, n) => at - (marks[n - 1] ?? at) >= this.#trigger.for + SLACK_MS)) continue;
      this.#count('lasting');
      for (const recipient of RECIPIENTS.filter((one) => !wasKnownTo.includes(one))) {
        const lines = (this.#read.get(recipient) ?? []).filter(
          (line) => line.subject === subject && line.at >= from,
        );
        const hasHeard = lines.some(({ causes, ended }) => causes.includes(cause) || ended.includes(cause));
        assert.ok(
          hasHeard,
          `${recipient} has not heard of the cause ${cause} of ${subject}, from ${from} to ${to}`,
        );
      }
    }
  }

  /** Nothing changes meanwhile, so the monitors pause once they have seen everything. */
  async #idle(ms: number): Promise<void> {
    await this.clock.run(MINUTE);
    for (const server of SERVERS) this.#servers[server].monitor.update(false);
    await this.clock.run(ms);
    for (const server of SERVERS) this.#servers[server].monitor.update(true);
    await this.clock.run(20_000);
  }

  #receive(mail: AlertMessage, acceptedAt: number[]): SendResult {
    assert.ok(mail.way === 'email');
    const now = this.clock.now();
    const left = mail.to.filter((recipient) => this.#failing.includes(recipient));
    if (left.length === mail.to.length) return { kind: 'failed', why: '451' };
    acceptedAt.push(now);
    if (acceptedAt.filter((at) => now - at < HOUR).length > this.#perHourMax)
      this.#violation = 'too many e-mails';
    const [summary = '', listed] = [mail.text.split('\n')[0], mail.text.split('in this message:\n')[1]];
    const texts = listed?.split('\n').filter((line) => /^\d/.test(line)) ?? [summary];
    const lines = texts.map((line) => lineOf(line, now));
    // An alert that has failed for a day becomes a line of the next one, whatever its subject.
    const recent = texts.filter((line) => this.clock.wall() - Date.parse(line.slice(0, 19)) < 24 * HOUR);
    if (recent.some((line) => lineOf(line, now).subject === PAIR) && lineOf(summary, now).subject !== PAIR)
      this.#violation = 'the pair is not named first';
    this.#count(listed === undefined ? 'single' : 'combined');
    for (const recipient of mail.to) if (!left.includes(recipient)) this.#read.get(recipient)?.push(...lines);
    return left.length === 0 ? SENT : { kind: 'failed', why: '452', left, isPartial: true };
  }

  #belief(recipient: string, subject: string): Cause[] {
    const last = this.#read.get(recipient)?.findLast((line) => line.subject === subject);
    return last === undefined || last.isOver ? [] : last.causes;
  }

  #takeOver(isKill: boolean): void {
    const former = this.#active;
    if (isKill) {
      this.#servers[former].monitor.update(false);
      this.#servers[former].alerts.close();
      this.#servers[former] = this.start(former);
    } else this.#servers[former].alerts.updateRole('following');
    this.#active = otherServer(former);
    this.#activeSince = this.clock.wall();
    this.#takeoversAt.push(this.clock.now());
    this.#servers[this.#active].alerts.updateRole('serving');
  }

  #has(subject: string, cause: Cause): boolean {
    return this.#episodes.some(
      (one) => one.to === Infinity && one.subject === subject && one.cause === cause,
    );
  }

  #set(subject: string, cause: Cause, applies: boolean): void {
    const now = this.clock.now();
    if (applies === this.#has(subject, cause)) return;
    const wasKnownTo = RECIPIENTS.filter((recipient) => this.#belief(recipient, subject).includes(cause));
    if (applies) this.#episodes.push({ subject, cause, from: now, to: Infinity, wasKnownTo });
    else
      for (const one of this.#episodes)
        if (one.subject === subject && one.cause === cause) one.to = Math.min(one.to, now);
  }

  #pair() {
    // A new active server needs a while to see that a consumer hangs.
    const seesStalls = this.clock.wall() - this.#activeSince >= 15_000;
    const open = new Set(
      this.#episodes.filter(({ to }) => to === Infinity).map(({ subject, cause }) => subject + cause),
    );
    const queues = this.#queues.flatMap((name): QueueReport[] => {
      const [dead, full, hung] = ['dead', 'full', 'hung'].map((cause) => open.has(`Queue ${name}${cause}`));
      const stall =
        hung && seesStalls ? ({ cause: 'notAcknowledging', why: 'it hangs', todo: 'Look' } as const) : null;
      return dead || full || hung
        ? [{ ...ORDERS, name, deadLetters: Number(dead), fill: Number(full), stall }]
        : [];
    });
    const [primary, secondary] = SERVERS.map((server): ServerStatus =>
      server === this.#active
        ? { ...active, server, queues, activeSince: this.#activeSince }
        : { ...passive, server },
    );
    const word = open.has(`${PAIR}alone`) ? 'ALONE' : open.has(`${PAIR}risk`) ? 'AT RISK' : 'PROTECTED';
    return { primary, secondary, verdict: { word, why: 'a reason', todo: 'Look.' } } as const;
  }

  #count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }
}

function lineOf(text: string, at: number): Line {
  const [now = '', before = ''] = text.replace(/ \(one of .*/, '').split('(no longer: ');
  return {
    at,
    subject: /Queue q\d+|The pair/.exec(text)?.[0] ?? '',
    isOver: /(?<!partly )over: /.test(now),
    causes: ALL_CAUSES.filter((cause) => CAUSES[cause][0].test(now)),
    ended: ALL_CAUSES.filter((cause) => CAUSES[cause][1].test(before)),
  };
}
