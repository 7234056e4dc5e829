/**
 * The files for a new machine: what they carry, what they never carry, and which machines are refused.
 *
 * @module-tag slow
 */
import { X509Certificate } from 'node:crypto';
import { appendFile, chown, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { caKeyFinding } from '../../src/core/doctor/index.ts';
import { choicesIn, serverCertificate } from '../../src/io/certificates/index.ts';
import { loadProfile, pairIssues } from '../../src/profile/index.ts';
import { thisMachine, type Machine } from '../../src/setup/machine.ts';
import { certificateFiles, filesFor, newPair } from '../../src/setup/plan.ts';
import { renewedCertificateFiles } from '../../src/setup/renew-certificates.ts';
import { parseReplacementFile, replacementFileText } from '../../src/setup/replacement-file.ts';
import { planNewMachine, planReplacement, type ReplacementRequest } from '../../src/setup/replacement.ts';
import { overwriteFiles, writeNewFiles } from '../../src/setup/write-files.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const machineAt = (address: string, name = 'eth0'): Machine => ({
  ...thisMachine,
  addresses: [address],
  networks: [{ address, prefix: 24, interface: name }],
});

/** The secondary has survived. */
async function survivor({ hasKey = true, clients = '10.0.0.1 10.0.0.2', chosen = {} } = {}) {
  const root = await scratchDirectory('replacement');
  const place = (name: string) => ({ directory: join(root, name), home: join(root, `${name}-data`) });
  const [old, fresh] = [place('old'), place('new')];
  const pair = newPair(
    {
      ...{ name: 'plant-a', primary: '10.0.0.1', secondary: '10.0.0.2', on: 'primary', clients, tls: 'yes' },
      ...{ share: '', gateway: '', witness: '10.0.0.9:8303', floating: '10.0.0.10/24 dev eth0' },
    },
    0,
    chosen,
  );
  await writeNewFiles(filesFor(pair.for.secondary, old), old);
  const key = pair.authority?.key ?? '';
  if (hasKey) await writeFile(join(old.directory, 'ca.key'), key);
  const plan = async (more: Partial<ReplacementRequest> = {}) => {
    const { replacement, ...rest } = await planReplacement({
      ...old,
      server: 'primary',
      kind: 'peer',
      ...more,
    });
    return { ...rest, replacement: { ...replacement, generation: 1 } };
  };
  const certificate = async () =>
    new X509Certificate(await readFile(join(fresh.directory, 'primary/server.crt')));
  /** Leaves a copy of the primary's certificate with an elliptic key, as an earlier renewal does. */
  const leaveOldCopy = (): Promise<void> => {
    const files = ['crt', 'key'].map((end) => join(old.directory, `primary/server.${end}`));
    const issued = serverCertificate(pair.authority, 'old copy', ['10.0.0.1']);
    return overwriteFiles(certificateFiles({ certificateFile: files[0], keyFile: files[1] }, issued));
  };
  return { old, fresh, key, plan, certificate, leaveOldCopy };
}

test('a new machine gets its addresses, its interface, a certificate and the files of its profile, but not ca.key', async () => {
  const { old, fresh, key, plan, certificate } = await survivor({ clients: '192.168.1.11 192.168.1.12' });
  await writeFile(join(old.directory, 'mail.password'), 'for mail');
  const mail = `mail: { passwordFile: ${old.directory}/mail.password, caFile: /nowhere/mail.crt } # kept\n`;
  await appendFile(join(old.directory, 'primary/peer.yaml'), mail);
  const { replacement, sendsKey } = await plan({ address: '10.0.0.3', clientAddress: '192.168.1.13' });
  expect([sendsKey, JSON.stringify(replacement).includes(key.split('\n')[1] ?? '')]).toEqual([true, false]);
  await expect(planNewMachine(replacement, fresh, machineAt('10.0.0.1'))).rejects.toThrow(
    /10\.0\.0\.3.*--address/,
  );
  const { files, missing } = await planNewMachine(replacement, fresh, machineAt('10.0.0.3', 'ens3'));
  await writeNewFiles(files, fresh);
  const fileOf = (server: string): string => join(fresh.directory, server, 'peer.yaml');
  const request = { home: fresh.home, purpose: 'look' } as const;
  expect(await pairIssues(fileOf, request)).toEqual([]);
  expect(
    await loadProfile({ ...request, file: fileOf('primary'), server: 'primary', sets: [] }),
  ).toMatchObject({
    backchannel: { host: '10.0.0.3' },
    admin: { host: '10.0.0.3' },
    addresses: { site: { interface: 'ens3' } },
    mail: { passwordFile: join(fresh.directory, 'mail.password') },
  });
  expect(await readFile(fileOf('primary'), 'utf8')).toContain('# kept');
  expect(files).toContainEqual({
    path: join(fresh.directory, 'mail.password'),
    text: 'for mail',
    mode: 0o600,
  });
  expect(missing).toEqual(['/nowhere/mail.crt']);
  const issued = await certificate();
  for (const host of ['10.0.0.3', '192.168.1.13', '10.0.0.10']) expect(issued.checkIP(host)).toBe(host);
  await expect(plan({ address: '10.0.0.2' })).rejects.toThrow('10.0.0.2 is the address of the secondary');
});

