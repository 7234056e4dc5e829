/** The keys of the section `lock` for a share and for a witness. Source: docs/setup/witness.md. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { validateProfile, loadProfile, pairIssues, witnessAddress } from '../../src/profile/index.ts';
import type { ProfileRequest } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const rest = (server: string): string =>
  `server: ${server}\npair: { name: a, secret: b }\npeer: { host: 127.0.0.1 }\nstore: { path: s }\n`;

async function request(text: string, sets: string[] = []): Promise<ProfileRequest> {
  const home = await scratchDirectory('lock');
  const file = join(home, 'peer.yaml');
  await writeFile(file, `${text}\n${rest('primary')}`);
  return { file, server: 'primary', home, sets, purpose: 'look' };
}

const faults = async (text: string): Promise<string[]> =>
  (await validateProfile(await request(text))).issues.map(
    (fault) => `${fault.where.replace(/.*peer\.yaml:/, '')} ${fault.text}`,
  );

test.each([
  ['10.0.0.9', '10.0.0.9', 8303],
  ['10.0.0.9:9000', '10.0.0.9', 9000],
  ['Pi.Local', 'pi.local', 8303],
  ['fd00::9', 'fd00::9', 8303],
  ['[fd00::9]', 'fd00::9', 8303],
  ['"[fd00:0::9]:9000"', 'fd00::9', 9000],
])('a witness at %s is also the gateway', async (at, host, port) => {
  const { lock, gateway } = await loadProfile(await request(`lock:\n  kind: witness\n  at: ${at}`));
  expect(witnessAddress(lock)).toEqual({ host, port });
  expect(gateway).toEqual({ host, port });
});

test('a gateway that is named stays', async () => {
  const text = 'lock: { kind: witness, at: 10.0.0.9:8303 }\ngateway: { host: 10.0.0.254, port: 80 }';
  expect((await loadProfile(await request(text))).gateway).toEqual({ host: '10.0.0.254', port: 80 });
});

test('a profile without a kind has a share, and --set can turn it into one with a witness', async () => {
  const text = 'lock: { file: /mnt/a.lck }\ngateway: { host: nas }';
  expect((await loadProfile(await request(text))).lock).toMatchObject({ kind: 'share', file: '/mnt/a.lck' });
  const sets = ['lock.kind=witness', 'lock.at=pi', 'lock.file='];
  expect((await loadProfile(await request(text, sets))).lock).toMatchObject({ at: 'pi:8303', file: '' });
});

test.each([
  ['lock:\n  kind: witness\n  at: pi\n  file: /mnt/a.lck', /^4:3 lock\.file: .* only for lock\.kind share/],
  ['lock:\n  kind: witness\n  freeAfter: 12 s\n  at: pi', /^3:3 lock\.freeAfter: .* only for/],
  ['lock:\n  at: pi', /^2:3 lock\.at: .* only for lock\.kind witness/],
  ['lock:\n  kind: witness', /^1:1 lock\.at: missing, expected the address of the witness/],
  ['lock:\n  kind: witness\n  at: pi:99999', /^3:7 lock\.at: .* port from 1 to 65535/],
  ['lock:\n  kind: witness\n  at: https://pi', /^3:7 lock\.at: .* more than a host/],
  ['lock:\n  kind: witness\n  at: [fd00::9]:8303', /^3:7 .* put the address in quotes/],
  ['lock:\n  kind: postgres', /^2:9 lock\.kind: .* one of share, witness/],
  ['gateway: { host: nas }', /lock\.file: missing, expected a path/],
  ['lock: { file: a.lck }', /gateway\.host: missing/],
])('%j is refused with its line', async (text, fault) => {
  expect(await faults(text)).toEqual([expect.stringMatching(fault)]);
});

test('both profiles must name the same witness, however they write it', async () => {
  const home = await scratchDirectory('lock');
  const misfits = async (at: string): Promise<string[]> => {
    await writeFile(join(home, 'primary'), `lock: { kind: witness, at: pi }\n${rest('primary')}`);
    await writeFile(join(home, 'secondary'), `lock: { kind: witness, at: ${at} }\n${rest('secondary')}`);
    const found = await pairIssues((server) => join(home, server), { home, purpose: 'run' });
    return found.map(({ text }) => text).filter((text) => text.startsWith('lock'));
  };
  expect(await misfits('PI:8303')).toEqual([]);
  expect(await misfits('nas')).toEqual([expect.stringContaining('found "pi:8303", expected "nas:8303"')]);
});
