/** Settings that make a profile less secure than its operator may think. */
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  loadProfile,
  SHIPPED_SECRET,
  storePermissionWarnings,
  securityWarnings,
  type Profile,
} from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

async function weaknesses(secret: string, host = '192.0.2.7', modes = [0o755, 0o600]): Promise<string[]> {
  const home = await scratchDirectory('weak');
  const directory = join(home, 'primary');
  await mkdir(directory);
  const file = join(directory, 'peer.yaml');
  await writeFile(
    file,
    `server: primary
pair: { name: a, secret: "${secret}" }
peer: { host: ${host} }
lock: { file: share/lock.lck }
gateway: { host: 192.0.2.1, port: 2049 }
store: { path: store }
`,
  );
  await chmod(home, 0o755);
  await chmod(directory, modes[0] ?? 0);
  await chmod(file, modes[1] ?? 0);
  const profile = await loadProfile({ file, server: 'primary', home, sets: [], purpose: 'look' });
  return (await securityWarnings(profile, file)).map(({ code }) => code);
}

const GOOD = 'Rk3vL0q9Zx7Tb2Wm5Yc8Nd1H';

test('a secret that can be guessed is told of, where others can reach the pair', async () => {
  for (const weak of ['secret', 'nineteen-characters', 'aaaaaaaaaaaaaaaaaaaaaaaa'])
    expect([weak, await weaknesses(weak)]).toEqual([weak, ['LS_PROFILE_WEAK_SECRET']]);
  expect(await weaknesses(GOOD)).toEqual([]);
  expect(await weaknesses('secret', '127.0.0.1')).toEqual([]);
});

test('a profile that every user of the machine can read is told of; a group may read it', async () => {
  expect(await weaknesses(GOOD, '127.0.0.1', [0o755, 0o644])).toEqual(['LS_PROFILE_READABLE']);
  expect(await weaknesses(GOOD, '127.0.0.1', [0o755, 0o640])).toEqual([]);
  expect(await weaknesses(GOOD, '127.0.0.1', [0o750, 0o644])).toEqual([]);
  // This secret is public.
  expect(await weaknesses(SHIPPED_SECRET, '127.0.0.1', [0o755, 0o644])).toEqual([]);
});

test('a secret that is not in the profile itself does not make its file a private one', async () => {
  const home = await scratchDirectory('weak');
  await chmod(home, 0o755);
  const file = join(home, 'peer.yaml');
  const keys =
    'peer: { host: 127.0.0.1 }\nlock: { file: l }\ngateway: { host: 127.0.0.1, port: 1 }\nstore: { path: s }\n';
  await writeFile(file, `server: primary\npair: { name: a, secret: ${SHIPPED_SECRET} }\n${keys}`);
  const sets = [`pair.secret=${GOOD}`];
  const profile = await loadProfile({ file, server: 'primary', home, sets, purpose: 'look' });
  expect(await securityWarnings(profile, file)).toEqual([]);
});

test('a store that every user of the machine can read is found before its server closes it', async () => {
  const path = await scratchDirectory('weak');
  await chmod(path, 0o755);
  const profile = { store: { path } } as Profile; // No other field is read.
  expect(await storePermissionWarnings(profile)).toEqual([]);
  await writeFile(join(path, 'current'), 'a store\n', { mode: 0o644 });
  expect(await storePermissionWarnings(profile)).toMatchObject([{ code: 'LS_PROFILE_READABLE' }]);
  await chmod(join(path, 'current'), 0o600);
  expect(await storePermissionWarnings(profile)).toEqual([]);
});
