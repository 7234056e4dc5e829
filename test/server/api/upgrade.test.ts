/** An unfinished upgrade: its problem, and the command for its last step. Source: docs/operate/upgrade.md. */
import { expect, test } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { openProblems } from '../../../src/core/verdict/index.ts';
import { upgradeReportOf } from '../../../src/server/api/upgrade.ts';
import { CURRENT_RELEASE, PREVIOUS_RELEASE } from '../../../src/verify/simulator/pair/sim-release.ts';
import { TestPair } from '../../support/memory/test-pair.ts';
import { EndpointHarness } from './endpoint-harness.ts';

const contextOf = (pair: TestPair, server: ServerName) => {
  const { replication, pair: driver } = pair.machines[server].server;
  return { replication, pair: driver, profile: { server } };
};

/** The problems as the servers of this release show them. */
function problemsOf(pair: TestPair, names: readonly ServerName[]) {
  const statuses = names.map((name) => {
    const context = contextOf(pair, name);
    return [name, { ...context.pair.status(), upgrade: upgradeReportOf(context) ?? undefined }];
  });
  const verdict = { word: 'PROTECTED', why: '', todo: '' } as const;
  return openProblems({ primary: null, secondary: null, verdict, ...Object.fromEntries(statuses) }, 0);
}

async function upgrade(pair: TestPair, raiseFormat: boolean) {
  const { replication, pair: driver } = contextOf(pair, 'primary');
  const answer = new EndpointHarness({ replication, pair: driver }).request('POST /store-upgrade', {
    raiseFormat,
  });
  await pair.run(1_000);
  return answer;
}

const info = (text: RegExp) => ({
  problems: [],
  info: [expect.objectContaining({ causes: ['upgradeUnfinished'], text: expect.stringMatching(text) })],
});

test('a mixed pair has one problem that fails no check, and refuses the step', async () => {
  const pair = await TestPair.startProtected({
    releases: { primary: CURRENT_RELEASE, secondary: PREVIOUS_RELEASE },
  });
  expect(problemsOf(pair, ['primary'])).toMatchObject(
    info(/secondary still runs.*Missing meanwhile: the new defaults/),
  );
  expect(await upgrade(pair, true)).toMatchObject({
    code: 'LS_STORE_UPGRADE',
    why: expect.stringContaining('Upgrade the secondary'),
  });
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  expect(problemsOf(pair, ['primary'])).toMatchObject(info(/not in sync/));
  expect(await upgrade(pair, true)).toMatchObject({ code: 'LS_STORE_UPGRADE' });
});

test.each(SERVERS)(
  'both servers name the %s that holds the step, which only an explicit command takes',
  async (holder) => {
    const pair = new TestPair();
    pair.machines[holder].holdUpgrade(true);
    for (const name of SERVERS) pair.machines[name].start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    await pair.run(1_000);
    for (const names of [SERVERS, ['secondary'] as const])
      expect(problemsOf(pair, names)).toMatchObject(
        info(new RegExp(`${holder} has store.keepCompatibleWith`)),
      );
    expect(await upgrade(pair, false)).toMatchObject({ code: 'LS_STORE_UPGRADE' });
    expect(await upgrade(pair, true)).toEqual({ kind: 'done', wasCurrent: false });
    expect(await upgrade(pair, false)).toEqual({ kind: 'done', wasCurrent: true });
    expect(problemsOf(pair, SERVERS).info).toBeUndefined();
  },
);

test('a new server that waits for its first peer reports no upgrade', async () => {
  const pair = new TestPair();
  pair.primary.start();
  await pair.waitForStates('WAITING/-');
  expect(upgradeReportOf(contextOf(pair, 'primary'))).toBe(null);
});
