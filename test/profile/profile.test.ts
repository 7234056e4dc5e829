/**
 * Profiles as operators write them: what is accepted, what is refused, and the position of each error.
 * Source: the operator's guide.
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadProfile, InvalidProfileError, projectDirectory, type Profile } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const GOOD = `
server: primary
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 127.0.0.1, port: 7302 }
backchannel: { port: 7301 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store }
`;

type Asked = Readonly<{ text: string; sets?: readonly string[]; purpose?: 'run' | 'look' }>;

async function load({
  text,
  sets = [],
  purpose = 'look',
}: Asked): Promise<{ profile: Profile; home: string }> {
  const home = await scratchDirectory('profile');
  await mkdir(join(home, 'share'));
  const file = join(home, 'peer.yaml');
  await writeFile(file, text);
  return { profile: await loadProfile({ file, server: 'primary', home, sets, purpose }), home };
}

/** Returns each error as `line:column text` or `--set text`. */
async function faultsOf(asked: Asked): Promise<string[]> {
  const error: unknown = await load(asked).then(
    () => null,
    (reason: unknown) => reason,
  );
  if (!(error instanceof InvalidProfileError)) throw new Error(`not refused: ${String(error)}`);
  return error.issues.map(({ where, text }) => `${where.replace(/^.*peer\.yaml:/, '')} ${text}`);
}

test.each(['haprofile1', 'haprofile2'])(
  '%s, as shipped, loads for both servers, and they find each other',
  async (name) => {
    const [primary, secondary] = await Promise.all(
      (['primary', 'secondary'] as const).map((server) =>
        loadProfile({
          file: join(projectDirectory, 'profiles', name, server, 'peer.yaml'),
          server,
          home: '/home',
          sets: [],
          purpose: 'look',
        }),
      ),
    );
    expect(primary?.pair).toEqual(secondary?.pair);
    expect(primary?.lock).toEqual(secondary?.lock);
    expect(primary?.store.path).not.toBe(secondary?.store.path);
    expect([primary?.peer.port, primary?.peer.clientPort, primary?.peer.adminPort]).toEqual([
      secondary?.backchannel.port,
      secondary?.listeners.mqtt.port,
      secondary?.admin.port,
    ]);
    for (const [one, other] of [
      [primary, secondary],
      [secondary, primary],
    ] as const)
      expect([one?.peer.clientMqttsPort, one?.peer.clientWsPort, one?.peer.clientWssPort]).toEqual([
        other?.listeners.mqtts.port,
        other?.listeners.ws.port,
        other?.listeners.wss.port,
      ]);
    expect([secondary?.peer.port, secondary?.peer.clientPort, secondary?.peer.adminPort]).toEqual([
      primary?.backchannel.port,
      primary?.listeners.mqtt.port,
      primary?.admin.port,
    ]);
  },
);

test('haprofile1 has the ports and the lock file that the quick start names', async () => {
  const load = (server: 'primary' | 'secondary') =>
    loadProfile({
      file: join(projectDirectory, 'profiles/haprofile1', server, 'peer.yaml'),
      server,
      home: '/home',
      sets: [],
      purpose: 'look',
    });
  const ports = ({ listeners, backchannel, admin }: Profile) => [
    listeners.mqtt.port,
    backchannel.port,
    admin.port,
  ];
  expect(ports(await load('primary'))).toEqual([1883, 7301, 8301]);
  expect(ports(await load('secondary'))).toEqual([1884, 7302, 8302]);
  expect((await load('primary')).lock.file).toBe('/home/share/lock.lck');
});

test('relative paths are below LOCKSTEP_HOME, and what is not given has its default', async () => {
  const { profile, home } = await load({ text: GOOD, purpose: 'run' });
  expect(profile.lock.file).toBe(join(home, 'share/lock.lck'));
  expect(profile.store.path).toBe(join(home, 'store'));
  expect(profile.timing.pingInterval).toBe(500);
  expect(profile.log.file).toBe('');
});

