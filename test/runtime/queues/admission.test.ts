/** Every source of messages against every limit: the message is stored, its sender is told, or the drop is counted. */
import { expect, test, vi } from 'vitest';
import { packetWriter, type Publish } from '../../../src/core/mqtt/index.ts';
import { openTriggers } from '../../../src/features/alerts/server/index.ts';
import { ForwardReceiver } from '../../../src/features/forwards/runtime/mqtt/forward-receiver.ts';
import type { RpcHandler } from '../../../src/ports/index.ts';
import { sessionLimitsOf, type MqttOptions } from '../../../src/runtime/connections/index.ts';
import { queuesFrom } from '../../../src/runtime/queues/index.ts';
import { createInternalPublish } from '../../../src/server/internal-publish.ts';
import { defaultAmqp, defaultMqtt } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { MAIL, unprotected } from '../../features/alerts/runtime/alert-pair.ts';
import { EndpointHarness } from '../../server/api/endpoint-harness.ts';
import { TERMS } from '../../server/api/queue-operator.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { open, publish, subscribe } from '../../support/memory/broker-harness.ts';
import * as v5 from '../v5.ts';

const TEXT = 'x'.repeat(200);
const [payload, NONE] = [Buffer.from(TEXT), Buffer.alloc(0)];

type Attempt = Readonly<{
  pair: AmqpPair;
  topic: string;
  isRetained: boolean;
  answer: (isAccepted: boolean) => void;
}>;

const SOURCES: Readonly<Record<string, (attempt: Attempt) => Promise<void> | void>> = {
  async mqtt({ pair, topic, isRetained, answer }) {
    const data = (bytes: Buffer): void => void (bytes[0] === 0x40 && answer((bytes[4] ?? 0) < 0x80));
    const socket = pair.serving.port.connect({ data, closed: vi.fn() });
    socket.send(v5.connect('device'));
    await pair.run(400);
    socket.send(v5.publish(topic, TEXT, { qos: 1, messageId: 1, retain: isRetained }));
  },
  async amqp({ pair, topic, answer }) {
    const client = await pair.connect();
    const to = topic.startsWith('$') ? topic.replace('$queue/', 'queue://') : `topic://${topic}`;
    client.send(await client.sender(null), { to, body: TEXT });
    answer((await client.answers()).includes('disposition #0 accepted'));
  },
  operator({ pair, topic, isRetained, answer }) {
    const properties = {
      isText: false,
      contentType: null,
      responseTopic: null,
      correlationData: null,
      user: [],
    };
    void pair.server.publisher
      .publish(
        { topic, payload, qos: 1, isRetained, expirySeconds: null, properties },
        sessionLimitsOf(defaultMqtt),
      )
      .then((result) => answer(typeof result === 'object' && result.kind === 'done'));
  },
  server({ pair, topic, answer }) {
    createInternalPublish(pair.server, pair.clock)(topic, payload, {
      stored: () => answer(true),
      refused: () => answer(false),
    });
  },
  forward({ pair, topic, isRetained, answer }) {
    const {
      admission,
      connections,
      replication: { pipeline },
    } = pair.server;
    const link = {
      ...{
        target: { forward: { back: { from: [topic], topic: '{{topic}}' } } },
        reader: { clientId: 'far' },
      },
      ...{ pair: 'plant', clock: pair.clock, now: () => connections.now(), isHoldingBack: () => false },
      propose: pipeline.propose.bind(pipeline),
    };
    new ForwardReceiver({
      ...{ admission, link: link as never, warn: vi.fn(), onDropped: vi.fn(), pause: vi.fn() },
      context: {
        ...{ broker: pair.server.broker, spaceGate: connections.spaceGate },
        ...{ isDiskFull: () => pipeline.isDiskFull(), congestion: () => null },
      },
      writer: packetWriter({
        level: 5,
        isV31: false,
        packetSizeMax: null,
        wantsProblemInformation: false,
        publishCache: null,
      }),
      write: (bytes) => answer((bytes[4] ?? 0) < 0x80),
    }).onPacket({
      type: 'publish',
      topic,
      payload,
      qos: 1,
      isRetained,
      packetId: 1,
      expirySeconds: null,
      properties: NONE,
    } as unknown as Publish);
  },
  salvage({ pair, topic, isRetained, answer }) {
    const { broker, metadata, replication, destinations } = pair.server;
    const profile = { mqtt: defaultMqtt, amqp: defaultAmqp };
    const message = {
      place: { seq: 1, index: 0 },
      topic,
      payload,
      qos: 1,
      isRetained,
      properties: NONE,
      expiresAt: null,
    } as const;
    void new EndpointHarness({ broker, metadata, replication, destinations, profile, clock: pair.clock })
      .request('POST /salvage', { claimId: 'c', endedBy: null, messages: [message] })
      .then((result) => answer(result.kind === 'done' && result.published === 1));
  },
};

type Limit = Readonly<{
  topic?: string;
  isRetained?: boolean;
  mqtt?: Partial<MqttOptions>;
  queue?: object;
  prepare?: (pair: AmqpPair) => unknown;
}>;

