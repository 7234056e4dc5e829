/** Profiles from the environment of a container. Source: docs/setup/containers.md. */
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { witnessKey } from '../../src/io/witness-client/index.ts';
import { loadProfile, pairIssues, type Profile } from '../../src/profile/index.ts';
import { newSecrets, witnessPairFrom, writeProfilesFrom } from '../../src/setup/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const SECRET = '000123456789012345678901234567';
const USUAL = {
  LOCKSTEP_SERVER: 'primary',
  LOCKSTEP_PRIMARY: 'Srv-A ',
  LOCKSTEP_SECONDARY: 'srv-b',
  LOCKSTEP_WITNESS: 'pi:9000',
  LOCKSTEP_SECRET: SECRET,
};

const fileIn = (directory: string, server = 'primary'): string => join(directory, server, 'peer.yaml');

/** Returns the primary's profile after a start with these variables. */
async function started(directory: string, more: Record<string, string> = {}): Promise<Profile> {
  await writeProfilesFrom({ ...USUAL, ...more }, directory);
  return loadProfile({ file: fileIn(directory), server: 'primary', home: '/', sets: [], purpose: 'look' });
}

test('five variables give two profiles that match, and that refuse anonymous clients', async () => {
  const directory = await scratchDirectory('container');
  expect(await started(directory)).toMatchObject({
    pair: { name: 'lockstep', secret: SECRET },
    peer: { host: 'srv-b' },
    lock: { kind: 'witness', at: 'pi:9000' },
    access: { anonymous: 'deny' },
  });
  expect(await pairIssues((server) => fileIn(directory, server), { home: '/', purpose: 'look' })).toEqual([]);
});

test('settings keep their meaning, and those of one server take precedence', async () => {
  const profile = await started(await scratchDirectory('container'), {
    LOCKSTEP_SETTINGS: 'tls: { keyPassphrase: 007 }\nlisteners: { ws: { enabled: true, port: 81 } }',
    LOCKSTEP_PRIMARY_SETTINGS: 'listeners: { ws: { port: 82 } }',
    LOCKSTEP_SECONDARY_SETTINGS: 'listeners: { ws: { port: 83 } }',
  });
  expect(profile).toMatchObject({
    tls: { keyPassphrase: '007' },
    listeners: { mqtt: { host: '0.0.0.0' }, ws: { enabled: true, port: 82 } },
  });
});

test('an AMQP listener of the settings listens on all addresses', async () => {
  const LOCKSTEP_SETTINGS = 'listeners: { amqp: { enabled: true } }';
  expect((await started(await scratchDirectory('container'), { LOCKSTEP_SETTINGS })).listeners).toMatchObject(
    {
      amqp: { enabled: true, host: '0.0.0.0' },
      amqps: { enabled: false },
    },
  );
});

test('settings may have an empty section, and spaces from a web page', async () => {
  const LOCKSTEP_SETTINGS =
    'admin:\n  # port: 1\ntls:\n\u00a0\u00a0keyPassphrase: Hunter2\n  minVersion: TLSv1.3';
  expect(await started(await scratchDirectory('container'), { LOCKSTEP_SETTINGS })).toMatchObject({
    admin: { host: '0.0.0.0' },
    tls: { keyPassphrase: 'Hunter2', minVersion: 'TLSv1.3' },
  });
});

test.each([
  '"log: { format: json }"',
  "'log: { format: json }'\r",
  '"log:\\n  format: json"',
  '"log": { "format": "json" }',
  'log:\r\n  format: json\r',
])('the settings %j are read as the clean value', async (LOCKSTEP_SETTINGS) => {
  expect((await started(await scratchDirectory('container'), { LOCKSTEP_SETTINGS })).log.format).toBe('json');
});

test('a key without a value is an empty section or an empty text, at every start', async () => {
  const directory = await scratchDirectory('container');
  const LOCKSTEP_SETTINGS = `timing:\nqueues:\n  orders:\n  0815:\nforwards:
    {"x": {"from": "#", "to": "mqtt://b", "user": null, "topic": "null", "limits": null}}`;
  for (const start of [1, 2])
    expect(await started(directory, { LOCKSTEP_SETTINGS }), `start ${start}`).toMatchObject({
      queues: { orders: { from: [] }, '0815': { from: [] } },
      forwards: { x: { user: '', topic: 'null' } },
    });
});

test.each([
  [newSecrets().join('\n'), 'the name of a variable'],
  [`${SECRET} # of the pair`, 'a comment'],
  [`${SECRET}\n${SECRET}`, 'several lines'],
])(
  'a secret with more than its value is used as it is, with a warning (%#)',
  async (LOCKSTEP_SECRET, what) => {
    const directory = await scratchDirectory('container');
    const warnings = await writeProfilesFrom({ ...USUAL, LOCKSTEP_SECRET }, directory);
    expect(warnings).toEqual([expect.stringContaining(`LOCKSTEP_SECRET contains ${what}`)]);
    expect(warnings.join()).not.toMatch(/[\da-f]{20}/);
    expect((await started(directory, { LOCKSTEP_SECRET })).pair.secret).toBe(LOCKSTEP_SECRET);
    expect(await writeProfilesFrom(USUAL, directory)).toEqual([]);
  },
);

