/**
 * Devices with MQTT 3.1, and Mosquitto bridges with their default settings. Source: MQTT 3.1 §3;
 * mosquitto.conf(5), try_private.
 */
import { expect, test } from 'vitest';
import {
  disconnectPacket,
  MemoryClient,
  publishPacket,
  ConnectionHarness,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';

const text = (words: string): string => {
  const bytes = Buffer.from(words);
  return bytes.length.toString(16).padStart(4, '0') + bytes.toString('hex');
};
const packet = (head: string, body: string): string =>
  head + (body.length / 2).toString(16).padStart(2, '0') + body;

/** `flags`, and everything after the keep-alive, as written by the client. */
const v31 = (flags: string, ...fields: readonly string[]): string =>
  packet('10', `${text('MQIsdp')}03${flags}0000${fields.map(text).join('')}`);
const bridge = (level: string, flags: string, ...fields: readonly string[]): string =>
  packet('10', `${text('MQTT')}${level}${flags}0000${fields.map(text).join('')}`);

/** Sends packets, commits everything, and returns the answers. */
type Say = (client: MemoryClient, ...packets: readonly (string | Buffer)[]) => string[];

async function serving(): Promise<{ server: ConnectionHarness; say: Say }> {
  const server = new ConnectionHarness();
  await server.connections.open();
  const say: Say = (client, ...packets) => {
    client.send(...packets);
    server.proposals.commit();
    return client.packets();
  };
  return { server, say };
}

test('a client of MQTT 3.1 publishes and subscribes; its CONNACK never tells of a session', async () => {
  const { server, say } = await serving();
  const first = server.client();
  expect(say(first, v31('00', 'plc'))).toEqual(['20020000']);
  expect(say(first, subscribePacket(1, 'a'))).toEqual(['9003000101']);
  expect(say(first, publishPacket('a', 'b', 7))).toEqual(['40020007', 'a=b q1 #1']);
  say(first, disconnectPacket());
  expect(say(server.client(), v31('00', 'plc'))).toEqual(['20020000', 'a=b q1 #1 d']);
});

test('a client of MQTT 3.1 may mark what it repeats, and announce a user name that it does not send', async () => {
  const { server, say } = await serving();
  const client = server.client();
  // The flags for user name and password without either; a will QoS without a will.
  expect(say(client, v31('ca', 'plc'))).toEqual(['20020000']);
  expect(say(client, packet('8a', `0001${text('a')}00`))).toEqual(['9003000100']);
  expect(say(client, packet('6a', '0005'))).toEqual(['70020005']);
  expect(say(client, packet('aa', `0002${text('a')}`))).toEqual(['b0020002']);
});

test('in MQTT 3.1 a client without an identifier is refused, and a filter that is not granted has no word of its own', async () => {
  const { server, say } = await serving();
  expect(say(server.client(), v31('02', ''))).toEqual(['20020002']);
  const client = server.client();
  say(client, v31('02', 'plc'));
  expect(say(client, subscribePacket(1, 'x'.repeat(5_000)))).toEqual(['9003000100']);
});

test.each([
  ['MQTT 3.1.1', '84'],
  ['MQTT 3.1.1, after a refusal', '04'],
])(
  'a bridge of Mosquitto comes in with its will on $SYS, and says there that it is connected: %s',
  async (_, level) => {
    const { server, say } = await serving();
    const topic = '$SYS/broker/connection/plant.br/state';
    expect(say(server.client(), bridge(level, '2c', 'plant.br', topic, '0'))).toEqual(['20020000']);
  },
);

test('a bridge does not get its own messages back, and sees which ones are retained', async () => {
  const { server, say } = await serving();
  const client = server.client();
  say(client, bridge('84', '00', 'plant.br'));
  say(client, subscribePacket(1, '#'));
  expect(say(client, publishPacket('a', 'from the other broker', 2))).toEqual(['40020002']);
  say(server.connected('pump'), publishPacket('b', 'on', 1, true));
  expect(client.packets()).toEqual(['b=on q1 #1 r']);
});
