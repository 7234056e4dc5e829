/**
 * What happens at the limit of each kind of backlog. Source: docs/operate/recovery.md, "A backlog is full".
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { amqpSource } from '../../../src/core/amqp/index.ts';
import {
  CLIENT_DROP_RULES,
  DEAD_LETTER_SETTINGS,
  DROP_CHOICES,
  DROP_REASONS,
  CLIENT_DROP_REASONS,
  QUEUE_DROP_RULES,
} from '../../../src/core/broker/index.ts';
import { BACKLOG_PROBLEMS } from '../../../src/core/verdict/backlog-report.ts';
import { queuesFrom } from '../../../src/runtime/queues/index.ts';
import { defaultMqtt } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { open, publish, subscribe } from '../../support/memory/broker-harness.ts';

const KIB = 1024;
const BODY = 'x'.repeat(KIB);

async function withAbsentDevice(pair: AmqpPair): Promise<() => number> {
  const device = await pair.client('device', false).connect();
  await device.subscribe('t');
  device.disconnect();
  await pair.run(100);
  return () => pair.server.broker.sessionOf('device')?.queue.length ?? 0;
}

/** Returns how many messages were acknowledged before the first refusal. */
async function sendUpTo(pair: AmqpPair, count: number, topic = 't'): Promise<number> {
  const publisher = await pair.client('publisher').connect();
  let sent = 0;
  while (sent < count && (await publisher.hasAck(publisher.publish(BODY, topic), 300))) sent += 1;
  publisher.disconnect();
  return sent;
}

async function limitDisks(pair: AmqpPair, primary: number, secondary = primary): Promise<void> {
  pair.primary.disk.limitSpace(primary * KIB);
  pair.secondary.disk.limitSpace(secondary * KIB);
  await pair.run(4_000);
}

async function problemsOf(pair: AmqpPair): Promise<string[]> {
  await pair.run(1_500);
  return BACKLOG_PROBLEMS.findIn({ active: { backlogs: pair.server.backlogs.reports } }).map(
    ({ cause, detail }) => `${cause} ${detail}`,
  );
}

test('each reason for a drop names a choice that allows it', () => {
  const rules = [
    ...DROP_REASONS.map((reason) => [reason, QUEUE_DROP_RULES[reason]] as const),
    ...CLIENT_DROP_REASONS.map((reason) => [reason, CLIENT_DROP_RULES[reason]] as const),
  ];
  const unexplained = rules.filter(([, rule]) => !rule?.allowedBy.some((choice) => choice in DROP_CHOICES));
  expect(unexplained.map(([reason]) => reason)).toEqual([]);
});

test('a problem names the session and the time that is left, and then the refusals', async () => {
  const pair = await AmqpPair.start();
  const length = await withAbsentDevice(pair);
  await limitDisks(pair, 4_000, 1_000);
  await sendUpTo(pair, 50);
  await pair.run(61_000);
  await sendUpTo(pair, 50);
  expect(await problemsOf(pair)).toEqual([
    expect.stringMatching(
      /^backlogGrowing .*"device": It has 100 messages.* share of the secondary's disk in about 3 min/,
    ),
  ]);
  const sent = 100 + (await sendUpTo(pair, 1_000));
  expect([sent > 250 && sent < 350, length()]).toEqual([true, sent]);
  expect(await problemsOf(pair)).toEqual([expect.stringMatching(/^backlogFull .*are refused/)]);
  expect(await sendUpTo(pair, 5, 'other')).toBe(5);
});

test('forgotten backlogs leave space for a subscriber that is connected', async () => {
  const pair = await AmqpPair.start();
  await limitDisks(pair, 2_000);
  for (const name of 'abcdefg') {
    const device = await pair.client(name, false).connect();
    await device.subscribe(name);
    device.disconnect();
    await sendUpTo(pair, 1_000, name);
  }
  expect(await problemsOf(pair)).toHaveLength(5);
  expect(pair.server.backlogs.unlisted).toBe(2);
  await pair.fill('q', 'first');
  const before = await sendUpTo(pair, 10, '$queue/q');
  await (await pair.connect()).consume('q');
  expect([before < 10, await sendUpTo(pair, 10, '$queue/q')]).toEqual([true, 10]);
});

