/** A program waits for one commit for each send or transaction. What no client waits for joins the next entry. */
import { describe, expect, test } from 'vitest';
import { PROTOCOL_NAMES, required, type ProtocolName } from '../../../../src/base/index.ts';
import { ACCEPTED, AmqpClient, AmqpWriter, DESCRIPTOR } from '../../../../src/core/amqp/index.ts';
import { DESTINATION } from '../../../../src/core/openwire/index.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';
import { frame, StompClient } from '../../../support/memory/stomp-client.ts';

const ROUNDS = 20;
const BODY = new AmqpWriter().descriptor(DESCRIPTOR.amqpValue).string('a').take();

type Until = (isDone: () => boolean) => Promise<void>;
/** Each call ends when a real program's would. `receive` acknowledges, and `move` does so in a transaction with a send. */
type Program = Readonly<{
  send: (queue: string) => Promise<void>;
  receive: () => Promise<void>;
  move?: (queue: string) => Promise<void>;
  close: () => void;
}>;

let clients = 0;

/** `from`: the queue that it consumes. */
const CONNECT: Record<ProtocolName, (pair: AmqpPair, until: Until, from?: string) => Promise<Program>> = {
  mqtt: async (pair, until, from) => {
    const client = await pair.client(`client-${(clients += 1)}`).connect();
    let taken = 0;
    if (from !== undefined) await client.subscribe(`$queue/${from}`);
    return {
      send: async (queue) =>
        expect(await client.hasAck(client.publish('a', `$queue/${queue}`), 1_000)).toBe(true),
      receive: () => until(() => client.payloads.length > taken).then(() => void (taken += 1)),
      close: () => client.disconnect(),
    };
  },
  amqp: async (pair, until, from) => {
    const socket = pair.serving.port.connect(
      { data: (bytes) => client.receive(bytes), closed: () => undefined },
      'amqp',
    );
    const [answers, deliveries]: [unknown[], number[]] = [[], []];
    const onAnswer = (answer?: unknown): void => void answers.push(answer);
    const client: AmqpClient = new AmqpClient({
      containerId: `client-${(clients += 1)}`,
      write: (bytes) => socket.send(Buffer.from(bytes)),
      onOpen: onAnswer,
      onClose: () => undefined,
    });
    const next = async <T>(list: T[]): Promise<T> => {
      client.flush();
      await until(() => list.length > 0);
      return list.shift() as T;
    };
    await next(answers);
    const links = new Map(['in', 'out'].map((queue) => [queue, client.sender(queue, {})]));
    if (from !== undefined) {
      const link = client.receiver(from, {
        onAttach: () => client.flow(link, 1_000),
        onMessage: (_, id) => void deliveries.push(id),
      });
    }
    client.flush();
    return {
      send: async (queue) => {
        client.send(required(links.get(queue), queue), BODY, onAnswer);
        await next(answers);
      },
      receive: async () => {
        client.settle(await next(deliveries));
        client.flush();
      },
      move: async (queue) => {
        client.declare(onAnswer);
        const { transactionId } = (await next(answers)) as { transactionId: Buffer };
        client.settle(await next(deliveries), ACCEPTED, transactionId);
        client.send(required(links.get(queue), queue), BODY, () => undefined, transactionId);
        client.discharge(transactionId, false, onAnswer);
        await next(answers);
      },
      close: () => client.close(),
    };
  },
  openwire: async (pair, until, from) => {
    const client = await OpenWireClient.connect(pair);
    const answered = (answer: () => string) => until(() => answer() === 'ok');
    let taken = 0;
    const next = () =>
      until(() => client.messages.length > taken).then(() => client.messages.slice(taken, (taken += 1)));
    if (from !== undefined) await client.consume(from);
    return {
      send: (queue) => answered(client.ask(client.message(queue, 'a'))),
      receive: async () => client.write(client.ack(await next())),
      move: async (queue) => {
        const transaction = client.begin();
        client.write(client.ack(await next(), transaction), client.message(queue, 'a', transaction));
        await answered(client.ask(transaction.commit));
      },
      close: () =>
        client.write(
          { kind: 'RemoveInfo', id: { kind: 'ConnectionId', connection: client.id }, responseRequired: true },
          { kind: 'ShutdownInfo' },
        ),
    };
  },
  stomp: async (pair, until, from) => {
    const client = await StompClient.connect(pair);
    let [taken, receipts] = [0, 0];
    const write = (...heads: string[]): void =>
      client.socket.send(Buffer.from(heads.map((head) => frame(head)).join('')));
    const request = (head: string): Promise<void> => {
      write(`${head}|receipt:${(receipts += 1)}`);
      return until(() => client.frames.some(({ headers }) => headers['receipt-id'] === String(receipts)));
    };
    const ack = () =>
      until(() => client.messages.length > taken).then(
        () => `ACK|id:${client.messages[taken++]?.headers['ack']}`,
      );
    if (from !== undefined) await request(`SUBSCRIBE|id:1|destination:${from}|ack:client`);
    return {
      send: (queue) => request(`SEND|destination:${queue}`),
      receive: async () => write(await ack()),
      move: async (queue) => {
        write(
          'BEGIN|transaction:t',
          `${await ack()}|transaction:t`,
          `SEND|destination:${queue}|transaction:t`,
        );
        await request('COMMIT|transaction:t');
      },
      close: () => write('DISCONNECT|receipt:end'),
    };
  },
};

