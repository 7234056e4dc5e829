/** The producers and consumers of a workload. They reconnect to either server, and repeat what was not accepted. */
import { otherServer } from '../../src/base/index.ts';
import { sleep } from '../bench/session.ts';
import { amqp } from './clients/amqp.ts';
import { amqp091 } from './clients/amqp091.ts';
import type { Client, Delivery, LogIn } from './clients/client.ts';
import { Line } from './clients/line.ts';
import { mqtt } from './clients/mqtt.ts';
import { openwire } from './clients/openwire.ts';
import { stomp } from './clients/stomp.ts';
import { TRUST, type LimitedPair } from './limited-pair.ts';
import { within, type Protocol, type Workload } from './workload.ts';

const LOG_IN: Record<Protocol, LogIn> = { mqtt3: mqtt(4), mqtt5: mqtt(5), amqp, amqp091, openwire, stomp };
/** What a producer without transactions sends before it waits. */
const WINDOW = { messages: 500, bytes: 1_000_000 };
const SLOW_UPLOAD_MS = 1_000;
/** A full transaction waits this long for the others, which the server may be holding back. */
const GATHER_MS = 2_000;
const RETRY_MS = { first: 50, max: 1_000 };

export const range = (count: number, from = 0): number[] => Array.from({ length: count }, (_, n) => from + n);
export const consumerId = (n: number): string => `consumer-${n}`;

/** What one subscriber has received, or all workers of a queue. */
type Inbox = Readonly<{ received: Set<number>; givenBack: Set<number> }>;

export class Traffic {
  readonly counts = { subscribed: 0, accepted: 0, received: 0 };
  /** Why connections ended, and how often. */
  readonly interruptions = new Map<string, number>();
  readonly #workload: Workload;
  readonly #pair: LimitedPair;
  readonly #lines = new Set<Line>();
  readonly #sharedInbox: Inbox = { received: new Set(), givenBack: new Set() };
  readonly #onRelease: (() => void)[] = [];
  /** Full transactions that wait to commit together. */
  readonly #gathered: (() => void)[] = [];
  #connections = 0;
  #slowUploadsUntil = 0;
  #phase: 'starting' | 'hindered' | 'released' | 'stopped' = 'starting';

  constructor(workload: Workload, pair: LimitedPair) {
    this.#workload = workload;
    this.#pair = pair;
  }

  get isStopped(): boolean {
    return this.#phase === 'stopped';
  }

