/**
 * Compares each delivery of a queue with the model, while random things happen to it.
 *
 * @module-tag slow
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  Broker,
  NO_PROPERTIES,
  type ConsumedMessage,
  type Message,
  type MessageContent,
  type Op,
  type QueueConsumer,
} from '../../../src/core/broker/index.ts';
import { DirectDeliveries } from '../../../src/core/broker/queues/direct-deliveries.ts';
import { HeldMessages } from '../../../src/core/broker/queues/held-messages.ts';
import { MessageGroups, SHARING_MS } from '../../../src/core/broker/queues/message-groups.ts';
import { IdleSelections } from '../../../src/core/broker/queues/idle-selections.ts';
import { storedPolicy } from '../../../src/core/broker/queues/queue-policy.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { forms } from '../../support/forms.ts';
import { bodyOf } from '../../support/memory/broker-harness.ts';
import { DeliveryModel, type ModelConsumer, type ModelMessage } from './delivery-model.ts';

const BACKOFF = { immediate: 1, delayMs: 300, multiplier: 1, delayMaxMs: 300 };
const SMALL_LIMITS = { held: 2, waiting: 5, oversized: 2 };

const NO_SELECTOR = { selector: null, selects: () => true };
const SELECTORS: readonly Pick<ModelConsumer, 'selector' | 'selects'>[] = [
  ...[NO_SELECTOR, NO_SELECTOR, NO_SELECTOR],
  { selector: 'JMSPriority >= 6', selects: ({ priority }) => priority >= 6 },
  { selector: "JMSXGroupID = 'b'", selects: ({ group }) => group === 'b' },
  { selector: "JMSXGroupID IN ('b', 'c')", selects: ({ group }) => group === 'b' || group === 'c' },
  {
    selector: "JMSDeliveryMode = 'PERSISTENT' AND JMSPriority >= 4",
    selects: ({ priority }) => priority >= 4,
  },
];

/** Several of these can come before the next dispatch, as when the server reads them together. */
const IN_ONE_READ = [
  'attach',
  'leave',
  'credit',
  'acknowledge',
  'fail',
  'rollBack',
  'browse',
  'settleGone',
  'propose',
];

type Consumer = ModelConsumer & { real: QueueConsumer };
type Unacked = NonNullable<ConsumedMessage['unacked']>;

function contentOf(
  { id, priority, group, size, deliverAt, expiresAt }: ModelMessage,
  now: number,
): MessageContent {
  // One data section, which starts with the ID.
  const payload = Buffer.concat([Buffer.of(0, 0x53, 0x75, 0xa0, size - 5), Buffer.alloc(size - 5)]);
  payload.writeUInt32BE(id, 5);
  return {
    ...{ address: '$queue/q', qos: 1, isRetained: false, properties: NO_PROPERTIES, payload, arrivedAt: now },
    expiresAt: expiresAt === Infinity ? null : expiresAt,
    header: { format: 'amqp', isDurable: true, priority, deliverAt: deliverAt || null, groupId: group },
  };
}

const idOf = ({ payload }: Message): number => Buffer.from(payload).readUInt32BE(5);

function newBroker(): Broker {
  const broker = new Broker();
  broker.groupDispatch.usePolicies((queue) => ({ ...storedPolicy(queue), directDelivery: true }));
  return broker;
}

class Run {
  readonly model = new DeliveryModel();
  readonly story: string[] = [];
  readonly limitsReached = new Set<string>();
  readonly #random: SimRandom;
  readonly #hasSmallLimits: boolean;
  /** With few stored messages, the queue is often empty, so that others are delivered directly. */
  readonly #sendWeight: number;
  readonly #journal: Buffer[] = [];
  readonly #unacked = new Map<ModelMessage, Unacked>();
  /** What consumers still have of the messages that were purged. */
  readonly #gone: (readonly [Consumer, Unacked])[] = [];
  /** The operations that are not committed yet. */
  readonly #proposed: Op[] = [];
  #browser: Readonly<{ real: QueueConsumer; unseen: Set<ModelMessage> }> | null = null;
  #isInRead = false;
  /** Who was given a message, in order. */
  readonly #assigned: Consumer[] = [];
  #broker = newBroker();
  #sharesUntil = 0;
  #lastId = 0;
  directCount = 0;

