/**
 * How a server ends after a failure of its disk or a bug, and how it refuses a damaged state. Source: REASONS.md E9.
 *
 * @module-tag integration
 */
import { readFile, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { failingSync } from '../io/store/failing-sync.ts';
import { SECRET, type PairUnderTest, type ServerUnderTest } from '../support/processes/pair.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';

/** Starts the primary alone. SIGUSR2 makes it run `code`, as a bug would. */
async function startAlone(pair: PairUnderTest, code = '', environment = {}): Promise<ServerUnderTest> {
  const bug = join(pair.home, 'bug.cjs');
  await writeFile(bug, `process.on('SIGUSR2', () => { ${code} });`);
  pair.hosts.primary = { ...pair.hosts.primary, flags: ['--require', bug], environment };
  const server = pair.start('primary', ['--new-pair']);
  await server.line(/switched to STANDALONE/);
  return server;
}

test.each([
  ['an exception', `throw new Error('a bug near ${SECRET}')`],
  ['a rejection', `void Promise.reject(new Error('a bug near ${SECRET}'))`],
])('after %s that nothing handles, the reason is in the log file and the server ends', async (_, code) => {
  const pair = await freshPair(['log.file=server.log']);
  const server = await startAlone(pair, `setImmediate(() => console.log('still running')); ${code}`);
  server.kill('SIGUSR2');
  expect(await server.ended).toBe(1);
  for (const text of [await readFile(join(pair.home, 'server.log'), 'utf8'), server.lines.join('\n')]) {
    expect(text).toMatch(/stopped because of a bug: Error: a bug near [^]*bug\.cjs[^]*\[LS_CLI_FAULT\]\s*$/);
    expect(text).not.toContain(SECRET);
    expect(text).not.toContain('still running');
  }
});

test('a sync that fails during a clean stop makes the exit code 7', async () => {
  const pair = await freshPair();
  const disk = await failingSync(pair.home);
  const server = await startAlone(pair, '', disk.environment);
  await disk.failNext();
  server.kill('SIGTERM');
  expect(await server.ended, pair.transcript()).toBe(7);
  expect(server.lines.join('\n')).toContain('LS_SERVER_STOPPED');
});

for (const [what, code] of [
  ['an exception', "throw new Error('a bug')"],
  ['an exit with another code', 'process.exit(8)'],
  ['a signal at the last moment', "process.on('exit', () => process.kill(process.pid, 'SIGTERM'))"],
])
  test(
    `after a failed sync, the exit code is 7 despite ${what}`,
    { tags: what === 'an exception' ? [] : ['long'] },
    async () => {
      const pair = await freshPair();
      const disk = await failingSync(pair.home);
      // Runs the code as soon as the server reports its failure.
      const whenFailed = `const { write } = process.stdout; process.stdout.write = (text, ...rest) => {
    if (String(text).includes('LS_SERVER_STOPPED')) process.nextTick(() => { ${code} });
    return write.call(process.stdout, text, ...rest);
  }; console.log('planted')`;
      const server = await startAlone(pair, whenFailed, disk.environment);
      server.kill('SIGUSR2');
      await server.line(/planted/);
      await disk.failNext();
      server.kill('SIGTERM');
      expect(await server.ended, pair.transcript()).toBe(7);
    },
  );

const stateFileOf = async (pair: PairUnderTest, name: ServerName): Promise<string> =>
  join(
    pair.storePath(name),
    (await readFile(join(pair.storePath(name), 'current'), 'utf8')).trim(),
    'state/data.mdb',
  );

test('a server with a damaged state names it, and is repaired from the other one', async () => {
  const pair = await freshPair(['journal.segmentSize=1 MiB', 'journal.retain=0']);
  const { active, passive } = await pair.startBoth();
  const traffic = await Traffic.start(pair, 100);
  // The journal must not have everything that the state has.
  const [publisher] = traffic.publishers;
  for (let n = 0; n < 6; n += 1)
    await publisher?.client.publishAsync('large', Buffer.alloc(900_000), { qos: 1 });
  await traffic.waitForAcks(10);
  for (const [damage, why] of [
    [(file: string) => writeFile(file, Buffer.alloc(512), { flag: 'r+' }), 'data.mdb is corrupt in page 0'],
    [(file: string) => truncate(file, 8192), 'data.mdb is truncated'],
    [(file: string) => truncate(file), 'the state is missing or outdated'],
  ] as const) {
    pair.server(passive).kill('SIGTERM');
    await pair.server(passive).ended;
    await damage(await stateFileOf(pair, passive));
    const server = pair.start(passive);
    await server.line(new RegExp(`${why}.*LS_STORE_DAMAGED`));
    await server.line(/LS_STORE_REPAIRED/);
    await pair.waitUntilProtected();
  }
  pair.server(active).kill('SIGKILL');
  await traffic.waitForAcks();
  await traffic.expectNothingLost();
});
