/**
 * Saving settings in the profiles of a pair changes both files or neither, and never overwrites another person's
 * changes.
 *
 * @module-tag slow
 */
import { chmod, mkdir, open, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openAdmin } from '../../../src/admin/index.ts';
import { scopeText } from '../../../src/cli/setup/profiles-set.ts';
import {
  hashOf,
  loadProfile,
  pairDifferences,
  type Profile,
  type ProfileRequest,
} from '../../../src/profile/index.ts';
import { ProfileFile } from '../../../src/server/settings/profile-file.ts';
import { ProfileThread } from '../../../src/server/settings/profile-thread.ts';
import {
  savePair,
  type SaveResult,
  type PairChange,
  type ProfileEditor,
} from '../../../src/server/settings/save-pair.ts';
import { adminOptions, type Acts } from '../../support/admin-options.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';
import { EndpointHarness } from '../api/endpoint-harness.ts';
import { builtFile } from '../../support/built-files.ts';
import { fullProfile } from '../../support/shipped-profiles.ts';

type Server = 'primary' | 'secondary';

/** The shipped profiles with all keys, each with a store. */
class Pair {
  readonly home: string;
  readonly sides: Record<Server, ProfileEditor>;

  constructor(home: string) {
    this.home = home;
    this.sides = { primary: this.file('primary'), secondary: this.file('secondary') };
  }

  request(server: Server): ProfileRequest {
    return { file: this.path(server), server, home: this.home, sets: [], purpose: 'run' };
  }
  file = (server: Server): ProfileFile => new ProfileFile(this.request(server));
  path = (server: Server): string => join(this.home, server, 'peer.yaml');
  text = (server: Server): Promise<string> => readFile(this.path(server), 'utf8');
  hashes = async (): Promise<Record<Server, string>> => ({
    primary: hashOf(await readFile(this.path('primary'))),
    secondary: hashOf(await readFile(this.path('secondary'))),
  });

  async save(
    changes: readonly PairChange[],
    { hashes = null as Record<Server, string> | null, isTrial = false } = {},
  ) {
    return savePair(this.sides, 'primary', { changes, hashes: hashes ?? (await this.hashes()), isTrial });
  }
}

async function newPair(): Promise<Pair> {
  const home = await scratchDirectory('settings');
  const pair = new Pair(home);
  await mkdir(join(home, 'share'));
  for (const server of ['primary', 'secondary'] as const) {
    await mkdir(dirname(pair.path(server)), { recursive: true });
    await writeFile(pair.path(server), await fullProfile(server), { mode: 0o640 });
    const { store } = await loadProfile({ ...pair.request(server), purpose: 'look' });
    await mkdir(store.path, { recursive: true });
    await writeFile(join(store.path, 'journal'), '');
  }
  return pair;
}

const change = (key: string, value: string, on: Server = 'primary'): PairChange => ({ on, key, value });
const faultsIn = (outcome: SaveResult): string[] =>
  outcome.kind === 'done' ? outcome.faults.map(({ on, fault }) => `${on} ${fault.key ?? ''}`) : [outcome.why];

test('a value that must be the same goes to both files; a port also to the key that repeats it', async () => {
  const pair = await newPair();
  const changes = [
    change('mqtt.sessionExpiryMax', '30 d'),
    change('listeners.mqtt.port', '1999', 'secondary'),
  ];
  expect(await pair.save(changes)).toEqual({ kind: 'done', faults: [], notes: [] });
  const [primary, secondary] = [await pair.text('primary'), await pair.text('secondary')];
  expect([primary, secondary].map((text) => /sessionExpiryMax: .*/.exec(text)?.[0])).toEqual(
    Array(2).fill('sessionExpiryMax: 30 d'),
  );
  expect(primary).toMatch('clientPort: 1999');
  expect(secondary).toMatch(' port: 1999');
  expect((await stat(pair.path('primary'))).mode & 0o777).toBe(0o640);
  expect(await readdir(join(pair.home, 'primary'))).not.toContain('peer.yaml.tmp');
});

