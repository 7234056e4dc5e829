/**
 * Numbered orders with every kind of body and property, and the clients that send and read them. The content of an order
 * follows from its number, so the reader can tell if anything has changed.
 */
import { connect } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { onTestFinished } from 'vitest';
import {
  amqp,
  AmqpClient,
  AmqpMessage,
  amqpNumber,
  AmqpWriter,
  DESCRIPTOR,
  type AmqpValue,
} from '../../../src/core/amqp/index.ts';

/** `ports`: those of the broker's servers, on loopback. */
export type QueueAt = Readonly<{ ports: readonly number[]; address: string }>;

const WINDOW = 200;
const TTL_MS = 86_400_000;

/** With the JMS message type of each. */
const BODIES: readonly ((n: number) => readonly [type: number, section: number, value: AmqpValue])[] = [
  (n) => [5, DESCRIPTOR.amqpValue, `order ${n} für 東京`],
  (n) => [3, DESCRIPTOR.data, amqp.binary(Buffer.alloc(n % 1_000 === 1 ? 200_000 : n % 300, n))],
  (n) => [
    2,
    DESCRIPTOR.amqpValue,
    amqp.map([
      ['count', amqp.short(n % 999)],
      ['price', amqp.double(n / 7)],
    ]),
  ],
  (n) => [4, DESCRIPTOR.amqpSequence, amqp.list([amqp.long(n), true, 'three', null])],
  () => [0, DESCRIPTOR.amqpValue, null],
];

const VALUES: readonly AmqpValue[] = [
  ...[amqp.byte(-1), amqp.short(1), amqp.int(1), amqp.long(2n ** 62n + 1n), amqp.ubyte(1), amqp.float(0.5)],
  ...[amqp.double(1), amqp.timestamp(1), amqp.symbol('1'), '1', '', false, null],
];

const priorityOf = (n: number): number => (n % 11 === 0 ? n % 10 : 4);

function encodeOrder(n: number): Buffer {
  const [type, section, body] = BODIES[n % BODIES.length](n);
  const correlationId = [`basket-${n}`, amqp.ulong(n), { type: 'uuid', value: Buffer.alloc(16, n) } as const][
    n % 3
  ];
  const group = n % 7 === 0 && priorityOf(n) === 4 ? [`customer-${n % 4}`, amqp.uint(n)] : [];
  const properties = [
    `ID:shop-${n}`,
    null,
    null,
    'order',
    'REPLIES',
    correlationId,
    null,
    null,
    null,
    amqp.timestamp(Date.UTC(2026, 0) + n),
  ];
  const writer = new AmqpWriter();
  writer
    .descriptor(DESCRIPTOR.header)
    .value(amqp.list([true, amqp.ubyte(priorityOf(n)), n % 4 === 0 ? amqp.uint(TTL_MS) : null]));
  writer
    .descriptor(DESCRIPTOR.messageAnnotations)
    .value(amqp.fields([['x-opt-jms-msg-type', amqp.byte(type)]]));
  writer.descriptor(DESCRIPTOR.properties).value(amqp.list([...properties, ...group]));
  writer.descriptor(DESCRIPTOR.applicationProperties).value(
    amqp.map([
      ['n', amqp.int(n)],
      ['value', VALUES[n % VALUES.length]],
    ]),
  );
  return Buffer.from(writer.descriptor(section).value(body).take());
}

/** The parts of a message that must arrive unchanged. */
function contentOf(bytes: Buffer) {
  const message = new AmqpMessage(bytes);
  const itemsAt = (at: number) => message.reader(at, message.bodyStart).value().value;
  const [isDurable, priority, ttl] = itemsAt(message.headerAt);
  const msLeft = amqpNumber(ttl);
  return {
    isDurable,
    priority: amqpNumber(priority) ?? 4,
    ttl: msLeft !== null && msLeft <= TTL_MS && msLeft > TTL_MS - 3_600_000 ? 'its rest' : msLeft,
    type: itemsAt(message.annotationsAt).find(([key]) => key.value === 'x-opt-jms-msg-type'),
    properties: message.properties(),
    own: message.applicationProperties(),
    body: message.reader(message.bodyStart, message.bodyEnd).value(),
  };
}