test('a profile is frozen through and through', async () => {
  const { profile } = await load({ text: GOOD });
  expect(Object.isFrozen(profile) && Object.isFrozen(profile.listeners.mqtt)).toBe(true);
});

test('all faults come at once, in order, each with line, column, key, what was found and what is wanted', async () => {
  const text = `
server: primary
pair: { name: test, secret: s }
peer: { host: 127.0.0.1, prot: 7302 }
backchannel: { port: "73O1" }
lock: { file: gone/lock.lck }
gateway: { host: 127.0.0.1 }
timing:
  pingInterval: 7
  passiveLockAcquisitionInterval: 2000.5
log:
  level: loud
`;
  expect(
    (await faultsOf({ text, purpose: 'run' })).map((line) => line.replace(/\/\S*\/gone/, '…/gone')),
  ).toEqual([
    '1:1 store.path: missing, expected a path',
    '4:26 peer.prot: unknown key; did you mean peer.port?',
    '5:22 backchannel.port: found "73O1", expected a port from 1 to 65535',
    '6:15 lock.file: found …/gone/lock.lck, whose directory is missing, expected a file on a mounted share',
    '9:17 timing.pingInterval: found 7, expected a time from 20 ms to 1 min (without a unit: milliseconds)',
    '10:35 timing.passiveLockAcquisitionInterval: found 2000.5, expected a time from 21 ms to 30 min (without a unit: milliseconds)',
    '12:10 log.level: found "loud", expected one of error, warn, info, debug',
  ]);
});

test('the passive must wait more than twice as long as the active (PROTOCOL.md §4.3), and the active by halves of a ping', async () => {
  const text = `${GOOD}timing:\n  activeLockReacquisitionInterval: 900\n  passiveLockAcquisitionInterval: 1800\n  unknown: 1\n`;
  expect(await faultsOf({ text })).toEqual([
    '10:36 timing.activeLockReacquisitionInterval: found 900, expected a multiple of pingInterval/2 (250 ms)',
    '11:35 timing.passiveLockAcquisitionInterval: found 1800, expected more than twice activeLockReacquisitionInterval (more than 1800 ms)',
    '12:3 timing.unknown: unknown key; `lockstep options` lists all keys',
  ]);
});

test.each(['queues.a.sizeMax=2 GiB', 'queues={ a: { sizeMax: 2 GiB } }'])(
  '--set %s has a unit',
  async (set) => {
    const { profile } = await load({ text: GOOD, sets: [set], purpose: 'run' });
    expect(profile.queues['a']?.sizeMax).toBe(2 * 1024 ** 3);
  },
);

test('--set overrides a key for one run, and is judged like the file', async () => {
  const sets = ['timing.pingInterval=250', 'journal.retain=1 GiB', 'lock.file=share/a b=c.lck', 'mqtt={}'];
  const { profile, home } = await load({ text: GOOD, sets, purpose: 'run' });
  expect(profile.timing.pingInterval).toBe(250);
  expect(profile.journal.retain).toBe(1024 ** 3);
  expect(profile.lock.file).toBe(join(home, 'share/a b=c.lck'));
  const wrong = [
    'timing.pingIntervall=1',
    'admin.port=no',
    'log=5',
    'pair.name=',
    'nonsense',
    '__proto__.port=1',
  ];
  expect(await faultsOf({ text: GOOD, sets: wrong })).toEqual([
    '--set found "nonsense", expected key=value, for example timing.pingInterval=250',
    '--set pair.name: found "", expected text',
    '--set admin.port: found "no", expected a port from 1 to 65535',
    '--set log: found 5, expected a section with keys',
    '--set timing.pingIntervall: unknown key; did you mean timing.pingInterval?',
    '--set __proto__: unknown key; `lockstep options` lists all keys',
  ]);
});