test('the share also holds for an AMQP sender that always has messages in flight, and knows no rejection', async () => {
  const pair = await AmqpPair.start();
  const length = await withAbsentDevice(pair);
  await limitDisks(pair, 1_000);
  const client = await pair.connect();
  const handle = await client.sender('topic://t', { source: amqpSource({}) });
  for (let sent = 0; sent < 600; sent += 1) {
    client.send(handle, BODY);
    await pair.run(1);
  }
  expect((await client.answers()).at(-1)).toMatch(/^detach .*resource-limit-exceeded/);
  expect(length()).toBeLessThan(400);
});

test('the smaller disk decides even after a restart without its server, and while other files fill it', async () => {
  const pair = await AmqpPair.start();
  await limitDisks(pair, 100_000, 1_000);
  const share = (): number => Math.round(pair.server.broker.space.share / (1_000 * KIB));
  expect(share()).toBe(2);
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  pair.primary.crash();
  pair.primary.start();
  await pair.waitForStates('STANDALONE/-');
  await pair.run(2_000);
  expect(share()).toBe(2);
  pair.secondary.start();
  await pair.waitForStates('ACTIVE/PASSIVE');
  pair.secondary.disk.limitSpace(50 * KIB);
  await pair.run(4_000);
  expect(share()).toBe(2);
});

test('with dropOldest, a session loses its oldest messages at its share, and publishers go on', async () => {
  const pair = await AmqpPair.start({ mqtt: { ...defaultMqtt, queueWhenFull: 'dropOldest' } });
  const length = await withAbsentDevice(pair);
  await limitDisks(pair, 1_000);
  for (let round = 0; round < 20; round += 1) {
    expect(await sendUpTo(pair, 30)).toBe(30);
    await pair.run(3_000);
  }
  expect(length()).toBeGreaterThan(250);
  expect(length()).toBeLessThan(380);
  expect(pair.server.broker.clientDrops.of('full').messages).toBe(600 - length());
});

test.each([500, 5_000, 20_000])(
  'with dropOldest, a burst costs only what exceeds the share, with a checkpoint every %i ms',
  async (intervalMs) => {
    const checkpoint = { intervalMs, bytesMax: 1e8, freshBytesMax: 1e8, pendingStepsMax: 1e5 };
    const pair = await AmqpPair.start({
      mqtt: { ...defaultMqtt, queueWhenFull: 'dropOldest' },
      checkpoint,
    });
    const length = await withAbsentDevice(pair);
    await limitDisks(pair, 1_000);
    const publisher = await pair.client('publisher').connect();
    for (let sent = 0; sent < 600; sent += 1) {
      publisher.publish(BODY, 't');
      await pair.run(16);
    }
    await pair.run(30_000);
    expect(length()).toBeGreaterThan(280);
    expect(length()).toBeLessThan(310);
  },
);

test('a lower limit applies to an absent client at once, removes nothing, and lets a will pass', async () => {
  const pair = await AmqpPair.start();
  const length = await withAbsentDevice(pair);
  await sendUpTo(pair, 5);
  pair.server.setMqtt({ ...defaultMqtt, queueMessagesMax: 2 }, 0);
  await pair.run(100);
  expect([await sendUpTo(pair, 1), length()]).toEqual([0, 5]);
  expect(await problemsOf(pair)).toEqual([expect.stringMatching(/^backlogFull .*reached its limit/)]);
  const will = { ...publish('t', 'gone'), expirySeconds: null, delaySeconds: 0, failoverDelayMs: 0 };
  await pair.commit(open('sensor', { will }));
  pair.server.connections.endSessions(['sensor'], () => undefined);
  await pair.run(100);
  expect(length()).toBe(6);
});

test.each(['primary', 'secondary'] as const)(
  'a session that the last release has stored stops dropping, while the %s holds the upgrade',
  async (holder) => {
    const pair = new AmqpPair();
    pair.machines[holder].holdUpgrade(true);
    pair.primary.start();
    pair.secondary.start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    await pair.run(100);
    await pair.commit(
      open('device', { queue: { messages: 2, bytes: 1e9, whenFull: 'dropOldest' } }),
      subscribe('device', 't'),
    );
    await pair.takeOver('switchover');
    await pair.run(100);
    expect(pair.server.replication.formats.isCurrent).toBe(false);
    expect([await sendUpTo(pair, 5), pair.server.broker.sessionOf('device')?.queue.length]).toEqual([5, 5]);
  },
);