async function pairWith({ mqtt, queue, prepare }: Limit): Promise<AmqpPair> {
  const queues = queuesFrom({ q: { ...TERMS, from: ['t/#'], messagesMax: 9, ...queue } });
  const pair = await AmqpPair.start({ queues, mqtt: { ...defaultMqtt, ...mqtt } });
  await pair.run(400);
  await prepare?.(pair);
  return pair;
}

const FULL: Limit = { queue: { messagesMax: 1 }, prepare: (pair) => pair.commit(publish('t', 'first')) };
const SMALL_SESSION = [
  open('away', { queue: { messages: 9, bytes: 100, whenFull: 'refuse' } }),
  subscribe('away', 't'),
];

// Salvage restores messages that were admitted before. AMQP and the server retain nothing.
test.each<readonly [string, string, Limit]>([
  ['no limit', 'stored stored stored stored stored stored', {}],
  [
    'the length of topics',
    'told told told told told stored',
    { topic: 't/a/b', mqtt: { topicLevelsMax: 2 } },
  ],
  ['a queue that does not exist', 'told told told told told told', { topic: '$queue/forward/none' }],
  ['the size of a queue', 'told told told told told told', { queue: { sizeMax: 100 } }],
  [
    'the size of a queue that drops',
    'told told told told told counted',
    { queue: { sizeMax: 100, whenFull: 'dropOldest' } },
  ],
  [
    'the size of a session',
    'told told told told told told',
    { prepare: (pair) => pair.commit(...SMALL_SESSION) },
  ],
  [
    'selectors',
    'told told told told told stored',
    { prepare: ({ server }) => vi.spyOn(server.broker, 'selectorStepsFor').mockReturnValue(1e9) },
  ],
  [
    'retained messages',
    'told stored told stored stored retained',
    { isRetained: true, mqtt: { retainedMessagesMax: 0 } },
  ],
  ['the lifetime', 'expires expires expires expires expires stored', { mqtt: { messageExpiryMax: 60 } }],
  [
    'a full disk',
    'told told told told waits told',
    { prepare: ({ server }) => vi.spyOn(server.replication.pipeline, 'isDiskFull').mockReturnValue(true) },
  ],
  ['a full queue', 'told told told told waits told', FULL],
])('%s: MQTT, AMQP, operator, server, forward and salvage get "%s"', async (_, expected, limit) => {
  const { topic = 't', isRetained = false } = limit;
  const pair = await pairWith(limit);
  const { broker, drops } = pair.server;
  const results: string[] = [];
  for (const send of Object.values(SOURCES)) {
    const [next, dropped] = [broker.queues.get('q')?.queue.next ?? 0, drops.of('q').tooLarge];
    const answers: boolean[] = [];
    await send({ pair, topic, isRetained, answer: (isAccepted) => void answers.push(isAccepted) });
    await new Promise((resolve) => setImmediate(resolve));
    await pair.run(400);
    const stored = broker.queues.get('q')?.queue.get(next)?.message;
    if (stored !== undefined) {
      expect(answers).toEqual([true]);
      results.push(stored.expiresAt !== null ? 'expires' : broker.retainedAt(topic) ? 'retained' : 'stored');
    } else if (answers[0] === true) results.push(drops.of('q').tooLarge > dropped ? 'counted' : 'LOST');
    else results.push(answers.length > 0 ? 'told' : 'waits');
  }
  expect(results.join(' ')).toBe(expected);
});

test("the servers' notes don't count towards the limits for retained messages", async () => {
  const pair = await pairWith({ mqtt: { retainedMessagesMax: 1, retainedSizeMax: 300 } });
  await pair.commit(pair.server.metadata.operation('note', TEXT, null));
  const client = await pair.client().connect();
  expect(await client.hasAck(client.retain(TEXT, 'a'), 400)).toBe(true);
  expect(await client.hasAck(client.retain('x', 'b'), 400)).toBe(false);
});

test('a message with QoS 0 for a queue that does not exist is counted', async () => {
  const pair = await pairWith({});
  const socket = pair.serving.port.connect({ data: vi.fn(), closed: vi.fn() });
  socket.send(Buffer.concat([v5.connect('device'), v5.publish('$queue/none', 'x', { qos: 0 })]));
  await pair.run(400);
  expect(pair.server.connections.stats().droppedMessages).toBe(1);
});

test('an alert for a full queue has failed, so that it is retried, also if the standby sends it', async () => {
  const pair = await pairWith(FULL);
  const { server, clock } = pair;
  const trigger = {
    ...unprotected,
    email: { ...unprotected.email, to: [] },
    message: { topic: 't', payload: 'x' },
  };
  const handlers: RpcHandler[] = [];
  const alerts = openTriggers({
    ...{ clock, pair: server.pair, metadata: server.metadata, publish: createInternalPublish(server, clock) },
    running: {
      current: { pair: { name: 'p' }, triggers: { trigger }, mail: { ...MAIL, host: '' } },
      onChange: vi.fn(),
    },
    rpc: { handle: (_: string, handler: RpcHandler) => handlers.push(handler) },
    recorder: { conditions: [], emit: vi.fn() },
  } as never);
  alerts.updateRole('serving');
  await pair.run(5_000);
  const results = Promise.all([alerts.sendTest('trigger'), handlers[0]?.(trigger.message).catch(String)]);
  await pair.run(400);
  expect(await results).toMatchObject([
    [{ delivery: { kind: 'failed' } }],
    expect.stringContaining('is full'),
  ]);
});
