/**
 * Long work is split into turns, so that others can work in between. Source: src/runtime/connections/work-queue.ts.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { MqttSession } from '../../../src/core/mqtt/index.ts';
import { WorkQueue } from '../../../src/runtime/connections/work-queue.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import {
  connectPacket,
  disconnectPacket,
  publishPacket,
  ConnectionHarness,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';

/** Each packet takes a tenth of a millisecond. So does each reading of the clock, as if work had been done before it. */
function busy(clock: SimClock): void {
  let ms = 0;
  vi.spyOn(clock, 'now').mockImplementation(() => (ms += 0.1));
  const { step } = MqttSession.prototype;
  const spy = vi.spyOn(MqttSession.prototype, 'step').mockImplementation(function (
    this: MqttSession,
    ...args
  ) {
    ms += 0.1;
    return step.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
}

const pingreqs = (count: number): Buffer => Buffer.alloc(count * 2, Buffer.from([0xc0, 0]));

async function busyServer(): Promise<ConnectionHarness> {
  const server = new ConnectionHarness();
  await server.connections.open();
  return server;
}

test('a line does what there is time for at once, the rest in its order, and each once', async () => {
  const clock = new SimClock();
  busy(clock);
  const done: number[] = [];
  const line = new WorkQueue<number>({ clock, budget: 'read', handle: (n) => void done.push(n) });
  for (let n = 0; n < 500; n += 1) line.submit(n);
  for (let n = 0; n < 500; n += 1) line.submit(499);
  const atOnce = done.length;
  expect(atOnce).toBeGreaterThan(5);
  expect(atOnce).toBeLessThan(100);
  line.remove(400);
  await clock.run(1);
  expect(done).toEqual(Array.from({ length: 500 }, (_, n) => n).filter((n) => n !== 400));
  expect(line.isEmpty).toBe(true);
});

test('a burst of one client does not hold up another one, and is answered whole', async () => {
  const server = await busyServer();
  const [one, other] = [server.connected('one'), server.connected('other')];
  busy(server.clock);
  one.send(pingreqs(5_000));
  other.send(pingreqs(1));
  await server.clock.runUntil(() => other.received() !== '', 1);
  const answered = one.received().length / 4;
  expect(answered).toBeGreaterThan(0);
  expect(answered).toBeLessThan(1_000);
  await server.clock.run(1);
  expect(one.received().length / 4 + answered).toBe(5_000);
});

test(
  'a subscriber is read before a crowd of publishers that sent earlier, and they are read beside its burst',
  { tags: ['slow'] },
  async () => {
    const server = await busyServer();
    const subscriber = server.connected('subscriber');
    subscriber.send(subscribePacket(1, 'a', 1));
    server.proposals.commit();
    subscriber.received();
    const crowd = Array.from({ length: 1_000 }, (_, n) => server.connected(`c${n}`));
    busy(server.clock);
    for (const client of crowd) client.send(pingreqs(20));
    subscriber.send(pingreqs(200_000));
    let answers = 0;
    await server.clock.runUntil(() => (answers += subscriber.received().length / 4) > 0, 1);
    const waiting = crowd.filter((client) => client.received() === '');
    expect(waiting.length).toBeGreaterThan(500);
    await server.clock.runUntil(() => crowd.at(-1)?.received() !== '', 1);
    expect(answers + subscriber.received().length / 4).toBeLessThan(200_000);
  },
);

test('a client that connects again does not overtake what it sent before, behind a crowd of subscribers', async () => {
  const server = await busyServer();
  const [watcher, sensor] = [server.connected('watcher'), server.connected('sensor')];
  const crowd = Array.from({ length: 300 }, (_, n) => server.connected(`c${n}`));
  for (const client of [sensor, ...crowd]) client.send(subscribePacket(1, 'commands', 0));
  watcher.send(subscribePacket(1, 'a', 0));
  server.proposals.commit();
  await server.clock.run(1);
  watcher.received();
  busy(server.clock);
  for (const client of crowd) client.send(pingreqs(20));
  sensor.send(publishPacket('a', 'last'));
  server.client().send(connectPacket('sensor'));
  await server.clock.run(1);
  expect(watcher.packets()).toEqual(['a=last']);
});

test('what a client says in a burst and its farewell keep their order', async () => {
  const server = await busyServer();
  const watcher = server.connected('watcher');
  watcher.send(subscribePacket(1, '#', 0));
  server.proposals.commit();
  watcher.received();
  const sensor = server.connected('sensor', { will: 'lost' });
  busy(server.clock);
  const texts = Array.from({ length: 2_000 }, (_, n) => `${n}`);
  sensor.send(Buffer.concat([...texts.map((text) => publishPacket('a', text)), disconnectPacket()]));
  sensor.dropConnection();
  await server.clock.run(1);
  server.proposals.commit();
  expect(watcher.packets()).toEqual(texts.map((text) => `a=${text}`));
  expect(server.connections.stats().connections).toBe(1);
});

test('a message for very many is given to them in several turns, to each once', async () => {
  const server = await busyServer();
  const many = Array.from({ length: 300 }, (_, n) => server.connected(`c${n}`));
  for (const client of many) client.send(subscribePacket(1, 'a', 0));
  server.proposals.commit();
  for (const client of many) client.received();
  const publisher = server.connected('publisher');
  busy(server.clock);
  publisher.send(publishPacket('a', 'm'));
  const heard = (): number => many.filter((client) => client.packets().join() === 'a=m').length;
  const atOnce = heard();
  expect(atOnce).toBeLessThan(100);
  await server.clock.run(1);
  expect(atOnce + heard()).toBe(300);
});

test('a large message is read to its end, at whatever moment the time for a turn runs out', async () => {
  // A PUBLISH of 50,000 bytes to the topic `a`.
  const packet = Buffer.concat([Buffer.from('30d08603000161', 'hex'), Buffer.alloc(49_997)]);
  for (let pings = 0; pings < 64; pings += 1) {
    const server = await busyServer();
    const client = server.connected('camera');
    // The time runs out when the clock is read next.
    let ms = 0;
    const now = vi.spyOn(server.clock, 'now').mockImplementation(() => (ms += 10));
    client.send(Buffer.concat([pingreqs(pings), packet.subarray(0, 30_000)]), packet.subarray(30_000));
    now.mockRestore();
    await server.clock.run(1);
    expect({ pings, messages: server.connections.stats().messagesIn }).toEqual({ pings, messages: 1 });
  }
});
