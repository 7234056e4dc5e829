/**
 * Values written into the text of a profile: the rest of the file stays byte for byte.
 *
 * @module-tag slow
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { encodeTextLike, decodeText } from '../../src/base/index.ts';
import { shortProfileText } from '../../src/profile/index.ts';
import { profileKeysOf } from '../../src/profile/sections.ts';
import { applyChanges, type ProfileChange } from '../../src/profile/write.ts';
import { forms } from '../support/forms.ts';

const MADE = shortProfileText('The profile of the primary.', {
  server: 'primary',
  pair: { name: 'plant-a', secret: 'kP3vX9qLr7TzB2mWf8Hd' },
  store: { path: 'primary/store' },
  listeners: { mqtt: { host: '0.0.0.0' } },
  access: { anonymous: 'deny' },
});
const SHIPPED = readFileSync(new URL('../../profiles/haprofile1/primary/peer.yaml', import.meta.url), 'utf8');
const LONG = readFileSync(new URL('released/long-profile.txt', import.meta.url), 'utf8');

const changed = (text: string, ...changes: ProfileChange[]): string => {
  const found = applyChanges('peer.yaml', text, changes);
  if (typeof found !== 'string') throw new Error(`${found.where} ${found.text}`);
  return found;
};
const one = (text: string, key: string, value: string): string => changed(text, { key, value });

/** Lines that only one of the texts has, with - and +. */
function differences(before: string, after: string): string[] {
  const [old, now] = [before.split('\n'), after.split('\n')];
  return [
    ...old.filter((line) => !now.includes(line)).map((line) => `-${line}`),
    ...now.filter((line) => !old.includes(line)).map((line) => `+${line}`),
  ];
}

test('a value in a shipped profile is replaced, and nothing else', () => {
  expect(differences(SHIPPED, one(SHIPPED, 'timing.pingInterval', '1 s'))).toEqual([
    '-  pingInterval: 500 ms',
    '+  pingInterval: 1 s',
  ]);
});

for (const { count, tags } of forms(1, 3))
  test(
    `each option of the console can be written into a shipped profile, a long one, and one that init made, in ${count} of them`,
    { tags },
    () => {
      const keys = profileKeysOf(parse(SHIPPED)).filter(({ option }) => option.isChangeable);
      expect(keys.length).toBeGreaterThan(70);
      for (const [index, { key, path, option }] of keys.entries()) {
        const value = option.kind === 'text' ? 'a: b # c, {d}' : '7';
        for (const text of [SHIPPED, LONG, MADE].filter((_, n) => (index + n) % 3 < count)) {
          const tree: unknown = parse(one(text, key, value));
          expect(path.reduce<unknown>((node, name) => Reflect.get(Object(node), name), tree)).toBe(
            option.kind === 'text' ? value : 7,
          );
        }
      }
    },
  );

test('a missing key gets its comment, at the end of its section', () => {
  expect(one(MADE, 'listeners.mqtt.port', '1884')).toBe(
    MADE.replace(
      '    host: 0.0.0.0\n',
      `    host: 0.0.0.0
    # Port on which this server listens for MQTT clients. It is open only while the server is
    # active. A port from 1 to 65535. Default: 1883.
    port: 1884
`,
    ),
  );
});

test('a missing section goes to the end, with its heading', () => {
  const text = one(MADE, 'log.level', 'debug');
  expect(text).toMatch(
    /\n {2}anonymous: deny\n\n# The log and its file.\nlog:\n {2}# [^\n]+\n {2}level: debug\n$/,
  );
  expect(text.startsWith(MADE.trimEnd())).toBe(true);
});

test.each([
  ['a comment behind the value', 'mqtt:\n  qosMax: 1   # for now\n', 'mqtt:\n  qosMax: 2   # for now\n'],
  ['a key without a value', 'mqtt:\n  qosMax:   # later\nlog:\n', 'mqtt:\n  qosMax: 2   # later\nlog:\n'],
  ['quotes', "mqtt: {'qosMax': '1'}\n", "mqtt: {'qosMax': 2}\n"],
  [
    'braces without the key',
    'mqtt: { inFlightMax: 5 } # few\n',
    'mqtt: { inFlightMax: 5, qosMax: 2 } # few\n',
  ],
  ['JSON', '{\n "log": {}\n}\n', '{\n "log": {},\n "mqtt": {\n  "qosMax": 2\n }\n}\n'],
  ['aligned values', 'mqtt:\n  qosMax:    1\n', 'mqtt:\n  qosMax:    2\n'],
  ['an alias', 'mqtt: { inFlightMax: &a 1, qosMax: *a }\n', 'mqtt: { inFlightMax: &a 1, qosMax: 2 }\n'],
  ['a key given twice', 'mqtt:\n  qosMax: 0\n  qosMax: 1\n', 'mqtt:\n  qosMax: 2\n  qosMax: 2\n'],
  ['no line end at the end', 'mqtt:\n  qosMax: 1', 'mqtt:\n  qosMax: 2'],
  ['a value as a block', 'mqtt:\n  qosMax: >\n    1\nlog:\n', 'mqtt:\n  qosMax: 2\nlog:\n'],
])('%s stays as it is', (_, before, after) => {
  expect(one(before, 'mqtt.qosMax', '2')).toBe(after);
});

