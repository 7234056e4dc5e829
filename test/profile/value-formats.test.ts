/**
 * Profiles as people and their programs write them. Values with a clear meaning are accepted and read
 * correctly. All others are refused with position, cause and remedy, and nothing is silently misread. Source:
 * the operator's guide, docs/operate/upgrade.md.
 *
 * @module-tag slow
 */
import { homedir } from 'node:os';
import { execFileSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { validateProfile, loadProfile, InvalidProfileError, type Profile } from '../../src/profile/index.ts';
import { parseYaml, scalarAt } from '../../src/profile/parse-yaml.ts';
import { forms } from '../support/forms.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const GOOD = `# Anlage Süd
server: primary
pair:
  name: Werk Süd
  secret: kP3vX9qLr7TzB2mWf8Hd
peer:
  host: 10.77.0.2
  port: 7302
backchannel:
  host: 10.77.0.1
lock:
  file: /mnt/Brücke/lock.lck
gateway:
  host: 10.77.1.1
store:
  path: /var/lib/lockstep
mqtt:
  queueMessagesMax: 200000
`;

async function load(content: string | Buffer, sets: readonly string[] = []): Promise<Profile> {
  const home = await scratchDirectory('written');
  const file = join(home, 'peer.yaml');
  await writeFile(file, content);
  return loadProfile({ file, server: 'primary', home, sets, purpose: 'look' });
}

/** Returns each error as `line:column text` or `--set text`. */
async function faultsOf(content: string | Buffer, sets: readonly string[] = []): Promise<string[]> {
  const error: unknown = await load(content, sets).then(
    () => null,
    (reason: unknown) => reason,
  );
  if (!(error instanceof InvalidProfileError)) throw new Error(`not refused: ${String(error)}`);
  return error.issues.map(({ where, text }) => `${where.replace(/^.*peer\.yaml:/, '')} ${text}`);
}

/** Returns a server's warnings at its start. */
async function warningsOf(content: string | Buffer): Promise<string[]> {
  const home = await scratchDirectory('written');
  const file = join(home, 'peer.yaml');
  await writeFile(file, content);
  const { issues } = await validateProfile({ file, server: 'primary', home, sets: [], purpose: 'look' });
  expect(issues.filter(({ isWarning }) => !isWarning)).toEqual([]);
  return issues.map(({ where, text }) => `${where.replace(/^.*peer\.yaml:/, '')} ${text}`);
}

const utf16be = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

test.each([
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${GOOD}`)],
  ['UTF-16 as Windows writes it', Buffer.from(`\ufeff${GOOD}`, 'utf16le')],
  ['UTF-16, biggest byte first', utf16be(`\ufeff${GOOD}`)],
  ['line ends of Windows', Buffer.from(GOOD.replaceAll('\n', '\r\n'))],
  ['line ends of old Macs', Buffer.from(GOOD.replaceAll('\n', '\r'))],
  [
    'no-break spaces before keys and behind colons',
    Buffer.from(GOOD.replaceAll('  ', '\u00a0\u00a0').replace('port: ', 'port:\u00a0')),
  ],
])('%s: the profile is the same', async (_, content) => {
  const { pair, lock, peer } = await load(content);
  expect([pair.name, lock.file, peer.port]).toEqual(['Werk Süd', '/mnt/Brücke/lock.lck', 7302]);
});

test('another encoding is no matter in a comment; in a value its line is named, since it might be any', async () => {
  const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
  const plain = GOOD.replace('name: Werk Süd', 'name: Werk').replace('Brücke', 'bridge');
  expect((await load(latin1(plain))).pair.name).toBe('Werk');
  expect(await faultsOf(latin1(GOOD))).toEqual([
    '4:15 invalid YAML: the file has bytes that are not UTF-8; save it as UTF-8',
  ]);
  for (const line of ['queues: { Büro: {} }', 'queues: { a: { from: [Büro] } }'])
    expect(await faultsOf(latin1(`${plain}${line}\n`))).toEqual([expect.stringContaining('not UTF-8')]);
});

test('UTF-16 without a byte-order mark is refused with that cause', async () => {
  for (const bytes of [Buffer.from(GOOD, 'utf16le'), utf16be(GOOD)])
    expect(await faultsOf(bytes)).toEqual([expect.stringContaining('UTF-16 without a byte-order mark')]);
});