test('two people save at once: the second is refused with the values of the first, and no change is lost', async () => {
  const pair = await newPair();
  const hashes = await pair.hashes();
  expect(await pair.save([change('mqtt.sessionExpiryMax', '14 d')], { hashes })).toMatchObject({
    kind: 'done',
  });
  const late = await pair.save([change('mqtt.sessionExpiryMax', '30 d'), change('log.level', 'debug')], {
    hashes,
  });
  expect(late).toMatchObject({
    kind: 'refused',
    code: 'LS_PROFILE_CHANGED',
    present: expect.arrayContaining([
      change('mqtt.sessionExpiryMax', '14 d'),
      change('mqtt.sessionExpiryMax', '14 d', 'secondary'),
      change('log.level', 'info'),
    ]),
  });
  for (const server of ['primary', 'secondary'] as const)
    expect(await pair.text(server)).toMatch('sessionExpiryMax: 14 d');
  expect(await pair.text('primary')).toMatch('level: info');
});

test('neither a draft nor a conflict shows a value that can only be changed in the file', async () => {
  const pair = await newPair();
  const forwards = 'forwards: { rest: { from: a/#, to: "http://127.0.0.1:9/s3cret" } }';
  const text = (await pair.text('primary'))
    .replace('forwards: {}', forwards)
    .replace(/^(registry:\n[^]*? url:).*/m, '$1 postgres://ann:s3cret@127.0.0.1/site');
  expect(text.match(/s3cret/g)).toHaveLength(2);
  await writeFile(pair.path('primary'), text);
  const changes = [change('forwards.rest.to', 'x'), change('registry.url', 'x')];
  expect(JSON.stringify({ ...(await pair.sides.primary.draft(changes)), bytes: null })).not.toContain(
    's3cret',
  );
  // Release 0.3.0 returns such values.
  const { primary } = pair.sides;
  const former = [{ key: 'forwards.rest.to', value: 's3cret' }];
  const draft: ProfileEditor['draft'] = async (some) => ({ ...(await primary.draft(some)), former });
  pair.sides.primary = Object.assign(pair.file('primary'), { draft });
  const outcome = await pair.save(changes, { hashes: { primary: 'old', secondary: 'old' } });
  expect(outcome).toMatchObject({
    kind: 'refused',
    why: expect.stringContaining('only be changed in the file') as unknown,
  });
  expect(JSON.stringify(outcome)).not.toContain('s3cret');
});

test('a server changes its file in a thread, which also says why it did not', async () => {
  const pair = await newPair();
  const script = builtFile('profile-main');
  const file = new ProfileThread(pair.request('primary'), script);
  const { hash } = await file.draft([]);
  const changes = [{ key: 'log.level', value: 'debug' }];
  expect((await file.save(hash, changes)).former).toEqual([{ key: 'log.level', value: 'info' }]);
  await expect(file.save(hash, changes)).rejects.toMatchObject({ code: 'LS_PROFILE_CHANGED' });
  expect(await file.takeBack(hash)).toBe(true);
  expect((await file.draft([])).hash).toBe(hash);
});

test('of three who save in the same moment one succeeds at most, in both files', async () => {
  const pair = await newPair();
  const hashes = await pair.hashes();
  const days = ['1 d', '2 d', '3 d'];
  const found = await Promise.all(
    // As if each came from a separate process.
    days.map((value) =>
      savePair({ primary: pair.file('primary'), secondary: pair.file('secondary') }, 'primary', {
        changes: [change('mqtt.sessionExpiryMax', value)],
        hashes,
        isTrial: false,
      }),
    ),
  );
  const winners = days.filter((_, n) => found[n]?.kind === 'done');
  expect(winners.length).toBeLessThan(2);
  for (const server of ['primary', 'secondary'] as const)
    expect(await pair.text(server)).toMatch(`sessionExpiryMax: ${winners[0] ?? '4294967295'}`);
});

test('if the active server can not save, the standby has its former text again', async () => {
  const pair = await newPair();
  const before = await pair.text('secondary');
  const broken: ProfileEditor = {
    ...{
      draft: (changes) => pair.sides.primary.draft(changes),
      copy: async () => [],
      takeBack: async () => true,
    },
    save: async () => {
      expect(await pair.text('secondary')).toMatch('qosMax: 1');
      throw Object.assign(new Error('no space'), { code: 'LS_PROFILE_WRITE' });
    },
  };
  const hashes = await pair.hashes();
  const wish = { changes: [change('mqtt.qosMax', '1')], hashes, isTrial: false };
  expect(await savePair({ ...pair.sides, primary: broken }, 'primary', wish)).toMatchObject({
    code: 'LS_PROFILE_WRITE',
    why: 'no space',
  });
  expect(await pair.text('secondary')).toBe(before);
});

