/**
 * The shipped profiles: short, with the settings of the long ones, and ready for the examples of the manual.
 *
 * @module-tag slow
 */
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { filesBelow } from '../../scripts/tidy/project.ts';
import { NO_LIMIT, SERVERS, LISTENER_KINDS, type ServerName } from '../../src/base/index.ts';
import {
  fullProfileText,
  loadProfile,
  profileKeys,
  profileOptions,
  projectDirectory,
  validateProfile,
} from '../../src/profile/index.ts';
import { valueAt } from '../../src/profile/parse-yaml.ts';
import { shippedProfile } from '../support/shipped-profiles.ts';

const request = (server: ServerName, text: string, sets: readonly string[] = []) =>
  ({ file: 'peer.yaml', text, server, home: '/home', sets, purpose: 'look' }) as const;

const issuesOf = async (text: string, server: ServerName = 'primary'): Promise<string[]> =>
  (await validateProfile(request(server, text))).issues.map(({ where, text: why }) => `${where} ${why}`);

/** haprofile1/primary/peer.yaml with every key, as it was released. */
const LONG = readFileSync(new URL('released/long-profile.txt', import.meta.url), 'utf8');

const PORT_KEYS = [
  ['backchannel.port', 'peer.port'],
  ['admin.port', 'peer.adminPort'],
  ['web.port', 'peer.webPort'],
  ['listeners.mqtt.port', 'peer.clientPort'],
  ['listeners.mqtts.port', 'peer.clientMqttsPort'],
  ['listeners.ws.port', 'peer.clientWsPort'],
  ['listeners.wss.port', 'peer.clientWssPort'],
  ...['amqp', 'amqps', 'amqpws', 'amqpwss'].map((kind) => [`listeners.${kind}.port`]),
];

/** What else the released profiles had. The ports are in the order of `PORT_KEYS`. */
const RELEASED = [
  {
    name: 'haprofile1',
    kind: 'peer',
    lock: 'share/lock.lck',
    primary: [7301, 8301, 8381, 1883, 8883, 8083, 8084, 5672, 5671, 5675, 5676],
    secondary: [7302, 8302, 8382, 1884, 8884, 8085, 8086, 5673, 5674, 5677, 5678],
  },
  {
    name: 'haprofile1',
    kind: 'enterprise',
    lock: 'share/enterprise.lck',
    primary: [7303, 8303, 8383, 1893, 8893, 8093, 8094, 5772, 5771, 5775, 5776],
    secondary: [7304, 8304, 8384, 1894, 8894, 8095, 8096, 5773, 5774, 5777, 5778],
  },
  {
    name: 'haprofile2',
    kind: 'peer',
    lock: 'share/haprofile2/lock.lck',
    primary: [7311, 8311, 8391, 2883, 9883, 9083, 9084, 6672, 6671, 6675, 6676],
    secondary: [7312, 8312, 8392, 2884, 9884, 9085, 9086, 6673, 6674, 6677, 6678],
  },
  {
    name: 'haprofile2',
    kind: 'enterprise',
    lock: 'share/haprofile2/enterprise.lck',
    primary: [7313, 8313, 8393, 2893, 9893, 9093, 9094, 6772, 6771, 6775, 6776],
    secondary: [7314, 8314, 8394, 2894, 9894, 9095, 9096, 6773, 6774, 6777, 6778],
  },
];

/** Returns the values that turn `LONG` into another released profile. */
function releasedSets(pair: (typeof RELEASED)[number], server: ServerName): string[] {
  const { name, kind, lock } = pair;
  const ports = [pair[server], pair[server === 'primary' ? 'secondary' : 'primary']];
  const offset =
    (name === 'haprofile1' ? 0 : 1_000) + (kind === 'peer' ? 0 : 100) + (server === 'primary' ? 0 : 10);
  const home = kind === 'peer' ? `${name}/${server}` : `${name}/${server}/enterprise`;
  return [
    `server=${server}`,
    `kind=${kind}`,
    // This default was raised.
    'amqp.linksMax=16384',
    // These defaults were changed.
    'access.anonymous=loopback',
    'mqtt.queueWhenFull=refuse',
    `mqtt.queueMessagesMax=${NO_LIMIT.messages}`,
    `mqtt.queueSizeMax=${NO_LIMIT.bytes}`,
    // These listeners are newer.
    ...Object.entries(LISTENER_KINDS).flatMap(([listener, { port }]) =>
      /^(openwire|stomp)/.test(listener) ? [`listeners.${listener}.port=${port + offset}`] : [],
    ),
    `lock.file=${lock}`,
    `store.path=${home}/store`,
    `log.file=${home}/log/lockstep.log`,
    ...PORT_KEYS.flatMap((keys, n) => keys.map((key, side) => `${key}=${ports[side]?.[n]}`)),
    ...(kind === 'peer'
      ? [`pair.name=${name}`, ...['amqp', 'openwire', 'stomp'].map((one) => `listeners.${one}.enabled=true`)]
      : [
          `pair.name=${name}-enterprise`,
          'enterprise.secret=shipped-with-lockstep-change-me',
          'peer.clientHost=127.0.0.1',
          `repositories.peers.path=${home}/peers`,
        ]),
  ];
}

