/**
 * What a server passes on without being asked: descriptors to its children, and its profile to its output.
 *
 * @module-tag integration
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { builtFile } from '../support/built-files.ts';
import { SECRET } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

const descendantsOf = (pid: string): string[] =>
  readdirSync(`/proc/${pid}/task`)
    .flatMap((thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? [])
    .flatMap((child) => [child, ...descendantsOf(child)]);

const openFilesOf = (pid: string): string[] =>
  readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`));

test('services, scripts and the other children get neither the state file nor what the server has inherited', async () => {
  const pair = await freshPair();
  const [script, inherited] = [join(pair.home, 'list.sh'), join(pair.home, 'inherited')];
  // ls has the directory open itself, as its first free descriptor.
  await writeFile(
    script,
    '#!/bin/sh\nls /proc/self/fd >"$1.part" && mv "$1.part" "$1"\n[ -z "$2" ] || exec sleep 600\n',
    {
      mode: 0o755,
    },
  );
  const [ofService, ofScript] = [join(pair.home, 'of-service'), join(pair.home, 'of-script')];
  pair.serverSettings.primary.push(
    `services.list.command=[${script}, ${ofService}, stays]`,
    'triggers.list.on=order',
    `triggers.list.script=[${script}, ${ofScript}]`,
  );
  pair.hosts.primary = { ...pair.hosts.primary, command: ['bash', '-c', 'exec "$@" 200>"$0"', inherited] };
  const server = pair.start('primary', ['--new-pair']);
  await server.line(/switched to STANDALONE/);
  expect(await pair.run('trigger test list --on', 'primary')).toMatchObject({ code: 0 });
  for (const list of [ofService, ofScript])
    await expect.poll(() => readFile(list, 'utf8').catch(() => '')).toBe('0\n1\n2\n3\n');
  const isPrivate = (file: string): boolean => file === inherited || file.endsWith('.mdb');
  // A file may be closed, and a child may end, while it is being listed.
  await expect.poll(() => openFilesOf(String(server.pid)).filter(isPrivate).length).toBeGreaterThan(1);
  await expect
    .poll(() => descendantsOf(String(server.pid)).flatMap(openFilesOf).filter(isPrivate))
    .toEqual([]);
  expect(descendantsOf(String(server.pid)).length).toBeGreaterThan(3);
});

/** Returns the variables that the bundled libraries read. */
function variablesOfLibraries(): string[] {
  const directory = dirname(builtFile('main'));
  const sources = readdirSync(directory).flatMap((file) =>
    readFileSync(join(directory, file), 'utf8').split(/^(?=\/\/ (?:src|node_modules)\/)/m),
  );
  const names = sources
    .filter((source) => source.startsWith('// node_modules/'))
    .flatMap((source) => [...source.matchAll(/\benv(?:\.|\[["'])([A-Z_]+)/g)].map(([, name = '']) => name));
  return [...new Set(names)];
}

test('no variable that a library or Node reads makes a server or a command print the secret', async () => {
  const names = variablesOfLibraries();
  expect(names).toEqual(expect.arrayContaining(['LOG_STREAM', 'LOG_TOKENS', 'DEBUG']));
  const environment = Object.fromEntries([...names, 'NODE_DEBUG'].map((name) => [name, '*']));
  const pair = await freshPair();
  pair.hosts.primary = { ...pair.hosts.primary, environment };
  const server = pair.start('primary', ['--new-pair']);
  await server.line(/switched to STANDALONE/);
  server.kill('SIGTERM');
  await server.ended;
  expect(server.lines.filter((line) => line.includes(SECRET))).toEqual([]);
});
