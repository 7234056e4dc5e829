/** Creates new certificates for a pair that `lockstep init` has set up with TLS, and manages the key that signs them. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { Option, type Command } from 'commander';
import { otherServer, SERVERS } from '../../base/index.ts';
import {
  authorityFiles,
  keyElsewhereFile,
  newAuthorityFiles,
  overwriteFiles,
  renewedCertificateFiles,
  choicesIn,
  presentChoices,
  type CertificateChoices,
} from '../../setup/index.ts';
import { readFromBoth } from '../access/active-server.ts';
import { ServerRefusal } from '../errors.ts';
import {
  clientsOf,
  profileFile,
  profileOf,
  savedProfileOf,
  withProfiles,
  type TargetOptions,
} from '../target-options.ts';
import { exitCode } from '../exit-codes.ts';
import { requireConfirmation } from '../terminal/confirm.ts';
import { refuseCopy } from '../copied-profile.ts';
import { platform } from '../../io/platform/index.ts';
import { readTextFile } from '../../profile/index.ts';
import { certificateOptions, choicesOf, type CertificateOptions } from './certificate-options.ts';

type CertificatesOptions = TargetOptions &
  CertificateOptions &
  Readonly<{
    fingerprint?: true;
    caKey?: string;
    copyKey?: true;
    keyElsewhere?: true;
    newAuthority?: true;
    yes: boolean;
  }>;

const MODES = {
  fingerprint: [
    '--fingerprint',
    'only show the fingerprints of the running servers, for commands from another machine',
  ],
  caKey: ['--ca-key <file>', 'sign with this key, if you keep ca.key away from the servers'],
  copyKey: ['--copy-key', 'only copy ca.key, encrypted, to the server that does not have it'],
  keyElsewhere: ['--key-elsewhere', 'only record that you keep ca.key away from the servers'],
  newAuthority: [
    '--new-authority',
    'create a new CA too, if ca.key is lost or stolen; clients need its ca.crt',
  ],
} as const;

export function addCertificatesCommand(program: Command): void {
  const command = withProfiles(program.command('certificates')).description(
    'create new certificates for both servers, signed by the CA from `lockstep init`',
  );
  for (const [name, [flags, meaning]] of Object.entries(MODES))
    command.addOption(new Option(flags, meaning).conflicts(Object.keys(MODES).filter((one) => one !== name)));
  for (const option of certificateOptions())
    command.addOption(option.conflicts(['fingerprint', 'copyKey', 'keyElsewhere']));
  command.option('--yes', 'do not ask', false).action(async (options: CertificatesOptions) => {
    const profile = await savedProfileOf('primary', { ...options, set: [] }).catch(() => null);
    if (profile !== null && !options.fingerprint) refuseCopy(profile, 'certificates');
    const run = options.fingerprint
      ? fingerprints
      : options.copyKey
        ? copyKey
        : options.keyElsewhere
          ? keepKeyElsewhere
          : renew;
    console.log((await run({ ...options, set: [] })).join('\n'));
  });
}

const directoryOf = (options: TargetOptions): string => dirname(dirname(profileFile('primary', options)));

async function renew(options: CertificatesOptions): Promise<string[]> {
  const { caKey, newAuthority, yes } = options;
  const directory = directoryOf(options);
  const profiles = {
    primary: await savedProfileOf('primary', options),
    secondary: await savedProfileOf('secondary', options),
  };
  const files = await (newAuthority
    ? newAuthorityFiles(directory, profiles, choicesOf(options))
    : renewedCertificateFiles(
        directory,
        profiles,
        caKey === undefined ? undefined : resolve(caKey),
        choicesOf(options),
      ));
  if (newAuthority)
    await requireConfirmation(
      'Once a server has reloaded its certificates, clients can connect to it only with the new ca.crt.',
      'the new authority',
      { flag: '--yes', isConfirmed: yes },
    );
  await overwriteFiles(files);
  const paths = files.map(({ path }) => path).filter((path) => !path.includes('.before-'));
  return [
    'Created new certificates in these files:',
    ...paths.map((path) => `  ${path}`),
    ...(await choiceLines(directory, await presentChoices(profiles))),
    ...(newAuthority
      ? [
          "Give ca.crt to all clients. Copy it and both servers' files to the same paths on the other machine.",
          'Then run lockstep reload on both machines, and lockstep certificates --copy-key here.',
        ]
      : [
          "Copy the other server's files to the same paths on its machine, or run this command there too, with the same options.",
          'Then run lockstep reload on both machines.',
        ]),
  ];
}

async function choiceLines(directory: string, { keyType, names }: CertificateChoices): Promise<string[]> {
  const authority = choicesIn(await readTextFile(authorityFiles(directory).certificate));
  return [
    ...(names.length === 0 ? [] : [`They have these further names: ${names.join(', ')}.`]),
    ...(keyType === 'rsa' ? ['They have RSA keys.'] : []),
    ...(keyType === 'rsa' && authority.keyType !== 'rsa'
      ? ["But ca.crt has an elliptic key. If a device can't verify that, add --new-authority."]
      : []),
  ];
}

const ownServer = () => (process.env['LOCKSTEP_SERVER'] === 'secondary' ? 'secondary' : 'primary');

/** Other commands take `--fingerprint` as part of a remote login, so it is not passed on. */
async function fingerprints({ fingerprint: _, ...options }: CertificatesOptions): Promise<string[]> {
  const found = await readFromBoth(ownServer(), options, (client) => client.get('/certificate'));
  if (SERVERS.some((server) => found[server] === null)) process.exitCode = exitCode('silent');
  return SERVERS.map((server) => `${server.padEnd(9)}  ${found[server]?.fingerprint ?? 'not responding'}`);
}

async function copyKey(options: TargetOptions): Promise<string[]> {
  const me = ownServer();
  const { own, peer } = clientsOf(await profileOf(me, options, 'look'));
  const request = { why: 'ca.key is copied to the other server' };
  const first = await own.post('/ca-key', request);
  const isThere = first.kind !== 'done' && first.code === 'LS_CA_KEY_MISSING';
  const result = isThere ? await peer.post('/ca-key', request) : first;
  if (result.kind !== 'done') throw new ServerRefusal(result);
  return [
    `The ${isThere ? me : otherServer(me)} has ca.key now, so either server can renew the certificates.`,
  ];
}

async function keepKeyElsewhere(options: TargetOptions): Promise<string[]> {
  const directory = directoryOf(options);
  const { key, send, elsewhere } = authorityFiles(directory);
  await overwriteFiles([keyElsewhereFile(directory)]);
  // Otherwise the first start would warn that the key is missing.
  await platform.remove(send, { force: true });
  return [
    `This server no longer sends or accepts ca.key. To undo that, delete ${elsewhere}.`,
    ...(existsSync(key) ? [`Move ${key} to a safe place.`] : []),
    'Run this command on the other machine too. To renew the certificates, use lockstep certificates --ca-key <file>.',
  ];
}