  /** Creates a durable subscription, and leaves. */
  async subscribeAndLeave(n: number): Promise<void> {
    await this.#retry(this.#workload.consumerProtocol, consumerId(n), (client) =>
      client.subscribe(() => undefined),
    );
    this.counts.subscribed += 1;
  }

  /** Resolves when it has subscribed for the first time. It reads until `stop`. */
  consume(n: number): Promise<void> {
    const { consumerProtocol, audience, holds, givesBack } = this.#workload;
    const inbox: Inbox =
      audience === 'workers' ? this.#sharedInbox : { received: new Set(), givenBack: new Set() };
    let hasLeft = false;
    const handle = (line: Line, delivery: Delivery): void => {
      const { number, acknowledge, giveBack } = delivery;
      if (!line.isOpen) return;
      if (holds && this.#phase === 'hindered') return void this.#onRelease.push(() => handle(line, delivery));
      if (givesBack && !hasLeft && !inbox.givenBack.has(number)) {
        inbox.givenBack.add(number);
        hasLeft = giveBack === undefined;
        return giveBack === undefined ? line.close('a consumer gave its messages back') : giveBack();
      }
      if (!inbox.received.has(number)) this.counts.received += 1;
      inbox.received.add(number);
      acknowledge();
    };
    return new Promise<void>((resolve) => {
      void this.#retry(consumerProtocol, consumerId(n), async (client, line) => {
        await client.subscribe((delivery) => handle(line, delivery));
        resolve();
        await new Promise(() => undefined);
      });
    }).then(() => void (this.counts.subscribed += 1));
  }

  /** Starts the producers. Until `release`, consumers hold their messages and read slowly, if the workload has that. */
  produce(): void {
    this.#phase = 'hindered';
    if (this.#workload.hasSlowUploads) this.#slowUploadsUntil = performance.now() + SLOW_UPLOAD_MS;
    for (const n of range(this.#workload.producers)) void this.#produce(n);
  }

  release(): void {
    if (this.#phase !== 'hindered') return;
    this.#phase = 'released';
    for (const handle of this.#onRelease.splice(0)) handle();
  }

  stop(): void {
    this.#phase = 'stopped';
    for (const line of this.#lines) line.close('the workload is over');
  }

  #produce(n: number): Promise<void> {
    const { producerProtocol, count, size, transaction } = this.#workload;
    const step = transaction ?? within(WINDOW.messages, WINDOW.bytes / size);
    const unaccepted = new Set<number>();
    const accept = (number: number): void => {
      if (unaccepted.delete(number)) this.counts.accepted += 1;
    };
    let started = 0;
    return this.#retry(producerProtocol, `producer-${n}`, async (client) => {
      while (unaccepted.size > 0 || started < count) {
        if (unaccepted.size === 0) {
          for (const number of range(Math.min(step, count - started), n * count + started))
            unaccepted.add(number);
          started += unaccepted.size;
        }
        const numbers = [...unaccepted];
        const commit = transaction === null ? undefined : await client.begin?.();
        await Promise.all(numbers.map((number) => client.send(number).then(() => commit ?? accept(number))));
        if (commit === undefined) continue;
        if (this.counts.accepted === 0) await this.#gather();
        await commit();
        numbers.forEach(accept);
      }
    });
  }

  /** Makes the first transactions of all producers commit at the same time. */
  #gather(): Promise<void> {
    const commitAll = (): void => this.#gathered.splice(0).forEach((commit) => commit());
    return new Promise((resolve) => {
      const waiting = this.#gathered.push(resolve);
      if (waiting === this.#workload.producers) commitAll();
      else setTimeout(() => (this.#gathered.length === waiting ? commitAll() : undefined), GATHER_MS).unref();
    });
  }

  /** Runs `work` on one connection after another, until it has finished. */
  async #retry(
    protocol: Protocol,
    clientId: string,
    work: (client: Client, line: Line) => Promise<unknown>,
  ): Promise<void> {
    const { hasTls, hasSlowReaders, audience, size, prefetch } = this.#workload;
    const listener = protocol.replace(/\d+/, '') + (hasTls ? 's' : '');
    const isConsumer = clientId.startsWith('consumer');
    let server = this.#pair.active;
    for (let pauseMs = RETRY_MS.first; !this.isStopped; pauseMs = Math.min(1.5 * pauseMs, RETRY_MS.max)) {
      const line = new Line({
        port: this.#pair.port(listener, server),
        // A server limits the rate of connections from each address.
        localAddress: `127.0.0.${1 + ((this.#connections += 1) % 200)}`,
        tls: hasTls ? TRUST : null,
        readsSlowly: () => isConsumer && hasSlowReaders && this.#phase === 'hindered',
        writesSlowly: () => !isConsumer && performance.now() < this.#slowUploadsUntil,
      });
      this.#lines.add(line);
      const options = { clientId, isQueue: audience === 'workers', size, prefetch };
      const done = LOG_IN[protocol](line, options).then((client) => work(client, line));
      const why = await Promise.race([done.then(() => null), line.closed]);
      this.#lines.delete(line);
      if (why === null) return line.close('done');
      if (why.includes('ECONNREFUSED')) server = otherServer(server);
      const kind = why.replace(/\d+/g, 'N').slice(0, 200);
      this.interruptions.set(kind, (this.interruptions.get(kind) ?? 0) + 1);
      await sleep(pauseMs * (0.5 + Math.random()));
    }
  }
}