test.each([
  ['peer.port', '"7302"', 7302],
  ['peer.port', '“7302”', 7302],
  ['peer.port', '７３０２', 7302],
  ['peer.port', '7302\u200b', 7302],
  ['timing.peerTimeout', '5s', 5000],
  ['timing.peerTimeout', '1.5 s', 1500],
  ['timing.peerTimeout', '2 min', 120_000],
  ['timing.peerTimeout', '5.000', 5000],
  ['mqtt.keepAliveMax', '5 min', 300],
  ['mqtt.packetSizeMax', '2 MB', 2_000_000],
  ['mqtt.packetSizeMax', '2 mib', 2 * 1024 ** 2],
  ['mqtt.packetSizeMax', '2M', 2 * 1024 ** 2],
  ['mqtt.packetSizeMax', '1,5 MiB', 1.5 * 1024 ** 2],
  ['mqtt.packetSizeMax', '1.000.000', 1_000_000],
  ['mqtt.queueMessagesMax', "200'000", 200_000],
  ['mqtt.queueMessagesMax', '200 000', 200_000],
  ['mqtt.queueMessagesMax', '200_000', 200_000],
  ['listeners.ws.enabled', 'yes', true],
  ['listeners.ws.enabled', 'On', true],
  ['listeners.ws.enabled', '1', true],
  ['listeners.ws.enabled', '"no"', false],
  ['access.anonymous', 'Deny', 'deny'],
  ['tls.minVersion', 'tlsv1.3', 'TLSv1.3'],
])('%s: %s means one thing only', async (key, typed, value) => {
  const [section = '', ...names] = key.split('.');
  const lines = names.map((name, depth) => `\n${'  '.repeat(depth + 1)}${name}:`).join('');
  const found = (profile: Profile): unknown =>
    key.split('.').reduce<unknown>((node, name) => Reflect.get(Object(node), name), profile);
  const text = GOOD.replace(new RegExp(`^${section}:\n(  .*\n)*`, 'm'), '');
  const needed = section === 'peer' ? ['peer.host=10.77.0.2'] : [];
  expect(found(await load(`${text}${section}:${lines} ${typed}\n`, needed))).toBe(value);
  expect(found(await load(GOOD, [`${key}=${typed}`]))).toBe(value);
});

test('what the first release took is taken, with the same values', async () => {
  const sections = `journal: { retain: 1.5GiB }
timing: &times { pingInterval: 250.0, peerTimeout: 4e3, handoverTimeout: 0x2710 }
log: { file: "a\\u200bb", level: debug }
tls: { keyPassphrase: "“hello”" }
`;
  const { journal, timing, log, tls, lock } = await load(
    `${GOOD.replace('/mnt/Brücke/lock.lck', '/mnt/Bru\u0308cke/x')}${sections}`,
  );
  expect([journal.retain, timing.pingInterval, timing.peerTimeout, timing.handoverTimeout]).toEqual([
    1.5 * 1024 ** 3,
    250,
    4000,
    10_000,
  ]);
  expect(log.file).toMatch(/\/a\u200bb$/);
  expect(tls.keyPassphrase).toBe('“hello”');
  // File names are used exactly as written.
  expect(lock.file).toBe('/mnt/Bru\u0308cke/x');
});

test.each([
  [
    'queueMessagesMax: 200000',
    'queueMessagesMax: 200.000',
    '18:21 mqtt.queueMessagesMax: found 200.000, which can mean 200 or 200000, expected a number from 1 to 4000000000: write 200 or 200000',
  ],
  [
    'kP3vX9qLr7TzB2mWf8Hd',
    '“kP3vX9qLr7TzB2mWf8Hd”',
    '5:11 pair.secret: found the typographic quote “, which would be part of the text, expected a secret text: use "straight quotes" or none',
  ],
  [
    'f8Hd',
    'f8Hd\u200b',
    '5:31 pair.secret: found a zero-width space (U+200B), expected a secret text: remove it; if you need this character, write "\\u200B"',
  ],
  [
    'Werk Süd',
    'Werk Su\u0308d',
    '4:15 pair.name: found ü made of U+0075 and U+0308, which only looks like ü, expected text: type ü again; if you need this character, write "\\u0075\\u0308"',
  ],
  [
    'kP3vX9qLr7TzB2mWf8Hd',
    '20261221',
    '5:11 pair.secret: found a number, expected a secret text: put it in quotes',
  ],
  [
    'kP3vX9qLr7TzB2mWf8Hd',
    'a',
    '5:11 pair.secret: found a secret of 1 characters, which is easy to guess, expected a secret of your own, because other machines can reach this pair. To generate one for both profiles: head -c 18 /dev/urandom | base64',
  ],
  [
    '/var/lib/lockstep',
    '~/store',
    `16:9 store.path: found "~/store", expected a path: ~ works only in a shell. Write ${homedir()}/store, or ./~/store if the directory has that name`,
  ],
  [
    '/var/lib/lockstep',
    '$HOME/store',
    '16:9 store.path: found "$HOME/store", expected a path: $HOME works only in a shell. Write the full path, or ./$HOME/store if the directory has that name',
  ],
  [
    '/mnt/Brücke/lock.lck',
    '\\\\files\\lockstep\\lock.lck',
    '12:9 lock.file: found "\\\\files\\lockstep\\lock.lck", expected a path: this is a Windows path. Write the path on this machine, for example /mnt/share/lockstep.lck',
  ],
  [
    'host: 10.77.0.1',
    'host: *',
    '10:9 invalid YAML: `*` has a special meaning in YAML; put the value in quotes. For all addresses, write "0.0.0.0"',
  ],
  ['host: 10.77.0.1', 'host: ::', '10:9 invalid YAML: the value contains a colon; put it in quotes'],
  [
    'host: 10.77.0.1',
    'host: *any',
    '10:9 invalid YAML: `*` has a special meaning in YAML; put the value in quotes, or name an anchor (`&`) that stands above it',
  ],
  ['kP3', '!kP3', '5:11 invalid YAML: `!` has a special meaning in YAML; put the value in quotes'],
  ['port: 7302', 'port:7302', '8:8 invalid YAML: a space is missing after the colon of `port`'],
  ['  port: 7302', '\tport: 7302', '8:1 invalid YAML: the line starts with a tab; use spaces instead'],
  [
    'port: 7302',
    'port = 7302',
    '8:8 invalid YAML: `port` is followed by an equals sign; use a colon and a space',
  ],
  [
    'backchannel:',
    '---\nbackchannel:',
    '9:1 invalid YAML: `---` starts a second document, but only one is allowed',
  ],
  ['# Anlage Süd', '```yaml', '1:1 invalid YAML: ``` is Markdown; remove this line'],
])('%s as %j is refused with place, cause and remedy', async (right, typed, fault) => {
  expect(await faultsOf(GOOD.replace(right, () => typed))).toEqual([fault]);
});