test('new lines have the indentation and the line ends of the file', () => {
  const text = 'server: primary\r\nlisteners:\r\n    mqtt:\r\n        host: "::"  # all\r\n# the end\r\n';
  const lines = one(text, 'listeners.ws.port', '8085').split('\r\n');
  expect(lines.slice(0, 5)).toEqual([...text.split('\r\n').slice(0, 4), '    ws:']);
  expect(lines.filter((line) => !line.includes('#')).slice(-2)).toEqual(['        port: 8085', '']);
  expect(lines.join('')).not.toMatch(/[\r\n]/);
  expect(one('mqtt: # limits\n  # none yet\nlog:\n', 'mqtt.qosMax', '1')).toMatch(
    /^mqtt: # limits\n {2}# Max[^]*\n {2}qosMax: 1\n {2}# none yet\nlog:\n$/,
  );
});

test('below a name that the operator chose', () => {
  const text = 'listeners:\n  more:\n    office:\n      port: 1885\n';
  expect(one(text, 'listeners.more.office.port', '1886')).toBe(text.replace('1885', '1886'));
  expect(one(text, 'listeners.more.office.host', '::1')).toMatch(/port: 1885\n {6}# [^]*\n {6}host: ::1\n$/);
});

test.each([
  ['an anchor that others use', 'log: {}\nmqtt:\n  inFlightMax: &a 1\n  qosMax: *a\n', 'mqtt.inFlightMax', 3],
  ['a section that is an alias', 'journal: &a { retain: 1 }\nmqtt: *a\n', 'mqtt.qosMax', 2],
  ['a text that is no YAML', 'mqtt:\n  qosMax: "1\n', 'mqtt.qosMax', 2],
])('%s is refused with its line', (_, text, key, line) => {
  expect(() => one(text, key, '2')).toThrow(`peer.yaml:${line}:`);
});

test.each([
  'a\nb',
  '\ttab',
  ' spaces ',
  '',
  '# c',
  '*',
  'null',
  '0x10',
  '“x”',
  `it's "it"`,
  'ü',
  '{{x}}',
  '-',
  'x:',
])('the text %j comes back as it was', (value) => {
  for (const text of ['access:\n  anonymousName: x\n', 'access: { anonymousName: x, anonymous: deny }'])
    expect(parse(one(text, 'access.anonymousName', value)).access.anonymousName).toBe(value);
});

const MARK = '\ufeff';
test.each([
  ['UTF-8 with a mark', (text: string) => Buffer.from(MARK + text)],
  ['UTF-16 as Windows writes it', (text: string) => Buffer.from(MARK + text, 'utf16le')],
  ['UTF-16, biggest byte first', (text: string) => Buffer.from(MARK + text, 'utf16le').swap16()],
  ['line ends of old Macs', (text: string) => Buffer.from(text.replaceAll('\n', '\r'))],
  ['line ends of Windows', (text: string) => Buffer.from(text.replaceAll('\n', '\r\n'))],
  ['another encoding in a comment', (text: string) => Buffer.from(text, 'latin1')],
])('%s: the file keeps its encoding', (_, encoded) => {
  const text = '# Größe\nmqtt:\n  qosMax: 1 # für alle # Geräte\n';
  const bytes = encoded(text);
  expect(encodeTextLike(bytes, one(decodeText(bytes), 'mqtt.qosMax', '2'))).toEqual(
    encoded(text.replace('1', '2')),
  );
});

test('a file whose encoding would not survive is not written', () => {
  const half = Buffer.concat([Buffer.from(`${MARK}a: 1\n`, 'utf16le'), Buffer.from([0x20])]);
  expect(encodeTextLike(half, 'a: 2\n')).toBe(null);
  const alike = Buffer.from('a: 1 # Bär\nb: 1 # Bör\n', 'latin1');
  expect(encodeTextLike(alike, decodeText(alike))).toBe(null);
});

test('a profile in JSON stays JSON', () => {
  const text = one(JSON.stringify(parse(MADE), null, 2), 'timing.pingInterval', '1 s');
  expect(JSON.parse(text)).toEqual({ ...parse(MADE), timing: { pingInterval: '1 s' } });
});