test('a change that is taken back while it is still being written does not stay', async () => {
  const pair = await newPair();
  const before = await pair.text('secondary');
  const [file, { secondary: hash }] = [pair.file('secondary'), await pair.hashes()];
  const saved = file.save(hash, [{ key: 'mqtt.qosMax', value: '1' }]);
  expect(await file.takeBack(hash)).toBe(true);
  await saved;
  expect(await pair.text('secondary')).toBe(before);
});

test('while the other server is silent, only settings of one server can be saved', async () => {
  const pair = await newPair();
  const silent = async (): Promise<never> => {
    throw Object.assign(new Error('no answer'), { code: 'LS_ADMIN_SILENT' });
  };
  const sides = { ...pair.sides, secondary: { draft: silent, save: silent, takeBack: silent, copy: silent } };
  const save = async (one: PairChange): Promise<SaveResult> =>
    savePair(sides, 'primary', { changes: [one], hashes: await pair.hashes(), isTrial: false });
  expect(await save(change('mqtt.qosMax', '1'))).toMatchObject({ code: 'LS_PROFILE_BOTH' });
  expect(await save(change('listeners.mqtt.port', '1999'))).toMatchObject({ code: 'LS_PROFILE_BOTH' });
  expect(await save(change('log.level', 'debug'))).toMatchObject({
    kind: 'done',
    notes: [
      expect.stringContaining("secondary did not confirm that it has changed its copy of the primary's"),
    ],
  });
});

test('a trial names the key of each fault, and writes nothing', async () => {
  const pair = await newPair();
  const before = await pair.text('primary');
  const trial = (...changes: PairChange[]): Promise<SaveResult> => pair.save(changes, { isTrial: true });
  expect(faultsIn(await trial(change('timing.passiveLockAcquisitionInterval', '2 s')))).toEqual([
    'secondary timing.passiveLockAcquisitionInterval',
    'primary timing.passiveLockAcquisitionInterval',
  ]);
  expect(faultsIn(await trial(change('mqtt.qosMax', 'many'), change('log.level', 'loud')))).toEqual([
    'secondary mqtt.qosMax',
    'primary mqtt.qosMax',
    'primary log.level',
  ]);
  for (const key of ['pair.secret', 'tls.keyFile', 'tls.keyPassphrase', 'store.path', 'peer.host', 'no.such'])
    expect(faultsIn(await trial(change(key, 'x')))).toContain(`primary ${key}`);
  expect(await pair.save([change('log.file', '/etc/cron.d/x')])).toMatchObject({ code: 'LS_PROFILE_FIXED' });
  expect(await pair.save([change('queues.orders', '{}')])).toMatchObject({
    why: expect.stringContaining('run lockstep apply, or use lockstep queue create') as unknown,
  });
  expect(await pair.text('primary')).toBe(before);
});

