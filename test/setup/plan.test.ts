/**
 * The files of a new pair: profiles that match and can be used for a start, restrictive permissions, and
 * certificates that strict clients accept.
 *
 * @module-tag slow
 */
import { X509Certificate } from 'node:crypto';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import {
  loadProfile,
  hostsToChange,
  pairIssues,
  securityWarnings,
  type Profile,
} from '../../src/profile/index.ts';
import { refuseExisting, writeNewFiles, overwriteFiles } from '../../src/setup/write-files.ts';
import {
  parseSeedFile,
  seedFileText,
  filesFor,
  newPair,
  type PairDirectories,
} from '../../src/setup/plan.ts';
import type { Answers } from '../../src/setup/questions.ts';
import { renewedCertificateFiles } from '../../src/setup/renew-certificates.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

async function place(): Promise<PairDirectories & { share: string }> {
  const root = await scratchDirectory('setup');
  await mkdir(join(root, 'share'));
  return { directory: join(root, 'etc/lockstep'), home: join(root, 'data'), share: join(root, 'share') };
}

const answersWith = (share: string, more: Partial<Answers> = {}): Answers => ({
  primary: '10.0.0.1',
  secondary: 'fd00::2',
  on: 'primary',
  clients: 'srv-a.example.org 192.168.1.12',
  name: 'plant-a',
  share,
  gateway: '[fd00::9]:2049',
  tls: 'yes',
  ...more,
});

const profilesIn = async ({
  directory,
  home,
}: PairDirectories): Promise<Record<Profile['server'], Profile>> => {
  const of = (server: Profile['server']): Promise<Profile> =>
    loadProfile({ file: join(directory, server, 'peer.yaml'), server, home, sets: [], purpose: 'run' });
  return { primary: await of('primary'), secondary: await of('secondary') };
};

test.each(['yes', 'no'])(
  'with tls: %s, both profiles load, fit together, and let clients in',
  async (tls) => {
    const { share, ...at } = await place();
    await writeNewFiles(filesFor(newPair(answersWith(share, { tls })).for.primary, at), at);
    const fileOf = (server: string): string => join(at.directory, server, 'peer.yaml');
    expect(await pairIssues(fileOf, { home: at.home, purpose: 'run' })).toEqual([]);
    const { primary, secondary } = await profilesIn(at);
    expect((await hostsToChange(fileOf, at.home)).hosts).toEqual([]);
    expect(await securityWarnings(primary, fileOf('primary'))).toEqual([]);
    expect(primary.peer).toMatchObject({ host: 'fd00::2', clientHost: '192.168.1.12' });
    expect(secondary.peer).toMatchObject({ host: '10.0.0.1', clientHost: 'srv-a.example.org' });
    expect(primary.gateway).toEqual({ host: 'fd00::9', port: 2049 });
    expect(primary.access.anonymous).toBe('deny');
    for (const { backchannel, admin } of [primary, secondary])
      expect([backchannel.tls, admin.tls]).toEqual(['required', 'required']);
    const { mqtt, mqtts } = secondary.listeners;
    expect([mqtt.enabled, mqtts.enabled]).toEqual([tls === 'no', tls === 'yes']);
    expect((tls === 'yes' ? mqtts : mqtt).host).toBe('0.0.0.0');
  },
);

test('nobody but the owner reads what is secret, and nothing is written over', async () => {
  const { share, ...at } = await place();
  const files = filesFor(newPair(answersWith(share)).for.secondary, at);
  await writeNewFiles(files, at);
  for (const { path, text } of files) {
    const { mode } = await stat(path);
    const isSecret = /PRIVATE KEY|secret: \S/.test(text);
    expect([path, (mode & 0o077) === 0]).toEqual([path, isSecret]);
    expect((await stat(dirname(path))).mode & 0o027).toBe(0);
  }
  expect(() => refuseExisting([join(at.directory, 'server.env')], at)).toThrow(/already has files of a pair/);
  await expect(writeNewFiles(files, at)).rejects.toThrow(/nothing was written, because .* already has files/);
});

