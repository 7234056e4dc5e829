/**
 * Compares a real Mosquitto with the pair that `lockstep import` creates from its configuration: what each
 * client may do. Source: docs/setup/from-other-brokers.md, "Differences".
 *
 * @module-tag integration
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { connect as dial } from 'node:net';
import { join } from 'node:path';
import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { TestAuthority } from '../support/test-authority.ts';
import { freePort } from '../support/free-ports.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

const isInstalled = ['mosquitto', 'mosquitto_passwd'].every(
  (program) => spawnSync(program, ['--help']).error === undefined,
);
const REASON = isInstalled ? '' : ' (skipped: apt-get install mosquitto)';

type Who = Pick<IClientOptions, 'username' | 'password' | 'clientId' | 'cert' | 'key' | 'ca'>;
type Listener = 'first' | 'second';

type Setting = Readonly<{
  /** In `conf`, FIRST and SECOND stand for ports, and PASSWD, ACL, CA, CERT and KEY for files. */
  conf: string;
  acl?: string;
  listeners?: readonly Listener[];
  /** What a client may do with Mosquitto but not with Lockstep. A note mentions it. */
  lost?: RegExp;
  note?: RegExp;
  people?: typeof PEOPLE;
}>;

const TOPICS = ['plant/a', 'plant/ann', 'plant/secret/x', 'dev/c-ann/state', 'other'];
const ADMIN: Who = { username: 'admin', password: 'admin', clientId: 'admin' };
const PEOPLE: Readonly<Record<string, Who>> = {
  admin: ADMIN,
  ann: { username: 'ann', password: 'Winter #2026', clientId: 'c-ann' },
  bob: { username: 'bob', password: 'second', clientId: 'c-bob' },
  'ann with a wrong password': { username: 'ann', password: 'Winter', clientId: 'c-wrong' },
  'a stranger': { username: 'eve', password: 'x', clientId: 'c-eve' },
  'ann without a password': { username: 'ann', clientId: 'c-none' },
  nobody: { clientId: 'c-nobody' },
};

const authority = TestAuthority.keep();
afterAll(() => authority.remove());
const server = authority.issueLocal();

/** Identified only by their certificates. */
function certified(): typeof PEOPLE {
  const ca = authority.certificate;
  const of = (name: string): Who => {
    const { cert, key } = authority.issue(name);
    return { ca, cert, key, clientId: `c-${name}` };
  };
  return { admin: of('admin'), ann: of('ann'), eve: of('eve'), nobody: { ca, clientId: 'c-nobody' } };
}

const PASSWORDS = ['admin', 'ann', 'bob'] as const;

async function connected(port: number, who: Who): Promise<MqttClient | null> {
  const protocol = who.ca === undefined ? 'mqtt' : 'mqtts';
  const client = mqtt.connect(`${protocol}://127.0.0.1:${port}`, {
    protocolVersion: 5,
    reconnectPeriod: 0,
    ...who,
  });
  onTestFinished(() => void client.end(true));
  return new Promise((settle) => {
    client.once('connect', () => settle(client));
    client.on('error', () => settle(null)).once('close', () => settle(null));
  });
}

/**
 * Returns whether the retained message on this topic arrives. Both brokers send it before the answer to a
 * later PINGREQ.
 */
async function reads(client: MqttClient, topic: string): Promise<boolean> {
  const heard = new Promise<boolean>((settle) => {
    client.on('message', (of) => void (of === topic && settle(true)));
    client.on('packetreceive', ({ cmd }) => void (cmd === 'pingresp' && settle(false)));
  });
  const granted = await client.subscribeAsync(topic, { qos: 1 }).catch(() => []);
  if (!granted.some(({ qos }) => qos < 128)) return false;
  client.sendPing();
  return heard;
}

/** Returns everything that a client may do, in words. */
async function mayDo(port: number, who: Who): Promise<string[]> {
  const client = await connected(port, who);
  if (client === null) return [];
  const done = ['connect'];
  for (const topic of TOPICS) {
    const isTaken = await client.publishAsync(topic, 'x', { qos: 1 }).then(
      () => true,
      () => false,
    );
    if (isTaken) done.push(`write ${topic}`);
    if (await reads(client, topic)) done.push(`read ${topic}`);
  }
  await client.endAsync();
  return done;
}

/** For all users at all of these ports, with one line for each permission. */
async function rights(
  ports: Readonly<Partial<Record<Listener, number>>>,
  people: typeof PEOPLE,
): Promise<string[]> {
  const admin = await connected(ports.first ?? 0, people['admin'] ?? ADMIN);
  if (admin === null) throw new Error('the admin is not let in');
  for (const topic of TOPICS) await admin.publishAsync(topic, 'kept', { qos: 1, retain: true });
  await admin.endAsync();
  const lines: string[] = [];
  for (const [listener, port] of Object.entries(ports))
    for (const [name, who] of Object.entries(people))
      for (const what of await mayDo(port, who)) lines.push(`${listener}: ${name}: ${what}`);
  return lines;
}

