/** Near the end of its memory, a pair refuses what would add to its state. Source: docs/reference/limits.md, "Memory". */
import { expect, test } from 'vitest';
import { amqpTarget } from '../../../src/core/amqp/index.ts';
import { Broker, type Op } from '../../../src/core/broker/index.ts';
import { stateWords } from '../../../src/core/verdict/memory-problem.ts';
import { AmqpPair, textMessage } from '../../support/memory/amqp-pair.ts';
import { open, publish } from '../../support/memory/broker-harness.ts';
import * as v3 from '../../support/memory/connection-harness.ts';
import { OpenWireClient } from '../../support/memory/openwire-client.ts';
import { frame, StompClient } from '../../support/memory/stomp-client.ts';
import * as v5 from '../v5.ts';

const KIB = 1024;
const CAPACITY = { bytes: 200 * KIB, heapBytes: 200 * KIB };
const NO_MEMORY = 'no memory for more lasting state';
const retained = (topic: string, bytes: number): Op =>
  publish(topic, 'x'.repeat(bytes), { isRetained: true });

async function mqttServer(own = CAPACITY) {
  const server = new v3.ConnectionHarness({}, new Broker(), { capacities: { own, ofStandby: () => null } });
  await server.connections.open();
  server.proposals.commit();
  const commit = (...ops: readonly Op[]): void => {
    for (const op of ops) server.proposals.propose(op, null);
    server.proposals.commit();
  };
  const answers = (client: v3.MemoryClient, ...packets: readonly Buffer[]): string[] => {
    client.send(...packets);
    server.proposals.commit();
    return v5.receivedBy(client);
  };
  return { server, commit, answers, report: () => server.connections.memoryGate.report() };
}

const retain = (messageId: number, topic: string, bytes: number): Buffer =>
  v5.publish(topic, 'x'.repeat(bytes), { messageId, retain: true });

test('what is proposed and not yet applied counts, and the pair accepts again only when a tenth is free', async () => {
  const { server, answers, report } = await mqttServer();
  const client = v5.connected(server, 'camera');
  const burst = Array.from({ length: 100 }, (_, n) => retain(n + 1, `pictures/${n}`, 4 * KIB));
  const accepted = answers(client, ...burst).filter((answer) => !answer.endsWith('0x97')).length;
  expect(report()).toMatchObject({ level: 'full', kinds: { 0: { kind: 'retained', count: accepted } } });
  expect(report().bytes).toBeLessThanOrEqual(CAPACITY.bytes);
  expect(server.lines.map(({ code }) => code)).toEqual(['LS_MEMORY_FULL', 'LS_MQTT_STATE_FULL']);
  const remove = (from: number, to: number) =>
    answers(client, ...Array.from({ length: to - from }, (_, n) => retain(n + 1, `pictures/${from + n}`, 0)));
  remove(0, 2);
  expect(answers(client, retain(1, 'small', 1))).toEqual(['puback #1 0x97']);
  remove(2, 6);
  expect(answers(client, retain(1, 'small', 1))).toEqual(['puback #1 0x10']);
  expect(report().level).toBe('scarce');
  remove(6, accepted);
  expect(report().level).toBe('ample');
});

