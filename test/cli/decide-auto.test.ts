/** Only a demo pair that is newly founded gets an AMQP listener. */
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { expect, test, vi, onTestFinished } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { decideAutoValues } from '../../src/cli/decide-auto.ts';
import { pairHints } from '../../src/cli/lifecycle/pair-hints.ts';
import { profileOf, requestFor } from '../../src/cli/target-options.ts';
import { projectDirectory, validateProfile, type Profile } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import { shippedProfile } from '../support/shipped-profiles.ts';

async function demo(profile = 'haprofile1') {
  const home = await scratchDirectory('demo');
  vi.stubEnv('LOCKSTEP_HOME', home);
  onTestFinished(() => void vi.unstubAllEnvs());
  const target = { profile, kind: 'peer', set: [], home };
  const profiles = (): Promise<Profile[]> =>
    Promise.all(SERVERS.map((server) => profileOf(server, target, 'look')));
  const requests = (enabled = 'auto') =>
    Promise.all(
      SERVERS.map(async (server) => ({
        ...requestFor(server, target, 'look'),
        text: (await shippedProfile(server, basename(profile))).replace(
          'enabled: auto',
          `enabled: ${enabled}`,
        ),
      })),
    );
  return {
    home,
    /** Returns the value in use, and what the start says. */
    read: async (enabled?: string, sets: string[] = []) => {
      const { values, auto } = await validateProfile({ ...(await requests(enabled))[0], sets });
      return [
        values.listeners.amqp.enabled,
        ...auto.filter(({ key }) => /^listeners.amqp/.test(key)).map(({ text }) => text),
      ].join(' ');
    },
    profiles,
    /** Returns the keys that a start mentions. */
    unusual: async () =>
      (await validateProfile((await requests())[0])).auto
        .filter(({ isUsual }) => !isUsual)
        .map(({ key }) => key),
    start: async (taken?: number, enabled?: string) =>
      (await decideAutoValues(await requests(enabled), async (_, port) => port === taken))[0] ?? null,
    ports: async () =>
      (await profiles()).flatMap(({ listeners: { amqp } }) => (amqp.enabled ? [amqp.port] : [])),
    found: async () => {
      const path = (await profiles())[0]?.store.path ?? '';
      await mkdir(path, { recursive: true });
      await writeFile(join(path, 'current'), '');
    },
  };
}

test('a new pair gets each further protocol whose ports are free, unless it has no AMQP', async () => {
  const pair = await demo();
  const enabled = async () =>
    (await pair.profiles()).map(({ listeners: { openwire, stomp } }) => [openwire.enabled, stomp.enabled])[0];
  expect([await pair.start(), await enabled()]).toEqual([null, [true, true]]);
  expect([await pair.start(61616), await enabled()]).toEqual([
    expect.stringContaining('no OpenWire listener'),
    [false, true],
  ]);
  expect([await pair.start(undefined, 'false'), await enabled()]).toEqual([null, [false, false]]);
});

test('a new trial has one file, and a start mentions only what differs from a new trial', async () => {
  const pair = await demo();
  await pair.start();
  expect([await readdir(join(pair.home, 'haprofile1')), await pair.unusual()]).toEqual([
    ['first-start.yaml'],
    [],
  ]);
  await pair.start(61613);
  expect(await pair.unusual()).toEqual(['listeners.stomp.enabled']);
});

test('a trial with one file for each key keeps its values and its files', async () => {
  const pair = await demo();
  await pair.found();
  const markers = [
    'amqp-enabled',
    'leaves-slow-disk',
    'openwire-enabled',
    'previews-hidden',
    'stomp-enabled',
  ];
  for (const name of markers) await writeFile(join(pair.home, 'haprofile1', name), 'auto means so');
  await pair.start();
  expect(await pair.unusual()).toEqual(['compatibilityLevel']);
  expect((await pair.profiles())[0]).toMatchObject({
    listeners: { amqp: { enabled: true }, openwire: { enabled: true }, stomp: { enabled: true } },
    store: { whenSlow: 'leave' },
    admin: { previews: 'hide' },
    durableSubscriptions: { whenFull: 'mqtt' },
  });
  expect((await readdir(join(pair.home, 'haprofile1'))).sort()).toEqual([...markers, 'primary'].sort());
});

