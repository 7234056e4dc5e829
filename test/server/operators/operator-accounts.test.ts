/**
 * The operators of a server: which passwords are accepted, and that nobody can lock out others. Source:
 * docs/clients/access.md.
 */
import { once } from 'node:events';
import type { ClientRequest } from 'node:http';
import { request } from 'node:https';
import { expect, onTestFinished, test } from 'vitest';
import { newToken, openAdmin, tokenHash } from '../../../src/admin/index.ts';
import { LoginRateLimiter } from '../../../src/server/operators/login-rate-limiter.ts';
import { OperatorAccounts } from '../../../src/server/operators/operator-accounts.ts';
import { adminOptions, authority } from '../../support/admin-options.ts';
import { OPERATORS_NOTE } from '../../../src/runtime/metadata/index.ts';
import { accountsWith, hashed, HOME, recordOf } from './accounts-fixture.ts';

const MINUTE_MS = 60_000;
const ELSEWHERE = '10.0.0.66';

test('who asks many things at once with the right password is let in each time', async () => {
  const { come } = await accountsWith('ann');
  expect(new Set(await Promise.all(Array.from({ length: 12 }, () => come("ann's"))))).toEqual(
    new Set(['ann']),
  );
});

test('after five different wrong passwords one may be tried each minute, and the right one is no exception', async () => {
  const { time, come } = await accountsWith('ann');
  for (const wrong of ['1', '2', '3', '4', '5']) expect(await come(wrong)).toBe(null);
  expect([await come('6'), await come("ann's")]).toEqual(['wait', 'wait']);
  time.now += MINUTE_MS;
  expect([await come('6'), await come("ann's")]).toEqual([null, 'wait']);
  time.now += MINUTE_MS;
  expect([await come("ann's"), await come('7')]).toEqual(['ann', null]);
});

test('somebody who guesses the password of an operator is reported once', async () => {
  const { time, come, lines } = await accountsWith('ann');
  for (const wrong of ['1', '2', '3', '4', '5', '5']) await come(wrong, ELSEWHERE);
  time.now += MINUTE_MS;
  await come('6', ELSEWHERE);
  expect(lines).toEqual([expect.stringMatching(/wrong passwords for the operator ann, .* 10\.0\.0\.66/)]);
});

test('a script that goes on with an old password keeps its operator from nothing', async () => {
  const { come } = await accountsWith('ann');
  for (let times = 0; times < 20; times += 1) expect(await come('the old one')).toBe(null);
  expect(await come("ann's")).toBe('ann');
});

test('wrong passwords from elsewhere do not keep an operator out of where he has been let in', async () => {
  const { come } = await accountsWith('ann');
  expect(await come("ann's")).toBe('ann');
  for (const wrong of ['1', '2', '3', '4', '5']) expect(await come(wrong, ELSEWHERE)).toBe(null);
  expect(await come("ann's", ELSEWHERE)).toBe('wait');
  expect(await come("ann's")).toBe('ann');
});

test('a password that was wrong is right once the operator has it', async () => {
  const { accounts, come } = await accountsWith();
  expect(await come("ann's")).toBe(null);
  await accounts.change({
    type: 'person',
    name: 'ann',
    role: 'look',
    password: await recordOf("ann's"),
  });
  expect(await come("ann's")).toBe('ann');
  await accounts.change({ type: 'remove', name: 'ann' });
  expect(await come("ann's")).toBe(null);
});

test('a password that is replaced while the server checks it lets nobody in', async () => {
  const { accounts, come, hashing } = await accountsWith('ann');
  hashing.scrypt = async (password, salt) => {
    const next = await recordOf('another');
    await accounts.change({ type: 'person', name: 'ann', role: 'run', password: next });
    return hashed(password, salt);
  };
  expect(await come("ann's")).toBe(null);
});

test('a token ends by the time of the pair, whatever the date of this server says', async () => {
  const { accounts, time } = await accountsWith();
  const [token, until] = [newToken(), time.pair + MINUTE_MS];
  await accounts.change({
    type: 'machine',
    name: 'grafana',
    role: 'look',
    tokenHash: tokenHash(token),
    until,
  });
  time.now = 10 * until;
  expect(accounts.byToken(token)).toEqual({ name: 'grafana', role: 'look' });
  expect(accounts.byToken(newToken())).toBe(null);
  time.pair = until;
  expect(accounts.byToken(token)).toBe(null);
});

test('nobody is removed who was never there, whatever the name means to JavaScript', async () => {
  const { accounts } = await accountsWith('ann');
  for (const name of ['constructor', 'toString', 'eve'])
    expect(await accounts.change({ type: 'remove', name })).toMatchObject({ code: 'LS_OPERATOR_UNKNOWN' });
  expect(accounts.all.map(({ name }) => name)).toEqual(['ann']);
});

