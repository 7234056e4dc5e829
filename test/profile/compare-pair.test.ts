/**
 * Both profiles of a pair together: values that must be the same, and values that refer to the other server.
 *
 * @module-tag slow
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseDocument } from 'yaml';
import { profileKeys, hostsToChange, pairIssues, projectDirectory } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

type Server = 'primary' | 'secondary';
type Changes = readonly Readonly<{ server: Server; from: string | RegExp; to: string }>[];

/** The shipped pair with some changed lines. */
async function changed(changes: Changes): Promise<{ home: string; fileOf: (server: Server) => string }> {
  const home = await scratchDirectory('pair');
  await mkdir(join(home, 'share'));
  for (const server of ['primary', 'secondary'] as const) {
    let text = await readFile(join(projectDirectory, 'profiles/haprofile1', server, 'peer.yaml'), 'utf8');
    for (const { from, to } of changes.filter((change) => change.server === server)) {
      expect(text).toMatch(from);
      text = text.replace(from, to);
    }
    await writeFile(join(home, `${server}.yaml`), text);
  }
  return { home, fileOf: (server) => join(home, `${server}.yaml`) };
}

const faultsOf = async (changes: Changes): Promise<string[]> => {
  const { home, fileOf } = await changed(changes);
  const faults = await pairIssues(fileOf, { home, purpose: 'run' });
  return faults.map(({ where, text }) => `${where} ${text}`.replaceAll(`${home}/`, ''));
};

/** Both with their own addresses. */
const APART: Changes = [
  { server: 'primary', from: /secret: .*/, to: 'secret: mine-and-nobody-elses' },
  { server: 'secondary', from: /secret: .*/, to: 'secret: mine-and-nobody-elses' },
  { server: 'primary', from: 'host: 127.0.0.1\n', to: 'host: 10.0.0.2\n' },
  { server: 'secondary', from: 'host: 127.0.0.1\n', to: 'host: 10.0.0.1\n' },
  { server: 'primary', from: /(backchannel:.*\n {2}host: )127.0.0.1/, to: '$110.0.0.1' },
  { server: 'secondary', from: /(backchannel:.*\n {2}host: )127.0.0.1/, to: '$110.0.0.2' },
];

test('the shipped profiles fit together', async () => expect(await faultsOf([])).toEqual([]));

test('what must be the same is told once, with both places', async () => {
  expect(await faultsOf([{ server: 'secondary', from: 'name: haprofile1', to: 'name: other' }])).toEqual([
    expect.stringMatching(
      /^primary\.yaml:\d+:9 pair\.name: found "haprofile1", expected "other", as pair\.name of the secondary, secondary\.yaml:\d+:9$/,
    ),
  ]);
});

test('a port that the other server does not have is told at the server that names it', async () => {
  expect(await faultsOf([{ server: 'primary', from: 'port: 7301', to: 'port: 7309' }])).toEqual([
    expect.stringMatching(
      /^secondary\.yaml:\d+:9 peer\.port: found 7301, expected 7309, as backchannel\.port/,
    ),
  ]);
});

test('a secret that differs is told without a word of it', async () => {
  const [fault = '', ...more] = await faultsOf([
    { server: 'primary', from: /secret: .*/, to: 'secret: hush-hush-hush' },
  ]);
  expect(more).toEqual([]);
  expect(fault).toContain('pair.secret: found a text, expected the same one');
  expect(fault).not.toMatch(/hush|shipped-with/);
});

test('ports of listeners that are off, and sizes written in two ways, are no faults', async () => {
  expect(
    await faultsOf([
      { server: 'secondary', from: 'clientWsPort: 8083', to: 'clientWsPort: 9999' },
      { server: 'primary', from: /$/, to: 'mqtt: { packetSizeMax: 1024 KiB }' },
    ]),
  ).toEqual([]);
});

test('of hosts only what is wrong for certain: names, and a server that listens everywhere, may be right', async () => {
  expect(await faultsOf(APART)).toEqual([]);
  const named = { server: 'primary', from: 'host: 10.0.0.2', to: 'host: srv-b' } as const;
  expect(await faultsOf([...APART, named])).toEqual([]);
  const wrong = { server: 'primary', from: 'host: 10.0.0.2', to: 'host: 10.0.0.3' } as const;
  expect(await faultsOf([...APART, wrong])).toEqual([
    expect.stringContaining('peer.host: found "10.0.0.3", expected "10.0.0.2", as backchannel.host'),
  ]);
});

