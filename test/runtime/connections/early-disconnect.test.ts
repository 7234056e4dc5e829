/**
 * Clients that send everything at once and leave: everything before the end of the connection is still
 * processed. Source: MQTT 3.1.1 §4.6.
 */
import { scryptSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { DEFAULT_SCRYPT_COST } from '../../../src/core/access/index.ts';
import { Broker } from '../../../src/core/broker/index.ts';
import {
  connectPacket,
  disconnectPacket,
  qos2Packet,
  publishPacket,
  pubrelPacket,
  ConnectionHarness,
  subscribePacket,
  unsubscribePacket,
  type MemoryClient,
} from '../../support/memory/connection-harness.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A client that sees all messages. */
async function watched(
  ...more: ConstructorParameters<typeof ConnectionHarness>
): Promise<[ConnectionHarness, MemoryClient]> {
  const server = new ConnectionHarness(...more);
  await server.connections.open();
  const watcher = server.connected('watcher');
  watcher.send(subscribePacket(1, '#', 2));
  server.proposals.commit();
  watcher.received();
  return [server, watcher];
}

/** Continues until nothing more happens. */
async function settled({ proposals }: ConnectionHarness): Promise<void> {
  for (let round = 0; round < 10; round += 1) {
    await turn();
    proposals.commit();
  }
}

const ENDS: Readonly<Record<string, (client: MemoryClient) => void>> = {
  'is gone': (client) => client.dropConnection(),
  'sends nothing more': (client) => client.finish(),
  waits: () => undefined,
};

test.each(Object.keys(ENDS))(
  'all that a client says before DISCONNECT counts, if it then %s',
  async (end) => {
    const [server, watcher] = await watched();
    const client = server.client();
    client.send(
      Buffer.concat([
        connectPacket('sensor', { will: 'lost' }),
        publishPacket('a', '0'),
        publishPacket('a', '1', 1),
        qos2Packet('a', '2', 2),
        pubrelPacket(2),
        publishPacket('a', '3'),
        disconnectPacket(),
      ]),
    );
    ENDS[end]?.(client);
    await settled(server);
    // QoS 0 needs no commit.
    expect(watcher.packets()).toEqual(['a=0', 'a=3', 'a=1 q1 #1', 'a=2 q2 #2']);
    expect(server.connections.stats().connections).toBe(1);
    expect(client.isOpen).toBe(false);
    // The client gets CONNACK, PUBACK, PUBREC and PUBCOMP if it can still receive them.
    if (end !== 'is gone') expect(client.packets()).toEqual(['20020000', '40020001', '50020002', '70020002']);
  },
);

test.each(Object.keys(ENDS).slice(0, 2))(
  'without DISCONNECT its will follows its last message, if it %s',
  async (end) => {
    const [server, watcher] = await watched();
    const client = server.client();
    client.send(
      connectPacket('sensor', { will: 'lost' }),
      publishPacket('a', '1', 1),
      publishPacket('a', '2'),
    );
    ENDS[end]?.(client);
    await settled(server);
    expect(watcher.packets()).toEqual(['a=2', 'a=1 q1 #1', 'wills=lost q1 #2']);
    expect(client.packets()).toEqual(end === 'is gone' ? [] : ['20020000', '40020001']);
    expect(client.isOpen).toBe(false);
  },
);

test('subscriptions that a client makes and takes back as it leaves are those of its session', async () => {
  const [server] = await watched();
  const client = server.client();
  client.send(
    connectPacket('sensor', { isDurable: true }),
    subscribePacket(1, 'kept'),
    subscribePacket(2, 'dropped'),
    unsubscribePacket(3, 'dropped'),
    disconnectPacket(),
  );
  client.dropConnection();
  await settled(server);
  expect([...(server.broker.sessionOf('sensor')?.subscriptions.keys() ?? [])]).toEqual(['kept']);
  expect(server.broker.sessionOf('sensor')?.detachedAt).not.toBe(null);
});

const SALT = Buffer.from('a salt of 16 byt');
const hash = (password: Uint8Array | string): Buffer => scryptSync(password, SALT, 32, { N: 2, r: 1, p: 1 });

test.each([
  ['right', ['a=1']],
  ['wrong', []],
] as const)(
  'a password is checked for a client that has left; a %s one: %j arrives',
  async (password, wanted) => {
    const held: (() => void)[] = [];
    const scrypt = async (given: Uint8Array): Promise<Uint8Array> => {
      await new Promise<void>((resolve) => held.push(resolve));
      return hash(given);
    };
    const hashing = { scrypt, pbkdf2: async () => hash('') };
    const [server, watcher] = await watched({}, new Broker(), { hashing });
    const credential = {
      password: { cost: DEFAULT_SCRYPT_COST, salt: SALT, hash: hash('right') },
      scram: null,
    };
    server.proposals.propose({ type: 'access', change: { type: 'setUser', name: 'ann', credential } }, null);
    server.proposals.commit();
    const client = server.client();
    client.send(
      connectPacket('sensor', { login: ['ann', password] }),
      publishPacket('a', '1'),
      disconnectPacket(),
    );
    client.dropConnection();
    for (let round = 0; round < 5; round += 1) {
      await settled(server);
      for (const resolve of held.splice(0)) resolve();
    }
    expect(watcher.packets()).toEqual(wanted);
    expect(server.connections.stats().connections).toBe(1);
  },
);

test('a sensor that is back too soon waits for its former self', async () => {
  const [server, watcher] = await watched();
  for (const text of ['1', '2', '3']) {
    const client = server.client();
    client.send(
      connectPacket('sensor', { isDurable: text !== '2' }),
      publishPacket('a', text),
      disconnectPacket(),
    );
    client.dropConnection();
    await turn();
  }
  await settled(server);
  expect(watcher.packets()).toEqual(['a=1', 'a=2', 'a=3']);
  expect(server.connections.stats().connections).toBe(1);
});

test('a client that has left gets no message that others could have', async () => {
  const [server] = await watched();
  const member = server.connected('member', { isDurable: true });
  member.send(subscribePacket(1, '$share/g/t', 0));
  server.proposals.commit();
  const client = server.client();
  client.send(connectPacket('leaver'), subscribePacket(1, '$share/g/t', 0));
  for (let n = 0; n < 20; n += 1) client.send(publishPacket('t', `${n}`, n + 1));
  client.dropConnection();
  await settled(server);
  expect(member.packets().filter((text) => text.startsWith('t='))).toHaveLength(20);
});
