/**
 * What a backup with profiles contains, and what `lockstep rebuild` does with the files that it finds.
 *
 * @module-tag slow
 */
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { collectMachineFiles } from '../../../src/cli/rescue/collect-files.ts';
import { addRebuildCommand } from '../../../src/cli/rescue/rebuild.ts';
import { profileOf } from '../../../src/cli/target-options.ts';
import { newAuthority, serverCertificate } from '../../../src/io/certificates/index.ts';
import type { BackupHead } from '../../../src/rescue/backup-format.ts';
import { checkBackup } from '../../../src/rescue/read-backup.ts';
import { backupOf, withMachineFiles } from '../../../src/rescue/index.ts';
import { freePorts } from '../../support/free-ports.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

const origin = { last: { epoch: 1, seq: 1 }, chain: 0, epochs: [] };
const uses = { journal: 1, store: 1 };
const HEAD = { at: 1, pair: 'plant', server: 'primary', program: '', uses, pairId: 'p', origin };
const archive = () => backupOf(HEAD as unknown as BackupHead, Readable.from([]));

/** The machine of the primary. `hosts`: those in its certificate. */
async function machine(hosts = ['127.0.0.1']) {
  const root = await scratchDirectory('rebuild');
  const [directory, home, backup] = [join(root, 'my pair'), join(root, 'data'), join(root, 'pair.backup')];
  vi.stubEnv('LOCKSTEP_HOME', home);
  const printed = vi.spyOn(console, 'log').mockReturnValue();
  onTestFinished(() => void (vi.unstubAllEnvs(), printed.mockRestore()));
  const port = await freePorts(2);
  for (const [server, own, other] of [
    ['primary', port, port + 1],
    ['secondary', port + 1, port],
  ] as const) {
    await mkdir(join(directory, server), { recursive: true });
    const file = (name: string): string => JSON.stringify(join(directory, server, name));
    const lines = [
      `server: ${server} # kept`,
      'pair: { name: plant, secret: only-for-this-test-1234 }',
      `peer: { host: 127.0.0.1, adminPort: ${other} }`,
      `admin: { port: ${own} }`,
      'lock: { file: share/lock.lck }',
      'gateway: { host: 127.0.0.1 }',
      `store: { path: ${server}/store }`,
      `tls: { certificateFile: ${file('server.crt')}, keyFile: ${file('server.key')}, clientCaFile: ${root}/system.crt }`,
    ];
    await writeFile(join(directory, server, 'peer.yaml'), `${lines.join('\n')}\n`);
  }
  const { certificate, key } = serverCertificate(newAuthority('plant'), 'primary', hosts);
  await writeFile(join(directory, 'primary/server.crt'), certificate);
  await writeFile(join(directory, 'primary/server.key'), key, { mode: 0o600 });
  await writeFile(join(root, 'system.crt'), Buffer.from([0xff, 0xfe, 0]));
  const options = { profile: directory, kind: 'peer', set: [] };
  const save = async (): Promise<string> => {
    const { files, notes } = await collectMachineFiles(await profileOf('primary', options, 'look'), options);
    await writeFile(backup, withMachineFiles(archive(), files));
    return notes.map(({ text, hinders }) => `${text} Hinders: ${hinders.join()}.`).join('\n');
  };
  const rebuild = async (server: string, ...flags: string[]): Promise<string> => {
    const program = new Command();
    addRebuildCommand(program);
    await program.parseAsync(['rebuild', server, backup, ...flags], { from: 'user' });
    return String(printed.mock.lastCall?.[0]);
  };
  return { root, directory, backup, key, save, rebuild };
}

