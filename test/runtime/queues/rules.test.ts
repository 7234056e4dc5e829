/**
 * What rules mean for a queue that collects topics. Source: docs/clients/access.md, "Rules for queues".
 */
import { expect, test } from 'vitest';
import type { Rule } from '../../../src/core/access/index.ts';
import { queuesFrom } from '../../../src/runtime/queues/index.ts';
import {
  publishPacket,
  ConnectionHarness,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';

const rule = (effect: Rule['effect'], action: Rule['action'], filter: string, clientId: string): Rule => ({
  ...{ effect, action, filter, clientId },
  who: '*',
});

test("a reader needs the permission for the queue, and no rule may deny it a topic of the queue; a denied publisher's message reaches no queue", async () => {
  const server = new ConnectionHarness();
  const { proposals } = server;
  const terms = { messagesMax: 9, sizeMax: 1e6, whenFull: 'refuse', failuresMax: 3 } as const;
  for (const queue of queuesFrom({ alarms: { from: ['plant/+/alarm'], ...terms } }))
    proposals.propose({ type: 'declareQueue', ...queue }, null);
  for (const one of [
    rule('allow', 'publish', 'plant/#', 'pump'),
    rule('deny', 'publish', 'plant/other/#', 'pump'),
    rule('allow', 'subscribe', '$queue/alarms', 'worker'),
    rule('deny', 'subscribe', 'plant/secret/#', 'worker'),
    rule('allow', 'subscribe', '#', 'viewer'),
    rule('allow', 'subscribe', '$queue/alarms', 'chief'),
  ])
    proposals.propose({ type: 'access', change: { type: 'addRule', rule: one } }, null);
  proposals.commit();
  await server.connections.open();
  const [chief, pump, worker, viewer] = [
    server.connected('chief'),
    server.connected('pump'),
    server.connected('worker'),
    server.connected('viewer'),
  ];
  for (const client of [chief, viewer]) client.send(subscribePacket(1, '$queue/alarms'));
  worker.send(subscribePacket(1, '$queue/alarms'), subscribePacket(2, 'plant/secret/alarm'));
  proposals.commit();
  await new Promise((resolve) => setImmediate(resolve));
  expect([viewer.packets(), worker.packets().sort()]).toEqual([['9003000180'], ['9003000180', '9003000280']]);
  expect(chief.packets()).toEqual(['9003000101']);

  pump.send(
    publishPacket('plant/secret/alarm', 'hidden', 1),
    publishPacket('plant/other/alarm', 'denied', 2),
  );
  proposals.commit();
  await new Promise((resolve) => setImmediate(resolve));
  expect([chief.packets(), worker.packets()]).toEqual([['plant/secret/alarm=hidden q1 #1'], []]);
});
