/** Two operators who change the same note at the same time. */
import { expect, test } from 'vitest';
import type { ReplicatedMetadata } from '../../src/runtime/metadata/index.ts';
import { MetadataUpdates } from '../../src/server/metadata-updates.ts';
import { SimClock } from '../../src/verify/simulator/time/sim-clock.ts';
import { STAYS_ACTIVE } from './api/endpoint-harness.ts';

test('of two changes at once neither undoes the other, and one that is never committed is told as that', async () => {
  const clock = new SimClock();
  let text = '';
  let isCommitting = true;
  const write: ReplicatedMetadata['write'] = (_name, next, _forMs, done) =>
    void clock.after(10, () => {
      if (!isCommitting) return;
      text = next;
      done();
    });
  const changes = new MetadataUpdates({ write }, { replication: STAYS_ACTIVE, clock });
  const add = (word: string) => changes.serialised('x', () => changes.write('x', `${text}${word}`));
  const both = Promise.all([add('a'), add('b')]);
  await clock.run(100);
  expect(await both).toEqual([null, null]);
  expect(text).toBe('ab');
  isCommitting = false;
  const late = add('c');
  await clock.run(60_000);
  expect(await late).toMatchObject({ kind: 'failed', code: 'LS_ACCESS_UNCONFIRMED' });
});
