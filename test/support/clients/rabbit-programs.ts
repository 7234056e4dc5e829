/** Generates programs for AMQP 0-9-1 from a seed, runs them against any broker, and returns what they have seen. */
import { valueJson, type AmqpValue } from '../../../src/core/amqp/index.ts';
import {
  argumentsOf,
  readTable,
  contentFrames,
  methodFrame,
  Properties,
  type Command,
  type MethodDraft,
} from '../../../src/core/amqp091/index.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import type { AmqpPair } from '../memory/amqp-pair.ts';
import { RabbitClient, table } from '../memory/rabbit-client.ts';

/** A connection that has logged in. `exchange` sends frames, and returns what has arrived until the broker is silent. */
export type Wire = Readonly<{
  exchange(frames: readonly Buffer[], isDone: (arrived: readonly Command[]) => boolean): Promise<Command[]>;
}>;
/** Replaces the connection before the step with this number. */
export type Interruption = Readonly<{ before: number; reconnect(): Promise<Wire> }>;

export async function wireTo(pair: AmqpPair): Promise<Wire & { close(): void }> {
  const client = new RabbitClient(pair);
  client.logIn({});
  await client.answers();
  client.received.length = 0;
  return {
    close: () => client.socket.close(),
    async exchange(frames, isDone) {
      for (const frame of frames) client.socket.send(frame);
      if (!(await pair.until(() => isDone(client.received), 5000)))
        throw new Error('the pair does not answer');
      await pair.run(100);
      return client.received.splice(0);
    },
  };
}

export const STEPS = 70;
const KEYS = ['', 'a', 'b', 'a.b', 'a.b.c', 'b..c'];
const PATTERNS = [...KEYS, '#', '*', 'a.*', 'a.#', '#.c', '*.#.*'];
const TYPES = ['fanout', 'topic', 'direct', 'headers'];
/** Its answer tells that the broker has handled the step. */
const BARRIER: MethodDraft = { name: 'exchange.declare', exchange: 'amq.direct', isPassive: true };

type Values = Record<string, AmqpValue | number>;
type Step = MethodDraft & Readonly<{ headers?: Buffer; priority?: number }>;

export class Program {
  readonly seen: string[] = [];
  readonly #random: SimRandom;
  readonly #queues: readonly string[];
  readonly #exchanges: readonly string[];
  /** What it declares under each name. */
  readonly #declarations = new Map<string, MethodDraft>();
  readonly #bindings: MethodDraft[] = [];
  readonly #consumers = new Set<string>();
  /** Delivery tags, by texts that are the same for all brokers. */
  readonly #unacknowledged = new Map<string, number>();
  /** By consumer, and for the last `basic.get`. */
  readonly #acknowledges = new Map<string, boolean>();
  #mode: 'confirms' | 'transactions' = 'confirms';
  #wire: Wire;

