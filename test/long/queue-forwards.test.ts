/**
 * A queue of one real pair is forwarded to another, through faults, beside the last release, and after a restore.
 *
 * @module-tag long
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { otherServer, type ServerName } from '../../src/base/index.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import {
  BranchAndOffice,
  FAULTS,
  ONCE_IN_ORDER,
  waitForLength,
  withAnswersLost,
} from '../system/forwarding/branch-and-office.ts';
import { kill, SERVERS } from '../system/forwarding/operations.ts';

const released = await releasedProgram(LAST_RELEASE);
const AT_LEAST_ONCE = { reordered: 0, changed: [] };

test('100,000 orders arrive once, in order and unchanged, while both pairs fail over and the line is cut', async () => {
  const sites = await BranchAndOffice.start();
  const { bothKilled, branchKilled, officeKilled } = FAULTS;
  const faults = [...Object.values(FAULTS), ...[bothKilled, branchKilled, officeKilled].map(withAnswersLost)];
  for (const fault of faults) await sites.sendDuring(100_000 / faults.length, fault);
  await sites.expectOrders(ONCE_IN_ORDER);
});

test.runIf(released)('a pair of the last release gets every order once', async () => {
  const sites = await BranchAndOffice.start({ office: { primary: released, secondary: released } });
  for (const fault of [withAnswersLost(FAULTS.bothKilled), FAULTS.officeKilled])
    await sites.sendDuring(3_000, fault);
  await sites.expectOrders(ONCE_IN_ORDER);
});

test.runIf(released)(
  'a pair in which the last release and this one take turns gets every order once',
  async () => {
    const sites = await BranchAndOffice.start({ office: { secondary: released } });
    for (let left = 3; left > 0; left -= 1)
      await sites.sendDuring(3_000, withAnswersLost(FAULTS.officeKilled));
    await sites.expectOrders(ONCE_IN_ORDER);
  },
);

/** Starts a server whose store is out of date, and then the other one. */
async function forceActive(pair: PairUnderTest, name: ServerName): Promise<void> {
  await pair.start(name).line(/does not serve/);
  const forced = await pair.run(
    'force-active',
    name,
    ['--why', 'a test', '--end-quarantine'],
    `${otherServer(name)} is off\n`,
  );
  expect(forced, pair.transcript()).toMatchObject({ code: 0 });
  pair.start(otherServer(name));
  await pair.waitUntilProtected();
}

/** Each keeps the pair's present state, and returns the function that takes the pair back to it. */
const WAYS_BACK = {
  'a restore': async (pair: PairUnderTest) => {
    const { active } = await pair.waitUntilProtected();
    const file = join(pair.home, 'pair.backup');
    expect(await pair.run('backup --on', active, ['--output', file])).toMatchObject({ code: 0 });
    return async () => {
      await Promise.all(SERVERS.map((name) => kill(pair, name)));
      expect(await pair.run('restore', active, [file, '--replace'])).toMatchObject({ code: 0 });
      await forceActive(pair, active);
    };
  },
  'force-active': async (pair: PairUnderTest) => {
    const { active, passive } = await pair.waitUntilProtected();
    await kill(pair, passive);
    await pair.waitForState(active, 'STANDALONE');
    return async () => {
      await kill(pair, active);
      await forceActive(pair, passive);
    };
  },
};

for (const [way, keep] of Object.entries(WAYS_BACK))
  test(`after ${way} at the branch, the office's position passes over no new order`, async () => {
    const sites = await BranchAndOffice.start();
    await sites.sendDuring(3_000, async () => sites.cut('answers'));
    const goBack = await keep(sites.branch.pair);
    sites.heal();
    await sites.send(2_000);
    await waitForLength(sites.office, (length) => length === sites.sent);
    sites.cut('everything');
    await goBack();
    // These get the numbers that the forgotten orders had in the queue.
    await sites.send(3_000);
    sites.heal();
    await sites.expectOrders(AT_LEAST_ONCE);
  });

test('a restored office gets the orders again that it had not confirmed', async () => {
  const sites = await BranchAndOffice.start();
  await sites.send(1_000);
  await waitForLength(sites.branch, (length) => length === 0);
  const goBack = await WAYS_BACK['a restore'](sites.office.pair);
  sites.cut('answers');
  await sites.send(1_000);
  await waitForLength(sites.office, (length) => length > 1_000);
  await goBack();
  sites.heal();
  await sites.expectOrders(ONCE_IN_ORDER);
});
