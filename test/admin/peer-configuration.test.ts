/** How a peer server gets its configuration. Source: docs/setup/several-pairs.md. */
import { createServer } from 'node:http';
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer as createPort, connect, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fetchConfiguration, openAdmin } from '../../src/admin/index.ts';
import type { LogLine } from '../../src/base/index.ts';
import type { Profile } from '../../src/profile/index.ts';
import { configurationsOf } from '../../src/server/peer-configurations.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import { adminOptions } from '../support/admin-options.ts';

const HOOK = 'https://chat.example.org/hooks/a-secret-address';
const FILES = [{ name: 'common.yaml', text: `triggers: { a: { webhook: { url: "${HOOK}" } } }` }];
const source = { secret: 'of-both-sides', files: () => Promise.resolve(FILES) };
const ASKED = { pair: 'site a', server: 'primary' } as const;
const portOf = (server: { address: () => unknown }): number => (server.address() as AddressInfo).port;

async function enterprise(): Promise<{ port: number; lines: LogLine[] }> {
  const lines: LogLine[] = [];
  const log = { write: (line: LogLine) => void lines.push(line) };
  const { port, close } = await openAdmin(adminOptions({}, { configurations: source, log }));
  onTestFinished(close);
  return { port, lines };
}

test('nobody on the way can read a configuration', async () => {
  const { port } = await enterprise();
  const seen: Buffer[] = [];
  const way = createPort((socket) => {
    const on = connect(port, '127.0.0.1');
    for (const [from, to] of [
      [socket, on],
      [on, socket],
    ] as const)
      from
        .on('data', (some: Buffer) => void (seen.push(some), to.write(some)))
        .on('close', () => to.destroy())
        .on('error', () => to.destroy());
  });
  await new Promise<void>((settle) => way.listen(0, '127.0.0.1', settle));
  onTestFinished(() => void way.close());
  const given = await fetchConfiguration(`http://127.0.0.1:${portOf(way)}/`, source.secret, ASKED);
  expect(given).toEqual(FILES);
  const bytes = Buffer.concat(seen).toString('latin1');
  expect(bytes.length).toBeGreaterThan(200);
  for (const secret of ['hooks', 'site', source.secret]) expect(bytes).not.toContain(secret);
  await expect(fetchConfiguration(`http://127.0.0.1:${port}`, 'another', ASKED)).rejects.toThrow(
    /another enterprise\.secret/,
  );
});

test('a program that answers without TLS gets no request, because the proof in it could fetch the configuration', async () => {
  const seen: string[] = [];
  const server = createServer((request, response) => {
    seen.push(request.url ?? '');
    response.end();
  });
  await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
  onTestFinished(() => void server.close());
  await expect(
    fetchConfiguration(`http://127.0.0.1:${portOf(server)}`, source.secret, ASKED),
  ).rejects.toThrow(/does not answer with TLS/);
  expect(seen).toEqual([]);
});

test('a malformed path is told so, and fills no log', async () => {
  const { port, lines } = await enterprise();
  for (const path of ['/peers/%/primary', '/peers/%ff/secondary', '/peers/%c3%28/primary', '/peers/'])
    expect([path, (await fetch(`http://127.0.0.1:${port}${path}`)).status]).toEqual([path, 404]);
  expect(lines).toEqual([]);
});

test.each([
  ['common (1).yaml', 'common.yaml'],
  ['commom.yaml', 'common.yaml'],
  ['common.conf', 'common.yaml'],
  ['Primary - Copy.yml', 'primary.yaml'],
])('a configuration that lies there as %s is not left out: it must have the name %s', async (name, meant) => {
  const { folder, ask } = await site();
  await writeFile(join(folder, name), 'log: { level: debug }\n');
  await expect(ask()).rejects.toThrow(`${name} must have the name ${meant}`);
  await writeFile(join(folder, meant), '');
  expect(await ask()).toEqual([{ name: meant, text: '' }]);
});

test('where one of two configurations can not be read, none is given, and the file is named', async () => {
  const { folder, ask } = await site();
  await writeFile(join(folder, 'primary.yaml'), 'log: { level: debug }\n');
  await mkdir(join(folder, 'common.yaml'));
  await expect(ask()).rejects.toThrow(/\/site\/common\.yaml can't be read: it is a directory/);
});

test('what lies beside configurations and is none does not matter', async () => {
  const { folder, ask } = await site();
  const others = [
    'README',
    'README.txt',
    'common.yaml~',
    'common.yaml.bak',
    '.common.yaml.swp',
    'notes.yaml',
  ];
  for (const name of [...others, 'secondary.yaml', 'secondary (2).yaml'])
    await writeFile(join(folder, name), 'x');
  expect(await ask()).toBeNull();
});

/** Creates the directory of a site on an enterprise server, and returns what its primary gets. */
async function site() {
  const peers = await scratchDirectory('peers');
  const folder = join(peers, 'site');
  await mkdir(folder);
  const profile = {
    kind: 'enterprise',
    enterprise: { secret: 'x' },
    repositories: { peers: { path: peers } },
  };
  const source = configurationsOf(profile as unknown as Profile);
  return { folder, ask: async () => source?.files({ pair: 'site', server: 'primary' }) };
}