test.each([
  [
    'compatibilityLevel: 1',
    { compatibilityLevel: 1, store: { whenSlow: 'leave' }, admin: { previews: 'hide' } },
  ],
  [
    'store.whenSlow: leave\nqueueSettings.*.directDelivery: true',
    {
      store: { whenSlow: 'leave' },
      admin: { previews: 'show' },
      queueSettings: { '*': { directDelivery: true } },
    },
  ],
])('a trial that has recorded %j keeps that', async (recorded, values) => {
  const pair = await demo();
  await pair.found();
  await writeFile(join(pair.home, 'haprofile1/first-start.yaml'), recorded);
  await pair.start();
  expect(await pair.profiles()).toMatchObject([values, values]);
});

test('a new pair gets the listener, keeps it, and prints the URL', async () => {
  const pair = await demo();
  expect([await pair.ports(), await pair.start(), await pair.ports()]).toEqual([[], null, [5672, 5673]]);
  await pair.found();
  expect([await pair.start(5672), await pair.ports()]).toEqual([null, [5672, 5673]]);
  const profiles = await pair.profiles();
  const hints = profiles.map((active) =>
    pairHints(active, { name: 'haprofile1', page: null, pid: 1, profiles }).join('\n'),
  );
  for (const text of hints)
    expect(text).toContain(
      'failover:(amqp://127.0.0.1:5672,amqp://127.0.0.1:5673)?failover.maxReconnectDelay=200',
    );
});

test('a new pair gets none if a port is taken', async () => {
  const pair = await demo('haprofile2');
  await pair.start();
  expect([await pair.ports(), await pair.start(6673), await pair.ports()]).toEqual([
    [6672, 6673],
    expect.stringContaining('uses port 6673'),
    [],
  ]);
  expect((await pair.profiles())[0]?.queueSettings).toMatchObject({ '*': { redeliveryDelay: 1_000 } });
  expect(await pair.read()).toMatch(/auto is false/);
});

test("an existing pair and a user's own profile get none", async () => {
  const existing = await demo();
  await existing.found();
  expect([await existing.start(), await existing.ports()]).toEqual([null, []]);
  await existing.start(5672);
  expect((await existing.profiles())[0]?.queueSettings).toEqual({});
  const own = await demo(join(projectDirectory, 'profiles/haprofile1'));
  expect([await own.start(), await own.ports()]).toEqual([null, []]);
});

test('a value in the profile or from --set counts, whatever the first start has decided', async () => {
  const pair = await demo();
  await pair.start();
  expect(await pair.read()).toMatch(/^true listeners.amqp.enabled: auto is true, .*first-start\.yaml\.$/);
  expect(await pair.read('false')).toBe('false');
  expect(await pair.read('auto', ['listeners.amqp.enabled=false'])).toBe('false');
  expect(await pair.start(5672, 'false')).toBe(null);
  expect(await pair.read()).toMatch(/^false .*auto is false here/);
});

test('a trial of an earlier release keeps its listener, and says so while its profile does not', async () => {
  const pair = await demo();
  await pair.found();
  await writeFile(
    join(pair.home, 'haprofile1/amqp-enabled'),
    'While this file exists, the demo pair has an AMQP listener.',
  );
  await pair.start(undefined, 'false');
  expect(await pair.read('false')).toMatch(/^true .*despite the profile.*Write auto/);
  await pair.start();
  expect([await pair.ports(), await pair.read('false')]).toEqual([[5672, 5673], 'false']);
});
