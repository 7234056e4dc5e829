/**
 * Typed settings change both files or neither, and never overwrite another person's changes.
 *
 * @module-tag slow
 */
import { chmod, mkdir, open, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { scopeText } from '../../../src/cli/setup/profiles-set.ts';
import { loadProfile, pairDifferences, type ProfileRequest } from '../../../src/profile/index.ts';
import { editPart, type EditResult, type PairEdit } from '../../../src/server/settings/edit-pair.ts';
import { ProfileFile } from '../../../src/server/settings/profile-file.ts';
import { ProfileThread } from '../../../src/server/settings/profile-thread.ts';
import { editStoppedPair } from '../../../src/server/settings/stopped-pair.ts';
import { builtFile } from '../../support/built-files.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';
import { fullProfile } from '../../support/shipped-profiles.ts';
import { EndpointHarness } from '../api/endpoint-harness.ts';
import { ApplyHarness, SECRET } from './apply-harness.ts';

const change = (key: string, value: string, on: ServerName = 'primary'): PairEdit => ({ on, key, value });
const faultsIn = (result: EditResult): string[] =>
  result.kind === 'done' ? result.faults.map(({ on, fault }) => `${on} ${fault.key ?? ''}`) : [result.why];
const statesIn = (result: EditResult): unknown =>
  result.kind === 'done' ? result.outcomes.map(({ state }) => state) : result.why;

test('both servers save and use a shared value, record who has changed it, and update their copies', async () => {
  const pair = await ApplyHarness.start();
  const result = await pair.set([change('mqtt.sessionExpiryMax', '30 d')]);
  expect(result).toMatchObject({ kind: 'done', faults: [], notes: [], isApplied: true });
  expect(statesIn(result)).toEqual(['inUse', 'inUse']);
  for (const server of SERVERS) {
    expect(pair.profile(server).mqtt.sessionExpiryMax).toBe(30 * 86_400);
    for (const machine of SERVERS) expect(await pair.text(server, machine)).toMatch('sessionExpiryMax: 30 d');
  }
  expect(pair.events).toEqual(
    ['secondary', 'primary'].map((name) => `${name} ann mqtt.sessionExpiryMax: 4294967295 s → 30 d`),
  );
});

test('the result says for each server whether the change is in use, or waits for a restart', async () => {
  const pair = await ApplyHarness.start();
  expect(statesIn(await pair.set([change('log.level', 'debug', 'secondary')]))).toEqual([
    'unchanged',
    'inUse',
  ]);
  const result = await pair.set([change('log.filesMax', '7'), change('mqtt.qosMax', '1')]);
  expect(result).toMatchObject({
    isApplied: false,
    outcomes: [
      {
        state: 'restart',
        text: expect.stringMatching(/primary waits for a restart to use log\.filesMax\. It uses/),
      },
      { state: 'inUse' },
    ],
  });
  expect(statesIn(await pair.set([change('listeners.mqtt.port', '21999', 'secondary')]))).toEqual([
    'restart',
    'restart',
  ]);
  expect(await pair.text('primary')).toMatch('clientPort: 21999');
});

test.each(SERVERS)(
  'on the %s, an edit of the file and typed values get the same warnings, from the active server',
  async (server) => {
    const pair = await ApplyHarness.start();
    const changes = [change('mqtt.qosMax', '0'), change('mqtt.backlogSizeMax', '1,500 MB', server)];
    const trial = await pair.set(changes, { server, isTrial: true });
    await pair.edit(server, 'mqtt:\n  qosMax: 0\n  backlogSizeMax: "1,500 MB"\n');
    const [typed, edited] = [trial, await pair.plan(server)].map((result) =>
      result.kind === 'done' ? result.warnings.map((text) => text.replace(/\S+peer.yaml:\S+/, 'FILE')) : [],
    );
    expect(typed).toEqual(edited);
    expect(typed).toEqual([
      expect.stringContaining(`${server}: FILE mqtt.backlogSizeMax`),
      'the primary cuts off press-1',
    ]);
    expect(trial).toMatchObject({ effects: ['the primary cuts off press-1'] });
  },
);

test('only the typed keys take effect, and no other edit of the file', async () => {
  const trigger = (name: string): string => `  ${name}: { script: /bin/true }\n`;
  const pair = await ApplyHarness.start(`triggers:\n${trigger('old')}`);
  await pair.edit('primary', `${trigger('edited')}services: { x: { command: /bin/true } }\n`);
  const alert = JSON.stringify({ queue: 'q', field: 'messages', above: '5', like: 'old', way: 'script' });
  expect(await pair.set([change('triggers.depth', alert)])).toMatchObject({ kind: 'done', isApplied: true });
  for (const server of SERVERS) expect(Object.keys(pair.profile(server).triggers)).toEqual(['old', 'depth']);
  expect(pair.profile('primary').services).toEqual({});
  await pair.tick();
  expect(pair.report('primary')?.edited).toEqual(['services.x', 'triggers.edited']);
});

test('two people save at once: the second is refused with the values of the first, and no change is lost', async () => {
  const pair = await ApplyHarness.start();
  const hashes = await pair.hashes();
  expect(await pair.set([change('mqtt.sessionExpiryMax', '14 d')], { hashes })).toMatchObject({
    kind: 'done',
  });
  expect(
    await pair.set([change('mqtt.sessionExpiryMax', '30 d'), change('log.level', 'debug')], { hashes }),
  ).toMatchObject({
    kind: 'refused',
    code: 'LS_PROFILE_CHANGED',
    present: expect.arrayContaining([
      change('mqtt.sessionExpiryMax', '14 d'),
      change('mqtt.sessionExpiryMax', '14 d', 'secondary'),
      change('log.level', 'info'),
    ]),
  });
  for (const server of SERVERS) expect(await pair.text(server)).toMatch('sessionExpiryMax: 14 d');
  expect(await pair.text('primary')).not.toMatch('debug');
});

test('of three who save in the same moment one succeeds, in both files', async () => {
  const pair = await ApplyHarness.start();
  const hashes = await pair.hashes();
  const days = ['1 d', '2 d', '3 d'];
  const found = await Promise.all(
    days.map((value, n) =>
      pair.set([change('mqtt.sessionExpiryMax', value)], { hashes, server: SERVERS[n % 2] }),
    ),
  );
  const winners = days.filter((_, n) => found[n]?.kind === 'done');
  expect(winners).toHaveLength(1);
  for (const server of SERVERS) expect(await pair.text(server)).toMatch(`sessionExpiryMax: ${winners[0]}`);
});

test('if the active server can not save, the standby has its former text again', async () => {
  const pair = await ApplyHarness.start();
  const before = await pair.text('secondary');
  pair.onStep = async (step) => {
    if (step !== 'primary write') return;
    expect(await pair.text('secondary')).toMatch('qosMax: 1');
    throw Object.assign(new Error('no space'), { code: 'LS_PROFILE_WRITE' });
  };
  expect(await pair.set([change('mqtt.qosMax', '1')])).toMatchObject({ code: 'LS_PROFILE_WRITE' });
  expect(await pair.text('secondary')).toBe(before);
});

test('while the other server is silent, only settings of this server can be saved', async () => {
  const pair = await ApplyHarness.start();
  pair.kill('secondary');
  for (const one of [
    change('mqtt.qosMax', '1'),
    change('listeners.mqtt.port', '21999'),
    change('log.level', 'debug', 'secondary'),
  ])
    expect(await pair.set([one])).toMatchObject({ code: 'LS_PROFILE_BOTH' });
  expect(statesIn(await pair.set([change('log.level', 'debug')]))).toEqual(['inUse', 'away']);
});

test('a trial names the key of each fault and writes nothing, and no step takes a program, a file or a secret', async () => {
  const pair = await ApplyHarness.start('services: { x: { command: /bin/true } }\n');
  const before = await pair.text('primary');
  const trial = (...changes: PairEdit[]): Promise<EditResult> => pair.set(changes, { isTrial: true });
  expect(faultsIn(await trial(change('mqtt.qosMax', 'many'), change('log.level', 'loud')))).toEqual([
    'primary mqtt.qosMax',
    'primary log.level',
    'secondary mqtt.qosMax',
  ]);
  const { file, running } = pair.server('primary');
  const { snapshot, hash } = await file.read();
  for (const key of [
    'pair.secret',
    'tls.keyFile',
    'log.file',
    'store.path',
    'peer.host',
    'services.x.command',
    'no.such',
  ]) {
    expect(faultsIn(await trial(change(key, 'x')))).toContain(`primary ${key}`);
    expect(await pair.set([change(key, 'x')])).toMatchObject({ kind: 'refused' });
    const now = { running: { ...snapshot, profile: running.current }, applied: snapshot };
    await expect(file.draftApply(now, editPart(hash, [{ key, value: 'x' }]))).rejects.toMatchObject({
      code: 'LS_PROFILE_FIXED',
    });
  }
  expect(await pair.set([change('queues.orders', '{}')])).toMatchObject({
    why: expect.stringContaining('run lockstep apply, or use lockstep queue create') as unknown,
  });
  expect(await pair.text('primary')).toBe(before);
});

test('a value that only one file has reaches both, and waits for the restart of both', async () => {
  const pair = await ApplyHarness.start();
  await pair.edit('primary', 'timing:\n  gatewayProbes: 9\n');
  const before = await pair.text('primary');
  expect(statesIn(await pair.set([change('timing.gatewayProbes', '9')]))).toEqual(['restart', 'restart']);
  expect([await pair.text('primary'), await pair.text('secondary')]).toEqual([
    before,
    expect.stringContaining('gatewayProbes: 9'),
  ]);
});

test('a typed value corrects a file that has an error', async () => {
  const pair = await ApplyHarness.start();
  await pair.edit('primary', 'log: { level: loud }\n');
  expect(statesIn(await pair.set([change('log.level', 'debug')]))).toEqual(['inUse', 'unchanged']);
});

test('the copy on the other machine stays if it had another value', async () => {
  const pair = await ApplyHarness.start();
  await writeFile(pair.path('primary', 'secondary'), `${await pair.text('primary')}log: { filesMax: 6 }\n`);
  expect(await pair.set([change('mqtt.qosMax', '1'), change('log.filesMax', '7')])).toMatchObject({
    notes: [expect.stringContaining('other values for log.filesMax')],
  });
  expect(await pair.text('primary', 'secondary')).toMatch(
    /filesMax: 6[^]*qosMax: 1|qosMax: 1[^]*filesMax: 6/,
  );
});

test('no answer has a secret, or an address that grants access', async () => {
  const pair = await ApplyHarness.start(
    (server) => `triggers: { chat: { webhook: { url: "https://chat.example.org/s3cret-${server}" } } }
forwards: { rest: { from: a/#, to: "http://127.0.0.1:9/s3cret" } }\n`,
  );
  const { file, running } = pair.server('primary');
  const page = await new EndpointHarness({ profile: running.current, profileFile: file }).request(
    'GET /profile',
    {},
  );
  const row = (key: string) => page.settings.find((one) => one.key === key);
  expect(row('pair.secret')).toMatchObject({ value: 'set', whyFixed: expect.stringContaining('secret') });
  expect(row('listeners.mqtt.port')).toMatchObject({
    writtenAs: 'peer.clientPort',
    running: null,
    whyFixed: null,
  });
  const changes = [change('triggers.chat.webhook.url', 'x'), change('forwards.rest.to', 'x')];
  const refusal = await pair.set(changes, { hashes: { primary: '', secondary: '' } });
  expect(refusal).toMatchObject({ why: expect.stringMatching(/url is a secret/) });
  const answers = [
    page,
    refusal,
    await pair.set(changes, { isTrial: true }),
    await pairDifferences((server) => pair.path(server), pair.home('primary')),
  ];
  expect(JSON.stringify(answers)).not.toMatch(new RegExp(`s3cret|${SECRET}`));
});

/** The shipped profiles with all keys, each with a store. */
async function stoppedPair() {
  const home = await scratchDirectory('settings');
  const path = (server: ServerName): string => join(home, server, 'peer.yaml');
  const request = (server: ServerName): ProfileRequest => ({
    file: path(server),
    server,
    home,
    sets: [],
    purpose: 'run',
  });
  await mkdir(join(home, 'share'));
  for (const server of SERVERS) {
    await mkdir(dirname(path(server)), { recursive: true });
    await writeFile(path(server), await fullProfile(server), { mode: 0o640 });
    const { store } = await loadProfile({ ...request(server), purpose: 'look' });
    await mkdir(store.path, { recursive: true });
    await writeFile(join(store.path, 'journal'), '');
  }
  const files = {
    primary: new ProfileFile(request('primary')),
    secondary: new ProfileFile(request('secondary')),
  };
  const text = (server: ServerName): Promise<string> => readFile(path(server), 'utf8');
  return {
    home,
    path,
    request,
    files,
    text,
    save: (changes: readonly PairEdit[]) => editStoppedPair(files, changes),
  };
}

test('with stopped servers, a shared value goes to both files, and corrects one that kept them from starting', async () => {
  const pair = await stoppedPair();
  await writeFile(pair.path('primary'), (await pair.text('primary')).replace('qosMax: 2', 'qosMax: 7'));
  const result = await pair.save([
    change('mqtt.qosMax', '1'),
    change('listeners.mqtt.port', '21999', 'secondary'),
  ]);
  expect(statesIn(result)).toEqual(['stopped', 'stopped']);
  expect(await pair.text('primary')).toMatch(/clientPort: 21999[^]*qosMax: 1/);
  expect(await pair.text('secondary')).toMatch(/ port: 21999[^]*qosMax: 1/);
  expect((await stat(pair.path('primary'))).mode & 0o777).toBe(0o640);
  expect(await readdir(join(pair.home, 'primary'))).not.toContain('peer.yaml.tmp');
  expect(await pair.save([change('log.file', '/etc/cron.d/x')])).toMatchObject({ code: 'LS_PROFILE_FIXED' });
});

test('a thread changes the file, says why it did not, and takes back a change that it is still writing', async () => {
  const pair = await stoppedPair();
  const file = new ProfileThread(pair.request('primary'), builtFile('profile-main'));
  const { hash, bytes, store } = await file.draft([{ key: 'log.level', value: 'debug' }]);
  const written = file.write(hash, bytes, store);
  expect(await file.takeBack(hash)).toBe(true);
  await written;
  expect((await file.draft([])).hash).toBe(hash);
  await expect(file.write('another', bytes, store)).rejects.toMatchObject({ code: 'LS_PROFILE_CHANGED' });
});

test('ten former texts stay in the store, for the server alone', async () => {
  const pair = await stoppedPair();
  const { store } = await loadProfile(pair.request('primary'));
  const before = await pair.text('primary');
  const directory = join(store.path, 'profiles');
  await mkdir(directory);
  for (let n = 10; n < 20; n += 1) await writeFile(join(directory, `2020-01-${n}.yaml`), '');
  expect(await pair.save([change('log.filesMax', '7')])).toMatchObject({ kind: 'done' });
  const names = (await readdir(directory)).sort();
  expect([names.length, names[0]]).toEqual([10, '2020-01-11.yaml']);
  const last = join(directory, names.at(-1) ?? '');
  expect(await readFile(last, 'utf8')).toBe(before);
  expect((await stat(last)).mode & 0o777).toBe(0o600);
});

test('a file that can not be replaced stays, and the answer says why', async () => {
  const pair = await stoppedPair();
  if (process.getuid?.() === 0) return; // Root may write everywhere.
  await chmod(join(pair.home, 'primary'), 0o500);
  onTestFinished(() => chmod(join(pair.home, 'primary'), 0o700));
  expect(await pair.save([change('log.level', 'debug')])).toMatchObject({ code: 'LS_PROFILE_WRITE' });
});

test.each([
  [0o640, 0o600],
  [0o664, 0o644],
])('an owner outside the group of the file saves it, and nobody gains access (%i)', async (before, after) => {
  const pair = await stoppedPair();
  await chmod(pair.path('primary'), before);
  const handle = await open(pair.path('primary'));
  const chown = vi.spyOn(Object.getPrototypeOf(handle) as typeof handle, 'chown');
  onTestFinished(() => chown.mockRestore());
  await handle.close();
  chown.mockRejectedValue(Object.assign(new Error('not permitted'), { code: 'EPERM' }));
  expect(await pair.save([change('mqtt.inFlightMax', '24')])).toMatchObject({ kind: 'done' });
  expect((await stat(pair.path('primary'))).mode & 0o777).toBe(after);
});

test('`profiles set` says which servers it has changed, and how to change the other one', () => {
  expect(scopeText('primary', ['mqtt.qosMax', 'mqtt.inFlightMax']).split('\n')).toEqual([
    'Changed on both servers: mqtt.qosMax.',
    expect.stringMatching(/^Changed only on the primary: mqtt.inFlightMax\. .* --on secondary\.$/),
  ]);
});