test('a key given twice and bad YAML are refused with their place', async () => {
  expect(await faultsOf({ text: `${GOOD}store: { path: other }\n` })).toEqual([
    '9:1 invalid YAML: `store` is already set in line 8. Keep one of them, and move the settings of the other one there',
  ]);
  expect((await faultsOf({ text: 'server: [primary\n' }))[0]).toMatch(/^\d+:\d+ invalid YAML: /);
  expect((await faultsOf({ text: '- a list\n' }))[0]).toBe(
    '1:1 invalid YAML: expected keys and values, for example `server: primary`',
  );
});

test("the other server's profile is refused", async () => {
  const text = GOOD.replace('server: primary', 'server: secondary');
  expect(await faultsOf({ text })).toEqual([
    '2:9 server: found "secondary", expected primary, because this profile is for that server',
  ]);
});

test('two listeners of one server want two ports', async () => {
  const text = GOOD.replace('port: 7301', 'port: 1883');
  expect(await faultsOf({ text })).toEqual([
    '5:22 backchannel.port: found 1883, expected a different port, because listeners.mqtt.port uses this one',
  ]);
});

test('a listener that is switched off takes no port; one that is switched on wants one of its own', async () => {
  const sets = ['listeners.ws.port=1883'];
  await load({ text: GOOD, sets });
  expect(await faultsOf({ text: GOOD, sets: [...sets, 'listeners.ws.enabled=true'] })).toEqual([
    '--set listeners.ws.port: found 1883, expected a different port, because listeners.mqtt.port uses this one',
  ]);
  await load({ text: GOOD, sets: [...sets, 'listeners.ws.enabled=true', 'listeners.mqtt.enabled=false'] });
});

test('listeners and certificates fit together, or each key that is wanted is named', async () => {
  const faults = (...sets: string[]) => faultsOf({ text: GOOD, sets });
  expect(await faults('listeners.mqtt.enabled=false')).toEqual([
    '--set listeners.mqtt.enabled: found false, expected true, or another listener enabled',
  ]);
  expect(await faults('listeners.ws.path=mqtt')).toEqual([
    '--set listeners.ws.path: found "mqtt", expected a path that starts with /',
  ]);
  expect(
    (await faults('listeners.wss.enabled=true', 'tls.clientCertificates=required')).map(wantedIn),
  ).toEqual([
    'tls.certificateFile: found "", expected a file, because listeners.wss is enabled',
    'tls.keyFile: found "", expected a file, because listeners.wss is enabled',
    'tls.clientCaFile: found "", expected a file, because tls.clientCertificates is required',
  ]);
  const files = ['tls.certificateFile=a.crt', 'tls.keyFile=a.key'];
  const { profile, home } = await load({ text: GOOD, sets: ['listeners.mqtts.enabled=true', ...files] });
  expect(profile.tls.certificateFile).toBe(join(home, 'a.crt'));
  expect(profile.tls.clientCaFile).toBe('');
});

/** Without the position. */
const wantedIn = (fault: string): string => fault.replace(/^\S+ /, '');

test('the shipped secret is refused for a pair that others can reach, and no secret is ever shown', async () => {
  const shipped = await readFile(join(projectDirectory, 'profiles/haprofile1/primary/peer.yaml'), 'utf8');
  const faults = await faultsOf({
    text: shipped,
    sets: ['peer.host=10.0.0.2', 'pair.secret=shipped-with-lockstep-change-me'],
  });
  expect(faults).toHaveLength(1);
  expect(faults[0]).toContain('--set pair.secret: found the secret of the shipped profiles');
  expect((await faultsOf({ text: GOOD.replace('not-for-anybody-else', '12345') })).join()).not.toContain(
    '12345',
  );
});

test('a profile that is not there is named', async () => {
  await expect(
    loadProfile({ file: '/nowhere/peer.yaml', server: 'primary', home: '/', sets: [], purpose: 'look' }),
  ).rejects.toThrow("/nowhere/peer.yaml can't be read (there is no such file) [LS_PROFILE_FILE]");
});