test.each([
  [
    'mqtt:',
    'packetSizeMax: 50.000 KB',
    /^19:18 .*can mean 50000 or 50000000 and is read as 50000, .*write 50000/,
  ],
  ['mqtt:', 'packetSizeMax: 100,000 KB', /can mean 100000 or 100000000/],
  ['log:', 'fileSizeMax: 1.500 MB', /can mean 1500000 or 1500000000/],
  ['tls:', 'keyPassphrase: Winter #26', /^19:24 .*found a # after it/],
])('%s %s started with one of two meanings, and is a warning', async (section, line, wanted) => {
  const text = `${GOOD.replace(/mqtt:\n.*\n/, '')}${section}\n  # Halle 3\n  ${line}\n`;
  expect(await warningsOf(text)).toEqual([expect.stringMatching(wanted)]);
});

test.each([
  ['repositories: { r: { path: /opt/a, ignore: [a\u00a0b] } }', /ignore: found a no-break space/],
  ['services: { s: { command: [/x, “b”] } }', /command: found the typographic quote “/],
  ['triggers: { t: { script: /x, when: { why: a\u00a0b } } }', /when\.why: found a no-break space/],
])('lists and conditions are judged as texts are, and %s is a warning', async (line, wanted) => {
  const text = `${GOOD}${line}\n`;
  expect(await warningsOf(text)).toEqual([expect.stringMatching(wanted)]);
});

test('a # ends a template, and is a warning there; comments are none', async () => {
  const trigger = (subject: string): string =>
    `${GOOD}triggers: { a: { message: { topic: t }, email: {\n  subject: ${subject}\n  } } }\n`;
  expect(await warningsOf(trigger('Alarm #1 {{headline}}'))).toEqual([
    expect.stringMatching(/^20:17 triggers\.a\.email\.subject: found a # after it/),
  ]);
  const comments = GOOD.replace('10.77.0.2', '10.77.0.2 #srv-b').replace('f8Hd', 'f8Hd # since May');
  for (const text of [trigger('"Alarm #1"  #new'), trigger('Alarm # the subject'), comments])
    expect(await warningsOf(text)).toEqual([]);
});

test('\\n beside a field of a template is a line end; elsewhere it is what it is', async () => {
  const text = `${GOOD}triggers: { a: { message: { topic: t, payload: '{{summary}}\\n\\n{{details}}\\n' },
  email: { text: 'C:\\new {{why}}' }, webhook: { text: '{"a":"{{why}}\\n"}' } } }\n`;
  const { a } = (await load(text)).triggers;
  expect(a?.message.payload).toBe('{{summary}}\n\n{{details}}\n');
  expect(a?.email.text).toBe('C:\\new {{why}}');
  expect(a?.webhook.text).toBe('{"a":"{{why}}\\n"}');
});

test.each(['10 Sek', '1h 30min'])('the time %s is refused with the units that there are', async (time) => {
  expect(await faultsOf(`${GOOD}timing: { peerTimeout: ${time} }\n`)).toEqual([
    expect.stringMatching(/as one number with one of the units ms, s, min, h and d$/),
  ]);
});

test('a key with dots, as the manual has it, is refused with how a profile has it', async () => {
  expect(await faultsOf(`${GOOD}access.anonymous: deny\n`)).toEqual([
    '19:1 access.anonymous: unknown key; write access:, and below it anonymous:',
  ]);
  expect(await faultsOf(`${GOOD}listeners: { mqtt.port: 1884 }\n`)).toEqual([
    '19:14 listeners.mqtt.port: unknown key; write listeners:, and below it mqtt:, and below it port:',
  ]);
});

test('no-break spaces that YAML takes for a part of the key are spaces', async () => {
  expect((await load(`${GOOD}access:\n\u00a0\u00a0anonymous: deny\n`)).access.anonymous).toBe('deny');
  expect(await faultsOf(`${GOOD}access:\n\u200b\u00a0anonymous: deny\n`)).toEqual([
    expect.stringMatching(/^20:1 invalid YAML: the key starts with a zero-width space/),
  ]);
});

test('a secret in which something is wrong is not shown', async () => {
  const faults = await faultsOf(GOOD.replace('f8Hd', 'f8Hd\u00a0x'));
  expect(faults.join()).toContain('a no-break space');
  expect(faults.join()).not.toContain('kP3');
});

test('thousands of unknown keys are reported in a few lines', async () => {
  const keys = Array.from({ length: 20_000 }, (_, n) => `unknown${n}: 1\n`).join('');
  const faults = await faultsOf(`${GOOD}${keys}${'peer: {}\n'.repeat(2)}`);
  expect(faults).toContain('39:1 19980 more: unknown key; `lockstep options` lists all keys');
  expect(faults.length).toBeLessThan(30);
});

test('a section is searched once, however many of its keys are looked up', () => {
  const { document } = parseYaml('a: 1\nb: 2\na: 3\n', '');
  const { items } = document.contents;
  let searches = 0;
  Object.defineProperty(document.contents, 'items', { get: () => ((searches += 1), items) });
  expect(['a', 'b', 'c'].map((key) => scalarAt(document, [key])?.value)).toEqual([3, 2, undefined]);
  expect(searches).toBe(1);
});

for (const { count, tags } of forms(300, 999))
  test(`${count} queues can share their settings through aliases`, { tags }, async () => {
    const queues = Array.from({ length: count - 1 }, (_, n) =>
      n % 2 === 0 ? `  line${n}: *usual\n` : `  line${n}: { sizeMax: *size }\n`,
    );
    const text = `${GOOD}queues:\n  first: &usual { sizeMax: &size 1 MiB }\n${queues.join('')}`;
    const sizes = Object.values((await load(text)).queues).map(({ sizeMax }) => sizeMax);
    expect(sizes).toEqual(Array(count).fill(1024 ** 2));
  });

test('aliases that grow without end, and lists in lists, are refused in a sentence', async () => {
  const bomb = Array.from({ length: 12 }, (_, n) => {
    const below = n === 0 ? 'x' : `*a${n - 1}`;
    return `k${n}: &a${n} [${Array(10).fill(below).join(', ')}]\n`;
  });
  expect(await faultsOf(`${GOOD}${bomb.join('')}`)).toEqual([
    expect.stringMatching(
      /^24:45 invalid YAML: it contains too many aliases \(`\*`\)\. A file may have 20000/,
    ),
  ]);
  expect(await faultsOf(`${GOOD}k: &a [*a]\n`)).toEqual([expect.stringContaining('within its own anchor')]);
  const many = `${GOOD}k: [&a x${', *a'.repeat(20_001)}]\n`;
  expect(await faultsOf(many)).toEqual([expect.stringContaining('too many aliases')]);
  for (const depth of [500, 4_000, 50_000])
    for (const lists of [`${'['.repeat(depth)}${']'.repeat(depth)}`, `\n  ${'- '.repeat(depth)}x`])
      expect(await faultsOf(`pair: ${lists}\n`)).toEqual([
        '1:1 invalid YAML: the lists are nested too deeply',
      ]);
});

test('what is no file, or too much of one, is named and not waited for', async () => {
  const home = await scratchDirectory('written');
  const refusal = (name: string): Promise<unknown> =>
    loadProfile({ file: join(home, name), server: 'primary', home, sets: [], purpose: 'look' }).then(
      () => 'taken',
      (error: unknown) => (error instanceof Error ? error.message.replaceAll(`${home}/`, '') : error),
    );
  await mkdir(join(home, 'directory'));
  execFileSync('mkfifo', [join(home, 'pipe')]);
  await writeFile(join(home, 'huge'), Buffer.alloc(2 * 1024 ** 2, '#'));
  expect(await refusal('directory')).toContain("can't be read (it is a directory, not a file)");
  expect(await refusal('pipe')).toContain("can't be read (it is a pipe, not a file)");
  expect(await refusal('huge')).toContain('it has 2097152 bytes, but the maximum is 1048576');
});