async function start(protocol: ProtocolName) {
  const pair = await AmqpPair.start();
  for (const queue of ['in', 'out']) await pair.fill(queue);
  expect(await pair.until(() => pair.server.broker.groupDispatch.tracking.fromSeq !== null, 5_000)).toBe(
    true,
  );
  const until: Until = async (isDone) => expect(await pair.until(isDone, 1_000)).toBe(true);
  /** Returns the commits of one round. The last acknowledgement must not stay behind. */
  const commitsOf = async (round: () => Promise<unknown>): Promise<number> => {
    await pair.run(400);
    const before = pair.server.broker.appliedSeq;
    for (let n = 0; n < ROUNDS; n += 1) await round();
    const commits = pair.server.broker.appliedSeq - before;
    await pair.run(50);
    expect(pair.lengthOf('in')).toBe(0);
    return commits / ROUNDS;
  };
  return { pair, until, commitsOf, connect: (from?: string) => CONNECT[protocol](pair, until, from) };
}

describe.each(PROTOCOL_NAMES)('%s', (protocol) => {
  test('send and consume: one commit', async () => {
    const { connect, commitsOf } = await start(protocol);
    const [producer, consumer] = [await connect(), await connect('in')];
    expect(await commitsOf(() => producer.send('in').then(consumer.receive))).toBe(1);
  });

  if (protocol !== 'mqtt')
    test('receive, send and commit: one commit', async () => {
      const { pair, connect, commitsOf } = await start(protocol);
      await pair.fill('in', ...Array.from({ length: ROUNDS }, () => 'a'));
      const [listener, consumer] = [await connect('in'), await connect('out')];
      expect(await commitsOf(async () => listener.move?.('out').then(consumer.receive))).toBe(1);
    });

  test('request and reply: one commit for each', async () => {
    const { connect, commitsOf } = await start(protocol);
    const [requester, responder] = [await connect('out'), await connect('in')];
    expect(
      await commitsOf(() =>
        requester
          .send('in')
          .then(responder.receive)
          .then(() => responder.send('out'))
          .then(requester.receive),
      ),
    ).toBe(2);
  });

  test('a connection for each message: one more to connect', async () => {
    const { connect, commitsOf } = await start(protocol);
    expect(
      await commitsOf(async () => {
        const producer = await connect();
        await producer.send('out');
        producer.close();
      }),
    ).toBe(2);
  });
});

test('a new consumer for each message costs no commit', async () => {
  const { pair, until, commitsOf } = await start('openwire');
  const client = await OpenWireClient.connect(pair);
  const { consumerId } = client;
  expect(
    await commitsOf(async () => {
      const { length } = client.messages;
      client.write(
        { kind: 'ConsumerInfo', consumerId, destination: { kind: 'queue', name: 'in' }, prefetch: 1 },
        client.message('in', 'a'),
      );
      await until(() => client.messages.length > length);
      client.write(client.ack(client.messages.slice(length)), { kind: 'RemoveInfo', id: consumerId });
    }),
  ).toBe(1);
});

test('a temporary queue costs one commit to create and one to delete, and its consumer none', async () => {
  const { pair, until, commitsOf } = await start('openwire');
  const client = await OpenWireClient.connect(pair);
  const { consumerId } = client;
  const answered = (answer: () => string) => until(() => answer() === 'ok');
  let queues = 0;
  expect(
    await commitsOf(async () => {
      const { length } = client.messages;
      const destination = { kind: 'temporaryQueue', name: `${client.id}:${(queues += 1)}` } as const;
      await answered(client.ask({ kind: 'DestinationInfo', destination, operation: DESTINATION.add }));
      await answered(client.ask({ kind: 'ConsumerInfo', consumerId, destination, prefetch: 1_000 }));
      await answered(client.ask(client.message('', 'a', { destination })));
      await until(() => client.messages.length > length);
      client.write(client.ack(client.messages.slice(length)), { kind: 'RemoveInfo', id: consumerId });
      await answered(client.ask({ kind: 'DestinationInfo', destination, operation: DESTINATION.remove }));
    }),
  ).toBe(3);
});