async function mosquitto(conf: string, port: number): Promise<() => Promise<void>> {
  const child = spawn('mosquitto', ['-c', conf], { stdio: 'ignore' });
  const ended = new Promise<void>((settle) => child.once('exit', () => settle()));
  onTestFinished(() => void child.kill('SIGKILL'));
  const answers = (): Promise<boolean> =>
    new Promise((settle) => {
      const socket = dial(port, '127.0.0.1', () => void (socket.destroy(), settle(true)));
      socket.on('error', () => settle(false));
    });
  while (!(await answers())) {
    if (child.exitCode !== null) throw new Error(`mosquitto has ended with ${child.exitCode}`);
    await new Promise((again) => setTimeout(again, 20));
  }
  return async () => {
    child.kill('SIGTERM');
    await ended;
  };
}

/** Returns the resulting pair, with the notes of the import. */
async function imported(
  pair: PairUnderTest,
  conf: string,
  listener: 'mqtt' | 'mqtts',
): Promise<Readonly<{ notes: string; port: number }>> {
  const made = join(pair.home, 'made');
  const main = pair.hosts.primary.main;
  const notes = execFileSync(process.execPath, [main, 'import', 'mosquitto', conf, '--directory', made], {
    env: pair.environment,
    encoding: 'utf8',
  });
  for (const name of ['primary', 'secondary'] as const) pair.start(name, ['--profile', made]);
  const { active } = await pair.waitUntilProtected();
  const added = await pair.run('access add', active, [join(made, 'access.yaml')]);
  expect(added.code, added.output).toBe(0);
  return { notes, port: pair.ports[active][listener] };
}

const ADMIN_RULES = 'user admin\ntopic readwrite #\n';

const SETTINGS: Readonly<Record<string, Setting>> = {
  'passwords, rules of users, and patterns': {
    conf: 'listener FIRST 127.0.0.1 # plant\nallow_anonymous false\npassword_file PASSWD\nacl_file ACL\n',
    acl: `${ADMIN_RULES}user ann\ntopic read plant/a\ntopic write plant/secret/#\npattern write plant/%u\npattern readwrite dev/%c/state\n`,
  },
  'anonymous clients with rules of their own, and a user called *': {
    conf: 'listener FIRST 127.0.0.1\nallow_anonymous true # guests\npassword_file PASSWD\nacl_file ACL\n',
    acl: `topic read plant/a\n${ADMIN_RULES}user *\ntopic readwrite #\nuser bob\ntopic readwrite plant/#\ntopic deny plant/secret/#\n`,
    note: /`user \*` is a user of that name/,
  },
  'passwords without rules': { conf: 'listener FIRST 127.0.0.1\npassword_file PASSWD\n' },
  'one listener for guests, and one for users': {
    conf: 'per_listener_settings true\nlistener FIRST 127.0.0.1\nallow_anonymous false\npassword_file PASSWD\nacl_file ACL\nlistener SECOND 127.0.0.1\nallow_anonymous true\n',
    acl: `${ADMIN_RULES}user ann\ntopic read plant/#\n`,
    listeners: ['first', 'second'],
    lost: /^second: /,
    note: /accepted anonymous clients/,
  },
  'client certificates as names': {
    conf: 'listener FIRST 127.0.0.1\ncafile CA\ncertfile CERT\nkeyfile KEY\nrequire_certificate true # devices only\nuse_identity_as_username true\nacl_file ACL\n',
    acl: `${ADMIN_RULES}user ann\ntopic read plant/#\npattern write plant/%u\n`,
    people: certified(),
  },
};

// The first setting is the short form.
for (const [index, [title, setting]] of Object.entries(SETTINGS).entries())
  test.skipIf(!isInstalled)(
    `nobody may do more than at Mosquitto, and what differs is told: ${title}${REASON}`,
    { tags: index === 0 ? [] : ['long'] },
    async () => {
      const { conf, acl = '', listeners = ['first'], lost = /^$/, note = /^/, people = PEOPLE } = setting;
      const pair = await freshPair();
      const file = (name: string): string => join(pair.home, name);
      const ports = { first: await freePort(), second: await freePort() };
      for (const [place, name] of PASSWORDS.entries())
        execFileSync(
          'mosquitto_passwd',
          [...(place === 0 ? ['-c'] : []), '-b', file('passwd'), name, String(PEOPLE[name]?.password)],
          { stdio: 'pipe' },
        );
      const places = {
        FIRST: String(ports.first),
        SECOND: String(ports.second),
        PASSWD: file('passwd'),
        ACL: file('acl'),
        CA: authority.certificateFile,
        CERT: server.certificateFile,
        KEY: server.keyFile,
      };
      await writeFile(file('acl'), acl);
      await writeFile(
        file('mosquitto.conf'),
        `user root\n${conf.replace(/[A-Z]{2,}/g, (word) => Reflect.get(places, word) as string)}`,
      );
      const asked = (first: number): Partial<Record<Listener, number>> =>
        Object.fromEntries(listeners.map((name) => [name, name === 'first' ? first : ports[name]]));

      const stop = await mosquitto(file('mosquitto.conf'), ports.first);
      const there = await rights(asked(ports.first), people);
      await stop();
      const { notes, port } = await imported(
        pair,
        file('mosquitto.conf'),
        people === PEOPLE ? 'mqtt' : 'mqtts',
      );
      const here = await rights(asked(port), people);

      expect(there.length).toBeGreaterThan(10);
      expect(here.filter((line) => !there.includes(line))).toEqual([]);
      expect(there.filter((line) => !here.includes(line) && !lost.test(line))).toEqual([]);
      expect(notes).toMatch(note);
    },
  );