test("without ca.key, the new machine gets the survivor's certificate if that covers its address", async () => {
  const { old, fresh, plan, certificate } = await survivor({ hasKey: false });
  const { replacement, sendsKey } = await plan();
  await writeNewFiles((await planNewMachine(replacement, fresh, machineAt('10.0.0.1'))).files, fresh);
  const own = await readFile(join(old.directory, 'secondary/server.crt'));
  expect([sendsKey, (await certificate()).serialNumber]).toEqual([
    false,
    new X509Certificate(own).serialNumber,
  ]);
  const moved = await plan({ address: '10.0.0.3' });
  expect(moved.notes.join()).toContain('no certificate for 10.0.0.3');
  expect(moved.replacement.files.map(({ path }) => path)).toEqual(['ca.crt', 'secondary/server.crt']);
});

const CHOSEN = { keyType: 'rsa', names: ['mq.test'] };

test('a new certificate has the further names and the type of key, and the survivor keeps a copy for backups', async () => {
  const { old, plan } = await survivor({ chosen: CHOSEN });
  const { replacement, copies } = await plan({ address: '10.0.0.3' });
  const { text } = replacement.files.find(({ path }) => path === 'primary/server.crt');
  expect(choicesIn(text)).toEqual(CHOSEN);
  expect(copies).toMatchObject([
    { path: join(old.directory, 'primary/server.crt'), text },
    { path: join(old.directory, 'primary/server.key'), mode: 0o600 },
  ]);
});

test.each([undefined, '10.0.0.3'])(
  'without ca.key, further names and RSA keys outlast an old copy on the survivor (new address: %s)',
  async (address) => {
    const { old, fresh, key, plan, certificate, leaveOldCopy } = await survivor({ hasKey: false });
    const [keyFile, own] = [join(old.home, 'safe.key'), join(old.directory, 'secondary/server.crt')];
    await writeFile(keyFile, key);
    await leaveOldCopy();
    const renewed = await renewedCertificateFiles(old.directory, (await plan()).profiles, keyFile, CHOSEN);
    await overwriteFiles(renewed.filter(({ path }) => dirname(path) === dirname(own)));

    const { replacement, notes } = await plan({ address });
    const { files, missing } = await planNewMachine(replacement, fresh, machineAt(address ?? '10.0.0.1'));
    await writeNewFiles(files, fresh);
    expect(missing).toHaveLength(address === undefined ? 0 : 2);
    if (address !== undefined) {
      expect(notes.join()).toContain('run lockstep certificates --ca-key <file> there');
      const load = (server) =>
        loadProfile({
          ...fresh,
          file: join(fresh.directory, server, 'peer.yaml'),
          server,
          sets: [],
          purpose: 'look',
        });
      const profiles = { primary: await load('primary'), secondary: await load('secondary') };
      await overwriteFiles(await renewedCertificateFiles(fresh.directory, profiles, keyFile));
    }
    expect(choicesIn((await certificate()).toString())).toEqual(CHOSEN);
  },
);

test('the file survives an e-mail, and is refused if it is cut off or names a path outside its directory', async () => {
  const { replacement } = await (await survivor()).plan();
  const text = replacementFileText(replacement, 'plant-a');
  for (const copy of [
    text,
    text.replaceAll('\n', '\r\n\r\n\u00a0 '),
    text.replaceAll(/(?<=^ .{60})/gm, '\n'),
  ])
    expect(parseReplacementFile('f', copy)).toEqual(replacement);
  const outside = { ...replacement, files: [{ path: '../x', text: '', isPublic: true }] };
  for (const copy of [text.slice(0, -20), replacementFileText(outside, 'plant-a')])
    expect(() => parseReplacementFile('f', copy)).toThrow('f is not the complete file');
});

test.each([
  ['here', 'here', /^fine Both/],
  ['here', 'missing', /^think Only the primary.*--copy-key/],
  ['missing', 'here', /^think Only the secondary.*--copy-key/],
  ['missing', 'missing', /^think Neither.*--key-elsewhere.*new authority/],
  ['missing', 'elsewhere', /^fine You keep/],
  ['unused', 'unused', /^$/],
  ['missing', undefined, /^$/],
] as const)('the doctor on ca.key: %s on the primary, %s on the secondary', (own, theirs, expected) => {
  const found = caKeyFinding('primary', own, theirs);
  expect(found === null ? '' : `${found.gravity} ${found.text} ${found.remedy}`).toMatch(expected);
});

test.runIf(process.getuid?.() === 0)(
  "files that root renews or adds for another user's pair belong to that user",
  { tags: ['integration'] },
  async () => {
    const directory = await scratchDirectory('owned');
    const files = ['server.key', 'ca.key'].map((name) => ({
      path: join(directory, name),
      text: 'new',
      mode: 0o600,
    }));
    await writeFile(join(directory, 'server.key'), 'old');
    await chown(join(directory, 'server.key'), 1234, 1234);
    await chown(directory, 4321, 4321);
    await overwriteFiles(files);
    expect(await Promise.all(files.map(({ path }) => stat(path)))).toMatchObject([
      { uid: 1234 },
      { uid: 4321 },
    ]);
  },
);
