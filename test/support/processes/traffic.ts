/**
 * The start and end of nearly every system test: a pair, publishers and a durable subscriber, and the check
 * at the end. Everything is removed after the test.
 */
import { expect, onTestFailed, onTestFinished } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { connected, checkDelivery, Publisher, Subscriber } from '../clients/mqtt-js.ts';
import { PairUnderTest } from './pair.ts';

/** A pair that has not been started. If the test fails, it prints what the pair's processes have written. */
export async function freshPair(sets: readonly string[] = []): Promise<PairUnderTest> {
  const pair = await PairUnderTest.create(sets);
  onTestFinished(() => pair.close());
  onTestFailed(() => console.log(pair.transcript().replace(/^(.{400}).+/gm, '$1…')));
  return pair;
}

export type RunningPair = Readonly<{ pair: PairUnderTest; active: ServerName; passive: ServerName }>;

/** A protected pair. */
export async function protectedPair(sets: readonly string[] = []): Promise<RunningPair> {
  const pair = await freshPair(sets);
  return { pair, ...(await pair.startBoth()) };
}

/** A pair with only one running server. It was ACTIVE, and then its passive was stopped. */
export async function standalone(
  sets: readonly string[] = [],
): Promise<{ pair: PairUnderTest; alone: ServerName; stopped: ServerName }> {
  const { pair, active, passive } = await protectedPair(sets);
  pair.server(passive).kill('SIGTERM');
  await pair.server(passive).ended;
  await pair.waitForState(active, 'STANDALONE');
  return { pair, alone: active, stopped: passive };
}

export class Traffic {
  readonly publishers: readonly Publisher[];
  readonly subscriber: Subscriber;
  readonly #pair: PairUnderTest;

  private constructor(pair: PairUnderTest, publishers: readonly Publisher[], subscriber: Subscriber) {
    this.#pair = pair;
    this.publishers = publishers;
    this.subscriber = subscriber;
  }

  /** Resolves when messages flow. Each publisher sends `perSecond`. */
  static async start(pair: PairUnderTest, perSecond: number, ids = ['publisher']): Promise<Traffic> {
    const subscriber = await Subscriber.subscribe(pair);
    onTestFinished(() => subscriber.end());
    const publishers = ids.map((id) => new Publisher(pair, id));
    for (const publisher of publishers) {
      onTestFinished(() => publisher.end());
      await connected(publisher.client);
      publisher.start(perSecond);
    }
    const traffic = new Traffic(pair, publishers, subscriber);
    await traffic.waitForAcks(perSecond / 4);
    return traffic;
  }

  /** Number of acknowledged messages so far. */
  get acked(): number {
    return this.publishers.reduce((sum, { acked }) => sum + acked.size, 0);
  }

  /** Resolves when `more` further messages have been acknowledged. */
  async waitForAcks(more = 50): Promise<void> {
    const goal = this.acked + more;
    await this.#pair.until(`${more} more acknowledgements`, async () => (this.acked >= goal ? true : null));
  }

  /**
   * Ends the traffic, and checks that nothing acknowledged was lost, that every received message was sent,
   * and that the order of each publisher was kept.
   */
  async expectNothingLost(): Promise<void> {
    try {
      for (const publisher of this.publishers) await publisher.finish();
      await this.subscriber.drained(this.publishers);
    } catch (failure) {
      throw new Error(`${String(failure)}\n${this.#pair.transcript()}`, { cause: failure });
    }
    expect(checkDelivery(this.publishers, this.subscriber), this.#pair.transcript()).toMatchObject({
      lost: 0,
      unexpected: 0,
      outOfOrder: 0,
    });
  }
}