test('a file that can not be written leaves none behind', async () => {
  const { share, ...at } = await place();
  await mkdir(at.directory, { recursive: true });
  const [first, ...others] = filesFor(newPair(answersWith(share)).for.primary, at);
  if (first === undefined) throw new Error('there are files');
  await writeFile(join(at.directory, 'blocked'), '');
  const blocked = { ...first, path: join(at.directory, 'blocked/it') };
  await expect(writeNewFiles([...others, blocked], at)).rejects.toThrow(/Nothing was written/);
  expect((await readdir(at.directory, { recursive: true })).filter((name) => /\./.test(name))).toEqual([]);
});

test('the file for the other machine says all that it needs; another file, or half of it, is refused', () => {
  const ground = newPair(answersWith('/mnt/lock')).for.secondary;
  const text = seedFileText(ground);
  expect(parseSeedFile('x.yaml', text)).toEqual(ground);
  for (const end of ['\n\n', '\r\n', '\r\n\r\n'])
    expect(parseSeedFile('x.yaml', text.replaceAll('\n', end))).toEqual(ground);
  const cuts = [0.5, 0.85, 0.95].map((part) => text.slice(0, text.length * part));
  const withoutKeys = text.slice(0, text.indexOf('tls:\n') + 4);
  for (const wrong of ['', 'server: secondary', withoutKeys, ...cuts, text.slice(0, -10)])
    expect(() => parseSeedFile('x.yaml', wrong)).toThrow(/x\.yaml is not the complete file/);
});

test(
  'certificates name both servers by what clients and operators dial, and stand up to strict judges',
  { tags: ['integration'] },
  async () => {
    const { share, ...at } = await place();
    const { for: grounds, authority } = newPair(answersWith(share));
    await writeNewFiles(filesFor(grounds.primary, at), at);
    const file = join(at.directory, 'primary/server.crt');
    const certificate = new X509Certificate(await readFile(file));
    expect(certificate.checkHost('srv-a.example.org')).toBe('srv-a.example.org');
    expect(certificate.checkIP('192.168.1.12')).toBe('192.168.1.12');
    expect(certificate.checkIP('10.0.0.1')).toBe('10.0.0.1');
    expect(certificate.checkIP('10.0.0.3')).toBeUndefined();
    const days = (Date.parse(certificate.validTo) - Date.parse(certificate.validFrom)) / 86_400_000;
    expect(days).toBeLessThanOrEqual(825);
    const ca = join(at.directory, 'ca.crt');
    const judged = (path: string): string =>
      execFileSync('openssl', ['verify', '-x509_strict', '-purpose', 'sslserver', '-CAfile', ca, path], {
        encoding: 'utf8',
      });
    expect(judged(file)).toContain('OK');

    await expect(renewedCertificateFiles(at.directory, await profilesIn(at))).rejects.toThrow(
      /ca\.key can't be read/,
    );
    await writeFile(join(at.directory, 'ca.key'), authority?.key ?? '');
    await overwriteFiles(await renewedCertificateFiles(at.directory, await profilesIn(at)));
    expect(judged(file)).toContain('OK');
    const renewed = new X509Certificate(await readFile(file));
    expect(renewed.serialNumber).not.toBe(certificate.serialNumber);
    expect(renewed.subjectAltName).toBe(certificate.subjectAltName);

    // Both files of the other server are missing on this machine, so they are created.
    expect(existsSync(join(at.directory, 'secondary/server.key'))).toBe(true);

    // Clients that only know the floating address also accept both certificates.
    const moving = 'addresses: { site: { address: 10.0.0.10/24, interface: eth0 } }\n';
    for (const server of ['primary', 'secondary'])
      await appendFile(join(at.directory, server, 'peer.yaml'), moving);
    await overwriteFiles(await renewedCertificateFiles(at.directory, await profilesIn(at)));
    expect(new X509Certificate(await readFile(file)).checkIP('10.0.0.10')).toBe('10.0.0.10');
  },
);

