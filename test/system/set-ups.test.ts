/**
 * A healthy pair has no problem, whichever way of the manual has set it up, and an upgrade changes neither that nor its defaults.
 * None of these pairs accepts a stranger.
 * Each machine has a network of its own, so all ports are those of the manual.
 *
 * @module-tag integration
 */
import { execFile, spawn } from 'node:child_process';
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { required, SERVERS, type ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { isolatedNetwork, type Machine } from '../support/machines/network-namespace.ts';
import { ServerUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import type { ServerStatus } from '../../src/reports/index.ts';

const TODAY = join(projectDirectory, 'dist/cli/main.js');
const HOSTS = { primary: '10.77.0.11', secondary: '10.77.0.12', third: '10.77.0.1' };

/** A user's shell on one machine, with the program that is installed there. */
class Shell {
  readonly variables: Record<string, string>;
  readonly #machine: Machine;
  main: string;

  constructor(machine: Machine, main: string, directory: string) {
    this.#machine = machine;
    this.main = main;
    this.variables = { XDG_CONFIG_HOME: directory, LOCKSTEP_HOME: join(directory, 'data') };
  }

  async run(...args: readonly string[]): Promise<string> {
    const { stdout } = await promisify(execFile)(...this.#command(args)).catch(
      (error: Error & { stdout: string }) => {
        throw new Error(`${error.message}\n${error.stdout}`);
      },
    );
    return stdout;
  }

  /** Returns what a client without a login meets at each URL. */
  async asStranger(urls: readonly string[]): Promise<string[]> {
    const script = join(projectDirectory, 'test/support/clients/stranger.mjs');
    const [program = '', ...words] = [...this.#machine.inside, process.execPath, script, ...urls];
    return (await promisify(execFile)(program, words)).stdout.trim().split('\n');
  }

  start(name: ServerName, ...args: readonly string[]): ServerUnderTest {
    const started = new ServerUnderTest(name, spawn(...this.#command(args)));
    onTestFailed(() => console.log(started.lines.join('\n')));
    onTestFinished(async () => {
      started.kill('SIGKILL');
      await started.ended;
    });
    return started;
  }

  #command(args: readonly string[]) {
    const [program = '', ...words] = [...this.#machine.inside, process.execPath, this.main, ...args];
    return [program, words, { env: { ...process.env, ...this.variables } }] as const;
  }
}

type Site = Readonly<{ root: string; shells: Record<keyof typeof HOSTS, Shell> }>;
/** `prepare`: the command that comes before each start. */
type SetUp = Readonly<{ shells: Record<ServerName, Shell>; prepare?: readonly string[] }>;

async function siteWith(main: string, isOneMachine: boolean): Promise<Site> {
  const root = await scratchDirectory('set-up');
  const { first, second, client } = await isolatedNetwork();
  first.run('ip', 'addr', 'add', `${HOSTS.primary}/24`, 'dev', 'eth0');
  second.run('ip', 'addr', 'add', `${HOSTS.secondary}/24`, 'dev', 'eth0');
  client.run('ip', 'link', 'set', 'lo', 'up');
  const shells = {
    primary: new Shell(first, main, join(root, 'a')),
    secondary: isOneMachine
      ? new Shell(first, main, join(root, 'a'))
      : new Shell(second, main, join(root, 'b')),
    third: new Shell(client, main, join(root, 'c')),
  };
  return { root, shells };
}

async function byInit({ root, shells }: Site, ...lock: readonly string[]): Promise<SetUp> {
  const hosts = ['--primary', HOSTS.primary, '--secondary', HOSTS.secondary];
  const more = ['--tls', 'yes', '--amqp', 'yes', '--stomp', 'yes'];
  await shells.primary.run('init', '--directory', join(root, 'a/lockstep'), ...hosts, ...lock, ...more);
  const seed = join(root, 'a/lockstep/for-secondary.yaml');
  await shells.secondary.run('init', '--directory', join(root, 'b/lockstep'), '--from', seed);
  return { shells };
}

async function byImport({ root, shells }: Site, broker: string, file: string, text: string): Promise<SetUp> {
  const made = join(root, 'made');
  await writeFile(join(root, file), text);
  await mkdir(join(root, 'a/data/share'), { recursive: true });
  await shells.primary.run('import', broker, join(root, file), '--directory', made);
  for (const name of SERVERS) shells[name].variables['LOCKSTEP_PROFILE'] = made;
  return { shells };
}

/** The variables are those of the program's own Compose file. */
async function byVariables({ root, shells }: Site): Promise<SetUp> {
  const { services } = parse(await shells.primary.run('container', 'compose'), { merge: true });
  const lines = (await shells.primary.run('container', 'secrets')).trim().split('\n');
  const secrets = Object.fromEntries(lines.map((line) => line.split('=')));
  const hosts = {
    LOCKSTEP_PRIMARY: HOSTS.primary,
    LOCKSTEP_SECONDARY: HOSTS.secondary,
    LOCKSTEP_WITNESS: HOSTS.third,
  };
  for (const [name, { variables }] of Object.entries(shells)) {
    const volumes = { LOCKSTEP_PROFILE: join(root, name, 'etc'), LOCKSTEP_HOME: join(root, name, 'data') };
    for (const path of Object.values(volumes)) await mkdir(path, { recursive: true });
    Object.assign(
      variables,
      name === 'third' ? {} : { ...services[name].environment, ...hosts },
      secrets,
      volumes,
    );
  }
  shells.third.variables['LOCKSTEP_WITNESS_DIRECTORY'] = join(root, 'third/data/witness');
  await shells.third.run('container', 'prepare', 'witness');
  shells.third.start('primary', 'witness', 'serve');
  return { shells, prepare: ['container', 'prepare', 'server'] };
}

const ACTIVEMQ_XML = `<beans><broker xmlns="http://activemq.apache.org/schema/core" populateJMSXUserID="true"><transportConnectors>
  <transportConnector name="openwire" uri="tcp://0.0.0.0:61616"/>
</transportConnectors></broker></beans>`;

/** `short`: the form that is not `long`. */
type Way = Readonly<{
  name: string;
  isOneMachine?: true;
  short?: 'new' | 'upgraded';
  setUp: (site: Site) => Promise<SetUp>;
}>;

const WAYS: readonly Way[] = [
  {
    name: 'init with a share',
    setUp: async (site) => {
      await mkdir(join(site.root, 'share'));
      return byInit(site, '--share', join(site.root, 'share'), '--gateway', `${HOSTS.third}:2049`);
    },
  },
  {
    name: 'init with a witness',
    short: 'upgraded',
    setUp: async (site) => {
      const setUp = await byInit(site, '--witness', HOSTS.third);
      const directory = ['--directory', join(site.root, 'witness')];
      await site.shells.third.run(
        'witness',
        'add',
        join(site.root, 'a/lockstep/for-witness.yaml'),
        ...directory,
      );
      site.shells.third.start('primary', 'witness', 'serve', ...directory);
      return setUp;
    },
  },
  {
    name: 'import activemq',
    isOneMachine: true,
    setUp: (site) => byImport(site, 'activemq', 'activemq.xml', ACTIVEMQ_XML),
  },
  {
    name: 'import mosquitto',
    isOneMachine: true,
    setUp: (site) => byImport(site, 'mosquitto', 'mosquitto.conf', 'listener 1883\nallow_anonymous true\n'),
  },
  {
    name: 'the shipped profiles',
    isOneMachine: true,
    setUp: ({ shells }) => Promise.resolve({ shells }),
  },
  { name: "a container's variables", short: 'new', setUp: byVariables },
];

async function serve({ shells, prepare }: SetUp, name: ServerName): Promise<ServerUnderTest> {
  if (prepare !== undefined) await shells[name].run(...prepare);
  const server = shells[name].start(name, 'serve', name);
  await server.line(/switched to WAITING/);
  return server;
}

async function expectHealthy({ shells: { primary } }: SetUp): Promise<void> {
  await primary.run('wait', 'protected', '--on', 'primary', '--for', '1m');
  expect(JSON.parse(await primary.run('problems', '--on', 'primary', '--json')).problems).toEqual([]);
}

/** The slowest check of problems, that of certificate files, needs two rounds of 5 s. */
const SLOW_CHECKS_MS = 11_000;

/** A check that passes shows nothing. So this watches until each server's own health checks are dated that long after its last change. */
async function expectLastingHealth({ shells: { primary } }: SetUp): Promise<void> {
  for (let isChecked = false; !isChecked;) {
    const report = JSON.parse(await primary.run('status', '--on', 'primary', '--json'));
    const statuses: ServerStatus[] = SERVERS.map((name) => report[name].status);
    isChecked = statuses.every(({ since, looks = [] }) =>
      looks.some(({ at }) => at > since + SLOW_CHECKS_MS),
    );
    expect(JSON.parse(await primary.run('problems', '--on', 'primary', '--json')).problems).toEqual([]);
  }
}

const adviceOf = ({ shells }: SetUp): Promise<string> =>
  shells.primary.run('doctor', '--on', 'primary', '--quick', '--json').catch(String);

for (const { name, isOneMachine = false, short, setUp } of WAYS) {
  const tagsOf = (form: Way['short']) => ({ tags: form === short ? [] : ['long'] });

  test(`a new pair from ${name} has no problem`, tagsOf('new'), async () => {
    const pair = await setUp(await siteWith(TODAY, isOneMachine));
    for (const server of SERVERS) await serve(pair, server);
    await expectHealthy(pair);
    expect(await adviceOf(pair)).toMatch(
      /^(?![^]*(affects you|compatibilityLevel|store upgrade))[^]*"findings"/,
    );
    // The short form of an upgrade has all checks.
    if (short !== 'new') await expectLastingHealth(pair);
  });

  test(
    `a pair from ${name} has no problem before, during and after an upgrade`,
    tagsOf('upgraded'),
    async ({ skip }) => {
      const pair = await setUp(await siteWith((await releasedProgram(LAST_RELEASE)) ?? skip(), isOneMachine));
      const servers = { primary: await serve(pair, 'primary'), secondary: await serve(pair, 'secondary') };
      await expectHealthy(pair);
      for (const server of ['secondary', 'primary'] as const) {
        servers[server].kill('SIGTERM');
        await servers[server].ended;
        pair.shells[server].main = TODAY;
        await serve(pair, server);
        await expectHealthy(pair);
      }
      expect(await adviceOf(pair)).not.toContain('affects you');
      await expectLastingHealth(pair);
    },
  );
}

/** The steps of docs/setup/share.md, for the listeners. */
async function byCopy({ root, shells }: Site, more: string): Promise<SetUp> {
  const mine = join(root, 'mine');
  await cp(join(projectDirectory, 'profiles/haprofile1'), mine, { recursive: true });
  await mkdir(join(root, 'a/data/share'), { recursive: true });
  for (const name of SERVERS) {
    const file = join(mine, name, 'peer.yaml');
    await writeFile(
      file,
      (await readFile(file, 'utf8'))
        .replaceAll('host: 127.0.0.1, port', 'host: 0.0.0.0, port')
        .replace('#anonymous: deny', more),
    );
    shells[name].variables['LOCKSTEP_PROFILE'] = mine;
  }
  return { shells };
}

const PLAIN_PORTS = ['mqtt://HOST:1883', 'mqtt://admin@HOST:1883', 'amqp://HOST:5672', 'stomp://HOST:61613'];
const TLS_PORTS = [
  'mqtts://HOST:8883',
  'mqtts://admin@HOST:8883',
  'amqps://HOST:5671',
  'stomps://HOST:61612',
];
const at = (host: string, urls: readonly string[]): string[] => urls.map((url) => url.replace('HOST', host));
const wayOf = (name: string): Way =>
  required(
    WAYS.find((way) => way.name === name),
    name,
  );

const GUARDED_XML = `<beans><broker xmlns="http://activemq.apache.org/schema/core"><plugins><simpleAuthenticationPlugin><users>
  <authenticationUser username="shop" password="of-the-shop" groups="shops"/>
</users></simpleAuthenticationPlugin></plugins><transportConnectors>
  <transportConnector name="mqtt" uri="mqtt://0.0.0.0:1883"/><transportConnector name="amqp" uri="amqp://0.0.0.0:5672"/>
  <transportConnector name="stomp" uri="stomp://0.0.0.0:61613"/>
</transportConnectors></broker></beans>`;

/** `urls`: the ports that are open to the network. */
const STRANGERS: readonly (Way & Readonly<{ urls: readonly string[] }>)[] = [
  { ...wayOf('init with a share'), urls: TLS_PORTS },
  { ...wayOf('init with a witness'), urls: TLS_PORTS },
  { ...wayOf("a container's variables"), urls: PLAIN_PORTS.slice(0, 2) },
  {
    name: 'import activemq',
    isOneMachine: true,
    setUp: (site) => byImport(site, 'activemq', 'activemq.xml', GUARDED_XML),
    urls: PLAIN_PORTS,
  },
  {
    name: 'import mosquitto',
    isOneMachine: true,
    setUp: (site) => byImport(site, 'mosquitto', 'mosquitto.conf', 'listener 1883\n'),
    urls: PLAIN_PORTS.slice(0, 2),
  },
];

test.for(STRANGERS)(
  'a stranger gets nothing from a pair from $name',
  async ({ isOneMachine = false, setUp, urls }) => {
    const site = await siteWith(TODAY, isOneMachine);
    const pair = await setUp(site);
    const primary = await serve(pair, 'primary');
    await serve(pair, 'secondary');
    await primary.line(/switched to ACTIVE/);
    await pair.shells.primary.run('wait', 'protected', '--on', 'primary', '--for', '1m');
    expect(await site.shells.third.asStranger(at(HOSTS.primary, urls))).toEqual(urls.map(() => 'refused'));
  },
);

test('a copy of the shipped profiles with open listeners starts only once it says who may connect', async () => {
  const site = await siteWith(TODAY, true);
  const { primary, third } = site.shells;
  await byCopy(site, '');
  for (const command of ['serve primary', 'profiles check', 'doctor --on primary --quick'])
    await expect(primary.run(...command.split(' '))).rejects.toThrow(/anonymous: deny/);

  const pair = await byCopy(site, 'anonymous: loopback');
  for (const server of SERVERS) await serve(pair, server);
  await expectHealthy(pair);
  expect(await third.asStranger(at(HOSTS.primary, PLAIN_PORTS))).toEqual(PLAIN_PORTS.map(() => 'refused'));
  expect(await primary.asStranger(at('127.0.0.1', PLAIN_PORTS))).toEqual(PLAIN_PORTS.map(() => 'accepted'));
  expect(await adviceOf(pair)).not.toContain('without a login');

  await byCopy(site, 'anonymous: allow');
  expect(await adviceOf(pair)).toContain('Anyone on the network can connect without a login');
});

// It is never upgraded, because it ends with its command.
test('a temporary pair has no problem', { tags: ['long'] }, async () => {
  const { primary } = (await siteWith(TODAY, true)).shells;
  const script = '"$@" problems --on primary';
  const output = await primary.run(
    'pair',
    '--temporary',
    '--',
    'sh',
    '-c',
    script,
    'sh',
    process.execPath,
    TODAY,
  );
  expect(output).toContain('No open problems.');
});
