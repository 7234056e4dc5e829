/**
 * Incoming files, while the program that processes them is killed repeatedly. Source:
 * docs/features/services.md.
 *
 * @module-tag long
 */
import { appendFileSync } from 'node:fs';
import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startDatabase } from '../support/servers/database.ts';
import { Members } from '../support/processes/members.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { databaseRegistry } from './service-site.ts';

const MEMBERS = ['m1', 'm2', 'm3'];
const FILES = 1_000;
const PAGES = 5;
const LINES = 12;
/** Five pages within a minute. The writer pauses during each, but for less than the settle time of 5 s. */
const LINE_EVERY_MS = 1_000;

/** <ledger> <file>: records the file's name, its number of lines, and the last line. */
const TAKE = `#!/bin/bash
mapfile -t lines < "$2"
echo "$LOCKSTEP_FILE \${#lines[@]} \${lines[-1]}" >> "$1"
`;

const pause = (ms: number): Promise<void> => new Promise((settle) => setTimeout(settle, ms));

test(`a scanner writes ${PAGES} pages slowly, then ${FILES} files come while owners are killed: each is taken whole, and at most one again for each kill`, async () => {
  const pair = await freshPair();
  const [folder, ledger, program] = ['scans', 'ledger', 'take.sh'].map((name) => join(pair.home, name)) as [
    string,
    string,
    string,
  ];
  await mkdir(folder);
  await writeFile(ledger, '');
  await writeFile(program, TAKE);
  await chmod(program, 0o755);
  const registry = `${databaseRegistry(await startDatabase())}, heartbeat: 500, lease: 2500`;
  const services = `{ scans: { folder: ${folder}, command: [${program}, ${ledger}] } }`;
  const members = await Members.of(pair, MEMBERS, { registry, services });
  for (const name of MEMBERS) members.start(name);
  const taken = async (): Promise<string[]> => (await readFile(ledger, 'utf8')).split('\n').slice(0, -1);
  const turns = (): string[] =>
    members.lines.flatMap((line) => /^(\S+): .*Service scans is starting here/m.exec(line)?.[1] ?? []);
  await pair.until('an owner', async () => (turns().length > 0 ? true : null));

  const pages = Array.from({ length: PAGES }, (_, number) => `page-${number}.pdf`);
  for (const page of pages)
    for (let line = 1; line <= LINES; line += 1) {
      appendFileSync(join(folder, page), `${line} of ${page}\n`);
      await pause(LINE_EVERY_MS);
    }
  await pair.until('all pages', async () => ((await taken()).length >= PAGES ? true : null));
  expect((await taken()).toSorted()).toEqual(pages.map((page) => `${page} ${LINES} ${LINES} of ${page}`));

  const names = Array.from({ length: FILES }, (_, number) => `file ${number}.txt`);
  for (const name of names) await writeFile(join(folder, name), `1 of ${name}\n2 of ${name}\n`);
  const done = new Set<string>();
  let kills = 0;
  while (done.size < FILES + PAGES) {
    const former = done.size;
    await pair.until(
      `more than ${former} files`,
      async () => {
        for (const line of await taken()) done.add(line);
        return done.size >= Math.min(former + 50, FILES + PAGES) ? true : null;
      },
      300_000,
    );
    const owner = turns().at(-1) ?? '';
    members.signal(owner, 'SIGKILL');
    kills += 1;
    await pause(Math.random() * 200);
    members.start(owner);
  }
  await pair.until('an empty folder', async () =>
    (await readdir(folder)).filter((name) => name.endsWith('.txt')).length === 0 ? true : null,
  );
  const lines = await taken();
  const wanted = [
    ...names.map((name) => `${name} 2 2 of ${name}`),
    ...pages.map((page) => `${page} ${LINES} ${LINES} of ${page}`),
  ];
  expect([...new Set(lines)].sort()).toEqual(wanted.sort());
  console.log(`${kills} kills, ${turns().length} turns, ${lines.length - wanted.length} files taken again`);
  expect(lines.length - wanted.length).toBeLessThanOrEqual(turns().length - 1);
});