test('dead letters exceed their limit, and their queue refuses messages until they are read', async () => {
  const pair = await AmqpPair.start();
  void pair.server.setQueues([], { 'DLQ.*': { messagesMax: 2 } });
  await pair.fill('q', '1', '2', '3', '4');
  const worker = await pair.connect();
  await worker.consume('q');
  for (const { id } of worker.received) {
    worker.dispose(id, { type: 'rejected', error: null });
    await pair.run(100);
  }
  expect([pair.lengthOf('DLQ.q'), await sendUpTo(pair, 1, '$queue/q')]).toEqual([4, 0]);
  expect(await problemsOf(pair)).toEqual([expect.stringMatching(/^backlogFull .*dead-letter queue "DLQ.q"/)]);
  const clerk = await pair.connect();
  await clerk.consume('DLQ.q');
  for (const { id } of clerk.received) clerk.dispose(id);
  await pair.run(100);
  expect([await sendUpTo(pair, 1, '$queue/q'), await problemsOf(pair)]).toEqual([1, []]);
});

test('dead letters push out the oldest if a pattern for them says so, and their queue goes on', async () => {
  const pair = await AmqpPair.start();
  void pair.server.setQueues([], { 'DLQ.*': { messagesMax: 2, whenFull: 'dropOldest' } });
  await pair.fill('q', '1', '2', '3', '4');
  const worker = await pair.connect();
  await worker.consume('q');
  for (const { id } of worker.received) {
    worker.dispose(id, { type: 'rejected', error: null });
    await pair.run(100);
  }
  const clerk = await pair.connect();
  await clerk.consume('DLQ.q');
  expect([clerk.bodies, await sendUpTo(pair, 1, '$queue/q')]).toEqual([['3', '4'], 1]);
});

test('dead letters stop dropping right after a takeover that must first declare queues', async () => {
  const pair = await AmqpPair.start({ queues: queuesFrom({ q: { from: ['t'] } }) });
  await pair.commit(
    ...['q', 'DLQ.q'].map(
      (name) => ({ type: 'declareQueue', name, settings: DEAD_LETTER_SETTINGS }) as const,
    ),
  );
  await pair.takeOver('switchover');
  await pair.run(300);
  expect(pair.server.broker.queues.get('DLQ.q')?.settings.bounds.whenFull).toBe('refuse');
});

test('at its share, a queue drops new messages with QoS 0, and keeps the acknowledged ones', async () => {
  const pair = await AmqpPair.start({ queues: queuesFrom({ q: { from: ['t'] } }) });
  await limitDisks(pair, 500);
  let sent = 0;
  for (let round = 0; round < 3; round += 1) {
    sent += await sendUpTo(pair, 1_000);
    await pair.run(3_000);
  }
  await pair.commit(...Array.from({ length: 20 }, () => publish('t', BODY)));
  await pair.run(2_000);
  await pair.commit(...Array.from({ length: 10 }, () => publish('t', BODY, { qos: 0 })));
  await pair.run(2_000);
  expect([pair.lengthOf('q'), pair.server.drops.of('q').disk]).toEqual([sent + 20, 10]);
});

test('a consumer of a topic that falls too far behind is disconnected with the reason, and has no gap', async () => {
  const pair = await AmqpPair.start({ mqtt: { ...defaultMqtt, queueMessagesMax: 3 } });
  const client = await pair.connect();
  client.flow(await client.receiver('topic://t'), 1);
  await pair.fill('topic://t', '1', '2', '3');
  expect((await client.answers()).join()).not.toContain('close');
  await pair.fill('topic://t', '4', '5');
  expect((await client.answers()).join()).toBe('close amqp:connection:forced');
  expect(pair.codes).toContain('primary: LS_SLOW_CONSUMER');
  expect(client.bodies).toEqual(['1']);
});