test('however many names a stranger tries, the guesses at a known one stay counted', () => {
  const nothing = (): void => undefined;
  const guesses = new LoginRateLimiter<string>({
    now: () => 0,
    onLockout: nothing,
    trustedAddresses: {},
    save: nothing,
  });
  const tried = (name: string, password: string, record: string | null): string => {
    const guess = { name, password, address: ELSEWHERE, record };
    const begun = guesses.begin(guess);
    if (begun === 'try') guesses.recordFailure(guess);
    return begun;
  };
  for (const wrong of ['1', '2', '3', '4', '5']) expect(tried('ann', wrong, 'hers')).toBe('try');
  for (let n = 0; n < 1_100; n += 1) tried(`nobody-${n}`, 'x', null);
  expect(tried('ann', '6', 'hers')).toBe('wait');
});

test('a restart does not make an operator a stranger', async () => {
  const { come, restart } = await accountsWith('ann');
  expect(await come("ann's")).toBe('ann');
  restart();
  for (const wrong of ['1', '2', '3', '4', '5']) await come(wrong, ELSEWHERE);
  expect([await come("ann's", ELSEWHERE), await come("ann's")]).toEqual(['wait', 'ann']);
});

test('the next operator of a name has nothing of the former one: neither his places nor the guesses at him', async () => {
  const { accounts, come, kept } = await accountsWith('ann');
  await come("ann's");
  for (const wrong of ['1', '2', '3', '4', '5']) await come(wrong, ELSEWHERE);
  expect(kept.homes).toEqual({ ann: [HOME] });
  await accounts.change({ type: 'remove', name: 'ann' });
  expect(kept.homes).toEqual({});
  await accounts.change({ type: 'person', name: 'ann', role: 'look', password: await recordOf('another') });
  expect(await come('another', ELSEWHERE)).toBe('ann');
});

test('the password of a login whose connection has gone is not hashed any more', async () => {
  const { accounts, hashing } = await accountsWith();
  const begun: (() => void)[] = [];
  hashing.scrypt = (password, salt) =>
    new Promise((done) => begun.push(() => void hashed(password, salt).then(done)));
  const wanted: (() => boolean)[] = [];
  const operatorAuthenticator = {
    byToken: () => null,
    byPassword: (login: Parameters<OperatorAccounts['byPassword']>[0]) => {
      wanted.push(login.isWanted);
      return accounts.byPassword(login);
    },
  };
  const admin = await openAdmin(adminOptions({}, { operatorAuthenticator }));
  onTestFinished(() => admin.close());
  const login = async (name: string): Promise<ClientRequest> => {
    const logins = wanted.length;
    const asked = request({
      ...{ host: '127.0.0.1', port: admin.port, path: '/status', agent: false },
      ...{ auth: `${name}:guess`, ca: authority.certificate },
    });
    asked.on('error', () => undefined).end();
    await expect.poll(() => wanted.length).toBe(logins + 1);
    return asked;
  };

  // Two are hashed at a time.
  const [first, second, gone, last] = [
    await login('a'),
    await login('b'),
    await login('c'),
    await login('d'),
  ];
  gone.destroy();
  await expect.poll(() => wanted.map((isWanted) => isWanted())).toEqual([true, true, false, true]);
  const answers = Promise.all([first, second, last].map((asked) => once(asked, 'response')));
  for (let hashes = 0; hashes < 3; hashes += 1) {
    await expect.poll(() => begun.length).toBeGreaterThan(hashes);
    begun[hashes]?.();
  }
  await answers;
  expect(begun).toHaveLength(3);
});

test('a server that is still copying the accounts waits for them, and never calls a token wrong', async () => {
  const [notes, timers, time] = [new Map<string, string>(), [] as (() => void)[], { now: 0 }];
  const accounts = new OperatorAccounts({
    metadata: { read: (name) => notes.get(name) ?? null },
    mayLackState: () => true,
    time: () => 0,
    trustedAddresses: { trustedAddresses: {} },
    clock: { now: () => time.now, after: (_, act) => timers.push(act) },
  });
  const late = accounts.awaitAccounts(null);
  time.now = 10_000;
  timers.pop()();
  await expect(late).rejects.toMatchObject({ code: 'LS_ADMIN_EARLY' });
  const inTime = accounts.awaitAccounts(null);
  notes.set(OPERATORS_NOTE, '{}');
  timers.pop()();
  await inTime;
  expect(accounts.awaitAccounts(null)).toBeNull();
  // A new token may be in an entry that is not applied yet.
  expect(accounts.awaitAccounts(newToken())).not.toBeNull();
});
