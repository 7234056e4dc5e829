/**
 * Constant traffic while a test does something to a simulated pair, with a check at the end. Uses the
 * simulator's clients and its checkers for everything that clients see. Source: PROTOCOL.md §2 Ack.
 */
import { expect } from 'vitest';
import { nothingLost } from '../../src/verify/simulator/checkers/nothing-lost.ts';
import { nothingUnexpected } from '../../src/verify/simulator/checkers/nothing-unexpected.ts';
import { publisherOrder } from '../../src/verify/simulator/checkers/publisher-order.ts';
import type { Checker } from '../../src/verify/simulator/checkers/checker.ts';
import { SimConsumer } from '../../src/verify/simulator/clients/consumer.ts';
import { SimPublisher } from '../../src/verify/simulator/clients/publisher.ts';
import type { SimClientDeps } from '../../src/verify/simulator/clients/sim-client.ts';
import { SimTraffic } from '../../src/verify/simulator/clients/traffic.ts';
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { LONG_MS, type TestPair } from '../support/memory/test-pair.ts';

export class SteadyTraffic {
  readonly #pair: TestPair;
  readonly #traffic: SimTraffic;
  readonly #publisher: SimPublisher;
  readonly #checkers: readonly Checker[];
  readonly #faults: string[] = [];

  private constructor(pair: TestPair, intervalMs: number) {
    this.#pair = pair;
    this.#traffic = new SimTraffic({
      note: () => undefined,
      received: (received) => {
        for (const checker of this.#checkers) this.#note(checker.onReceived?.(received));
      },
      reportViolation: (what) => this.#note(what),
    });
    this.#checkers = [
      nothingLost({
        pair,
        traffic: this.#traffic,
        willClients: [],
        queues: [],
        forwards: [],
        wasDiskFull: () => false,
      }),
      nothingUnexpected(),
      publisherOrder(),
    ];
    new SimConsumer(this.#client('durable', false, 1), this.#traffic).start();
    this.#publisher = new SimPublisher(this.#client('publisher', true, 2), this.#traffic, intervalMs);
  }

  /** Resolves when messages flow, on average one every `intervalMs`. */
  static async start(pair: TestPair, intervalMs = 10): Promise<SteadyTraffic> {
    const steady = new SteadyTraffic(pair, intervalMs);
    const consumers = steady.#traffic.consumers;
    await pair.until(() => consumers.every(({ subscribedAt }) => subscribedAt !== null), LONG_MS);
    steady.#publisher.start();
    await steady.waitForAcks();
    return steady;
  }

  get acknowledged(): number {
    return this.#traffic.acknowledged;
  }

  /** Resolves when `more` further messages have been acknowledged. Rejects if they are not. */
  async waitForAcks(more = 20, ms = LONG_MS): Promise<void> {
    const goal = this.acknowledged + more;
    if (!(await this.#pair.until(() => this.acknowledged >= goal, ms)))
      throw new Error(`${this.#pair.states}: not ${more} more acknowledgements within ${ms} ms`);
  }

  /**
   * Ends the traffic, and checks that nothing acknowledged was lost, that every received message was sent,
   * and that the publisher's order was kept.
   */
  async expectNothingLost(): Promise<void> {
    this.#publisher.finish();
    const isDrained = await this.#pair.until(() => this.#publisher.isDrained, LONG_MS);
    await this.#pair.run(5_000);
    for (const checker of this.#checkers) this.#note(checker.onEnd?.());
    expect({ isDrained, faults: this.#faults }).toEqual({ isDrained: true, faults: [] });
  }

  #note(fault: string | null | undefined): void {
    if (typeof fault === 'string') this.#faults.push(fault);
  }

  #client(clientId: string, isClean: boolean, seed: number): SimClientDeps {
    const { clock, primary, secondary } = this.#pair;
    return {
      clientId,
      isClean,
      clock,
      random: new SimRandom(seed),
      ports: { primary: primary.port, secondary: secondary.port },
    };
  }
}
