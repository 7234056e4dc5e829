/** Runs one workload on a new pair, and gives the verdict. */
import { errorText } from '../../src/base/index.ts';
import { sleep } from '../bench/session.ts';
import { QUEUE } from './clients/client.ts';
import type { LimitedPair } from './limited-pair.ts';
import { consumerId, range, Traffic } from './traffic.ts';
import { SAMPLE, type Workload } from './workload.ts';

/** A step fails if no client makes progress for this long. */
const STALL_MS = 60_000;
/** Consumers are hindered until the producers have finished, but at most for `max`, and then for `after`. */
const HINDERED_MS = { max: 4_000, after: 700 };
const SUBSCRIBING_AT_ONCE = 100;
const PATIENT = { timeoutMs: STALL_MS };

/** `failure`: null if the workload has passed. `log`: why connections ended, and the output of the servers. */
export type Verdict = Readonly<{ failure: string | null; log: string }>;

export async function runWorkload(workload: Workload, pair: LimitedPair): Promise<Verdict> {
  const traffic = new Traffic(workload, pair);
  const error = await new Run(workload, pair, traffic).run().then(() => null, errorText);
  traffic.stop();
  const failure = pair.ends.length > 0 ? pair.ends.join(', and ') : error;
  const interruptions = [...traffic.interruptions].map(([why, count]) => `${count} × ${why}`);
  return {
    failure,
    log: [JSON.stringify(traffic.counts), ...interruptions, pair.pair.transcript()].join('\n'),
  };
}

class Run {
  readonly #workload: Workload;
  readonly #pair: LimitedPair;
  readonly #traffic: Traffic;
  readonly #messages: number;
  readonly #deliveries: number;

  constructor(workload: Workload, pair: LimitedPair, traffic: Traffic) {
    this.#workload = workload;
    this.#pair = pair;
    this.#traffic = traffic;
    this.#messages = workload.producers * workload.count;
    this.#deliveries =
      this.#messages * { workers: 1, connected: workload.consumers, absent: SAMPLE }[workload.audience];
  }

  async run(): Promise<void> {
    const { audience, holds, hasSlowReaders } = this.#workload;
    const { counts } = this.#traffic;
    await this.#until('the start of the pair', () => this.#pair.isProtected());
    await this.#subscribe();
    this.#traffic.produce();
    const accepted = this.#until(
      `${this.#messages} accepted messages`,
      () => counts.accepted === this.#messages,
    );
    const delivered = async (): Promise<void> => {
      if (audience === 'absent') await this.#returnAfter(accepted);
      await Promise.race([accepted, sleep(HINDERED_MS.max)]);
      if (holds || hasSlowReaders) await sleep(HINDERED_MS.after);
      this.#traffic.release();
      await this.#until(`${this.#deliveries} deliveries`, () => counts.received === this.#deliveries);
    };
    await Promise.all([accepted, delivered(), this.#takeOver()]);
    await this.#until('a protected pair', () => this.#pair.isProtected());
    if (audience === 'absent') await this.#checkQueuesOfAbsent();
  }

  async #subscribe(): Promise<void> {
    const { audience, consumers } = this.#workload;
    const traffic = this.#traffic;
    if (audience === 'workers') await this.#api().post('/declared-queues', { type: 'create', name: QUEUE });
    const waiting = range(consumers).values();
    const subscribeNext = async (): Promise<void> => {
      for (const n of waiting)
        await (audience === 'absent' ? traffic.subscribeAndLeave(n) : traffic.consume(n));
    };
    for (let n = 0; n < SUBSCRIBING_AT_ONCE; n += 1) void subscribeNext();
    await this.#until(`${consumers} subscriptions`, () => traffic.counts.subscribed === consumers);
  }

  /** The first and the last subscriber return. */
  async #returnAfter(accepted: Promise<void>): Promise<void> {
    await accepted;
    for (const n of this.#sample()) void this.#traffic.consume(n);
  }

  #sample(): number[] {
    return range(SAMPLE).map((n) => Math.round((n * (this.#workload.consumers - 1)) / (SAMPLE - 1)));
  }

  async #takeOver(): Promise<void> {
    const { takeover } = this.#workload;
    if (takeover === null) return;
    const { counts } = this.#traffic;
    const done = (): number => (counts.accepted / this.#messages + counts.received / this.#deliveries) / 2;
    await this.#until('the moment of the takeover', () => done() >= takeover.at);
    await this.#pair.takeOver(takeover.kind);
  }

  /** A queue may be longer, because producers repeat what a lost connection has left in doubt. */
  async #checkQueuesOfAbsent(): Promise<void> {
    const unchecked = new Set(range(this.#workload.consumers).map(consumerId));
    for (const n of this.#sample()) unchecked.delete(consumerId(n));
    for await (const { name, messages } of this.#subscriberQueues())
      if (unchecked.delete(name) && messages < this.#messages)
        throw new Error(`${name} has ${messages} of ${this.#messages} messages`);
    if (unchecked.size > 0) throw new Error(`${unchecked.size} subscriptions are missing`);
  }

  /** A subscriber of AMQP 0-9-1 has a queue with its name, and the others have a session or a subscription. */
  async *#subscriberQueues(): AsyncGenerator<Readonly<{ name: string; messages: number }>> {
    if (this.#workload.consumerProtocol === 'amqp091')
      return yield* (await this.#api().get('/declared-queues', {}, PATIENT)).queues;
    let after: string | null = null;
    do {
      const query: { after?: string } = after === null ? {} : { after };
      const page = await this.#api().get('/clients', query, PATIENT);
      yield* page.clients.map(({ clientId, queuedMessages }) => ({
        name: clientId,
        messages: queuedMessages,
      }));
      after = page.next;
    } while (after !== null);
  }

  #api() {
    return this.#pair.pair.client(this.#pair.active);
  }

  /** Throws if a server ends, or if nothing moves any more. */
  async #until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    let [seen, end] = ['', 0];
    for (; !(await isSo()); await sleep(25)) {
      if (this.#pair.ends.length > 0 || this.#traffic.isStopped)
        throw new Error('the workload was cut short');
      const counts = Object.entries(this.#traffic.counts)
        .map(([name, count]) => `${count} ${name}`)
        .join(', ');
      if (counts !== seen) [seen, end] = [counts, performance.now() + STALL_MS];
      if (performance.now() > end)
        throw new Error(`no progress for ${STALL_MS / 1000} s towards ${what}: ${counts}`);
    }
  }
}