describe.each(RELEASED.flatMap((pair) => SERVERS.map((server) => ({ ...pair, server }))))(
  'the profile $name, $server, $kind',
  (pair) => {
    const { name, server, kind } = pair;

    test('has at most 90 lines, and a unit for each duration', async () => {
      const text = await shippedProfile(server, name, kind);
      expect(text.trimEnd().split('\n').length).toBeLessThanOrEqual(90);
      expect(text).not.toMatch(/^.{101}/m);
      for (const values of [parse(text), parse(fullProfileText('', parse(text)))] as unknown[]) {
        const durations = profileKeys()
          .filter(({ option }) => option.kind === 'number' && ['ms', 's'].includes(option.unit))
          .map(({ path }) => valueAt(values, path) ?? 0)
          .filter((value) => value !== 0);
        expect(durations.length).toBeGreaterThan(2);
        for (const duration of durations) expect(duration).toMatch(/^[\d.]+ [a-z]+$/);
      }
    });

    test('has the settings of the long profile that was released, and so has its full form', async () => {
      const text = await shippedProfile(server, name, kind);
      const released = await loadProfile(
        request(server, LONG, [
          ...releasedSets(pair, server),
          'admin.tls=loopback',
          'mqtt.connectionRateMax=2000',
        ]),
      );
      expect(await loadProfile(request(server, text))).toEqual(released);
      expect(await loadProfile(request(server, fullProfileText('', parse(text))))).toEqual(released);
    });

    test('is valid with its commented examples', async () => {
      const text = (await shippedProfile(server, name, kind)).replace(/^( *)#(?=\w| {2})/gm, '$1');
      expect(parse(text)).toMatchObject({ queues: { orders: {} }, repositories: { applications: {} } });
      expect(await issuesOf(text, server)).toEqual([]);
    });
  },
);

const page = (path: string): string => readFileSync(join(projectDirectory, path), 'utf8');

test("each of Fiorano's settings in the glossary is in a comment, directly above its key", async () => {
  const text = `${await shippedProfile('primary')}${await shippedProfile('primary', 'haprofile1', 'enterprise')}`;
  const rows = [
    ...(page('docs/concepts.md').split("## Fiorano's settings")[1] ?? '').matchAll(
      /^\| (.+) \| `(.+)` \|$/gm,
    ),
  ];
  expect(rows.length).toBeGreaterThan(10);
  for (const [, names = '', keys = ''] of rows)
    for (const [n, name] of names.split(', ').entries()) {
      const key = keys.split('`, `')[n]?.split('.').at(-1);
      expect(text).toMatch(new RegExp(`# .*\\b${name}\\b.*\\n(?:.+\\n){0,2}.*\\b${key}:`));
    }
});

/** `intro`: the paragraph above the example. */
type Example = Readonly<{ where: string; intro: string; text: string }>;

/** Returns the blocks of code that start with a key of a profile, or that the text puts into one of its sections. */
function examplesIn(path: string): Example[] {
  const text = page(path).replace(
    /^( *)```ya?ml\n([^]*?)^ *```$/gm,
    (_, __, lines: string) => `\n${lines.replace(/^(?=.)/gm, '    ')}`,
  );
  const blocks = text.matchAll(/((?:^.+\n)+)\n+( {4,})((\w+):(?: .*)?\n(?:\2.*\n)*)/gm);
  return [...blocks].flatMap(({ 1: above = '', 2: indent = '', 3: lines = '', 4: key = '', index }) => {
    const intro = above.replaceAll(/\s+/g, ' ');
    if (!(key in profileOptions) && !INTO.test(intro)) return [];
    const where = `${path}:${text.slice(0, index + above.length).split('\n').length + 1}`;
    return [{ where, intro, text: lines.replaceAll(`\n${indent}`, '\n') }];
  });
}

const INTO = /to the section `(\w+)`[^.`]*: $/;
const REPLACE = /(?:[rR]eplace|in place of) the section `(\w+)`/;

/** Does what the manual says: the example goes to the end of the file, unless its paragraph names a section. */
function paste(profile: string, { intro, text }: Example): string {
  const section = (name: string): RegExp => new RegExp(`^${name}:.*\\n(?: .*\\n)*`, 'm');
  const [into, replaced] = [INTO.exec(intro)?.[1], REPLACE.exec(intro)?.[1]];
  if (into !== undefined)
    return profile.replace(section(into), (old) => old + text.replace(/^(?=.)/gm, '  '));
  return replaced === undefined ? profile + text : profile.replace(section(replaced), () => text);
}

const EXAMPLES = filesBelow(join(projectDirectory, 'docs'), '.md')
  .map((file) => relative(projectDirectory, file))
  .filter((path) => path !== 'docs/reference/api.md')
  .flatMap(examplesIn)
  // The whole profile of a member.
  .filter(({ text }) => !text.startsWith('kind: member'));

test('the examples of the manual are found', () => expect(EXAMPLES.length).toBeGreaterThan(45));

test.each(EXAMPLES)('the example at $where can be pasted into a shipped profile', async (example) => {
  const shipped = await shippedProfile('primary');
  const text = paste(shipped, example);
  expect(text).not.toBe(shipped);
  expect(await issuesOf(text)).toEqual([]);
});
