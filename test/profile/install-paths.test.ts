/** The program and its data are in separate places, so that an upgrade replaces only the program. */
import { mkdir } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { InstallPaths } from '../../src/profile/install-paths.ts';
import { loadProfile, projectDirectory, type InvalidProfileError } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

async function program(...inside: readonly string[]): Promise<InstallPaths> {
  const directory = await scratchDirectory('places');
  for (const path of inside) await mkdir(join(directory, path), { recursive: true });
  return new InstallPaths(directory);
}

test('a checkout keeps its data beside the source; what is installed, in a directory of its service or its user', async () => {
  const [checkout, installed] = [await program('src'), await program()];
  expect(checkout.home({ XDG_STATE_HOME: '/state' })).toBe(join(checkout.program, 'run'));
  expect(installed.home({ STATE_DIRECTORY: '/var/lib/lockstep' })).toBe('/var/lib/lockstep');
  expect(installed.home({ XDG_STATE_HOME: '/state' })).toBe('/state/lockstep');
  expect(installed.home({})).toBe(join(homedir(), '.local/state/lockstep'));
  for (const places of [checkout, installed])
    expect(places.home({ LOCKSTEP_HOME: '/data', STATE_DIRECTORY: '/other' })).toBe('/data');
});

const faultsOf = async (
  paths: InstallPaths,
  home: string,
  sets: readonly string[] = [],
): Promise<string[]> => {
  const file = join(projectDirectory, 'profiles/haprofile1/primary/peer.yaml');
  const request = { file, server: 'primary', home, sets, purpose: 'run', paths } as const;
  const refusal: unknown = await loadProfile(request).then(
    () => null,
    (error: unknown) => error,
  );
  return (refusal as InvalidProfileError).issues
    .filter(({ code }) => code !== 'LS_PROFILE_LOCK_DIRECTORY')
    .map(({ code, text }) => `${code} ${text}`);
};

test('a store or a lock inside an installed program is refused, and so is one among packages', async () => {
  const installed = await program();
  const inside = await faultsOf(installed, join(installed.program, 'run'));
  expect(inside.map((line) => line.split(':')[0])).toEqual([
    'LS_PROFILE_INSIDE lock.file',
    'LS_PROFILE_INSIDE store.path',
  ]);
  const among = await faultsOf(installed, '/home/ann/app/node_modules/x/run', ['lock.file=/mnt/lock.lck']);
  expect(among).toEqual([expect.stringContaining('inside /home/ann/app/node_modules, where an upgrade')]);
  expect(await faultsOf(installed, '/data')).toEqual([]);
  const checkout = await program('src');
  expect(await faultsOf(checkout, join(checkout.program, 'run'))).toEqual([]);
});

test('a store that the first release left inside the program is not begun anew: the message has the command that moves it', async () => {
  const installed = await program('run/haprofile1/primary/store');
  const home = join(installed.program, '../my state');
  expect(await faultsOf(installed, home)).toEqual([
    expect.stringMatching(/^LS_PROFILE_LEFT_BEHIND store.path: .* mkdir -p '.*my state' && mv \S+run\/\* '/),
  ]);
});