test('a pair that starts above its limit serves what exists, and refuses each addition of MQTT 5', async () => {
  const { server, commit, answers } = await mqttServer();
  commit(open('device'), retained('state', 6), retained('large', 300 * KIB));
  const will = { topic: 'state', payload: 'offline', retain: true };
  const device = server.client();
  expect(answers(device, v5.connect('device', v5.lasting(60, { will })))).toEqual(['connack 0x00 present']);
  expect(
    answers(
      device,
      retain(1, 'state', 9),
      retain(2, 'state', 2 * KIB),
      retain(3, 'other', 1),
      v5.publish('data', 'x', { messageId: 4, qos: 2 }),
    ),
  ).toEqual(['puback #1 0x10', 'puback #2 0x97', 'puback #3 0x97', 'pubrec #4 0x10']);
  expect(answers(device, v5.subscribe(5, 'new'))).toEqual(['suback #5 0x97']);
  const connack = (more: v5.ConnectMore): string[] => answers(server.client(), v5.connect('new', more));
  expect(connack(v5.lasting(60))).toEqual(['connack 0x97']);
  expect(connack({ will: { ...will, topic: 'other' } })).toEqual(['connack 0x97']);
  expect(connack({ will: { topic: 'state', payload: 'x'.repeat(2 * KIB) } })).toEqual(['connack 0x97']);
  const reader = v5.subscribed(server, 'reader', 'other');
  answers(device, v5.publish('other', 'live', { retain: true }));
  expect(v5.receivedBy(reader)).toEqual(['other=live']);
  expect(server.broker.stats().retainedMessages).toBe(2);
});

test('MQTT 3.1.1 gets its own refusals', async () => {
  const { server, commit } = await mqttServer();
  commit(open('device'), retained('large', 300 * KIB));
  const refused = server.client();
  refused.send(v3.connectPacket('new', { isDurable: true }));
  expect(refused.received()).toBe('20020003');
  const device = server.connected('device', { isDurable: true });
  device.send(v3.subscribePacket(1, 'new'));
  expect(device.received()).toBe('9003000180');
  device.send(v3.qos2Packet('other', 'x', 1, true));
  server.proposals.commit();
  expect([device.received(), server.broker.retainedAt('other')]).toEqual(['', null]);
});

test("Node's heap limits everything but payloads", async () => {
  const { commit, report } = await mqttServer({ bytes: 1000 * KIB, heapBytes: 10 * KIB });
  commit(retained('large', 300 * KIB));
  expect(report().level).toBe('ample');
  commit(open('a'), open('b'), open('c'), open('d'));
  expect(report().level).toBe('full');
});

test('an operator can add a little more than clients, and the problem names the abandoned sessions', async () => {
  const { server, commit, report } = await mqttServer();
  for (let n = 0; report().level !== 'full'; n += 1) commit(open(`page${n}`));
  commit({ type: 'claimed', at: 1 });
  const rule = (filter: string): Op => ({
    type: 'access',
    change: {
      type: 'addRule',
      rule: { effect: 'deny', who: 'page', action: 'both', filter, clientId: null },
    },
  });
  const { whyNot } = server.connections.memoryGate;
  expect([whyNot(rule('#'), 'operator'), whyNot(rule('a/'.repeat(50)), 'operator')]).toEqual([
    null,
    expect.stringContaining(NO_MEMORY),
  ]);
  const { text, todo } = stateWords(report(), { server: 'primary' });
  expect(text).toMatch(/for (\d+) durable sessions \(\1 without a connected client\)\. The pair refuses/);
  expect(todo).toContain('lockstep clients purge');
});

test('AMQP, OpenWire and STOMP keep their queues but get no new ones, while a small standby is in sync', async () => {
  const pair = await AmqpPair.start({ capacities: { secondary: CAPACITY } });
  await pair.fill('orders', 'first');
  await pair.commit(retained('large', 300 * KIB));
  expect(pair.server.connections.memoryGate.report()).toMatchObject({ level: 'full', isStandbyLimit: true });
  const amqp = await pair.connect();
  const explicit = textMessage('x', { application_properties: { _AMQ_DUPL_ID: 'a' } });
  const ordinary = textMessage('second', { message_id: 'ID:1' });
  expect((await amqp.sendAll(await amqp.sender('orders'), [ordinary, explicit])).join()).toMatch(
    /accepted.*rejected.*resource-limit-exceeded|rejected.*resource-limit-exceeded.*accepted/,
  );
  amqp.attach(false, { target: amqpTarget({ address: 'new' }) });
  expect((await amqp.answers()).join()).toContain('resource-limit-exceeded');
  const openwire = await OpenWireClient.connect(pair, { clientId: 'shop' });
  expect(await openwire.request(openwire.message('queue://new', 'x'))).toContain(NO_MEMORY);
  expect(await openwire.consume('topic://news', { subscriptionName: 'all' })).toContain(NO_MEMORY);
  const stomp = async (head: string): Promise<string> =>
    (await (await StompClient.connect(pair)).send(frame(head))).join();
  expect(await stomp('SUBSCRIBE|id:1|destination:/temp-queue/replies')).toContain(NO_MEMORY);
  expect(await stomp('SUBSCRIBE|id:1|destination:/queue/orders')).toBe('first,second');

  pair.secondary.crash();
  await pair.until(() => pair.states.startsWith('STANDALONE'), 60_000);
  expect(await stomp('SEND|destination:/queue/new|receipt:r')).toBe('RECEIPT r');
});

