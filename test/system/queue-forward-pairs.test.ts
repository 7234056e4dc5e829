/**
 * A queue of one real pair is forwarded to another. The long form is in test/long/queue-forwards.test.ts.
 *
 * @module-tag integration
 */
import { test } from 'vitest';
import { BranchAndOffice, ONCE_IN_ORDER, withAnswersLost } from './forwarding/branch-and-office.ts';
import { kill } from './forwarding/operations.ts';

test('orders reach another pair once, in order and unchanged, while answers are lost and both pairs fail over', async () => {
  const sites = await BranchAndOffice.start();
  const killBoth = () =>
    Promise.all(
      [sites.branch, sites.office].map(async ({ pair }) =>
        kill(pair, (await pair.waitUntilProtected()).active),
      ),
    );
  await sites.sendDuring(2_000, withAnswersLost(killBoth));
  await sites.expectOrders(ONCE_IN_ORDER);
});
