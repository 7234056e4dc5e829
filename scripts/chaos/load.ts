/**
 * Ordinary clients that use the pair: publishers with several topics each, a durable consumer that stays
 * connected, one that is offline during the faults, the consumer of a queue, a retained message that changes
 * constantly, and JMS programs. Everything that publishers send and receive is recorded.
 */
import type { IClientOptions, MqttClient } from 'mqtt';
import type { ServerName } from '../../src/base/index.ts';
import {
  connect,
  connected,
  checkDelivery,
  Publisher,
  Subscriber,
} from '../../test/support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../../test/support/processes/pair.ts';
import { ARCHIVE, type ChaosPair } from './chaos-pair.ts';
import { orderViolations } from './checkers/order.ts';
import type { WireEvent } from './checkers/wire.ts';
import { JmsLoad } from './jms-load.ts';

export type Rate = Readonly<{ perSecond: number; bytes: number }>;

/**
 * Totals for all consumers. `unknown`: published but never acknowledged. `still`: publishers that stopped by
 * themselves.
 */
export type QueueVerdict = Readonly<{
  acknowledged: number;
  unknown: number;
  still: number;
  duplicates: number;
  lost: number;
  unexpected: number;
  order: readonly string[];
  retained: string | null;
}>;

const PUBLISHERS = ['anna', 'bert', 'carl'];
const TOPICS = 4;
/** After a fault, MQTT.js sends its backlog one message at a time. On a slow machine, an unlimited one would never end. */
const AHEAD_MAX = 200;
const LATEST = 'latest';
/** Clients soon detect that a server is silent, because a host that is cut off can't inform them. */
const IMPATIENT: IClientOptions = { keepalive: 2, connectTimeout: 1_000 };

export class Load {
  readonly wire: WireEvent[] = [];
  readonly jms: JmsLoad;
  readonly #pair: PairUnderTest;
  readonly #publishers: Publisher[] = [];
  readonly #consumers: Subscriber[] = [];
  #latest: Latest | null = null;
  #still = 0;
  readonly flowing: Promise<void>;

  /** `flowing`: resolves when messages are acknowledged, so a server must be active. */
  constructor(stage: ChaosPair, rate: Rate, seed: number) {
    this.#pair = stage.pair;
    this.jms = new JmsLoad(stage, seed);
    this.flowing = this.#begin(rate);
    // The error is reported to the code that waits for it.
    this.flowing.catch(() => undefined);
  }

  get acknowledgements(): number[] {
    return this.wire.filter(({ what }) => what === 'acked').map(({ at }) => at);
  }

