/** The settings of a queue: how they are stored, where they come from, and how existing queues follow the profile. */
import { expect, test } from 'vitest';
import {
  required,
  ByteReader,
  ByteWriter,
  QUEUE_DEFAULTS,
  QUEUE_SETTING_KEYS,
  type QueueSettingValues,
} from '../../../src/base/index.ts';
import { decodeTerms, encodeTerms } from '../../../src/core/broker/operations/queue-terms.ts';
import {
  automaticQueue,
  subscriptionQueue,
  temporaryQueue,
} from '../../../src/runtime/queues/client-queues.ts';
import { queuesFrom, SettingsResolver, type QueuePatterns } from '../../../src/runtime/queues/index.ts';
import { settingsOf, withSettings } from '../../../src/core/broker/queues/queue-policy.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { LONG_MS } from '../../support/memory/test-pair.ts';

const UNUSUAL: QueueSettingValues = {
  ...QUEUE_DEFAULTS,
  ...{
    messagesMax: 7,
    sizeMax: 4096,
    whenFull: 'dropOldest',
    whenExpired: 'deadLetter',
    failuresMax: 9,
    keepOrder: true,
  },
  ...{ redeliveryDelay: 250, redeliveryImmediate: 0, redeliveryMultiplier: 3, redeliveryDelayMax: 9_000 },
};
const owner = { container: 'shop', user: null };
const subscription = (filter: string) =>
  subscriptionQueue({
    owner,
    name: 'news',
    filter,
    selector: null,
    isGlobal: false,
    isNoLocal: false,
    isShared: false,
  });
const SUBSCRIPTION = subscription('t').name;

test('every setting comes back as it was stored', () => {
  const unusual = {
    ...UNUSUAL,
    deadLetterQueue: 'dead',
    readyMax: 5,
    readySizeMax: 2048,
    messageTtl: 60,
    deadLetterExchange: 'x',
    deadLetterRoutingKey: 'k',
  };
  // These don't affect how an entry is applied, so only the queue's own settings have them.
  expect(QUEUE_SETTING_KEYS.filter((key) => unusual[key] === QUEUE_DEFAULTS[key])).toEqual([
    'timeToLive',
    'rejectedRetries',
    'prioritizedMessages',
    'prefetchMax',
    'directDelivery',
    'parked',
  ]);
  for (const values of [unusual, QUEUE_DEFAULTS]) {
    const { settings, terms } = withSettings(plainQueue('q'), values);
    const writer = new ByteWriter();
    encodeTerms(writer, 'operator', terms);
    expect(settingsOf({ settings, ...decodeTerms(new ByteReader(writer.take())) })).toEqual(values);
  }
});

const resolverWith = (patterns: QueuePatterns) =>
  new SettingsResolver({
    autoQueues: {
      limits: {
        'auto.*': {
          messagesMax: 1e6,
          sizeMax: 2048,
          whenFull: 'refuse',
          failuresMax: 20,
          whenExpired: 'drop',
        },
      },
    },
    mqtt: { queueMessagesMax: 5, queueSizeMax: 8192, queueWhenFull: 'dropOldest' },
    patterns: () => patterns,
  });

test.each([
  [automaticQueue('a.b'), 'failuresMax', 2, 'queueSettings."a.*"'],
  [automaticQueue('a.b'), 'messagesMax', 7, 'queueSettings."*"'],
  [automaticQueue('a.b'), 'redeliveryDelayMax', 300_000, 'redeliveryDelay, which is longer'],
  [automaticQueue('auto.b'), 'messagesMax', 1e6, 'autoQueues.limits."auto.*"'],
  [automaticQueue('auto.b'), 'redeliveryDelay', 1_000, 'default'],
  [automaticQueue('q'), 'directDelivery', true, 'default'],
  [automaticQueue('DLQ.a'), 'redeliveryDelay', 0, 'default'],
  [automaticQueue('DLQ.a'), 'directDelivery', false, 'default'],
  [automaticQueue('DLQ.a'), 'messagesMax', 4e9, 'default'],
  [automaticQueue('DLQ.a'), 'sizeMax', 1024, 'queueSettings."DLQ.*"'],
  [automaticQueue('DLQ.a'), 'whenFull', 'refuse', 'default'],
  [subscription('t'), 'sizeMax', 8192, 'mqtt.queueSizeMax'],
  [subscription('t'), 'redeliveryDelay', 0, 'queueSettings."subscription#shop#*"'],
  [temporaryQueue('temp/1', owner), 'whenFull', 'refuse', 'default'],
] as const)('each setting comes from the first place that has it (%#)', (queue, key, value, source) => {
  const resolver = resolverWith({
    '*': { messagesMax: 7, failuresMax: 1 },
    'DL*': { whenFull: 'dropOldest' },
    'a.*': { failuresMax: 2, redeliveryDelay: 300_000 },
    'DLQ.*': { sizeMax: 1024 },
    'subscription#shop#*': { redeliveryDelay: 0 },
  });
  const { values, sources } = resolver.explain(resolver.resolve(queue));
  expect([values[key], sources[key]]).toEqual([value, source]);
});