test("the other server gets this one's certificate and key if they fit, also in another directory", async () => {
  const { root, directory, key, save, rebuild } = await machine();
  await writeFile(join(directory, 'secondary/server.crt'), 'its key is only on the other machine');
  await mkdir(join(root, 'data/primary/store'), { recursive: true });
  await writeFile(join(root, 'data/primary/store/other.generation'), '2\n');
  expect(await save()).toContain('in its place. Hinders: .');
  await rm(join(root, 'system.crt'));
  const next = join(root, 'next');
  await rebuild('secondary', '--directory', next);
  const { tls } = await profileOf('secondary', { profile: next, kind: 'peer', set: [] }, 'look');
  expect(tls.keyFile).toBe(join(next, 'secondary/server.key'));
  expect(await readFile(tls.keyFile, 'utf8')).toBe(key);
  expect((await stat(tls.keyFile)).mode & 0o077).toBe(0);
  expect(await readFile(tls.certificateFile, 'utf8')).toContain('BEGIN CERTIFICATE');
  expect(await readFile(tls.clientCaFile)).toEqual(Buffer.from([0xff, 0xfe, 0]));
  expect(await readFile(join(next, 'secondary/peer.yaml'), 'utf8')).toContain('# kept');
  expect(await readFile(join(next, 'secondary/peer.generation'), 'utf8')).toBe('2\n');
});

test.each([
  ['is current', ['127.0.0.1'], 'rsa', 'secondary'],
  ['has an earlier address', ['127.0.0.9'], 'rsa', 'primary'],
  ['has an earlier type of key', ['127.0.0.1'], 'ec', 'primary'],
] as const)(
  "if the copy of the other server's certificate %s, the backup has one that works",
  async (_, hosts, keyType, used) => {
    const { root, directory, save, rebuild } = await machine();
    const authority = newAuthority('plant');
    await writeFile(join(directory, 'ca.crt'), authority.certificate);
    for (const [server, issued] of Object.entries({
      secondary: serverCertificate(authority, 'secondary', hosts, { keyType, names: [] }),
      primary: serverCertificate(authority, 'primary', ['127.0.0.1'], { keyType: 'rsa', names: [] }),
    })) {
      await writeFile(join(directory, server, 'server.crt'), issued.certificate);
      await writeFile(join(directory, server, 'server.key'), issued.key);
    }
    await save();
    await rebuild('secondary', '--directory', join(root, 'next'));
    expect(await readFile(join(root, 'next/secondary/server.crt'), 'utf8')).toBe(
      await readFile(join(directory, used, 'server.crt'), 'utf8'),
    );
  },
);

test('both commands name the files that the backup does not have', async () => {
  const { directory, save, rebuild } = await machine(['only-the-primary.example']);
  expect(await save()).toMatch(/secondary\/server\.crt, .*secondary\/server\.key.*LS_CLI_BACKUP_MISSING/);
  expect(await rebuild('secondary')).toContain(`Provide ${directory}/secondary/server.key`);
  await rm(join(directory, 'secondary/peer.yaml'));
  expect(await save()).toContain('[LS_CLI_BACKUP_ONE] Hinders: secondary.');
  await expect(rebuild('secondary')).rejects.toThrow('has no profile of the secondary');
});

test('a rebuild can be repeated, and loses no existing file', async () => {
  const { root, directory, save, rebuild } = await machine();
  await save();
  await rebuild('primary');
  expect(await rebuild('primary')).not.toContain('wrote');
  await appendFile(join(directory, 'primary/peer.yaml'), '# edited\n');
  await writeFile(join(root, 'system.crt'), 'newer');
  await rm(join(directory, 'primary/server.key'));
  await expect(rebuild('primary')).rejects.toThrow('--replace');
  expect(existsSync(join(directory, 'primary/server.key'))).toBe(false);
  await rebuild('primary', '--replace');
  const previous = (await readdir(join(directory, 'primary'))).find((name) => name.includes('.before-'));
  expect(await readFile(join(directory, 'primary', previous ?? ''), 'utf8')).toContain('# edited');
  expect(await readFile(join(root, 'system.crt'), 'utf8')).toBe('newer');
});

test('a backup without profiles, or with half of them, is refused, but its store can be restored', async () => {
  const { backup, save, rebuild } = await machine();
  await save();
  await truncate(backup, (await stat(backup)).size - 100);
  await expect(rebuild('primary')).rejects.toMatchObject({ code: 'LS_BACKUP_DAMAGED' });
  expect(await checkBackup(backup)).toMatchObject({ pair: 'plant' });
  await writeFile(backup, archive());
  await expect(rebuild('primary')).rejects.toThrow('without --with-profiles');
  await rm(backup);
  await expect(rebuild('primary')).rejects.toMatchObject({ code: 'LS_BACKUP_FILE' });
  await mkdir(backup);
  await expect(rebuild('primary')).rejects.toMatchObject({ code: 'LS_BACKUP_FILE' });
});
