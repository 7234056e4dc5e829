/** scripts/server.sh in a fresh clone, in the foreground and with --daemon. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { connect, connectAsync } from 'mqtt';
import rhea, { type Connection, type EventContext } from 'rhea';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { version } from '../../src/profile/index.ts';
import { commandLineOf, FreshClone } from '../support/processes/fresh-clone.ts';

const integration = { tags: ['integration'] };
const isRoot = process.getuid?.() === 0;

function amqpConnection(port: number): Connection {
  const connection = rhea.create_container().connect({ host: '127.0.0.1', port, reconnect: false });
  connection.on('disconnected', () => undefined);
  onTestFinished(() => connection.close());
  return connection;
}

/** Starts the primary alone, in the background. */
async function daemon(clone: FreshClone, more = ''): Promise<number> {
  expect(await clone.script(`primary --daemon --new-pair ${more}`)).toMatch(/^0 primary is running/);
  return Number(await clone.daemonFile('primary', 'pid'));
}

const parentOf = async (pid: number): Promise<number> =>
  Number(/PPid:\s(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1]);

test('the two commands carry an MQTT and an AMQP message through a kill -9', async () => {
  const clone = await FreshClone.create();
  await clone.edit('primary', { 'timing.startupWait': 700 });
  const primary = clone.start('scripts/server.sh primary');
  await primary.line(/does not serve: a new pair needs both servers.*Waiting for the secondary/);
  expect(primary.lines.slice(0, 3).map((line) => line.slice(24))).toEqual([
    `Lockstep ${version} is starting as the primary of the pair haprofile1 (process ${primary.pid})`,
    `Profile: ${clone.profile('primary')}`,
    `Store: ${clone.path}/run/haprofile1/primary/store`,
  ]);
  expect([...primary.lines, await clone.lockstep('')].join('\n')).not.toMatch(/WARN|help emergency/);

  const secondary = clone.start('scripts/server.sh secondary');
  await primary.line(/Primary Server switched to ACTIVE \(/);
  await secondary.line(/Secondary Server switched to PASSIVE \(/);
  const [mqtt, amqp] = [clone.port('primary', 'mqtt'), clone.port('primary', 'amqp')];
  await primary.line(
    new RegExp(
      `Clients connect to mqtt://127.0.0.1:${mqtt}, amqp://127.0.0.1:${amqp}, tcp:\\S+, stomp:\\S+$`,
    ),
  );
  await primary.line(new RegExp(`Web console: http://127.0.0.1:${clone.port('primary', 'web')} `));
  expect(secondary.lines.join('\n')).not.toContain('Clients connect');

  for (const { lines } of [primary, secondary])
    expect(lines.slice(0, 5).join('\n')).toContain('switched to WAITING');

  const session = { clientId: 'away', clean: false, reconnectPeriod: 0 };
  const away = await connectAsync(`mqtt://127.0.0.1:${mqtt}`, session);
  await away.subscribeAsync('try/#', { qos: 1 });
  await away.endAsync();
  const publisher = await connectAsync(`mqtt://127.0.0.1:${mqtt}`);
  await publisher.publishAsync('try/it', 'by MQTT', { qos: 1 });
  await publisher.endAsync();
  const sender = amqpConnection(amqp).open_sender('orders');
  await once(sender, 'sendable');
  sender.send({ body: 'by AMQP', durable: true });
  await once(sender, 'accepted');

  primary.kill('SIGKILL');
  await secondary.line(/Clients connect to/);
  const back = connect(`mqtt://127.0.0.1:${clone.port('secondary', 'mqtt')}`, session);
  onTestFinished(() => back.endAsync(true));
  const body = await new Promise((settle) => back.once('message', (_, got) => settle(got.toString())));
  const receiver = amqpConnection(clone.port('secondary', 'amqp')).open_receiver('orders');
  const [{ message }] = (await once(receiver, 'message')) as [EventContext];
  expect([body, message?.body]).toEqual(['by MQTT', 'by AMQP']);

  // The primary is down, so only its last start tells where the secondary is.
  await appendFile(clone.profile('primary'), 'queues: [ {\n');
  expect(await clone.script('primary status')).toMatch(/^10 /);
});

test('serve founds a trial with all protocols in a fresh home', { tags: ['slow'] }, async () => {
  const clone = await FreshClone.create();
  const primary = clone.start('dist/cli/main.js serve primary --new-pair');
  expect(await primary.line(/Clients connect/)).toMatch(/mqtt:\S+ amqp:\S+ tcp:\S+ stomp:\S+$/);
});

test('a trial whose port is taken names that port and the other profile', { tags: ['slow'] }, async () => {
  const clone = await FreshClone.create('haprofile2');
  const port = clone.port('primary', 'stomp');
  const other = createServer().listen(port, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  expect(await clone.script('primary --profile haprofile2')).toMatch(
    new RegExp(`^4 [^]*:${port}.*listeners.stomp.port.*--profile haprofile1`),
  );
});

test(
  'two starts at once leave one server, which commands reach whatever is typed into its profile',
  integration,
  async () => {
    const clone = await FreshClone.create();
    const starts = await Promise.all([1, 2].map(() => clone.script('primary --daemon --new-pair')));
    const pid = Number(await clone.daemonFile('primary', 'pid'));
    const [started = '', refused] = starts.sort();
    expect(started).toMatch(`0 primary is running in the background as process ${pid};`);
    expect(refused).toMatch(`4 lockstep: primary is already running as process ${pid} `);
    expect(await clone.lockstep('wait serving')).toMatch(/^0 /);

    await clone.edit('primary', {
      'pair.secret': 'not-applied-0123456789',
      'admin.port': clone.port('primary', 'spare'),
    });
    expect(await clone.script('primary web')).toMatch(/^0 http:/);
    await writeFile(clone.profile('primary'), 'server: primary\n  pair: {');
    expect(await clone.lockstep('queue list')).toMatch(/^0 .*peer\.yaml:\d.*\[LS_CLI_PROFILE_IGNORED\]/s);
    expect(await clone.script('primary apply --yes')).toMatch(/^3 /);
    expect(await clone.script('primary restart --anyway')).toMatch(/^3 The primary was not restarted/);

    expect(await clone.run(started.split('stop it with: ')[1] ?? '')).toMatch(
      new RegExp(`^0 .*primary has stopped \\(process ${pid}\\)`, 's'),
    );
    expect([await commandLineOf(pid), await clone.daemonFile('primary', 'pid')]).toEqual(['', '']);
    expect(await clone.script('primary status')).toMatch(/^3 .*the profile has errors/);
  },
);

test(
  'a wrong command line, a missing mount and a program that is not built are told apart',
  { tags: ['slow'] },
  async () => {
    const clone = await FreshClone.create();
    const wrong = ['start', 'primary dance', 'primary start stop', 'primary --set'];
    for (const output of await Promise.all(wrong.map((words) => clone.script(words))))
      expect(output).toMatch(/^2 error: /);
    await clone.edit('primary', { 'lock.file': 'mount/lock.lck' });
    await clone.edit('secondary', { 'peer.host': '0.0.0.0' });
    expect(await clone.script('primary --daemon')).toMatch(/^3 .*is missing.*did not start \(exit code 3\)/s);
    expect(await clone.script('secondary')).toMatch(/^3 .*is missing/s);
    expect((await readdir(join(clone.path, 'run'))).filter((name) => !/\.(out|lock)$/.test(name))).toEqual(
      [],
    );
    await rm(join(clone.path, 'dist'), { recursive: true });
    expect(await clone.script('primary')).toMatch(/^1 .*npm ci && npm run build/);
  },
);

test.for([
  ['haprofile1', 'enterprise'],
  ['haprofile2', 'peer'],
] as const)('%s, kind %s: both start at once', { tags: ['long'] }, ([profile, kind]) =>
  startBoth(profile, kind),
);

test('another profile and kind: both start at once', integration, () =>
  startBoth('haprofile2', 'enterprise'),
);

test('the lines for repositories work as soon as their # is removed', integration, async () => {
  const clone = await FreshClone.create();
  const files = (server: string): string[] =>
    ['applications', 'components'].map((name) => join(clone.path, 'run/haprofile1', server, name, 'a.txt'));
  for (const server of SERVERS) {
    const text = await readFile(clone.profile(server), 'utf8');
    await writeFile(clone.profile(server), text.replace(/^#(?=repositories:| +\w+: \{ path:)/gm, ''));
  }
  const [, secondary] = SERVERS.map((server) => clone.start(`scripts/server.sh ${server}`));
  await secondary.line(/Secondary Server switched to PASSIVE \(/);
  for (const file of files('primary')) await expect.poll(() => writeFile(file, 'copied')).toBeUndefined();
  for (const file of files('secondary')) await expect.poll(() => readFile(file, 'utf8')).toBe('copied');
});

async function startBoth(profile: string, kind: string): Promise<void> {
  const urls = kind === 'peer' ? /mqtt:\S+ amqp:\S+ tcp:\S+ stomp:\S+$/ : /mqtt:\S+$/;
  const clone = await FreshClone.create(profile, kind);
  const target = `--profile ${profile} --kind ${kind}`;
  const primary = clone.start(`scripts/server.sh primary ${target}`);
  const secondary = clone.start(`scripts/server.sh secondary ${target}`);
  expect(await primary.line(/Clients connect/)).toMatch(urls);
  await secondary.line(/Secondary Server switched to PASSIVE \(/);
  expect(await clone.script(`switchover secondary ${target}`)).toMatch(/^0 /);
  expect(await secondary.line(/Clients connect/)).toMatch(urls);
}

test('apply and restart give a server in the background another admin port', { tags: ['long'] }, async () => {
  const clone = await FreshClone.create();
  for (const name of ['primary', 'secondary']) await clone.script(`${name} --daemon`);
  expect(await clone.lockstep('wait protected')).toMatch(/^0 /);
  const former = await clone.daemonFile('secondary', 'pid');
  await clone.edit('secondary', { 'admin.port': clone.port('secondary', 'spare'), 'log.level': 'debug' });
  expect(await clone.script('secondary apply --yes')).toMatch(/^0 .*Applied, except/s);
  const restarted = await clone.script('secondary restart --why stop');
  const pid = Number(await clone.daemonFile('secondary', 'pid'));
  expect(restarted).toMatch(new RegExp(`^0 .*process ${pid}\nThe pair is protected`));
  expect(pid).not.toBe(Number(former));
  // The primary is active, even if its admin port can't be reached from here.
  expect(await clone.script(`secondary stop --set peer.adminPort=${clone.port('primary', 'spare')}`)).toMatch(
    /^0 secondary has stopped .*primary was ACTIVE/,
  );
});

test(
  'only the lock keeper causes a restart, and the trace of a crash outlives the output',
  { tags: ['long'] },
  async () => {
    const clone = await FreshClone.create();
    await clone.edit('primary', { 'log.fileSizeMax': '64 KiB', 'log.filesMax': 1 });
    const first = await daemon(clone);
    for (const signal of ['SIGSTOP', 'SIGALRM', 'SIGCONT']) process.kill(first, signal);
    await expect.poll(() => clone.daemonFile('primary', 'out')).toMatch(/is starting[^]*is starting/);
    const second = Number(await clone.daemonFile('primary', 'pid'));
    expect(await readFile(`/proc/${second}/environ`, 'latin1')).toContain('LOCKSTEP_RESTARTS=yes');

    const supervisor = await parentOf(second);
    process.kill(second, 'SIGKILL');
    await expect.poll(() => commandLineOf(supervisor)).toBe('');
    expect(await clone.daemonFile('primary', 'pid')).toBe('');
    const out = join(clone.path, 'run/haprofile1-primary-peer.out');
    await appendFile(out, 'x'.repeat(64 * 1024));
    await daemon(clone);
    expect(await stat(out)).toSatisfy(({ size, mode }) => size < 64 * 1024 && (mode & 0o077) === 0);
    expect(await clone.daemonFile('primary', 'crash')).toContain(`(process ${second}) was killed by SIGKILL`);
  },
);

test(
  'stop finds a frozen server, and one without a profile, but no other program',
  { tags: ['long'] },
  async () => {
    const clone = await FreshClone.create();
    const bySignal = (pid: number): RegExp =>
      new RegExp(`^0 .*sending a signal to process ${pid}\nprimary has stopped`, 's');
    const frozen = await daemon(clone);
    process.kill(frozen, 'SIGSTOP');
    expect(await clone.script('primary stop --profile profiles/haprofile1/')).toMatch(bySignal(frozen));

    // This process, which must survive.
    const pidFile = join(clone.path, 'run/haprofile1-primary-peer.pid');
    await expect.poll(() => existsSync(pidFile)).toBe(false);
    await writeFile(pidFile, String(process.pid));
    expect(await clone.script('primary stop')).toMatch(/^6 .*primary is not running/);
    await writeFile(pidFile, String(process.pid));
    const pid = await daemon(clone);
    for (const name of await readdir(join(clone.path, 'run')))
      if (name.startsWith('started-')) await rm(join(clone.path, 'run', name));
    // Without the copy of its profile, as with an earlier release.
    await appendFile(clone.profile('primary'), 'qeues: {}\n');
    expect(await clone.script('primary web')).toMatch(/^0 .*http:/s);
    expect(await clone.lockstep('doctor --quick')).toMatch(/^13 .*would not start/s);
    expect(await clone.script('primary web --set log.levle=debug')).toMatch(/^3 /);
    await rename(join(clone.path, 'profiles'), join(clone.path, 'gone'));
    expect(await clone.script('primary stop --if-safe')).toMatch(/^5 .*is not known whether.*LS_CLI_UNSAFE/s);
    expect(await clone.script('primary stop')).toMatch(bySignal(pid));
  },
);

test(
  'a server stops cleanly if its supervisor is killed, and server.env names it',
  { tags: ['long'] },
  async () => {
    const clone = await FreshClone.create();
    await mkdir(join(clone.path, 'config/lockstep'), { recursive: true });
    await writeFile(join(clone.path, 'config/lockstep/server.env'), 'LOCKSTEP_SERVER=primary\n');
    const pid = await daemon(clone);
    process.kill(await parentOf(pid), 'SIGKILL');
    await expect.poll(() => commandLineOf(pid)).toBe('');
    expect(await clone.lockstep('log')).not.toContain('unexpectedly');
    expect(await clone.script('--daemon')).toMatch(/^0 primary is running/);
  },
);

test.runIf(isRoot)(
  'a user ID without a home runs it, and other users change nothing',
  integration,
  async () => {
    const clone = await FreshClone.create();
    const asUser = (uid: number): string[] => [
      'setpriv',
      `--reuid=${uid}`,
      `--regid=${uid}`,
      '--clear-groups',
    ];
    spawnSync('chown', ['-hR', '54321', clone.path]);
    spawnSync('chmod', ['755', clone.path]);
    for (const name of ['HOME', 'XDG_CONFIG_HOME']) Reflect.deleteProperty(clone.environment, name);
    clone.prefix = asUser(54_321);
    await daemon(clone);
    expect(await clone.script('primary stop')).toMatch(/^0 /);

    clone.prefix = [];
    for (const words of ['server primary', 'server secondary --daemon', 'serve primary', 'pair'])
      expect(await clone.lockstep(words)).toMatch(/^5 .*another user \(54321\).*\[LS_CLI_OWNER\]/);
    clone.prefix = asUser(54_322);
    expect(await clone.script('primary --daemon')).toMatch(/^5 .*\[LS_CLI_OWNER\]/);
    expect(spawnSync('find', [clone.path, '!', '-uid', '54321'], { encoding: 'utf8' }).stdout).toBe('');

    // With a store of its own, root leaves the share usable.
    clone.prefix = [];
    const root = clone.start(
      `scripts/server.sh secondary --set store.path=${clone.path}/root --set log.file=`,
    );
    await root.line(/does not serve|switched to STANDALONE/);
    expect((await stat(join(clone.path, 'run/share/lock.lck.secondary'))).uid).toBe(54_321);
  },
);
