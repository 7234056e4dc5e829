/**
 * Clients that lost their connection because their server failed, and return under another name or not at
 * all. Source: src/runtime/connections/mqtt/failover-wills.ts.
 */
import { expect, test } from 'vitest';
import { Broker } from '../../../src/core/broker/index.ts';
import type { MemoryClient } from '../../support/memory/connection-harness.ts';
import { ConnectionHarness } from '../../support/memory/connection-harness.ts';
import { connected, disconnect, receivedBy, publish, subscribed, type ConnectMore } from '../v5.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Longer than the server waits for any client here. */
const LONG_MS = 100_000;

const will = (topic: string, payload: string, retain: boolean, willDelayInterval = 0): ConnectMore => ({
  keepalive: 10,
  will: { topic, payload: Buffer.from(payload), qos: 1, retain, properties: { willDelayInterval } },
});

/** A pair as seen from outside: one server after the other becomes active with the same state. */
class Pair {
  readonly #broker = new Broker();
  server = new ConnectionHarness({}, this.#broker);

  static async open(): Promise<Pair> {
    const pair = new Pair();
    await pair.#serve();
    return pair;
  }

  async #serve(): Promise<void> {
    await this.server.connections.open();
    this.server.proposals.commit();
  }

  /** The active server fails with all connections, and the other becomes active. */
  async failOver(): Promise<void> {
    void this.server.connections.close('killed');
    this.server.proposals.forget();
    this.server = new ConnectionHarness({}, this.#broker);
    await this.#serve();
  }

  connect(clientId: string, more: ConnectMore): MemoryClient {
    const client = connected(this.server, clientId, more);
    this.server.proposals.commit();
    return client;
  }

  say(client: MemoryClient, topic: string, payload: string): void {
    client.send(publish(topic, payload, { messageId: 1, retain: true }));
    this.server.proposals.commit();
  }

  /** Returns the messages to `filter` until the server waits for no client any more. */
  async heard(filter: string): Promise<string[]> {
    const watcher = subscribed(this.server, 'watcher', filter, { wishes: { qos: 0 }, keepalive: 0 });
    this.server.proposals.commit();
    for (let step = 0; step < 3; step += 1) {
      await turn();
      await this.server.clock.run(LONG_MS / 3);
      this.server.proposals.commit();
    }
    return receivedBy(watcher).map((text) => text.replace(/ r$/, ''));
  }
}

const OFFLINE = will('pump', 'offline', true);
/** Returns the retained message of the pump after that time. */
async function state(pair: Pair): Promise<string> {
  await pair.heard('other');
  return Buffer.from(pair.server.broker.retainedAt('pump')?.payload ?? '').toString();
}

test('a client that comes back under a new name is not reported: what it says of itself stays', async () => {
  const pair = await Pair.open();
  pair.say(pair.connect('dev-1', OFFLINE), 'pump', 'online');
  await pair.failOver();
  const back = pair.connect('dev-2', { ...OFFLINE, keepalive: 0 });
  pair.say(back, 'pump', 'online');
  expect(await state(pair)).toBe('online');
});

test('also where nothing is retained, and where it has said nothing yet', async () => {
  const pair = await Pair.open();
  pair.connect('dev-1', will('pump', 'offline', false));
  await pair.failOver();
  pair.connect('dev-2', { ...will('pump', 'offline', false), keepalive: 0 });
  expect(await pair.heard('pump')).toEqual([]);
});

test('a client that does not come back is reported in its time', async () => {
  const pair = await Pair.open();
  pair.say(pair.connect('dev-1', OFFLINE), 'pump', 'online');
  await pair.failOver();
  expect(await pair.heard('pump')).toEqual(['pump=offline']);
});

test('a late will does not replace a newer message, whatever their publishers and contents', async () => {
  const pair = await Pair.open();
  pair.connect('dev-1', will('pump', 'dev-1 is offline', true));
  await pair.failOver();
  const back = pair.connect('dev-2', will('pump', 'dev-2 is offline', true));
  pair.say(back, 'pump', 'asleep');
  back.send(disconnect());
  expect(await state(pair)).toBe('asleep');
});

test('that holds through a second failover', async () => {
  const pair = await Pair.open();
  pair.connect('dev-1', will('pump', 'dev-1 is offline', true));
  await pair.failOver();
  const back = pair.connect('dev-2', {});
  pair.say(back, 'pump', 'online');
  await pair.failOver();
  expect(await state(pair)).toBe('online');
});

test('several clients share an address: as many are reported as have not come back', async () => {
  const pair = await Pair.open();
  for (const name of ['a-1', 'b-1', 'c-1']) pair.connect(name, will('lost', 'a pump', false));
  await pair.failOver();
  for (const name of ['a-2', 'b-2']) pair.connect(name, { ...will('lost', 'a pump', false), keepalive: 0 });
  expect(await pair.heard('lost')).toEqual(['lost=a pump']);
});

test('several that share an address with a retained message are all reported, each with its own text', async () => {
  const pair = await Pair.open();
  for (const name of ['a', 'b']) pair.connect(name, will('lost', name, true));
  await pair.failOver();
  expect((await pair.heard('lost')).sort()).toEqual(['lost=a', 'lost=b']);
});

test('a client that went while its server served is reported as MQTT has it, after its delay and over what is newer [MQTT5-3.1.2-8]', async () => {
  const pair = await Pair.open();
  pair
    .connect('dev-1', { ...will('pump', 'offline', true, 5), properties: { sessionExpiryInterval: 60 } })
    .dropConnection();
  await turn();
  pair.server.proposals.commit();
  pair.say(pair.connect('dev-2', {}), 'pump', 'online');
  await pair.failOver();
  expect(await state(pair)).toBe('offline');
});
