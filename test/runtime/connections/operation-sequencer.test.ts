/**
 * Operations of one client take effect in order, even if many arrive at the same time. Source: MQTT-3.3.1-8
 * of 3.1.1; MQTT 5.0 §3.3.1.3.
 */
import { expect, test } from 'vitest';
import * as v5 from '../v5.ts';
import {
  publishPacket,
  ConnectionHarness,
  subscribePacket,
  unsubscribePacket,
} from '../../support/memory/connection-harness.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const KINDS = [
  ['ends with its connection', false],
  ['lasts', true],
] as const;

/** Sends everything at once, commits it, and returns the received messages. */
async function heard(isDurable: boolean, ...packets: readonly Buffer[]): Promise<string[]> {
  const server = new ConnectionHarness();
  await server.connections.open();
  const client = server.connected('c', { isDurable });
  client.send(Buffer.concat(packets));
  for (let round = 0; round < 3; round += 1) {
    server.proposals.commit();
    await turn();
  }
  return client.packets().filter((text) => text.includes('='));
}

test.each(KINDS)(
  'a session that %s: what was retained before a subscription comes once, as retained [MQTT-3.3.1-8]',
  async (_, isDurable) => {
    const packets = [publishPacket('a', '1', 1, true), subscribePacket(2, 'a')];
    expect(await heard(isDurable, ...packets)).toEqual(['a=1 q1 #1 r']);
  },
);

test.each(KINDS)(
  'a session that %s: what is published before a subscription does not come',
  async (_, isDurable) => {
    const packets = [publishPacket('a', '1', 1), subscribePacket(2, 'a'), publishPacket('a', '2', 3)];
    expect(await heard(isDurable, ...packets)).toEqual(['a=2 q1 #1']);
  },
);

test.each(KINDS)(
  'a session that %s: what is published before it unsubscribes still comes',
  async (_, isDurable) => {
    const packets = [
      subscribePacket(1, 'a'),
      publishPacket('a', '1', 2),
      unsubscribePacket(3, 'a'),
      publishPacket('a', '2', 4),
    ];
    expect(await heard(isDurable, ...packets)).toEqual(['a=1 q1 #1']);
  },
);

test.each(KINDS)(
  'a session that %s: a message with QoS 0 comes behind the subscription to it',
  async (_, isDurable) => {
    expect(await heard(isDurable, subscribePacket(1, 'a'), publishPacket('a', '1'))).toEqual(['a=1']);
  },
);

test('with retain handling 2 nothing comes that was retained before the subscription [MQTT5-3.3.1-11]', async () => {
  const server = new ConnectionHarness();
  await server.connections.open();
  const client = v5.connected(server, 'c');
  const kept = v5.publish('a', '1', { messageId: 1, retain: true });
  client.send(Buffer.concat([kept, v5.subscribe(2, 'a', { rh: 2 })]));
  for (let round = 0; round < 3; round += 1) {
    server.proposals.commit();
    await turn();
  }
  expect(v5.receivedBy(client)).toEqual(['puback #1 0x10', 'suback #2 0x01']);
});
