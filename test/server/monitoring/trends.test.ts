/** The numbers behind the charts. Source: src/server/monitoring/trends.ts. */
import { expect, test } from 'vitest';
import { Trends } from '../../../src/server/monitoring/trends.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

test('each ten seconds have a rate; times without clients are missing, and ten minutes are kept', async () => {
  const clock = new SimClock();
  const counts = { messagesIn: 500, messagesOut: 0, queuedMessages: 3, clients: 2 };
  let isActive = true;
  const trends = new Trends({ clock, counts: () => (isActive ? { ...counts } : null) });
  await clock.run(10_000);
  // Anything counted before the first sample could have happened at any time.
  expect(trends.recent).toEqual([]);
  counts.messagesIn += 125;
  counts.messagesOut += 30;
  await clock.run(10_000);
  expect(trends.recent).toEqual([{ at: clock.wall(), received: 12.5, delivered: 3, queued: 3, clients: 2 }]);

  isActive = false;
  await clock.run(30_000);
  expect(trends.recent).toHaveLength(1);
  isActive = true;
  await clock.run(20_000);
  expect(trends.recent.map(({ received }) => received)).toEqual([12.5, 0]);
  await clock.run(3_600_000);
  expect(trends.recent).toHaveLength(60);
  isActive = false;
  await clock.run(600_000);
  expect(trends.recent).toEqual([]);
  trends.close();
});
