/**
 * A machine of a pair is lost and replaced with the commands of docs/operate/replace.md. Loopback addresses and
 * directories represent the machines.
 */
import { execFile, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { ManualPage } from '../support/manual-page.ts';
import type { ServerUnderTest } from '../support/processes/pair.ts';
import { UserEnvironment } from '../support/processes/user-environment.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const manual = new ManualPage('operate/replace.md');
const ACTIVE = /Server switched to (?:ACTIVE|STANDALONE) \(/;
/** Verifies a further name, and knows no elliptic keys. */
const RSA_DEVICE = { servername: 'mq.test', maxVersion: 'TLSv1.2', ciphers: 'AES128-GCM-SHA256' };

/** The arguments of each line that runs `lockstep`. */
const commandsIn = (lines: readonly string[]): string[][] =>
  lines.filter((line) => line.startsWith('lockstep ')).map((line) => line.split(' ').slice(1));

async function type(machine: UserEnvironment, lines: readonly string[]): Promise<string> {
  const output: string[] = [];
  // The doctor has remarks on machines that share a disk.
  for (const args of commandsIn(lines))
    output.push(await (args[0] === 'doctor' ? machine.runFailing(...args) : machine.lockstep(...args)));
  return output.join('\n');
}

async function destroy(server: ServerUnderTest): Promise<void> {
  server.kill('SIGKILL');
  await server.ended;
}

/** Returns a protected pair with TLS and the user ann, in which the primary is active. */
async function setUp(number: number, lock: 'witness' | 'share') {
  const root = await scratchDirectory('replace');
  const machine = (name: string): UserEnvironment => new UserEnvironment(join(root, name));
  const machines = { primary: machine('a'), secondary: machine('b') };
  // The ports are the default ones, so no other program may use these addresses.
  const host = (last: number): string => `127.${100 + (process.pid % 100)}.${10 + number}.${last}`;
  const [third, witness] = [join(root, 'third'), machine('w')];
  await mkdir(third);
  await machines.primary.init(
    ...['--name', 'plant-a', '--primary', host(1), '--secondary', host(2), '--on', 'primary', '--tls', 'yes'],
    ...['--certificate-names', 'mq.test', '--key-type', 'rsa'],
    ...(lock === 'witness' ? ['--witness', host(9)] : ['--share', third, '--gateway', `${host(9)}:9`]),
  );
  await machines.secondary.init('--from', join(machines.primary.directory, 'for-secondary.yaml'));
  if (lock === 'witness') {
    const file = join(machines.primary.directory, 'for-witness.yaml');
    await witness.lockstep('witness', 'add', file, '--directory', third);
    const args = ['witness', 'serve', '--directory', third, '--host', host(9)];
    const child = spawn(process.execPath, [join(projectDirectory, 'dist/cli/main.js'), ...args]);
    const ended = once(child, 'close');
    onTestFinished(async () => void (child.kill('SIGKILL'), await ended));
    await once(child.stdout, 'data');
  }
  const servers = {
    primary: machines.primary.serve('primary'),
    secondary: machines.secondary.serve('secondary'),
  };
  await servers.primary.line(/Copied ca\.key to the secondary/);
  const password =
    (await machines.primary.lockstep('user', 'add', 'ann', '--generate')).split('\n').at(-1) ?? '';
  const connect = async (
    last: number,
    from: UserEnvironment,
    more: IClientOptions = {},
  ): Promise<MqttClient> => {
    const ca = await readFile(join(from.directory, 'ca.crt'));
    const login = { username: 'ann', password, reconnectPeriod: 0 };
    const client = mqtt.connect(`mqtts://${host(last)}:8883`, { ca, ...login, ...more });
    onTestFinished(() => client.endAsync(true));
    return client;
  };
  /** Carries the file of `lockstep replace` to a new machine, and runs step 3 there. */
  const setUpNew = async (
    survivor: UserEnvironment,
    lost: ServerName,
    name = 'new',
  ): Promise<UserEnvironment> => {
    const [fresh, carried] = [machine(name), join(root, `for-${lost}.yaml`)];
    await copyFile(join(survivor.directory, `for-${lost}.yaml`), carried);
    expect(manual.code('Replace a machine', 3)).toEqual(['lockstep init --from for-primary.yaml']);
    expect(await fresh.init('--from', carried)).toContain(`This machine is the new ${lost}.`);
    return fresh;
  };
  return { root, third, host, machines, witness, servers, connect, setUpNew };
}

const connected = (client: MqttClient): Promise<MqttClient> =>
  new Promise((resolve, reject) => client.once('connect', () => resolve(client)).once('error', reject));

const serialOf = async (machine: UserEnvironment, server: ServerName): Promise<string> =>
  new X509Certificate(await readFile(join(machine.directory, server, 'server.crt'))).serialNumber;

test(
  'a destroyed primary is replaced by the manual, and the new machine has every message and audit entry',
  { tags: ['integration'] },
  async () => {
    const { root, machines, servers, connect, setUpNew } = await setUp(1, 'witness');
    const survivor = machines.secondary;
    const session = { clientId: 'office', clean: false };
    const office = await connected(await connect(1, survivor, session));
    await office.subscribeAsync('orders', { qos: 1 });
    await office.endAsync();
    const sent: string[] = [];
    const send = async (client: MqttClient): Promise<void> => {
      const texts = Array.from({ length: 20 }, (_, n) => `order ${sent.length + n}`);
      await Promise.all(texts.map((text) => client.publishAsync('orders', text, { qos: 1 })));
      sent.push(...texts);
    };
    await send(await connected(await connect(1, survivor)));
    const audit = async (machine: UserEnvironment): Promise<string[]> =>
      (await machine.lockstep('log', '--orders', '--json')).split('\n');
    const before = await audit(survivor);
    expect(before.join()).toContain('ann');

    await destroy(servers.primary);
    await rm(join(root, 'a'), { recursive: true });
    await servers.secondary.line(/Secondary Server switched to STANDALONE/);
    await survivor.lockstep('wait', 'serving');
    const device = await connected(await connect(2, survivor));
    await send(device);
    await type(survivor, manual.code('Replace a machine', 2));
    await send(device);
    const fresh = await setUpNew(survivor, 'primary');
    expect(existsSync(join(fresh.directory, 'ca.key'))).toBe(false);
    fresh.serve('primary');
    expect(await type(fresh, manual.code('Replace a machine', 4))).not.toContain('ca.key');
    const key = await readFile(join(survivor.directory, 'ca.key'), 'utf8');
    expect(await readFile(join(fresh.directory, 'ca.key'), 'utf8')).toBe(key);
    expect((await stat(join(fresh.directory, 'ca.key'))).mode & 0o777).toBe(0o600);

    const first = await serialOf(fresh, 'primary');
    for (const machine of [fresh, survivor])
      await type(machine, new ManualPage('clients/listeners.md').code('Renew certificates', 1));
    await send(device);
    expect(device.connected).toBe(true);
    before.push(...(await audit(survivor)));
    expect(before.join()).toContain('"replace"');

    await destroy(servers.secondary);
    await fresh.lockstep('wait', 'serving');
    const received = new Set<string>();
    const back = await connect(1, survivor, { ...session, ...RSA_DEVICE });
    await new Promise<void>((resolve, reject) =>
      back.once('error', reject).on('message', (_, payload) => {
        if (received.add(payload.toString()).size === sent.length) resolve();
      }),
    );
    expect([...received]).toEqual(sent);
    const { serialNumber } = (back.stream as TLSSocket).getPeerCertificate();
    expect([serialNumber === first, serialNumber]).toEqual([false, await serialOf(fresh, 'primary')]);
    expect(await audit(fresh)).toEqual(expect.arrayContaining(before));
    const search = promisify(execFile)('grep', ['-rlF', key.split('\n')[1] ?? '', root]);
    expect((await search).stdout.trim().split('\n').sort()).toEqual(
      [survivor, fresh].map(({ directory }) => join(directory, 'ca.key')),
    );
  },
);

for (const lock of ['share', 'witness'] as const)
  test(
    `an old machine that comes back neither serves nor displaces its replacement (${lock})`,
    { tags: ['long'] },
    async () => {
      const { third, host, machines, servers, connect, setUpNew } = await setUp(
        lock === 'share' ? 2 : 3,
        lock,
      );
      const [survivor, old] = [machines.primary, machines.secondary];
      expect(await survivor.runFailing('replace', 'secondary')).toMatch(/^5 .*the secondary is connected/);
      expect(await survivor.runFailing('replace', 'primary')).toMatch(/^5 .*this machine is the primary/);
      await destroy(servers.secondary);
      await servers.primary.line(/Primary Server switched to STANDALONE/);
      await survivor.lockstep('replace', 'secondary', '--address', host(3));

      // No client has sent anything, so only the replacement keeps the note of rule Stop from letting it in.
      await survivor.lockstep('stop');
      expect(await survivor.runFailing('replace', 'secondary')).toMatch(/^5 .*the primary is not responding/);
      const returned = old.serve('secondary', '--set', 'timing.startupWait=0');
      await Promise.race([returned.line(/does not name this store/), returned.line(ACTIVE)]);
      expect(returned.states()).toEqual(['WAITING']);
      const restarted = survivor.serve('primary');
      await returned.line(/LS_CHANNEL_REPLACED/);
      await restarted.line(ACTIVE);

      // The survivor learns of this address without a restart.
      await survivor.lockstep('replace', 'secondary', '--address', host(4));
      const fresh = await setUpNew(survivor, 'secondary');
      const replacement = fresh.serve('secondary');
      await restarted.line(/Copied ca\.key/);
      expect(await survivor.lockstep('profiles', 'check')).toMatch(/valid and match\.$/);
      expect(await fresh.runFailing('doctor', '--json')).not.toMatch(/peer\.host|do not reach/);
      const block = (): Promise<number | null> =>
        lock === 'share'
          ? stat(join(third, 'plant-a.lck.secondary')).then(({ ino }) => ino)
          : Promise.resolve(null);
      const [from, own, ownBlock] = [restarted.lines.length, replacement.lines.length, await block()];
      await destroy(returned);
      const again = old.serve('secondary', '--set', 'timing.startupWait=0');
      await again.line(/LS_CHANNEL_REPLACED/);
      await again.line(/does not name this store/);
      expect(await old.runFailing('status', '--json')).toMatch(/"isReplaced": ?true/);
      if (lock === 'share')
        expect(await old.runFailing('status', '--json')).toContain('no longer writes to the share');
      expect([restarted.states(from), replacement.states(own), await block()]).toEqual([[], [], ownBlock]);

      await destroy(restarted);
      await replacement.line(/Secondary Server switched to STANDALONE/);
      await fresh.lockstep('wait', 'serving');
      await connected(await connect(4, survivor));
      expect(again.states()).toEqual(['WAITING']);
    },
  );

test(
  'the doctor says how a pair gets ca.key onto both machines, or keeps it elsewhere',
  { tags: ['long'] },
  async () => {
    const { root, machines } = await setUp(4, 'share');
    const { primary, secondary } = machines;
    const keyOf = ({ directory }: UserEnvironment): string => join(directory, 'ca.key');
    await rm(keyOf(secondary));
    expect(await secondary.runFailing('certificates')).toMatch(/^5 .*--copy-key/);
    expect(await secondary.runFailing('doctor', '--json')).toMatch(
      /Only the primary has ca\.key.*--copy-key/s,
    );
    expect(await secondary.lockstep('certificates', '--copy-key')).toContain('The secondary has ca.key now');
    await secondary.lockstep('certificates');

    await secondary.lockstep('certificates', '--key-elsewhere');
    await rename(keyOf(secondary), join(root, 'safe.key'));
    expect(await primary.runFailing('certificates', '--copy-key')).toMatch(/^5 .*keeps it away/);
    expect(await readdir(secondary.directory)).not.toContain('ca.key');
    await secondary.lockstep('certificates', '--ca-key', join(root, 'safe.key'));
    const wrong = join(secondary.directory, 'secondary/server.key');
    expect(await secondary.runFailing('certificates', '--ca-key', wrong)).toMatch(
      /^5 .*is not the unencrypted key/,
    );
  },
);

test('a new pair that keeps ca.key elsewhere does not try to send it', { tags: ['slow'] }, async () => {
  const machine = new UserEnvironment(await scratchDirectory('replace'));
  const host = (last: number): string => `127.${100 + (process.pid % 100)}.17.${last}`;
  await machine.init(
    '--primary',
    host(1),
    '--secondary',
    host(2),
    '--witness',
    host(9),
    '--on',
    'primary',
    '--tls',
    'yes',
  );
  expect(await readdir(machine.directory)).toContain('ca.key.send');
  await machine.lockstep('certificates', '--key-elsewhere');
  expect(await readdir(machine.directory)).not.toContain('ca.key.send');
});

test(
  'after a theft, the steps of the manual lock out the stolen secret and authority',
  { tags: ['long'] },
  async () => {
    const { root, third, machines, witness, servers, connect, setUpNew } = await setUp(5, 'witness');
    const [stolen, survivor] = [machines.primary, machines.secondary];
    await destroy(servers.primary);
    await servers.secondary.line(/Secondary Server switched to STANDALONE/);
    await survivor.lockstep('stop');
    for (const server of ['primary', 'secondary']) {
      const file = join(survivor.directory, server, 'peer.yaml');
      await writeFile(
        file,
        (await readFile(file, 'utf8')).replace(/^( +secret:).*/m, '$1 0f3a9c1be27d4c58a6f10b93'),
      );
    }
    await type(survivor, manual.code('After a theft', 3));
    const [write = [], add = []] = commandsIn(manual.code('After a theft', 4));
    await survivor.lockstep(...write, join(root, 'for-witness.yaml'));
    await witness.lockstep(...add.with(-1, join(root, 'for-witness.yaml')), '--directory', third);
    const restarted = survivor.serve('secondary');
    await restarted.line(ACTIVE);
    await type(survivor, manual.code('Replace a machine', 2));
    const fresh = await setUpNew(survivor, 'primary');
    fresh.serve('primary');
    await restarted.line(/Copied ca\.key/);
    await fresh.lockstep('switchover');
    await connected(await connect(1, survivor, RSA_DEVICE));
    await expect(connected(await connect(1, stolen))).rejects.toThrow(/certificate/);
    expect(await stolen.runFailing('switchover')).toMatch(/^5 /);
  },
);

test(
  'with --no-file, a machine joins once it has the number that the command prints',
  { tags: ['long'] },
  async () => {
    const { machines, servers } = await setUp(6, 'share');
    await destroy(servers.primary);
    await servers.secondary.line(/Secondary Server switched to STANDALONE/);
    await rm(join(machines.secondary.directory, 'primary'), { recursive: true });
    expect(await machines.secondary.runFailing('replace', 'primary')).toMatch(/^5 .*is missing.*--no-file/);
    const said = await type(machines.secondary, manual.block('With a profile from elsewhere', '--no-file'));
    expect(said).toContain('the number 1 to primary/peer.generation');
    const refused = machines.primary.serve('primary');
    await refused.line(/LS_CHANNEL_REPLACED/);
    await destroy(refused);
    const file = join(machines.primary.directory, 'primary/peer.generation');
    await writeFile(file, 'one');
    expect(await machines.primary.runFailing('serve')).toMatch(/^3 .*LS_PROFILE_GENERATION/s);
    await writeFile(file, '\ufeff1\r\n');
    await machines.primary.serve('primary').line(/Primary Server switched to PASSIVE \(/);
  },
);