  /**
   * Stops the publishers, waits until all durable consumers have received everything acknowledged, and
   * returns the result. Rejects if publishers get no answer although the pair is protected again.
   */
  async finish(): Promise<QueueVerdict> {
    await this.flowing;
    await Promise.all([this.#flows(), this.jms.finish()]);
    await this.#latest?.end();
    for (const publisher of this.#publishers)
      await publisher.finish().catch((failure: unknown) => {
        if (!this.#standsStill(publisher)) throw failure;
        this.#still += 1;
      });
    await this.#consumer('sleeper').granted();
    for (const consumer of this.#consumers)
      // The result shows which messages are missing.
      await consumer.drained(this.#publishers, 60_000).catch(() => undefined);
    return this.#verdict();
  }

  /** Lets the consumer that is offline fetch what has been acknowledged so far, and leave again. */
  async wakeSleeper(): Promise<void> {
    const sleeper = this.#consumer('sleeper');
    const goals = this.#publishers.map(({ id, acked }) => ({ id, count: acked.size }));
    await connected(sleeper.client);
    const hasAll = (): boolean =>
      goals.every(({ id, count }) => (sleeper.received.get(id)?.at(-1) ?? 0) >= count);
    await this.#pair.until('the backlog of the consumer that was offline', async () => hasAll() || null);
    await sleeper.end();
  }

  async end(): Promise<void> {
    this.jms.end();
    await this.#latest?.end();
    for (const client of [...this.#publishers, ...this.#consumers]) await client.end();
  }

  /**
   * Returns the numbers in the order of their arrival, by consumer and publisher, for the record of a round.
   */
  get received(): Record<string, number[]>[] {
    return this.#consumers.map(({ received }) => Object.fromEntries(received));
  }

  /** Resolves when this many more messages have been acknowledged. */
  async #flows(more = 60): Promise<void> {
    const goal = this.acknowledgements.length + more;
    const look = async (): Promise<true | null> => (this.acknowledgements.length >= goal ? true : null);
    await this.#pair.until(`${more} more acknowledgements`, look);
  }

  async #begin(rate: Rate): Promise<void> {
    await this.#consumer('steady').granted();
    const sleeper = this.#consumer('sleeper');
    await sleeper.granted();
    await sleeper.end();
    await this.#consumer(ARCHIVE).granted(1, `$queue/${ARCHIVE}`);
    for (const id of PUBLISHERS) {
      const publisher = new Publisher(this.#pair, id, TOPICS, IMPATIENT);
      this.#publishers.push(publisher);
      this.#listen(publisher);
      await connected(publisher.client);
      publisher.start(rate.perSecond / PUBLISHERS.length, rate.bytes, AHEAD_MAX);
    }
    this.#latest = new Latest(this.#pair);
    await this.#pair.until('the first acknowledgements', async () =>
      this.#publishers.every(({ acked }) => acked.size > 5) ? true : null,
    );
  }

  /**
   * Returns true if everything that the publisher has sent is acknowledged, and it sends no more. If its
   * connection breaks while it sends everything again, MQTT.js may stop permanently. Messages that it still
   * has count as unknown, not as lost.
   */
  #standsStill({ id, sent, acked }: Publisher): boolean {
    return acked.size < sent && this.wire.findLast(({ publisher }) => publisher === id)?.what === 'acked';
  }

  /** Replaces an earlier client with this ID, and keeps its record. */
  #consumer(clientId: string): Subscriber {
    const at = this.#consumers.findIndex(({ client }) => client.options.clientId === clientId);
    const [earlier] = at === -1 ? [] : this.#consumers.splice(at, 1);
    const consumer = new Subscriber(this.#pair, clientId, IMPATIENT, earlier?.received);
    this.#consumers.push(consumer);
    return consumer;
  }

  #listen({ id: publisher, client }: Publisher): void {
    const numbers = new Map<number, number>();
    let connection = 0;
    const keep = (what: WireEvent['what'], number: number): void =>
      void this.wire.push({
        at: performance.now(),
        what,
        publisher,
        number,
        connection,
        server: serverOf(client, this.#pair),
      });
    client.on('packetsend', (packet) => {
      if (packet.cmd !== 'publish') return;
      const number = Number(packet.payload.toString().trim().split(':')[1]);
      numbers.set(packet.messageId ?? 0, number);
      keep('sent', number);
    });
    client.on('packetreceive', (packet) => {
      // MQTT.js reports a connection only after it has sent everything again.
      if (packet.cmd === 'connack') {
        connection += 1;
        numbers.clear();
      }
      if (packet.cmd !== 'puback') return;
      const number = numbers.get(packet.messageId ?? 0);
      if (number !== undefined) keep('acked', number);
    });
  }

  async #verdict(): Promise<QueueVerdict> {
    const verdicts = this.#consumers.map((consumer) => checkDelivery(this.#publishers, consumer));
    const sum = (of: 'lost' | 'unexpected' | 'duplicates'): number =>
      verdicts.reduce((all, verdict) => all + verdict[of], 0);
    const acknowledged = this.#publishers.reduce((all, { acked }) => all + acked.size, 0);
    return {
      acknowledged,
      unknown: this.#publishers.reduce((all, { sent }) => all + sent, 0) - acknowledged,
      still: this.#still,
      duplicates: sum('duplicates'),
      lost: sum('lost'),
      unexpected: sum('unexpected'),
      // In a queue, later messages pass one that waits for its redelivery.
      order: this.#consumers
        .filter(({ client }) => client.options.clientId !== ARCHIVE)
        .flatMap(({ received }) =>
          this.#publishers.flatMap(({ id }) =>
            orderViolations(
              received.get(id) ?? [],
              this.wire.filter(({ publisher }) => publisher === id),
            ).map((fault) => `${id}: ${fault}`),
          ),
        ),
      retained: (await this.#latest?.fault()) ?? null,
    };
  }
}

/**
 * A retained message that is changed again as soon as the last change was acknowledged. New subscribers get
 * that version or the next.
 */
class Latest {
  readonly #pair: PairUnderTest;
  readonly #client: MqttClient;
  #acked = 0;
  #isStopped = false;

  constructor(pair: PairUnderTest) {
    this.#pair = pair;
    this.#client = connect(pair, { ...IMPATIENT, clientId: 'latest' });
    this.#client.on('error', () => undefined);
    this.#set(1);
  }

  async end(): Promise<void> {
    this.#isStopped = true;
    await this.#client.endAsync(true);
  }

  /** Returns what a new subscriber gets if it is wrong. */
  async fault(): Promise<string | null> {
    if (this.#acked === 0) return null;
    const asker = connect(this.#pair, { ...IMPATIENT, clientId: 'asker' });
    try {
      const got = new Promise<number>((resolve) => {
        asker.once('message', (_topic, payload) => resolve(Number(payload.toString())));
        setTimeout(() => resolve(0), RESPONSE_TIMEOUT_MS);
      });
      await connected(asker);
      await asker.subscribeAsync(LATEST, { qos: 1 });
      const number = await got;
      return number === this.#acked || number === this.#acked + 1
        ? null
        : `the retained message is ${number}, and ${this.#acked} was the last to be acknowledged`;
    } finally {
      await asker.endAsync(true);
    }
  }

  #set(number: number): void {
    if (this.#isStopped) return;
    this.#client.publish(LATEST, String(number), { qos: 1, retain: true }, (error) => {
      if (this.#isStopped) return;
      if (!error) this.#acked = number;
      setTimeout(() => this.#set(number + 1), BREATH_MS);
    });
  }
}

const RESPONSE_TIMEOUT_MS = 5_000;
const BREATH_MS = 20;

/** MQTT.js keeps the address of its current connection in its options. */
const serverOf = ({ options }: MqttClient, pair: PairUnderTest): ServerName =>
  options.port === pair.ports.primary.mqtt ? 'primary' : 'secondary';
