/**
 * A profile with two layers: the peer server's own file, and the configuration from the enterprise server
 * below it.
 */
import { chmod, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cacheConfiguration, readCachedConfiguration } from '../../src/profile/enterprise-layers.ts';
import { validateProfile, isSetIn, loadProfile } from '../../src/profile/load.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const OWN = `server: primary
pair: { name: site, secret: only-a-test }
store: { path: store }
enterprise: { primaryUrl: "http://127.0.0.1:1", secret: only-a-test }
log: { level: debug }
`;
const GOOD = `lock: { file: share/lock }
gateway: { host: 127.0.0.1 }
peer: { host: 127.0.0.1, port: 7302 }
log: { level: error, format: json }
`;

async function read(files: Record<string, string>) {
  const home = await scratchDirectory('layers');
  const file = join(home, 'peer.yaml');
  await writeFile(file, OWN);
  const configuration = Object.entries(files).map(([name, text]) => ({ name, text }));
  const { values, issues } = await validateProfile({
    file,
    server: 'primary',
    home,
    sets: [],
    purpose: 'look',
    configuration,
  });
  return { values, faults: issues.map(({ where, text }) => `${where.replace(home, '')}: ${text}`) };
}

test("the server's own file counts more than its configuration, and that more than what is common", async () => {
  const { values, faults } = await read({
    'primary.yaml': 'admin: { port: 8400 }\n',
    'common.yaml': `${GOOD}admin: { port: 1 }\n`,
  });
  expect(faults).toEqual([]);
  expect(values).toMatchObject({
    log: { level: 'debug', format: 'json' },
    admin: { port: 8400 },
    server: 'primary',
  });
});

test('a key counts as set in whichever layer it is, even with its default', async () => {
  const home = await scratchDirectory('layers');
  const file = join(home, 'peer.yaml');
  const forward = 'from: a/#, to: "http://127.0.0.1:9/"';
  await writeFile(file, `${OWN}forwards: { own: { inFlightMax: 100 } }\n`);
  const text = `${GOOD}forwards:
  own: { ${forward} }
  common: { ${forward}, inFlightMax: 100 }
  given: { ${forward} }
  unset: { ${forward} }
`;
  const profile = await loadProfile({
    file,
    server: 'primary',
    home,
    sets: ['forwards.given.inFlightMax=100'],
    purpose: 'look',
    configuration: [{ name: 'common.yaml', text }],
  });
  const names = Object.keys(profile.forwards);
  expect(names.filter((name) => !isSetIn(profile, ['forwards', name, 'inFlightMax']))).toEqual(['unset']);
  expect(profile.forwards['own']).toEqual(profile.forwards['unset']);
});

test('a fault is told where it stands, and secrets do not travel', async () => {
  const { faults } = await read({
    'common.yaml': `${GOOD}admin: { port: many }\npair: { secret: abcdefgh }\n`,
  });
  expect(faults).toEqual([
    expect.stringMatching(/^enterprise server: site\/common\.yaml:5:16: admin\.port: found "many"/),
    expect.stringMatching(
      /common\.yaml:6:1: pair: this key is not allowed in a configuration on the enterprise server/,
    ),
    expect.stringMatching(/common\.yaml:6:9: pair\.secret: this key is not allowed/),
  ]);
});

test('only its own user reads the configuration that a server keeps, whatever the umask', async () => {
  const home = await mkdtemp(join(tmpdir(), 'lockstep-layers-'));
  const umask = process.umask(0);
  onTestFinished(async () => {
    process.umask(umask);
    await rm(home, { recursive: true });
  });
  const enterprise = { urls: [], secret: '', pair: 'site', directory: join(home, 'configuration') };
  // The file of an earlier release can be read by every user.
  const files = [{ name: 'common.yaml', text: GOOD }];
  await cacheConfiguration(enterprise, files);
  await chmod(join(enterprise.directory, 'common.yaml'), 0o644);
  await cacheConfiguration(enterprise, files);
  const modeOf = async (path: string): Promise<string> => ((await stat(path)).mode & 0o777).toString(8);
  expect(await modeOf(enterprise.directory)).toBe('700');
  expect(await modeOf(join(enterprise.directory, 'common.yaml'))).toBe('600');
  expect(await readCachedConfiguration(enterprise, 'primary')).toEqual(files);
});
