/** MQTT's messages pass the same admission as all others. Source: docs/reference/limits.md. */
import { expect, test } from 'vitest';
import * as v5 from '../v5.ts';
import { DestinationServer } from './destination-harness.ts';

test('a message with QoS 0 that may not be retained reaches its queue, and is not retained', async () => {
  const server = await DestinationServer.start({ mqtt: { retainedMessagesMax: 0 } });
  server.destinations.ensureQueue('q', 'sensors/#');
  server.commit();
  v5.connected(server.serving, 'c').send(v5.publish('sensors/1', 'm', { retain: true }));
  server.commit();
  expect([server.textsIn('q'), server.broker.stats().retainedMessages]).toEqual([['m'], 0]);
});
