/**
 * Ordinary MQTT.js clients that have both servers in their list. At the end, acknowledged messages are
 * compared with delivered ones by ID, and the order of each publisher is checked. Source: total-queue, the
 * checker in the tests of other projects.
 */
import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';
import type { ServerName } from '../../../src/base/index.ts';
import type { PairUnderTest } from '../processes/pair.ts';

const TOPIC = 'orders';
/** Maximum time without an acknowledgement. A client that must send much again may need longer in total. */
const SILENCE_MS = 30_000;

export function connect(pair: PairUnderTest, options: IClientOptions = {}): MqttClient {
  const servers = (['primary', 'secondary'] as const satisfies readonly ServerName[]).map((name) => ({
    host: pair.hosts[name].host,
    port: pair.ports[name].mqtt,
    protocol: 'mqtt' as const,
  }));
  return mqtt.connect({
    servers,
    reconnectPeriod: 20,
    connectTimeout: 5_000,
    keepalive: 60,
    protocolVersion: 4,
    ...options,
  });
}

/**
 * Resolves when the event has happened. Errors of the client in between are expected, for example while a
 * server is down.
 */
export const connected = (client: MqttClient): Promise<void> =>
  new Promise((resolve) => {
    client.on('error', () => undefined);
    if (client.connected) resolve();
    else client.once('connect', () => resolve());
  });

/** Publishes numbered messages at a steady rate, and records when each was acknowledged. */
export class Publisher {
  readonly id: string;
  readonly client: MqttClient;
  /** The QoS of its messages. */
  qos: 1 | 2 = 1;
  /** By number, the time of the PUBACK or PUBCOMP. */
  readonly acked = new Map<number, number>();
  #sent = 0;
  #lastAcked = 0;
  #timer: NodeJS.Timeout | null = null;
  readonly #waiting = new Map<number, () => void>();
  readonly #topics: number;
  #timeout: NodeJS.Timeout | null = null;

  /** `topics`: number of topics that its messages use in turn. */
  constructor(pair: PairUnderTest, id: string, topics = 1, options: IClientOptions = {}) {
    this.id = id;
    this.#topics = topics;
    this.client = connect(pair, { ...options, clientId: id });
  }

  /** Returns the topic of message `number`. */
  topic(number: number): string {
    return this.#topics === 1 ? `${TOPIC}/${this.id}` : `${TOPIC}/${this.id}/${number % this.#topics}`;
  }

  get sent(): number {
    return this.#sent;
  }

  /**
   * `bytes`: minimum size of each message. `aheadMax`: it waits once this many messages follow the last
   * acknowledged one.
   */
  start(perSecond: number, bytes = 0, aheadMax = Infinity): void {
    const began = performance.now();
    let first = this.#sent;
    this.#timer = setInterval(() => {
      const due = Math.floor(((performance.now() - began) / 1000) * perSecond) + first;
      while (this.#sent < Math.min(due, this.#lastAcked + aheadMax)) this.publish(bytes);
      // It does not make up for the time in which it has waited.
      first -= Math.max(0, due - this.#sent);
    }, 2);
  }

  /** Publishes another message of at least `bytes`, and returns its number. */
  publish(bytes = 0): number {
    const number = ++this.#sent;
    this.client.publish(
      this.topic(number),
      `${this.id}:${number}`.padEnd(bytes, ' '),
      { qos: this.qos },
      (error) => {
        if (error) return;
        this.acked.set(number, performance.now());
        this.#lastAcked = Math.max(this.#lastAcked, number);
        this.#timeout?.refresh();
        this.#waiting.get(number)?.();
      },
    );
    return number;
  }

  /**
   * Stops publishing. Resolves when the last message is acknowledged, and therefore everything that the client
   * has sent on this connection, because a server acknowledges in order. If a connection breaks while MQTT.js
   * sends messages again, it may never send them. They stay without an acknowledgement, and their result
   * counts as unknown.
   */
  async finish(): Promise<void> {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    await connected(this.client);
    const last = this.publish();
    if (this.acked.has(last)) return;
    await new Promise<void>((resolve, reject) => {
      this.#timeout = setTimeout(() => {
        const got = `${this.acked.size} of ${this.#sent} were`;
        reject(new Error(`${this.id}: no acknowledgement for ${SILENCE_MS} ms; ${got}`));
      }, SILENCE_MS);
      this.#waiting.set(last, () => {
        if (this.#timeout !== null) clearTimeout(this.#timeout);
        this.#timeout = null;
        resolve();
      });
    });
  }

  /** Returns the longest time between two consecutive acknowledgements after `since`. */
  longestGap(since = 0): number {
    const times = [...this.acked.values()].filter((time) => time >= since).sort((a, b) => a - b);
    let longest = 0;
    for (let n = 1; n < times.length; n++) longest = Math.max(longest, (times[n] ?? 0) - (times[n - 1] ?? 0));
    return longest;
  }

  async end(): Promise<void> {
    if (this.#timer !== null) clearInterval(this.#timer);
    await this.client.endAsync(true);
  }
}