test('further names and RSA keys last through renewals, until others are chosen', async () => {
  const { share, ...at } = await place();
  const { authority, for: pair } = newPair(answersWith(share), 0, {
    keyType: 'rsa',
    names: ['*.mq.test', '203.0.113.7'],
  });
  await writeNewFiles(filesFor(pair.primary, at), at);
  await writeFile(join(at.directory, 'ca.key'), authority.key);
  const ca = new X509Certificate(authority.certificate);
  const renewed = async (chosen = {}) => {
    await overwriteFiles(
      await renewedCertificateFiles(at.directory, await profilesIn(at), undefined, chosen),
    );
    const found = new X509Certificate(await readFile(join(at.directory, 'secondary/server.crt')));
    expect(found.verify(ca.publicKey)).toBe(true);
    return [found.publicKey.asymmetricKeyType, found.checkHost('a.mq.test'), found.checkIP('203.0.113.7')];
  };
  expect(ca.publicKey.asymmetricKeyType).toBe('rsa');
  expect(await renewed()).toEqual(['rsa', '*.mq.test', '203.0.113.7']);
  expect(await renewed({ keyType: 'ec' })).toEqual(['ec', '*.mq.test', '203.0.113.7']);
  expect(await renewed({ names: [] })).toEqual(['ec', undefined, undefined]);
});

test('certificates and keys of another authority are never replaced, and then nothing else is either', async () => {
  const { share, ...at } = await place();
  const { authority, for: pair } = newPair(answersWith(share));
  await writeNewFiles(filesFor(pair.primary, at), at);
  await writeFile(join(at.directory, 'ca.key'), authority?.key ?? '');
  const [certificate, key] = ['crt', 'key'].map((end) => join(at.directory, `primary/server.${end}`));
  const other = newPair(answersWith(share)).for.primary.tls?.own ?? { certificate: '', key: '' };
  const own = { certificate: await readFile(certificate ?? ''), key: await readFile(key ?? '') };
  const refused = async (): Promise<string> => {
    const before = await readdir(at.directory, { recursive: true });
    const why: unknown = await renewedCertificateFiles(at.directory, await profilesIn(at)).catch(
      (error: unknown) => error,
    );
    expect(await readdir(at.directory, { recursive: true })).toEqual(before);
    expect(why).toMatchObject({ code: 'LS_SETUP_FOREIGN' });
    return String(why);
  };
  await writeFile(certificate ?? '', other.certificate);
  await writeFile(key ?? '', other.key);
  expect(await refused()).toContain(`${certificate}, ${key}`);
  await writeFile(certificate ?? '', own.certificate);
  expect(await refused()).toMatch(new RegExp(`because ${key} would be overwritten`));
  await rm(certificate ?? '');
  await writeFile(key ?? '', own.key);
  // Without its certificate, it is not known whose key this is.
  expect(await refused()).toContain(key);
  await rm(key ?? '');
  expect(await renewedCertificateFiles(at.directory, await profilesIn(at))).toHaveLength(4);
});

test.each([
  [{}, 2 ** 32 - 1],
  [{ away: '30 d' }, 30 * 86_400],
])('with %j, both machines keep a session for %i s', async (more, seconds) => {
  for (const server of ['primary', 'secondary'] as const) {
    const where = await place();
    const seed = newPair(answersWith(where.share, { tls: 'no', ...more })).for[server];
    await writeNewFiles(filesFor(parseSeedFile('seed', seedFileText(seed)), where), where);
    expect(Object.values(await profilesIn(where)).map(({ mqtt }) => mqtt.sessionExpiryMax)).toEqual([
      seconds,
      seconds,
    ]);
  }
});
