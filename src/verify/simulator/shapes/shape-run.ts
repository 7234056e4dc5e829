/** One run with a generated shape: the pair, its clients, and the checkers, which see every event. */
import { required } from '../../../base/index.ts';
import type { Op } from '../../../core/broker/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { InvariantViolation } from '../checkers/checker.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { Shape } from './shape.ts';
import { AmqpShapeClient, MqttShapeClient, type ShapeClient } from './shape-clients.ts';

const WAIT_MS_MAX = 60_000;

export interface ShapeChecker {
  /** The guarantee that it checks, as a sentence. */
  readonly guarantee: string;
  /** Called after each timer of the simulated clock. */
  onEvent?(): InvariantViolation;
  /** The workload has finished. */
  onEnd?(): InvariantViolation;
}

export class ShapeViolation extends Error {
  readonly guarantee: string;

  constructor(guarantee: string, what: string) {
    super(what);
    this.guarantee = guarantee;
  }
}

export class ShapeRun {
  readonly pair: SimPair;
  readonly shape: Shape;
  readonly clients: ShapeClient[] = [];
  readonly checkers: ShapeChecker[] = [];
  /** The steps of a transaction, which each server may do in one turn, once. */
  transactionSteps = 0;
  /** Nothing gets from the server to its clients. */
  isOutputBlocked = false;

  constructor(pair: SimPair, shape: Shape) {
    this.pair = pair;
    this.shape = shape;
  }

  get active(): ServerCore {
    const { primary, secondary } = this.pair;
    return required((secondary.port.isOpen ? secondary : primary).server, 'the active server');
  }

  mqtt(clientId: string, settings?: ConstructorParameters<typeof MqttShapeClient>[2]): MqttShapeClient {
    const client = new MqttShapeClient(this.pair, clientId, settings);
    this.clients.push(client);
    return client;
  }

  amqp(containerId: string): AmqpShapeClient {
    const client = new AmqpShapeClient(this.pair, containerId);
    this.clients.push(client);
    return client;
  }

  /** Creates something for each recipient of the shape. */
  each<T>(create: (name: string) => T): T[] {
    return Array.from({ length: this.shape.recipients }, (_, n) => create(`r${n}`));
  }

  /** Throws if a checker finds a violation. */
  check(when: 'onEvent' | 'onEnd'): void {
    for (const checker of this.checkers) {
      const what = checker[when]?.() ?? null;
      if (what !== null) throw new ShapeViolation(checker.guarantee, what);
    }
  }

  /** Lets time pass until the condition is true, and throws if it stays false. `what` describes it. */
  async until(what: string, condition: () => boolean): Promise<void> {
    const checked = (): boolean => {
      this.check('onEvent');
      return condition();
    };
    if (!(await this.pair.until(checked, WAIT_MS_MAX)))
      throw new ShapeViolation('All work is finished.', `it never happens that ${what}`);
  }

  wait(ms: number): Promise<void> {
    const end = this.pair.clock.now() + ms;
    return this.until('time passes', () => this.pair.clock.now() >= end);
  }

  answered(): Promise<void> {
    return this.until('all requests are granted', () =>
      this.clients.every(({ unanswered }) => unanswered === 0),
    );
  }

  /** Proposes operations as an operator's commands do, and waits for their commit. */
  commit(ops: readonly Op[]): Promise<void> {
    let left = ops.length;
    for (const op of ops) this.active.replication.pipeline.propose(op, () => (left -= 1));
    return this.until('the operations are committed', () => left === 0);
  }

  /** Waits until each client has exactly `count` messages, in order, from the number `first` on. */
  async received(clients: readonly ShapeClient[], count = this.shape.messages, first = 0): Promise<void> {
    await this.until(`each consumer has ${count} messages`, () =>
      clients.every(({ received }) => received.length === count),
    );
    if (!clients.every(({ received }) => received.every((number, n) => number === first + n)))
      throw new ShapeViolation(
        'Messages keep their order.',
        'a consumer has got other messages than expected',
      );
  }
}