test('a device returns with the retained will that the pair already has', async () => {
  const { server, commit, answers } = await mqttServer();
  const will = { topic: 'state', payload: 'offline', retain: true };
  const connect = () => answers(server.client(), v5.connect('device', v5.lasting(600, { will }))).join();
  expect(connect()).not.toContain('0x97');
  commit(retained('large', 300 * KIB));
  expect(connect()).not.toContain('0x97');
});

test('a device that starts clean gets its subscriptions again, but no more', async () => {
  const { server, commit, answers, report } = await mqttServer();
  const start = (): string[] => {
    const device = server.client();
    answers(device, v5.connect('device', v5.lasting(600, { clean: true })));
    return ['one', 'two', 'six']
      .slice(0, report().level === 'full' ? 3 : 2)
      .flatMap((filter, n) => answers(device, v5.subscribe(n + 1, filter)));
  };
  const granted = start();
  commit(retained('large', 300 * KIB));
  expect(report().level).toBe('full');
  for (let round = 0; round < 2; round += 1) expect(start()).toEqual([...granted, 'suback #3 0x97']);
});

test('a question changes nothing, but a refusal makes the memory count as full', async () => {
  const { server, commit, report } = await mqttServer();
  const { whyNot, admit } = server.connections.memoryGate;
  commit(retained('large', 185 * KIB));
  const levels = [whyNot, admit].map((ask) => [ask(retained('more', 60 * KIB)) !== null, report().level]);
  expect(levels).toEqual([
    [true, 'scarce'],
    [true, 'full'],
  ]);
});

test('what subscriptions borrow lowers the limit of the state, by half at most', async () => {
  const { server, answers, report } = await mqttServer();
  const client = server.client();
  answers(client, v5.connect('greedy'));
  const filters = Array.from({ length: 60 }, (_, n) => v5.subscribe(n + 1, `${n}/${'x'.repeat(850)}`));
  expect(filters.flatMap((filter) => answers(client, filter)).at(-1)).toContain('0x97');
  const { links } = server.connections.memoryGate;
  expect([links.bytes > 140 * KIB, links.bytes + report().bytesMax]).toEqual([true, 250 * KIB]);
  expect(report()).toMatchObject({ level: 'ample', isStandbyLimit: false });
});

test('duplicate IDs, which no command deletes, refuse only further IDs', async () => {
  const { server, commit, report } = await mqttServer();
  const { type: _, ...content } = publish('orders', 'x');
  const sender = { container: 'shop', connection: 1, window: 1 };
  const submit = (n: number): Op => ({
    type: 'submit',
    sender,
    at: 1,
    content,
    duplicateId: { kind: 'explicit', text: `${n}` },
  });
  commit(...Array.from({ length: 1_500 }, (_, n) => submit(n)));
  const { whyNot } = server.connections.memoryGate;
  expect(report().bytes).toBeGreaterThan(CAPACITY.bytes);
  expect([report().level, whyNot(submit(-1)), whyNot(open('device'))]).toEqual([
    'full',
    expect.stringContaining(NO_MEMORY),
    null,
  ]);
  expect(whyNot(retained('large', 60 * KIB))).toContain(NO_MEMORY);
});