test('faults of either file come too', async () => {
  expect(await faultsOf([{ server: 'secondary', from: 'pingInterval:', to: 'pingintervall:' }])).toEqual([
    expect.stringMatching(/^secondary\.yaml:\d+:3 timing\.pingintervall: unknown key/),
  ]);
});

const hostsOf = async (changes: Changes) => {
  const { home, fileOf } = await changed(changes);
  const { isForTwoMachines, hosts } = await hostsToChange(fileOf, home);
  const of = (server: Server): string[] =>
    hosts.filter(({ where }) => where.startsWith(fileOf(server))).map(({ key }) => key);
  return { isForTwoMachines, primary: of('primary'), secondary: of('secondary') };
};
const LISTENERS = ['mqtt', 'amqp', 'openwire', 'stomp'].map((name) => `listeners.${name}.host`);
const OTHERS = ['gateway.host', ...LISTENERS, 'admin.host', 'web.host', 'lock.file'];

test('after the first edit for two machines, every other host is named, although the profiles have errors', async () => {
  const all = ['peer.host', 'backchannel.host', ...OTHERS];
  expect(await hostsOf([])).toEqual({ isForTwoMachines: false, primary: all, secondary: all });
  const first = { server: 'primary', from: 'host: 127.0.0.1\n', to: 'host: 10.0.0.2\n' } as const;
  expect(await hostsOf([first])).toEqual({ isForTwoMachines: true, primary: all.slice(1), secondary: all });
  expect((await faultsOf([first])).filter((fault) => fault.includes('.host'))).toEqual([
    expect.stringMatching(/^secondary\.yaml:\S+ backchannel\.host: found "127.0.0.1", expected "10.0.0.2"/),
  ]);
  expect(await hostsOf(APART)).toEqual({ isForTwoMachines: true, primary: OTHERS, secondary: OTHERS });
});

test.each([
  [
    'mqtts: { enabled: false, host: 127.0.0.1',
    'mqtts: { enabled: true, host: 0.0.0.0',
    { gone: 'listeners.mqtt.host' },
  ],
  ['amqp: { enabled: true', 'amqp: { enabled: no', { gone: 'listeners.amqp.host' }],
  ['listeners:', 'listeners:\n  more: { a: { kind: amqp, port: 9 } }', { added: 'listeners.more.a.host' }],
  ['clientHost: ""', 'clientHost: localhost', { added: 'peer.clientHost' }],
  ['file: share/lock.lck', 'kind: witness\n  at: "[::1]:8303"', { gone: 'lock.file', added: 'lock.at' }],
  [/^admin:.*\n.*/m, 'admin:', {}],
  ['port: 8381', 'port: 0', { gone: 'web.host' }],
] as const)('%s as %s: %j', async (from, to, { gone, added }: { gone?: string; added?: string }) => {
  const { primary } = await hostsOf([...APART, { server: 'primary', from, to }]);
  expect(new Set(primary)).toEqual(
    new Set([...OTHERS.filter((key) => key !== gone), ...(added ? [added] : [])]),
  );
});

test("the manual's table for two machines leaves no error and no host to change", async () => {
  const page = await readFile(join(projectDirectory, 'docs/setup/share.md'), 'utf8');
  const { home, fileOf } = await changed([]);
  for (const [n, server] of (['primary', 'secondary'] as const).entries()) {
    const profile = parseDocument(await readFile(fileOf(server), 'utf8'));
    for (const [, keys = '', ...values] of page.matchAll(/^ +\| (`.+?) \| (.+) \| (.+) \|$/gm))
      for (const key of keys.match(/(?<=`)[\w.]+(?=`)/g) ?? [])
        profile.setIn(
          key.split('.'),
          key === 'pair.secret' ? 'a-secret-of-our-own' : values[n]?.slice(1, -1),
        );
    await writeFile(fileOf(server), profile.toString());
  }
  expect(await pairIssues(fileOf, { home, purpose: 'look' })).toEqual([]);
  expect(await hostsToChange(fileOf, home)).toEqual({ isForTwoMachines: true, hosts: [] });
});

test('whatever crosses names an option that there is, of the same kind', () => {
  const all = profileKeys();
  for (const { key, option } of all) {
    if (typeof option.relation === 'string') continue;
    const { crosses } = option.relation;
    expect([key, all.find((leaf) => leaf.key === crosses)?.option.kind]).toEqual([key, option.kind]);
  }
});
