/** How long people stay signed in to the web console. Source: docs/operate/web-console.md. */
import { expect, test } from 'vitest';
import { newToken, tokenHash } from '../../../src/admin/index.ts';
import { LOGIN_LINK_MS, WEB_SESSION_MS, WebSessions } from '../../../src/server/web/web-sessions.ts';
import { accountsWith, recordOf } from '../operators/accounts-fixture.ts';

async function passesFor(...names: readonly string[]) {
  const { accounts, time, notes: metadata } = await accountsWith(...names);
  const ended = new Set<string>();
  const passes = new WebSessions({
    secret: 'a-secret',
    metadata,
    operators: accounts,
    endedSessions: { has: (mark) => ended.has(mark), end: async (mark) => void ended.add(mark) },
    time: () => time.pair,
  });
  passes.ensureSigningKey(true);
  return { desk: accounts, time, passes };
}

const ANN = { name: 'ann', role: 'run' } as const;

test('a link that an operator has made ends with the operator, and so does everything that it has opened', async () => {
  const { desk, passes } = await passesFor('ann');
  const [used, unused] = [passes.createLoginLink(ANN), passes.createLoginLink(ANN)];
  const who = passes.redeemLoginLink(used);
  expect(who).toEqual(ANN);
  const pass = passes.issue(ANN)?.pass ?? '';
  expect(passes.verify(pass)).toEqual(ANN);
  await desk.change({ type: 'remove', name: 'ann' });
  expect([passes.verify(pass), passes.redeemLoginLink(unused)]).toEqual([null, null]);
  // The next operator of that name is somebody else.
  await desk.change({ type: 'person', ...ANN, password: await recordOf('another') });
  expect(passes.verify(pass)).toBe(null);
});

test('the same holds for an operator with a token, whose time may also be over first', async () => {
  const { desk, time, passes } = await passesFor();
  const until = time.pair + WEB_SESSION_MS / 2;
  await desk.change({ type: 'machine', ...ANN, tokenHash: tokenHash(newToken()), until });
  expect(passes.redeemLoginLink(passes.createLoginLink(ANN))).toEqual(ANN);
  const pass = passes.issue(ANN)?.pass ?? '';
  expect(passes.verify(pass)).toEqual(ANN);
  time.pair = until;
  expect(passes.verify(pass)).toBe(null);
});

test('a link of somebody who can read the profile needs no operator, even if one has the same name', async () => {
  const { desk, time, passes } = await passesFor('ann');
  const owner = { name: 'ann', role: 'decide', hasSecret: true } as const;
  expect(passes.redeemLoginLink(passes.createLoginLink(owner))).toEqual(owner);
  const pass = passes.issue(owner)?.pass ?? '';
  await desk.change({ type: 'remove', name: 'ann' });
  expect(passes.verify(pass)).toEqual({ name: 'ann', role: 'decide' });
  time.pair += WEB_SESSION_MS + 1;
  expect(passes.verify(pass)).toBe(null);
  const link = passes.createLoginLink(owner);
  time.pair += LOGIN_LINK_MS + 1;
  expect(passes.redeemLoginLink(link)).toBe(null);
});

test('signing out ends one session, and a link to the other address gives the same one once', async () => {
  const { time, passes } = await passesFor('ann');
  const first = passes.issue(ANN)?.pass ?? '';
  time.pair += 1;
  const second = passes.issue(ANN)?.pass ?? '';
  const [link, late] = [passes.createMoveLink(first), passes.createMoveLink(first)];
  expect([passes.redeemMoveLink(link), passes.redeemMoveLink(link)]).toEqual([first, null]);
  await passes.end(first);
  expect([passes.verify(first), passes.verify(second)]).toEqual([null, ANN]);
  time.pair += LOGIN_LINK_MS;
  expect(passes.redeemMoveLink(late)).toBe(null);
});