test('the default backoff retries once without a pause, and then for more than ten minutes', () => {
  const { settings, terms } = resolverWith({}).resolve(automaticQueue('q'));
  const { immediate, delayMs, multiplier, delayMaxMs } = required(terms?.redelivery, 'backoff');
  const waits = Array.from({ length: settings.failuresMax - 1 - immediate }, (_, n) =>
    Math.min(delayMs * multiplier ** n, delayMaxMs),
  );
  expect(immediate).toBe(1);
  expect(waits.reduce((sum, ms) => sum + ms)).toBeGreaterThan(600_000);
});

test('existing queues of every kind follow the patterns, and keep their own settings and their pause', async () => {
  const listed = { from: [], failuresMax: 20 };
  const pair = await AmqpPair.start({ queues: queuesFrom({ listed, left: { from: [], failuresMax: 4 } }) });
  const apply = async (queues: Parameters<typeof queuesFrom>[0], patterns: QueuePatterns): Promise<void> => {
    let done = 0;
    for (const { server } of [pair.primary, pair.secondary])
      void server?.setQueues(queuesFrom(queues), patterns).then(() => (done += 1));
    expect(await pair.until(() => done === 2, LONG_MS)).toBe(true);
  };
  const names = ['listed', 'left', 'made', 'auto', SUBSCRIPTION];
  const all = () => names.map((name) => required(pair.server.broker.queues.get(name), name));
  const each = (key: keyof QueueSettingValues) => all().map((queue) => settingsOf(queue)[key]);
  const made = {
    ...withSettings(plainQueue('made'), { ...QUEUE_DEFAULTS, failuresMax: 5, redeliveryDelay: 0 }),
    origin: 'operator',
  } as const;
  await pair.commit(
    ...[made, automaticQueue('auto'), subscription('t')].map(
      (queue) => ({ type: 'defineQueue', ...queue }) as const,
    ),
  );

  await apply({ listed }, { '*': UNUSUAL });
  expect(all().map((queue) => settingsOf(queue))).toEqual(
    [20, 4, 5, 9, 9].map((failuresMax) => ({ ...UNUSUAL, failuresMax })),
  );
  await pair.commit(...names.map((name) => ({ type: 'pauseQueue', name, isPaused: true }) as const));
  // The sweep was overtaken by a command.
  await pair.commit({ type: 'configureQueue', ...made, terms: { ownSettings: '{}' } });
  expect(each('keepOrder')).not.toContain(false);

  await apply({ listed }, {});
  expect([each('failuresMax'), each('redeliveryDelay')]).toEqual([
    [20, 4, 5, 20, 20],
    names.map(() => 1_000),
  ]);
  await pair.commit(
    { type: 'defineQueue', ...subscription('other') },
    { type: 'defineQueue', ...made },
    { type: 'purgeQueue', queue: required(all()[0], 'a queue').opId },
  );
  await apply({ listed: { from: ['a'] }, auto: { from: [], whenExpired: 'deadLetter' } }, {});
  await pair.takeOver('crash');
  expect(all().map(({ terms }) => terms?.isPaused)).toEqual(names.map(() => true));
  expect(each('whenExpired')).toEqual(['drop', 'drop', 'drop', 'deadLetter', 'drop']);
});

test('queues from before format 5 get the new defaults on both servers, and keep what an operator has set', async () => {
  const pair = await AmqpPair.start();
  const { settings } = plainQueue('made');
  const old = subscription('t');
  await pair.commit(
    { type: 'defineQueue', origin: 'operator', name: 'made', settings: { ...settings, failuresMax: 5 } },
    {
      type: 'defineQueue',
      ...old,
      settings: { ...old.settings, bounds: { ...settings.bounds, whenFull: 'dropOldest' } },
    },
  );
  await pair.takeOver('switchover');
  await pair.run(1_000);
  for (const { server } of [pair.primary, pair.secondary]) {
    const [made, durable] = ['made', SUBSCRIPTION].map((name) =>
      required(server?.broker.queues.get(name), name),
    );
    expect([settingsOf(made), made.terms?.ownSettings]).toMatchObject([
      { failuresMax: 5, redeliveryDelay: 1_000 },
      '{"failuresMax":5}',
    ]);
    expect(settingsOf(durable)).toMatchObject({ whenFull: 'refuse', redeliveryDelay: 1_000 });
  }
});

test("the sweep does not undo an operator's command that is in flight", async () => {
  const pair = await AmqpPair.start();
  const { settings } = plainQueue('made');
  const define = (failuresMax: number) =>
    ({
      type: 'defineQueue',
      origin: 'operator',
      name: 'made',
      settings: { ...settings, failuresMax },
    }) as const;
  await pair.commit(define(5));
  pair.server.replication.pipeline.propose(define(7), null);
  // This makes the sweep check the queue now.
  pair.server.broker.queues.onFirstDeadLetter?.('made');
  await pair.run(1_000);
  const made = required(pair.server.broker.queues.get('made'), 'the queue');
  expect(settingsOf(made)).toMatchObject({ failuresMax: 7, redeliveryDelay: 1_000 });
});