/** A durable subscriber to all messages of the publishers. */
export class Subscriber {
  readonly client: MqttClient;
  /** By publisher, the numbers in the order of their arrival. */
  readonly received: Map<string, number[]>;
  readonly #watchers = new Set<(message: string) => void>();

  /** `received`: what its session got on earlier connections. */
  constructor(
    pair: PairUnderTest,
    clientId: string,
    options: IClientOptions = {},
    received = new Map<string, number[]>(),
  ) {
    this.received = received;
    this.client = connect(pair, { ...options, clientId, clean: false, resubscribe: false });
    this.client.on('message', (_topic, payload) => {
      const [id = '', number = ''] = payload.toString().trim().split(':');
      const numbers = this.received.get(id) ?? [];
      numbers.push(Number(number));
      this.received.set(id, numbers);
      for (const watcher of this.#watchers) watcher(`${id}:${number}`);
    });
  }

  static async subscribe(pair: PairUnderTest, clientId = 'subscriber', qos: 1 | 2 = 1): Promise<Subscriber> {
    const subscriber = new Subscriber(pair, clientId);
    await subscriber.granted(qos);
    return subscriber;
  }

  /** Resolves when a server has accepted the subscription. Broken connections in between are expected. */
  async granted(qos: 1 | 2 = 1, filter = `${TOPIC}/#`): Promise<void> {
    const isGranted = (): Promise<boolean> =>
      this.client.subscribeAsync(filter, { qos }).then(
        () => true,
        () => false,
      );
    do await connected(this.client);
    while (!(await isGranted()) && !this.client.disconnecting);
  }

  /**
   * Resolves when everything that was acknowledged has arrived. Rejects with the missing messages if none of them
   * arrives for `ms`.
   */
  async drained(publishers: readonly Publisher[], ms = SILENCE_MS): Promise<void> {
    const missing = new Set(
      publishers.flatMap(({ id, acked }) => {
        const had = new Set(this.received.get(id));
        return [...acked.keys()].filter((number) => !had.has(number)).map((number) => `${id}:${number}`);
      }),
    );
    if (missing.size === 0) return;
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#watchers.delete(watcher);
        const first = [...missing].slice(0, 5).join(', ');
        reject(new Error(`lost: ${missing.size} acknowledged messages, the first ${first}`));
      }, ms);
      const watcher = (message: string): void => {
        if (missing.delete(message)) timer.refresh();
        if (missing.size > 0) return;
        clearTimeout(timer);
        this.#watchers.delete(watcher);
        resolve();
      };
      this.#watchers.add(watcher);
    });
    // More may have been acknowledged meanwhile.
    await this.drained(publishers, ms);
  }

  async end(): Promise<void> {
    await this.client.endAsync(true);
  }
}

/** The messages of a publisher, and when each was acknowledged. */
export type Stream = Readonly<{ id: string; sent: number; acked: ReadonlyMap<number, number> }>;
/** The messages of a subscriber: by publisher, the numbers in the order of their arrival. */
export type Inbox = Readonly<{ received: ReadonlyMap<string, readonly number[]> }>;

export type DeliveryResult = Readonly<{
  lost: number;
  unexpected: number;
  duplicates: number;
  outOfOrder: number;
}>;

/**
 * The check at the end finds messages that were acknowledged but never arrived, that were never sent, that
 * arrived twice, or that arrived before an earlier one.
 */
export function checkDelivery(streams: readonly Stream[], inbox: Inbox): DeliveryResult {
  let [lost, unexpected, duplicates, outOfOrder] = [0, 0, 0, 0];
  for (const { id, acked, sent } of streams) {
    const numbers = inbox.received.get(id) ?? [];
    const had = new Set<number>();
    let highest = 0;
    for (const number of numbers) {
      if (number < 1 || number > sent) unexpected += 1;
      else if (had.has(number)) duplicates += 1;
      // If a new message has a lower number than an earlier one, the publisher's order is broken. Repeats
      // don't count.
      else if (number < highest) outOfOrder += 1;
      had.add(number);
      highest = Math.max(highest, number);
    }
    for (const number of acked.keys()) if (!had.has(number)) lost += 1;
  }
  return { lost, unexpected, duplicates, outOfOrder };
}