  constructor(seed: number, wire: Wire, prefix = '') {
    const random = (this.#random = new SimRandom(seed));
    this.#wire = wire;
    this.#queues = ['q0', 'q1', 'q2', 'q3'].map((name) => prefix + name);
    this.#exchanges = ['x0', 'x1', 'x2', 'x3'].map((name) => prefix + name);
    const some = (choices: Values): Buffer =>
      table(Object.fromEntries(Object.entries(choices).filter(() => random.chance(0.35))));
    for (const exchange of this.#exchanges) {
      const kind = {
        type: random.oneOf(TYPES),
        isDurable: true,
        isAutoDelete: random.chance(0.15),
        isInternal: random.chance(0.05),
      };
      const terms = some({ 'alternate-exchange': random.oneOf(this.#exchanges) });
      this.#declarations.set(exchange, { name: 'exchange.declare', exchange, ...kind, arguments: terms });
    }
    for (const queue of this.#queues) {
      const terms = some(
        // RabbitMQ drops from a full queue with priorities in another order.
        random.chance(0.3) ? { 'x-max-priority': 5 } : { 'x-max-length': 1 + random.below(3) },
      );
      const exchange = random.oneOf(['', ...this.#exchanges]);
      const key = random.oneOf(exchange === '' ? this.#queues : KEYS);
      const deadLetters = random.chance(0.6)
        ? table({
            'x-dead-letter-exchange': exchange,
            ...(random.chance(0.6) && { 'x-dead-letter-routing-key': key }),
          })
        : table({});
      this.#declarations.set(queue, {
        name: 'queue.declare',
        queue,
        isDurable: true,
        arguments: Buffer.concat([terms, deadLetters]),
      });
    }
  }

  async run(interruption?: Interruption): Promise<string[]> {
    await this.#openChannel();
    for (const declaration of this.#declarations.values()) await this.#step(declaration);
    for (let n = 0; n < STEPS; n += 1) {
      if (n === interruption?.before) {
        this.#wire = await interruption.reconnect();
        await this.#openChannel();
      }
      const step = n < 8 ? this.#bind() : this.#choose();
      // The pair routes the messages of a transaction at its commit, and RabbitMQ when they arrive. And within one commit, the
      // order of new and rejected messages is not defined.
      const isAlone = this.#mode === 'transactions' && /bind|declare|delete|nack|reject/.test(step.name);
      if (isAlone) await this.#step({ name: 'tx.commit' });
      await this.#step(step);
      if (isAlone && step.name.startsWith('basic')) await this.#step({ name: 'tx.commit' });
    }
    await this.#step({ name: 'channel.close' });
    for (const queue of this.#queues) {
      while ((await this.#step({ name: 'basic.get', queue, noAck: true })).includes('basic.get-ok'));
      await this.#step({ name: 'queue.delete', queue });
    }
    return this.seen;
  }

  #choose(): Step {
    const random = this.#random;
    const [queue, exchange] = [random.oneOf(this.#queues), random.oneOf(this.#exchanges)];
    const flag = (): boolean => random.chance(0.3);
    const choices: readonly (readonly [number, () => Step])[] = [
      [30, () => this.#publish()],
      [8, () => this.#bind()],
      [3, () => this.#unbind()],
      [10, () => ({ name: 'basic.get', queue, noAck: flag() })],
      [this.#unacknowledged.size > 0 ? 20 : 0, () => this.#settle()],
      [
        5,
        () =>
          this.#consumers.has(queue)
            ? { name: 'basic.cancel', consumerTag: queue }
            : { name: 'basic.consume', queue, consumerTag: queue, noAck: flag() },
      ],
      [6, () => random.oneOf([...this.#declarations.values()])],
      [3, () => ({ name: 'queue.declare', queue, isPassive: true })],
      [
        1,
        () => ({
          name: 'queue.declare',
          queue,
          isDurable: true,
          arguments: table({ 'x-message-ttl': 600_000 }),
        }),
      ],
      [1, () => ({ name: 'exchange.declare', exchange, type: random.oneOf(TYPES), isDurable: true })],
      [1, () => ({ name: 'queue.purge', queue })],
      [1, () => ({ name: 'queue.delete', queue, ifEmpty: flag(), ifUnused: flag() })],
      [1, () => ({ name: 'exchange.delete', exchange, ifUnused: flag() })],
      [1, () => ({ name: 'channel.close' })],
      [
        this.#mode === 'transactions' ? 15 : 0,
        () => ({ name: random.chance(0.8) ? 'tx.commit' : 'tx.rollback' }),
      ],
    ];
    return (random.weighted(choices, ([weight]) => weight) ?? choices[0])[1]();
  }

  #headers(): Values {
    return Object.fromEntries(
      ['h', 'i'].filter(() => this.#random.chance(0.5)).map((name) => [name, this.#random.oneOf(['v', 1])]),
    );
  }

  #publish(): Step {
    const random = this.#random;
    const exchange = random.chance(0.3) ? '' : random.oneOf(this.#exchanges);
    const key = random.oneOf(exchange === '' ? this.#queues : KEYS);
    return {
      name: 'basic.publish',
      exchange,
      key,
      isMandatory: random.chance(0.5),
      priority: random.below(4),
      headers: table(this.#headers()),
    };
  }

  /** The body of a message is the number of its step. */
  #frameOf(step: Step): Buffer {
    if (step.name !== 'basic.publish') return methodFrame(1, step);
    const properties = Properties.NONE.with({
      deliveryMode: 2,
      priority: step.priority,
      headers: step.headers,
    });
    return Buffer.concat(
      contentFrames(1, step, { properties, body: Buffer.from(`m${this.seen.length}`) }, 4096),
    );
  }

  #bind(): MethodDraft {
    const random = this.#random;
    const [exchange, key] = [random.oneOf(this.#exchanges), random.oneOf(PATTERNS)];
    const terms = table(
      random.chance(0.5) ? {} : { ...this.#headers(), 'x-match': random.oneOf(['all', 'any']) },
    );
    const binding: MethodDraft = random.chance(0.75)
      ? { name: 'queue.bind', queue: random.oneOf(this.#queues), exchange, key, arguments: terms }
      : {
          name: 'exchange.bind',
          source: exchange,
          destination: random.oneOf(this.#exchanges),
          key,
          arguments: terms,
        };
    this.#bindings.push(binding);
    return binding;
  }

  #unbind(): MethodDraft {
    const binding = this.#random.oneOf(this.#bindings);
    return { ...binding, name: binding.name.replace('.', '.un') } as MethodDraft;
  }

  #settle(): MethodDraft {
    const random = this.#random;
    const chosen = random.oneOf([...this.#unacknowledged.keys()].sort());
    const tag = this.#unacknowledged.get(chosen);
    this.#unacknowledged.delete(chosen);
    return random.chance(0.3)
      ? { name: 'basic.ack', tag }
      : { name: random.oneOf(['basic.nack', 'basic.reject'] as const), tag, requeue: random.chance(0.35) };
  }

  async #openChannel(): Promise<void> {
    this.#consumers.clear();
    this.#unacknowledged.clear();
    this.#mode = this.#random.chance(0.2) ? 'transactions' : 'confirms';
    const mode = this.#mode === 'confirms' ? 'confirm.select' : 'tx.select';
    const methods: MethodDraft[] = [
      { name: 'channel.open' },
      { name: 'basic.qos', count: this.#random.below(4) },
      { name: mode },
    ];
    await this.#wire.exchange(
      methods.map((method) => methodFrame(1, method)),
      (arrived) => arrived.length >= methods.length,
    );
  }

  /** Returns the names of the methods that have arrived. */
  async #step(step: Step): Promise<string[]> {
    const [{ name }, frames] = [step, [this.#frameOf(step)]];
    const confirms = name === 'basic.publish' && this.#mode === 'confirms' ? 1 : 0;
    // RabbitMQ accepts nothing during a commit.
    if (name !== 'channel.close' && name !== 'tx.commit') frames.push(methodFrame(1, BARRIER));
    const count = (arrived: readonly Command[], start: string): number =>
      arrived.filter(({ method }) => method.name.startsWith(start)).length;
    const arrived = await this.#wire.exchange(
      frames,
      (sofar) =>
        count(sofar, 'channel.close') + count(sofar, 'tx.commit') > 0 ||
        (count(sofar, 'exchange.declare-ok') > (name === 'exchange.declare' ? 1 : 0) &&
          count(sofar, 'basic.ack') >= confirms),
    );
    const lines = arrived.map((command) => [command, this.#note(command, step)] as const);
    // Only the order within a queue is defined.
    const sorted = lines.sort(([a], [b]) => orderOf(a).localeCompare(orderOf(b))).map(([, line]) => line);
    this.seen.push(
      `${name} ${textOf(step)}: ${sorted.filter((line) => !line.startsWith('exchange.declare-ok')).join('; ')}`,
    );
    const names = arrived.map(({ method }) => method.name);
    if (names.includes('channel.close'))
      await this.#wire.exchange([methodFrame(1, { name: 'channel.close-ok' })], () => true);
    if (count(arrived, 'channel.close') > 0) await this.#openChannel();
    return names;
  }

  #note({ method, content }: Command, step: Step): string {
    if (method.name === 'basic.consume-ok') this.#consumers.add(method.consumerTag);
    if (method.name === 'basic.cancel-ok' || method.name === 'basic.cancel')
      this.#consumers.delete(method.consumerTag);
    const fields = textOf(method, ['text', 'isMultiple', 'noWait', 'clusterId']);
    const line = [
      method.name,
      fields,
      ...(content === null ? [] : [content.body?.toString(), deathsOf(content.properties)]),
    ].join(' ');
    if (
      method.name === 'basic.consume-ok' ||
      method.name === 'basic.get-ok' ||
      method.name === 'basic.deliver'
    ) {
      const source = 'consumerTag' in method ? method.consumerTag : 'get';
      if ('noAck' in step && method.name !== 'basic.deliver')
        this.#acknowledges.set(source, step.noAck !== true);
      if ('tag' in method && this.#acknowledges.get(source) === true)
        this.#unacknowledged.set(
          `${this.seen.length} ${line.replace('isRedelivered=true ', '')}`,
          method.tag,
        );
    }
    return line;
  }
}

const orderOf = ({ method }: Command): string =>
  `${method.name} ${'consumerTag' in method ? method.consumerTag : ''}`;

/** Returns the headers about dead-lettering, without their times. */
function deathsOf(properties: Buffer): string {
  const headers = [...new Properties(properties).headers].filter(
    ([name]) => name.includes('death') && name !== 'x-last-death-exchange',
  );
  const fields = ['count', 'exchange', 'queue', 'reason', 'routing-keys'];
  const sorted = headers.sort(([a], [b]) => a.localeCompare(b));
  return sorted
    .map(([, value]) => JSON.stringify(JSON.parse(valueJson(value)), fields))
    .join()
    .replaceAll('"', '');
}

function textOf(fields: object, hidden: readonly string[] = []): string {
  const shown = Object.entries(fields).filter(
    ([key, value]) => !['name', 'tag', ...hidden].includes(key) && value !== false,
  );
  return shown
    .map(([key, value]) => `${key}=${String(Buffer.isBuffer(value) ? argumentsOf(readTable(value)) : value)}`)
    .join(' ');
}
