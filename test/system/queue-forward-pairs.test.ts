/**
 * A queue of one real pair is forwarded to another. The long form is in test/long/queue-forwards.test.ts.
 *
 * @module-tag integration
 */
import { test } from 'vitest';
import { BranchAndOffice, FAULTS, ONCE_IN_ORDER, withAnswersLost } from './forwarding/branch-and-office.ts';

test('orders reach another pair once, in order and unchanged, while answers are lost and both pairs fail over', async () => {
  const sites = await BranchAndOffice.start();
  await sites.sendDuring(3_000, withAnswersLost(FAULTS.bothKilled));
  await sites.expectOrders(ONCE_IN_ORDER);
});
