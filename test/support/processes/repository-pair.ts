/** A pair that keeps the directory `scripts` in sync, and the contents of its two copies. */
import { readFileSync } from 'node:fs';
import { mkdir, readdir, rename, unlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ServerName } from '../../../src/base/index.ts';
import type { PairUnderTest } from './pair.ts';
import { freshPair } from './traffic.ts';

export const directoryOf = (pair: PairUnderTest, server: ServerName): string =>
  join(pair.home, `${server}-scripts`);

export async function pairWithRepository(more = '', sets: readonly string[] = []): Promise<PairUnderTest> {
  const pair = await freshPair(['synchronisation.settleTime=200', ...sets]);
  for (const server of ['primary', 'secondary'] as const)
    pair.serverSettings[server].push(
      `repositories={ scripts: { path: "${directoryOf(pair, server)}"${more} } }`,
    );
  return pair;
}

/** Returns the repositories as this server lists them. */
export async function repositoriesOn(pair: PairUnderTest, server: ServerName) {
  const answer = await pair.client(server).get('/repositories');
  if (!('repositories' in answer)) throw new Error(`the ${server} did not list its repositories`);
  return answer.repositories;
}

/** Returns the files of `scripts` that this server has set aside. */
export async function filesAsideOn(pair: PairUnderTest, server: ServerName) {
  const answer = await pair.client(server).get('/repositories', { aside: 'scripts' });
  if (!('files' in answer)) throw new Error(`the ${server} did not list the files that it has set aside`);
  return answer.files;
}

export async function save(
  pair: PairUnderTest,
  server: ServerName,
  path: string,
  text: string,
): Promise<void> {
  const file = join(directoryOf(pair, server), path);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, text);
}

/** Like vim: checks the directory, copies the old file, and writes the new one under the old name. */
export async function savedAsByVim(directory: string, name: string, text: string): Promise<void> {
  const file = join(directory, name);
  await writeFile(join(directory, '4913'), '');
  await unlink(join(directory, '4913'));
  await writeFile(join(directory, `.${name}.swp`), 'swap');
  await rename(file, `${file}~`).catch(() => undefined);
  await writeFile(file, text);
  await unlink(`${file}~`).catch(() => undefined);
  await unlink(join(directory, `.${name}.swp`));
}

/** Returns every file with its text, except for the program's own. */
export async function contents(directory: string, below = ''): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const entry of await readdir(join(directory, below), { withFileTypes: true }).catch(() => [])) {
    const path = join(below, entry.name);
    if (path === '.lockstep') continue;
    if (entry.isDirectory()) Object.assign(found, await contents(directory, path));
    else found[path] = readFileSync(join(directory, path), 'utf8');
  }
  return found;
}

export const waitForContents = (
  pair: PairUnderTest,
  server: ServerName,
  wanted: Record<string, string>,
): Promise<true> =>
  pair.until(`${JSON.stringify(wanted)} on the ${server}`, async () => {
    const found = await contents(directoryOf(pair, server)).catch(() => null);
    return JSON.stringify(found) === JSON.stringify(wanted) ? true : null;
  });
