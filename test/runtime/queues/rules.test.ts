/**
 * What rules mean for a queue that collects topics. Source: docs/clients/access.md, "Queues and forwards".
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

test("a reader needs only the permission for the queue, and gets topics that are denied to it; a denied publisher's message reaches no queue", async () => {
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
  ])
    proposals.propose({ type: 'access', change: { type: 'addRule', rule: one } }, null);
  proposals.commit();
  await server.connections.open();
  const [pump, worker, viewer] = [
    server.connected('pump'),
    server.connected('worker'),
    server.connected('viewer'),
  ];
  viewer.send(subscribePacket(1, '$queue/alarms'));
  worker.send(subscribePacket(1, '$queue/alarms'), subscribePacket(2, 'plant/secret/alarm'));
  proposals.commit();
  await new Promise((resolve) => setImmediate(resolve));
  expect([viewer.packets(), worker.packets().sort()]).toEqual([['9003000180'], ['9003000101', '9003000280']]);

  pump.send(
    publishPacket('plant/other/alarm', 'denied', 1),
    publishPacket('plant/secret/alarm', 'hidden', 2),
  );
  proposals.commit();
  await new Promise((resolve) => setImmediate(resolve));
  expect(worker.packets()).toEqual(['plant/secret/alarm=hidden q1 #1']);
});