/** Tries the ports in turn, as Qpid JMS does, until `use` calls `done` and the broker has confirmed the close. */
function withFailover(
  ports: readonly number[],
  containerId: string,
  use: (client: AmqpClient, done: () => void) => void,
): Promise<void> {
  let isDone = false;
  onTestFinished(() => void (isDone = true));
  return new Promise((resolve) => {
    const dial = (attempt: number): void => {
      const socket = connect({ host: '127.0.0.1', port: ports[attempt % ports.length], noDelay: true });
      const client: AmqpClient = new AmqpClient({
        containerId,
        open: { properties: new Map([['product', 'QpidJMS']]) },
        write: (bytes) => void socket.write(bytes),
        onOpen: () =>
          use(client, () => {
            isDone = true;
            client.close();
          }),
        onClose: () => socket.end(),
      });
      const heartbeats = setInterval(() => client.heartbeat(), 2_000);
      socket.on('data', (bytes) => client.receive(bytes)).on('error', () => undefined);
      socket.on('close', () => {
        clearInterval(heartbeats);
        if (isDone) resolve();
        else setTimeout(() => dial(attempt + 1), 50);
      });
      client.flush();
    };
    dial(0);
  });
}

/** Sends the orders from `first` to below `end`, and fulfils when all are accepted. */
export function sendOrders({ ports, address }: QueueAt, first: number, end: number): Promise<void> {
  let accepted = first;
  return withFailover(ports, `shop-${first}`, (client, done) => {
    const link = client.sender(address, {}, { senderSettleMode: 'unsettled' });
    let next = accepted;
    const fill = (): void => {
      if (accepted === end) return done();
      for (; next < Math.min(end, accepted + WINDOW); next += 1)
        client.send(link, encodeOrder(next), (outcome) => {
          if (outcome?.type !== 'accepted') throw new Error(`an order got ${JSON.stringify(outcome)}`);
          accepted += 1;
          fill();
        });
    };
    fill();
  });
}

export class OrderReader {
  readonly #seen = new Set<number>();
  /** The highest number of each priority. */
  readonly #highest = new Map<number, number>();
  readonly #found = { repeated: 0, reordered: 0, changed: [] as object[] };
  readonly #closed: Promise<void>;
  #close: () => void = () => undefined;

  constructor({ ports, address }: QueueAt) {
    this.#closed = withFailover(ports, 'reader', (client, done) => {
      this.#close = done;
      const link = client.receiver(address, {
        onAttach: () => client.flow(link, WINDOW),
        onMessage: (bytes, id) => {
          this.#check(bytes);
          client.settle(id);
          if (link.credit === 0) client.flow(link, WINDOW);
        },
      });
    });
  }

  /** The number of different orders. */
  get count(): number {
    return this.#seen.size;
  }

  /** Returns what it has found, with a few of the changed orders. */
  async close() {
    this.#close();
    await this.#closed;
    return { count: this.count, ...this.#found };
  }

  #check(bytes: Buffer): void {
    const arrived = contentOf(bytes);
    const n = amqpNumber(arrived.own.get('n')) ?? 0;
    const sent = contentOf(encodeOrder(n));
    if (!isDeepStrictEqual(arrived, sent) && this.#found.changed.length < 3)
      this.#found.changed.push({ sent, arrived });
    if (this.#seen.has(n)) this.#found.repeated += 1;
    else if (n < (this.#highest.get(sent.priority) ?? 0)) this.#found.reordered += 1;
    else this.#highest.set(sent.priority, n);
    this.#seen.add(n);
  }
}