test('ten former texts stay in the store, for the server alone', async () => {
  const pair = await newPair();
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

test('the copy on the other machine follows, unless it had another value', async () => {
  const [here, there] = [await newPair(), await newPair()];
  const sides = { primary: here.sides.primary, secondary: there.sides.secondary };
  const hashes = { primary: (await here.hashes()).primary, secondary: (await there.hashes()).secondary };
  await writeFile(there.path('primary'), (await there.text('primary')).replace('filesMax: 5', 'filesMax: 6'));
  const changes = [change('mqtt.qosMax', '1'), change('log.filesMax', '7')];
  expect(await savePair(sides, 'primary', { changes, hashes, isTrial: false })).toMatchObject({
    notes: [expect.stringContaining('other values for log.filesMax')],
  });
  for (const text of [await here.text('secondary'), await there.text('primary')])
    expect(text).toMatch('qosMax: 1');
});

test('a file that can not be replaced stays, and the answer says why', async () => {
  const pair = await newPair();
  if (process.getuid?.() === 0) return; // Root may write everywhere.
  await chmod(join(pair.home, 'primary'), 0o500);
  onTestFinished(() => chmod(join(pair.home, 'primary'), 0o700));
  expect(await pair.save([change('log.level', 'debug')])).toMatchObject({ code: 'LS_PROFILE_WRITE' });
});

/**
 * The primary, which asks another server by HTTP. `acts`: the requests that the other server handles; null: its
 * release doesn't support them.
 */
async function primaryOf(
  pair: Pair,
  acts: Acts | null,
): Promise<{ server: EndpointHarness; profile: Profile }> {
  const profile = await loadProfile(pair.request('primary'));
  const options = adminOptions(acts ?? {}, { secret: profile.pair.secret });
  const admin = await openAdmin(acts === null ? { ...options, routes: {} } : options);
  onTestFinished(() => admin.close());
  const peer = { ...profile.peer, adminPort: admin.port };
  return {
    server: new EndpointHarness({ profile: { ...profile, peer }, profileFile: pair.file('primary') }),
    profile,
  };
}

test('the active server saves for both, and each tells its own event with the name of the operator', async () => {
  const pair = await newPair();
  const secondary = new EndpointHarness({
    profile: await loadProfile(pair.request('secondary')),
    profileFile: pair.file('secondary'),
  });
  const { server } = await primaryOf(pair, {
    'POST /profile-part': (body, from) => secondary.request('POST /profile-part', body, from),
  });
  const hashes = await pair.hashes();
  const asked = { changes: [change('mqtt.qosMax', '1')], hashes };
  expect(await server.request('POST /profile', asked)).toEqual({
    kind: 'done',
    faults: [],
    notes: [],
    isApplied: true,
  });
  const event = { type: 'order', fields: { order: 'profile', by: 'ann', why: 'mqtt.qosMax: 2 → 1' } };
  expect([server.events, secondary.events]).toMatchObject([[event], [event]]);
  expect(await server.request('POST /profile', asked)).toMatchObject({ code: 'LS_PROFILE_CHANGED' });
});

test('a server of an earlier release is named as what keeps a shared setting from being saved', async () => {
  const pair = await newPair();
  const { server } = await primaryOf(pair, null);
  const asked = { changes: [change('mqtt.qosMax', '1')], hashes: await pair.hashes() };
  expect(await server.request('POST /profile', asked)).toMatchObject({
    code: 'LS_PROFILE_BOTH',
    why: expect.stringMatching(/the secondary can't save mqtt\.qosMax: .* runs another release/),
  });
});

test('the order shows settings without secrets, and its event names old and new value', async () => {
  const pair = await newPair();
  const { server, profile } = await primaryOf(pair, null);
  const page = await server.request('GET /profile', {});
  const row = (key: string) => page.settings.find((one) => one.key === key);
  expect(row('pair.secret')).toMatchObject({ value: 'set', whyFixed: expect.stringContaining('secret') });
  expect(JSON.stringify(page)).not.toContain(profile.pair.secret);
  expect(row('peer.host')).toMatchObject({ whyFixed: 'can only be changed in the file' });
  expect(row('timing.passiveLockAcquisitionInterval')).toMatchObject({
    value: '2.5 s',
    isShared: true,
    whyFixed: null,
  });
  expect(row('listeners.mqtt.port')).toMatchObject({ writtenAs: 'peer.clientPort', running: null });
  const changes = [change('log.level', 'debug')];
  expect(await server.request('POST /profile', { changes, hashes: { primary: page.hash } })).toMatchObject({
    kind: 'done',
  });
  expect(server.events).toMatchObject([
    { type: 'order', fields: { order: 'profile', by: 'ann', why: 'log.level: info → debug' } },
  ]);
  const after = await server.request('GET /profile', {});
  expect(after.settings.find(({ key }) => key === 'log.level')).toMatchObject({
    value: 'debug',
    running: 'info',
  });
});

test('the address of a webhook lets its reader send messages, so no answer has it', async () => {
  const pair = await newPair();
  for (const server of ['primary', 'secondary'] as const) {
    const url = `https://chat.example.org/hooks/the-secret-${server}`;
    const text = (await pair.text(server)).replace(
      'triggers: {}',
      `triggers:\n  chat: { webhook: { url: "${url}" } }`,
    );
    await writeFile(pair.path(server), text);
  }
  const { server } = await primaryOf(pair, null);
  const key = 'triggers.chat.webhook.url';
  const answers = [
    await server.request('GET /profile', {}),
    // This returns the current values.
    await pair.save([change(key, 'https://chat.example.org/')], {
      hashes: { primary: '', secondary: '' },
    }),
    await server.request('POST /profile-part', {
      step: 'draft',
      hash: '',
      changes: [{ key, value: 'https://chat.example.org/' }],
    }),
    await pairDifferences(pair.path, pair.home),
  ];
  expect(JSON.stringify(answers).match(/.{80}the-secret/g)).toBe(null);
  expect(answers[2]).toMatchObject({
    faults: [{ text: expect.stringMatching(/url is a secret/) as string }],
  });
});

test.each([
  [0o640, 0o600],
  [0o664, 0o644],
])('an owner outside the group of the file saves it, and nobody gains access (%i)', async (before, after) => {
  const pair = await newPair();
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