  constructor(seed: number) {
    this.#random = new SimRandom(seed);
    this.#hasSmallLimits = seed % 2 === 0;
    this.#sendWeight = seed % 3 === 0 ? 1 : 30;
    const keepsOrder = (this.model.keepsOrder = this.#random.chance(0.2));
    const { settings } = plainQueue('q');
    this.#commit(
      { type: 'claimed', at: this.model.now },
      {
        type: 'defineQueue',
        name: 'q',
        origin: 'operator',
        settings: { ...settings, failuresMax: 0 },
        terms: { redelivery: BACKOFF, keepsOrder },
      },
    );
  }

  step(): void {
    const [model, random] = [this.model, this.#random];
    const some = <T>(items: readonly T[], act: (item: T) => unknown): unknown =>
      items.length > 0 && act(random.oneOf(items));
    const consumers = model.consumers as Consumer[];
    const [held, free] = [
      model.messages.filter(({ heldBy }) => heldBy),
      model.messages.filter(({ heldBy }) => !heldBy),
    ];
    const actions: Record<string, [weight: number, act: () => unknown]> = {
      send: [this.#sendWeight, () => this.#send()],
      sendDirect: [10, () => this.#sendDirect()],
      attach: [consumers.length < 4 ? 8 : 0, () => this.#attach()],
      leave: [2, () => some(consumers, (one) => (one.real.close('clean'), model.leave(one)))],
      credit: [
        15,
        () => some(consumers, (one) => ((one.credit = random.oneOf([1, 1, 2, 8])), one.real.offer())),
      ],
      acknowledge: [
        20,
        () =>
          some(
            held,
            (one) => ((one.heldBy as Consumer).real.acknowledge(this.#unacked.get(one)), model.remove(one)),
          ),
      ],
      fail: [8, () => some(held, (one) => this.#fail(one))],
      rollBack: [
        2,
        () =>
          some(consumers, (one) =>
            held.filter(({ heldBy }) => heldBy === one).forEach((message) => this.#fail(message)),
          ),
      ],
      remove: [3, () => some(free, (one) => this.#remove(one))],
      move: [2, () => some(free, (one) => (this.#remove(one), this.#send(one)))],
      pause: [
        model.isPaused ? 8 : 1,
        () => this.#commit({ type: 'pauseQueue', name: 'q', isPaused: (model.isPaused = !model.isPaused) }),
      ],
      wait: [10, () => (model.now += random.chance(0.1) ? SHARING_MS : 100)],
      takeOver: [1, () => this.#takeOver()],
      browse: [this.#browser === null ? 5 : 20, () => this.#browse()],
      purge: [1, () => this.#purge()],
      settleGone: [this.#gone.length > 0 ? 10 : 0, () => this.#settleGone()],
      propose: [this.#isInRead ? 10 : 0, () => this.#proposed.push(...this.#takeOps())],
    };
    const names = this.#isInRead ? [...IN_ONE_READ, 'sendDirect'] : Object.keys(actions);
    const name = random.weighted(names, (one) => actions[one][0]);
    this.story.push(name);
    actions[name][1]();
    this.#isInRead = IN_ONE_READ.includes(name) && random.chance(0.4);
    if (!this.#isInRead) this.#dispatch();
  }

  #takeOps(): readonly Op[] {
    return this.#broker.groupDispatch.takeOps(() => this.model.now);
  }

  /** Opens a browser, or closes the open one. */
  #browse(): void {
    const { messages, now } = this.model;
    this.#browser?.real.close('clean');
    const options = { clientId: 'browser', credit: () => 1_000, fits: () => true, onReady: () => undefined };
    this.#browser =
      this.#browser === null
        ? {
            real: this.#broker.consumers.ofQueue('q', null, { ...options, mode: 'browse' }),
            unseen: new Set(messages.filter(({ deliverAt }) => deliverAt <= now)),
          }
        : null;
  }

  #checkBrowser(): void {
    if (this.#browser === null) return;
    const { real, unseen } = this.#browser;
    const seen = new Set<number>();
    for (let taken = real.take(); taken !== null; taken = real.take()) seen.add(idOf(taken.message));
    const { messages, now } = this.model;
    const missing = messages.find((one) => unseen.has(one) && !seen.has(one.id) && now < one.expiresAt);
    if (missing !== undefined) throw new Error(`message ${missing.id} is not shown to the browser`);
    unseen.clear();
  }

  #purge(): void {
    const { model } = this;
    for (const message of model.messages.splice(0))
      if (message.heldBy !== null) this.#gone.push([message.heldBy as Consumer, this.#unacked.get(message)]);
    model.owners.clear();
    this.#commit({ type: 'purgeQueue', queue: this.#group.opId });
  }

  #settleGone(): void {
    const [{ real }, unacked] = this.#gone.pop();
    if (this.#random.chance(0.5)) real.acknowledge(unacked);
    else real.fail(unacked, 'a test');
  }

  get #group() {
    return this.#broker.queue('q');
  }

  #commit(...ops: readonly Op[]): void {
    const body = bodyOf(...ops);
    this.#broker.apply(body, this.#journal.push(body));
  }

  #send(moved?: ModelMessage): void {
    const [{ now, messages }, random] = [this.model, this.#random];
    const message: ModelMessage = {
      priority: random.oneOf([4, 4, 4, 0, 6, 9]),
      group: random.chance(0.2) ? null : random.oneOf(['a', 'a', 'b', 'c']),
      size: random.chance(0.1) ? 200 : 10,
      deliverAt: random.chance(0.1) ? now + 200 : 0,
      expiresAt: random.chance(0.1) ? now + 400 : Infinity,
      ...moved,
      ...{ id: (this.#lastId += 1), retryAt: 0, failures: 0, heldBy: null },
    };
    messages.push(message);
    this.story.push(JSON.stringify(message));
    const { groupDispatch } = this.#broker;
    if (groupDispatch.storeDirect('$queue/q')) this.#commit(...groupDispatch.takeOps());
    this.#commit({ type: 'send', name: 'q', ...contentOf(message, now) });
  }

  #sendDirect(): void {
    const { now, messages } = this.model;
    const message: ModelMessage = {
      ...{ id: (this.#lastId += 1), priority: this.#random.oneOf([4, 4, 9]), group: null, size: 10 },
      ...{ deliverAt: 0, expiresAt: Infinity, retryAt: 0, failures: 0, heldBy: null },
    };
    if (!this.#broker.deliverDirect(contentOf(message, now), now)) return;
    messages.push(message);
    this.directCount += 1;
  }

  /** The numbers of the stored messages, by their IDs. */
  get #numbers(): Map<number, number> {
    const queued = [...this.#group.messages.since(0)];
    return new Map(queued.map(({ message, number }) => [idOf(message), number]));
  }

  #attach(): void {
    const selection =
      this.#sendWeight === 1 && this.#random.chance(0.8) ? NO_SELECTOR : this.#random.oneOf(SELECTORS);
    const consumer = {
      ...selection,
      sizeMax: this.#random.oneOf([100, 1_000, 1_000]),
      credit: 0,
    } as Consumer;
    consumer.real = this.#broker.consumers.ofQueue('q', selection.selector, {
      clientId: 'consumer',
      takesDirect: () => true,
      mode: 'acknowledge',
      credit: () => consumer.credit,
      fits: ({ bytes }) => bytes <= consumer.sizeMax,
      memory: {
        isFull: false,
        admits: () => true,
        assigned: () => this.#assigned.push(consumer),
        sentAll() {},
      },
      onReady: () => undefined,
    });
    this.model.consumers.push(consumer);
  }

  #fail(message: ModelMessage): void {
    (message.heldBy as Consumer).real.fail(this.#unacked.get(message), 'a test');
    message.heldBy = null;
    if ((message.failures += 1) > BACKOFF.immediate) message.retryAt = this.model.now + BACKOFF.delayMs;
  }

  #remove(message: ModelMessage): void {
    this.#commit({
      type: 'settleShared',
      group: this.#group.opId,
      numbers: [this.#numbers.get(message.id)],
    });
    this.model.remove(message);
  }

  #takeOver(): void {
    const { model } = this;
    const stored = this.#numbers;
    for (const lost of model.messages.filter(({ id }) => !stored.has(id))) model.remove(lost);
    for (const consumer of model.consumers) model.leave(consumer);
    this.#browser = null;
    this.#gone.length = 0;
    this.#broker = newBroker();
    this.#journal.forEach((body, n) => this.#broker.apply(body, n + 1));
    this.#commit({ type: 'claimed', at: model.now });
    this.#sharesUntil = model.now + SHARING_MS;
  }

  /** Dispatches and commits until nothing more happens. Then no consumer with credit may be waiting for a message. */
  #dispatch(): void {
    const { model } = this;
    const { groupDispatch } = this.#broker;
    const { source, messages: queue } = this.#group;
    if (this.#hasSmallLimits) source.limits = SMALL_LIMITS;
    if (this.#proposed.length > 0) this.#commit(...this.#proposed.splice(0));
    // As the expiry sweep does.
    const expired = model.messages.filter(
      ({ expiresAt, heldBy }) => expiresAt <= model.now && heldBy === null,
    );
    if (expired.length > 0)
      this.#group.dispatcher.dropExpired(expired.map(({ id }) => this.#numbers.get(id)));
    for (let ops: readonly Op[] | null = null; ops?.length !== 0 || groupDispatch.wakeAt <= model.now;) {
      ops = this.#takeOps();
      if (ops.length > 0) this.#commit(...ops);
      for (const message of expired) if (!this.#numbers.has(message.id)) model.remove(message);
      groupDispatch.wake(model.now);
      groupDispatch.dispatch(model.now);
      for (const consumer of this.#assigned.splice(0)) this.#check(consumer);
      if (groupDispatch.hasWork) ops = null;
    }
    this.#findMovable();
    const stored = this.#numbers;
    const unstored = model.messages.filter(({ id }) => !stored.has(id));
    expect(queue.length).toBe(model.messages.length - unstored.length);
    for (const { id, heldBy } of unstored)
      if (heldBy === null || unstored.filter((other) => other.heldBy === heldBy).length > 2)
        throw new Error(`message ${id} is not stored`);
    this.#checkBrowser();
    const limit = this.#group.dispatcher.limitReached;
    if (limit !== null) return void this.limitsReached.add(limit.name);
    for (const consumer of model.consumers) {
      const [missing] = consumer.credit > 0 ? model.allowed(consumer, false) : [];
      if (missing !== undefined) throw new Error(`message ${missing.id} is not delivered`);
    }
  }

  #findMovable(): void {
    const { model } = this;
    model.findMovable();
    if (model.now < this.#sharesUntil) for (const key of model.owners.keys()) model.movable.add(key);
  }

  #check(consumer: Consumer): void {
    const { model } = this;
    const { unacked, message: taken } = consumer.real.take();
    this.story.push(`${idOf(taken)} goes to consumer ${model.consumers.indexOf(consumer)}`);
    this.#findMovable();
    const [possible, [first]] = [model.allowed(consumer, true), model.allowed(consumer, false)];
    const message = possible.find(({ id }) => id === idOf(taken));
    if (message === undefined) throw new Error(`the consumer may not have message ${idOf(taken)}`);
    if (first !== undefined && possible.indexOf(first) < possible.indexOf(message))
      throw new Error(`message ${message.id} has passed message ${first.id}`);
    this.#unacked.set(message, unacked);
    model.deliver(message, consumer);
    this.#findMovable();
  }
}

/** Returns the limits that were reached, and `direct` if a message was delivered directly. */
function runSeeds(count: number): Set<string> {
  const reached = new Set<string>();
  for (let seed = 1; seed <= count; seed += 1) {
    const run = new Run(seed);
    try {
      for (let step = 0; step < 300; step += 1) run.step();
    } catch (error) {
      throw new Error(`seed ${seed}: ${String(error)}, after: ${run.story.slice(-30).join('; ')}`, {
        cause: error,
      });
    }
    for (const name of run.limitsReached) reached.add(name);
    if (run.directCount > 0) reached.add('direct');
  }
  return reached;
}

for (const { count, tags } of forms(100, 5_000))
  test(
    `a consumer gets the first message that it may have, in ${count} runs that reach each limit`,
    { tags },
    () => {
      expect(runSeeds(count)).toEqual(new Set([...Object.keys(SMALL_LIMITS), 'direct']));
    },
  );

test.each([
  [
    'held messages are never offered',
    () => vi.spyOn(HeldMessages.prototype, 'firstFor').mockReturnValue(Infinity),
  ],
  ['a group has no owner', () => vi.spyOn(MessageGroups.prototype, 'ownerOf').mockReturnValue(null)],
  [
    'a message that was delivered directly is never stored',
    () => vi.spyOn(DirectDeliveries.prototype, 'takeOps').mockReturnValue([]),
  ],
  [
    'a direct message that was acknowledged still holds up the queue',
    () => {
      let hasStored = false;
      const { store } = DirectDeliveries.prototype;
      vi.spyOn(DirectDeliveries.prototype, 'store').mockImplementation(function (this: DirectDeliveries) {
        return (hasStored = store.call(this));
      });
      return vi.spyOn(DirectDeliveries.prototype, 'isReturning', 'get').mockImplementation(() => hasStored);
    },
  ],
  [
    'an idle selection is never woken',
    () => vi.spyOn(IdleSelections.prototype, 'selecting').mockReturnValue([]),
  ],
])('the model notices if %s', (_, plant) => {
  plant();
  onTestFinished(() => void vi.restoreAllMocks());
  expect(() => runSeeds(20)).toThrow(/is not delivered|has passed|may not have|is not stored/);
});
