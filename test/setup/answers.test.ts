/**
 * The questions of `lockstep init`: their defaults, what is refused, and the message if nobody can answer.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { collectAnswers, checkSeed, type Prompter } from '../../src/setup/answers.ts';
import { thisMachine, type Machine } from '../../src/setup/machine.ts';
import { newPair } from '../../src/setup/plan.ts';
import type { Flag } from '../../src/setup/questions.ts';

const MACHINE: Machine = {
  addresses: ['10.0.0.2', '192.168.1.12'],
  networks: [
    { address: '10.0.0.2', prefix: 24, interface: 'eth0' },
    { address: '192.168.1.12', prefix: 24, interface: 'eth1' },
  ],
  addressOf: (host) => Promise.resolve({ 'srv-a': '10.0.0.1', 'srv-b': '127.0.1.1' }[host] ?? host),
  whyNoDirectory: (directory) => Promise.resolve(directory.startsWith('/mnt/lock') ? null : 'is missing'),
  whyNotWritable: (directory) => Promise.resolve(directory === '/mnt/lock-closed' ? "can't be used" : null),
  exists: (file) => file === '/mnt/lock/taken.lck',
  gatewayOf: (directory) => (directory === '/mnt/lock' ? { host: 'fd00::9', port: 2049 } : null),
};
const ENOUGH = { primary: '10.0.0.1', secondary: '10.0.0.2', share: '/mnt/lock' };

const answered = (given: Partial<Record<Flag, string>>, prompter: Prompter | null = null) =>
  collectAnswers({ given, machine: MACHINE, prompter });

test('two addresses and a share are enough; the rest follows from the machine', async () => {
  expect(await answered(ENOUGH)).toEqual({
    ...ENOUGH,
    on: 'secondary',
    clients: '10.0.0.1 10.0.0.2',
    name: 'lockstep',
    gateway: '[fd00::9]:2049',
    tls: 'yes',
  });
});

const SERVERS = { primary: '10.0.0.1', secondary: '10.0.0.2' };

test('a witness takes the place of share and gateway', async () => {
  expect(await answered({ ...SERVERS, witness: '[FD00::9]' })).toMatchObject({
    witness: '[fd00::9]:8303',
    share: '',
    gateway: '',
  });
});

test.each<[Partial<Record<Flag, string>>, RegExp]>([
  [{ witness: 'srv-a:9000' }, /--witness: srv-a is the machine of the primary.*third machine/],
  [{ witness: '192.168.1.12' }, /is the machine of the secondary/],
  [{ witness: '192.168.1.11', clients: '192.168.1.11 192.168.1.12' }, /is the machine of the primary/],
  [{ witness: '127.0.0.1' }, /can be reached only from its own machine/],
  [{ witness: '/mnt/lock' }, /is more than a host/],
  [{ witness: '10.0.0.9', share: '/mnt/lock' }, /only one of the two/],
  [{ share: '10.0.0.9' }, /starting with \//],
])('%j is no third machine', async (given, sentence) => {
  await expect(answered({ ...SERVERS, ...given })).rejects.toThrow(sentence);
});

test('the other machine refuses a witness at an address that only it knows as its own', async () => {
  const { for: grounds } = newPair(await answered({ ...SERVERS, witness: '10.0.0.9', tls: 'no' }));
  const other = { ...MACHINE, addresses: ['10.0.0.1', '10.0.0.9'] };
  await expect(checkSeed(grounds.primary, other)).rejects.toThrow(/machine of the primary/);
  await checkSeed(grounds.secondary, MACHINE);
});

test.each([
  ['/mnt/lock', { share: '/mnt/lock' }],
  ['10.0.0.9', { witness: '10.0.0.9:8303' }],
])('at a terminal, %s answers the same one question', async (place, meant) => {
  const typed = ['10.0.0.1', '10.0.0.2', '', 'a', place, 'no'];
  const person = { ask: () => Promise.resolve(typed.shift() ?? ''), showError: expect.unreachable };
  expect(await answered({}, person)).toMatchObject({ ...meant, tls: 'no' });
});

test('without a terminal all that is missing is named at once, and nothing that only follows from it', async () => {
  const refusal = await answered({ tls: 'perhaps' }).then(() => '', String);
  expect(refusal.match(/--\w+: \w+/g)).toEqual([
    '--primary: missing',
    '--secondary: missing',
    '--share: missing',
    '--tls: found',
  ]);
});

test.each<[Partial<Record<Flag, string>>, RegExp]>([
  [{ secondary: '10.0.0.1/' }, /--secondary: 10\.0\.0\.1 is already the primary.*lockstep pair/],
  [{ primary: 'srv-a', secondary: '10.0.0.1' }, /is already the primary/],
  [{ primary: 'srv-b' }, /--primary: srv-b is 127\.0\.1\.1 on this machine.*\/etc\/hosts/],
  [{ primary: '127.0.0.1' }, /127\.0\.0\.1 can be reached only from its own machine/],
  [{ clients: '192.168.1.11' }, /--clients: found 1, expected two/],
  [{ clients: 'one.example.org, one.example.org' }, /are the same/],
  [{ share: 'files:/srv' }, /starting with \//],
  [{ share: '/mnt/other' }, /--share: \/mnt\/other is missing\. Mount the share/],
  [{ name: 'taken' }, /taken\.lck already exists and belongs to another pair/],
  [{ name: 'a/b' }, /--name: expected up to 40 letters/],
  [{ share: '/mnt/lock/local' }, /--gateway: missing/],
  [{ gateway: 'files:70000' }, /found port 70000/],
  [{ primary: '10.0.0.7', secondary: '10.0.0.8' }, /--on: missing/],
])('%j is refused with a sentence', async (given, sentence) => {
  await expect(answered({ ...ENOUGH, ...given })).rejects.toThrow(sentence);
});

test('answers that were copied from elsewhere mean what they look like, or are refused', async () => {
  const copied = {
    primary: '\u00a010.0.0.1\u200b',
    secondary: '“10.0.0.2”',
    share: "'/mnt/lock'",
    tls: 'On',
  };
  expect(await answered(copied)).toEqual(await answered({ ...ENOUGH, tls: 'yes' }));
  await expect(answered({ ...ENOUGH, share: '/mnt/lock\u200bs' })).rejects.toThrow(
    '--share: found a zero-width space (U+200B): remove it',
  );
});

test('at a terminal a wrong answer is asked for again, and Enter takes what is usual', async () => {
  const typed = ['10.0.0.300', '10.0.0.1', 'SRV-C', '', 'plant-a', '/mnt/lock/', 'n'];
  const said: string[] = [];
  const person: Prompter = {
    ask: ({ flag }) => {
      said.push(flag);
      return Promise.resolve(typed.shift() ?? '');
    },
    showError: (sentence) => said.push(sentence.slice(0, 12)),
  };
  const answers = await answered({ on: 'primary' }, person);
  expect(said).toEqual([
    'primary',
    '"10.0.0.300"',
    'primary',
    'secondary',
    'clients',
    'name',
    'share',
    'tls',
    'floating',
    'timeouts',
    'amqp',
    'openwire',
    'stomp',
    'away',
  ]);
  expect(answers).toMatchObject({
    secondary: 'srv-c',
    clients: '10.0.0.1 srv-c',
    name: 'plant-a',
    share: '/mnt/lock',
    tls: 'no',
  });
});

test('a device may stay away for ever, unless a time with a unit is given', async () => {
  const away = async (typed: string) => (await answered({ ...ENOUGH, away: typed })).away;
  expect(await answered(ENOUGH)).not.toHaveProperty('away');
  expect(await Promise.all(['forever', 'For ever', '30d', '36 hours'].map(away))).toEqual([
    undefined,
    undefined,
    '30 d',
    '36 h',
  ]);
  for (const typed of ['30', '0', '0d', '3M', '500ms', 'never', '99999d'])
    await expect(away(typed), typed).rejects.toThrow('--away: ');
});

test('what the other machine is given must hold there, too', async () => {
  const { for: grounds } = newPair(await answered({ ...ENOUGH, tls: 'no' }));
  await expect(checkSeed(grounds.secondary, MACHINE)).resolves.toBeUndefined();
  await expect(checkSeed(grounds.primary, MACHINE)).rejects.toThrow(
    /10\.0\.0\.1, the address of the primary, is not an address of this machine\. Its addresses are 10\.0\.0\.2/,
  );
  const bare: Machine = { ...MACHINE, whyNoDirectory: () => Promise.resolve('is missing') };
  await expect(checkSeed(grounds.secondary, bare)).rejects.toThrow(/the share: \/mnt\/lock is missing/);
  const closed: Machine = { ...MACHINE, whyNotWritable: () => Promise.resolve("can't be used") };
  await expect(checkSeed(grounds.secondary, closed)).rejects.toThrow(
    /the share: \/mnt\/lock can't be used\. Give this permission to the users/,
  );
});

test('a share that the server could not write is refused', async () => {
  await expect(answered({ ...ENOUGH, share: '/mnt/lock-closed' })).rejects.toThrow(
    /--share: \/mnt\/lock-closed can't be used\. Give this permission to the users of both servers/,
  );
});

test.runIf(process.getuid?.() === 0)(
  'whether a directory can be written is judged as the server will find it',
  { tags: ['integration'] },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-writable-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    // If there is no user lockstep, the current user runs the server.
    const hasUser = /^lockstep:/m.test(readFileSync('/etc/passwd', 'utf8'));
    expect(await thisMachine.whyNotWritable(directory)).toBe(
      hasUser ? "can't be used: the server's user, lockstep, has no permission to create files there" : null,
    );
  },
);
