/** What the stores of format 5 have besides: a paused queue with a message that waits for redelivery, a rule for a family, and a group of users. */
import type { ServerName } from '../../../src/base/index.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { ADOPTED, clientOf, failOnce } from './contents.ts';

export const PAUSED = {
  name: 'parcels',
  address: '$queue/parcels',
  settings: { redeliveryDelay: 3_600_000, redeliveryImmediate: 0, keepOrder: true, failuresMax: 20 },
  /** The first one has failed once. */
  gets: ['parcel 1', 'parcel 2'],
} as const;
export const FAMILY_RULE = 'deny plant both queues#HR.*';
export const USER_GROUP = { name: 'trainees', member: ADOPTED.username, filter: 'payroll/#' } as const;

export async function fillBackoff(pair: PairUnderTest, active: ServerName): Promise<void> {
  const { name, address, settings, gets } = PAUSED;
  const api = pair.client(active);
  await api.post('/declared-queues', { type: 'create', name, settings });
  const publisher = await clientOf(pair, active, 'publisher');
  for (const payload of gets) await publisher.publishAsync(address, payload, { qos: 1 });
  await publisher.endAsync();
  await failOnce(pair, active, address);
  await pair.until(
    'the message waits',
    async () => (await api.get('/declared-queues', { name, only: 'yes' })).queues[0]?.delayed || null,
  );
  for (const one of [name, 'prints']) await api.post('/declared-queues', { type: 'pause', name: one });
  await pair.run('rule add', active, FAMILY_RULE.split(' '));
  await api.post('/access', { type: 'joinGroup', name: USER_GROUP.member, group: USER_GROUP.name });
  await pair.run('rule add', active, ['deny', '--group', USER_GROUP.name, 'both', USER_GROUP.filter]);
}
