/** Measures what clients notice: a steady load, and the time until each message is acknowledged. */
import { onTestFinished } from 'vitest';
import { connected, Publisher, Subscriber } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';

/** Statistics of these times in milliseconds. */
export type ClientLatency = Readonly<{ messages: number; median: number; p99: number; longest: number }>;

class TimedPublisher extends Publisher {
  readonly sentAt = new Map<number, number>();

  override publish(bytes = 0): number {
    const number = super.publish(bytes);
    this.sentAt.set(number, performance.now());
    return number;
  }
}

export class LatencyLoad {
  readonly publisher: TimedPublisher;
  readonly subscriber: Subscriber;

  private constructor(publisher: TimedPublisher, subscriber: Subscriber) {
    this.publisher = publisher;
    this.subscriber = subscriber;
  }

  static async start(pair: PairUnderTest, perSecond: number): Promise<LatencyLoad> {
    const subscriber = await Subscriber.subscribe(pair);
    const publisher = new TimedPublisher(pair, 'publisher');
    const load = new LatencyLoad(publisher, subscriber);
    onTestFinished(() => load.end());
    await connected(publisher.client);
    publisher.start(perSecond);
    return load;
  }

  /** Resolves when this many more messages are acknowledged. */
  async waitForAcks(pair: PairUnderTest, messages: number, ms?: number): Promise<void> {
    const { acked } = this.publisher;
    const wanted = acked.size + messages;
    await pair.until(`${messages} more messages`, async () => (acked.size >= wanted ? true : null), ms);
  }

  #isStopped = false;
  async end(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    await this.publisher.end();
    await this.subscriber.end();
  }

  /** For messages that were sent in this period, by `performance.now`. */
  between(from: number, to = Infinity): ClientLatency {
    const waits: number[] = [];
    for (const [number, at] of this.publisher.sentAt) {
      const acked = this.publisher.acked.get(number);
      if (acked !== undefined && at >= from && at < to) waits.push(acked - at);
    }
    waits.sort((a, b) => a - b);
    const at = (share: number): number => waits[Math.floor(share * (waits.length - 1))] ?? NaN;
    return { messages: waits.length, median: at(0.5), p99: at(0.99), longest: at(1) };
  }
}