test('an error does not show a password that YAML takes for an alias', async () => {
  const more = { LOCKSTEP_SETTINGS: 'tls: { keyPassphrase: *Hunter2 }' };
  const error = await started(await scratchDirectory('container'), more).catch(String);
  expect(error).toContain('put the value in quotes');
  expect(error).not.toContain('Hunter2');
});

test("a start keeps an operator's keys, and removes those that have left the environment", async () => {
  const directory = await scratchDirectory('container');
  await started(directory, { LOCKSTEP_SETTINGS: 'listeners: { more: { office: { port: 1900 } } }' });
  await appendFile(fileIn(directory), 'mqtt:\n  qosMax: 1\n  topicLevelsMax: 9\n');
  const profile = await started(directory, { LOCKSTEP_SETTINGS: 'mqtt: { topicLevelsMax: 20 }' });
  expect(profile.mqtt).toMatchObject({ qosMax: 1, topicLevelsMax: 20 });
  expect(profile.listeners.more).toEqual({});
});

test('a secret can be in a file, and a share can take the place of the witness', async () => {
  const directory = await scratchDirectory('container');
  await writeFile(join(directory, 'secret'), 'a-secret-from-a-file-0123456789\r\n');
  const profile = await started(directory, {
    LOCKSTEP_SECRET: '',
    LOCKSTEP_SECRET_FILE: join(directory, 'secret'),
    LOCKSTEP_WITNESS: '',
    LOCKSTEP_SETTINGS: 'lock: { file: /mnt/a.lck }\ngateway: { host: nas }',
  });
  expect(profile).toMatchObject({
    pair: { secret: 'a-secret-from-a-file-0123456789' },
    lock: { kind: 'share' },
  });
});

test('all wrong variables are listed together', async () => {
  const wrong = { LOCKSTEP_SECRET: '', LOCKSTEP_PRIMARY: 'a:1', LOCKSTEP_SETTINGS: 'log: 1\nlog: 2' };
  await expect(started(await scratchDirectory('container'), wrong)).rejects.toThrow(
    /LOCKSTEP_PRIMARY: "a:1" is more than a host.*LOCKSTEP_SECRET: missing.*LOCKSTEP_SETTINGS: line 2/s,
  );
});

test('a web address that is neither a host nor an https address is refused', async () => {
  const more = { LOCKSTEP_SETTINGS: 'web: { address: "ftp://a/b" }' };
  await expect(started(await scratchDirectory('container'), more)).rejects.toThrow(
    /web\.address.*a host and its port/,
  );
});

test('a web address that is more than a host, a port and a path is refused', async () => {
  const more = { LOCKSTEP_SETTINGS: 'web: { address: "https://a/b?c" }' };
  await expect(started(await scratchDirectory('container'), more)).rejects.toThrow(
    /web\.address.*a host and its port/,
  );
});

test('a mounted profile is never overwritten', async () => {
  const directory = await scratchDirectory('container');
  await started(directory);
  await writeFile(fileIn(directory), 'server: primary\n');
  await expect(started(directory)).rejects.toThrow('it was not written from the environment');
  expect(await readFile(fileIn(directory), 'utf8')).toBe('server: primary\n');
});

test('each secret is new, and the witness takes only its key', async () => {
  const [secret = '', key = ''] = newSecrets().map((line) => line.split('=')[1]);
  expect(newSecrets().join()).not.toContain(secret);
  expect(await witnessPairFrom({ LOCKSTEP_WITNESS_KEY: key })).toEqual({
    name: 'lockstep',
    key: witnessKey(secret),
  });
  await expect(witnessPairFrom({ LOCKSTEP_WITNESS_KEY: secret })).rejects.toThrow(
    'expected the 64 characters',
  );
});

test('a second secret and its key are accepted for as long as their variables are set', async () => {
  const [directory, other] = [await scratchDirectory('container'), `9${SECRET}`];
  expect((await started(directory, { LOCKSTEP_OTHER_SECRET: other })).pair.otherSecret).toBe(other);
  expect((await started(directory)).pair.otherSecret).toBe('');
  const [key, otherKey] = [witnessKey(SECRET), witnessKey(other)];
  expect(
    await witnessPairFrom({ LOCKSTEP_WITNESS_KEY: key, LOCKSTEP_OTHER_WITNESS_KEY: otherKey }),
  ).toMatchObject({ key, otherKey });
});
