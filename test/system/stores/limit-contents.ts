/** What the stores of format 8 have besides: a will above the limit of its queue, and a queue that keeps prepared messages. */
import { deepEqual } from 'node:assert/strict';
import type { ServerName } from '../../../src/base/index.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { clientOf } from './contents.ts';

async function lengthOf(pair: PairUnderTest, active: ServerName, name: string): Promise<number> {
  const { queues } = await pair.client(active).get('/declared-queues', { name, only: 'yes' });
  return queues[0].messages;
}

export async function fillLimits(pair: PairUnderTest, active: ServerName): Promise<void> {
  for (const [name, whenFull] of [
    ['wills', 'refuse'],
    ['latest', 'dropOldest'],
  ])
    await pair
      .client(active)
      .post('/declared-queues', { type: 'create', name, settings: { messagesMax: 1, whenFull } });
  const will = { topic: '$queue/wills', payload: Buffer.from('gone'), qos: 1, retain: false } as const;
  const sensor = await clientOf(pair, active, 'last-sensor', { will, clean: true, reconnectPeriod: 0 });
  await sensor.publishAsync(will.topic, 'here', { qos: 1 });
  sensor.stream.destroy();
  await pair.until('the will', async () => (await lengthOf(pair, active, 'wills')) === 2 || null);
}

export async function expectLimits(pair: PairUnderTest, active: ServerName): Promise<void> {
  deepEqual([await lengthOf(pair, active, 'wills'), await lengthOf(pair, active, 'latest')], [2, 0]);
}
