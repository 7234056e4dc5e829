/**
 * `lockstep pair --temporary`, as a test of another program uses it. Source: docs/clients/testing.md.
 *
 * @module-tag slow
 */
import { readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { otherServer, type ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { commandLineOf } from '../support/processes/fresh-clone.ts';
import { TIMING_MS } from '../support/processes/pair.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const LOCKSTEP = [process.execPath, join(projectDirectory, 'dist/cli/main.js')];
/** A busy machine must cause no failover. */
const TIMEOUTS = Object.entries(TIMING_MS).flatMap(([key, ms]) => ['--set', `timing.${key}=${ms} ms`]);
const TEMPORARY = [...LOCKSTEP, 'pair', '--temporary', ...TIMEOUTS];
/** A command with a child of its own. */
const SLEEPER = ['--', 'sh', '-c', 'sleep 600 & echo sleeping; wait'];

/** Everything that is started here has this `TMPDIR`, by which its processes are found. */
async function workplace() {
  const directory = await scratchDirectory('caller');
  const variable = `TMPDIR=${directory}`;
  const leftovers = async (): Promise<string[]> => {
    const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
    const processes = pids.map(async (pid) =>
      (await readFile(`/proc/${pid}/environ`, 'latin1').catch(() => '')).includes(variable)
        ? [await commandLineOf(Number(pid))]
        : [],
    );
    const directories = (await readdir(directory)).filter((name) => name.startsWith('lockstep-'));
    return [...directories, ...(await Promise.all(processes)).flat()];
  };
  const start = (words: readonly string[]): ClientProcess => new ClientProcess(words, { TMPDIR: directory });
  return { directory, start, leftovers };
}

async function printedBy(pair: ClientProcess) {
  await pair.waitForLine('"urls"');
  return JSON.parse(pair.lines[0] ?? '') as {
    urls: Record<string, string[]>;
    profile: string;
    pid: number;
    active: ServerName;
    pids: Record<ServerName, number>;
    log: string;
  };
}

test("the page's example passes in two pairs side by side, and nothing stays behind", async () => {
  const { directory, start, leftovers } = await workplace();
  const page = await readFile(join(projectDirectory, 'docs/clients/testing.md'), 'utf8');
  const example = join(directory, 'failover.test.mjs');
  await writeFile(example, /```js\n(.*?)```/s.exec(page)?.[1] ?? '');
  await symlink(join(projectDirectory, 'node_modules'), join(directory, 'node_modules'));
  const pairs = [1, 2].map(() => start([...TEMPORARY, '--', process.execPath, '--test', example]));
  const printed = await Promise.all(pairs.map(printedBy));
  expect(Object.keys(printed[0]?.urls ?? {})).toEqual(['mqtt', 'amqp', 'openwire', 'stomp']);
  expect(new Set(printed.flatMap(({ urls }) => Object.values(urls).flat())).size).toBe(16);
  for (const pair of pairs) {
    expect(await pair.ended, pair.lines.join('\n') + pair.stderr).toBe(0);
    expect(pair.lines.join('\n')).toMatch(/pass 1\b/);
  }
  await expect.poll(leftovers).toEqual([]);
});

test("the command gets the URLs, also of a listener from --set, and its code is the pair's", async () => {
  const { start, leftovers } = await workplace();
  const script = 'sleep 600 & echo $LOCKSTEP_STOMPWS_URLS $LOCKSTEP_OPENWIRE_FAILOVER_URL; exit 42';
  const pair = start([...TEMPORARY, '--set', 'listeners.stompws.enabled=true', '--', 'sh', '-c', script]);
  const { urls } = await printedBy(pair);
  expect(await pair.ended).toBe(42);
  expect(pair.lines.slice(1)).toEqual([`${urls['stompws']?.join()} failover:(${urls['openwire']?.join()})`]);
  expect([urls['stompws'], pair.stderr]).toEqual([Array(2).fill(expect.stringMatching(/^ws:/)), '']);
  await expect.poll(leftovers).toEqual([]);
});

test(
  'a test leaves servers off and starts them again, and its log outlives the pair',
  { tags: ['long'] },
  async () => {
    const { directory, start, leftovers } = await workplace();
    const script = 'echo pids $LOCKSTEP_PRIMARY_PID $LOCKSTEP_SECONDARY_PID; read line; exit 1';
    const pair = start([...TEMPORARY, '--keep-logs', join(directory, 'kept/logs'), '--', 'sh', '-c', script]);
    const { profile, active, pids, log } = await printedBy(pair);
    const standby = otherServer(active);
    await pair.waitForLine(`pids ${pids.primary} ${pids.secondary}`);
    const run = async (words: string): Promise<string> => {
      const command = start([...LOCKSTEP, ...words.split(' '), '--profile', profile]);
      expect(await command.ended, command.stderr).toBe(0);
      return command.lines.join('; ');
    };
    const running = async (): Promise<string[]> =>
      (await leftovers()).flatMap((one) => /serve\0(\w+)/.exec(one)?.[1] ?? []);

    expect(await run('pair --stop standby')).toBe(
      `${standby} has stopped (process ${pids[standby]}); ${active} is active (STANDALONE)`,
    );
    expect(await run('pair --kill-active --leave-off')).toBe(
      `${active} was killed (process ${pids[active]}); both servers are off`,
    );
    expect(await run(`pair --stop ${active}`)).toBe(`${active} is already off`);
    const refused = start([...LOCKSTEP, 'pair', '--kill-active', '--profile', profile]);
    expect([await refused.ended, refused.stderr]).toEqual([5, expect.stringContaining('LS_CLI_BOTH_OFF')]);
    expect(await run(`pair --start ${active}`)).toMatch(
      new RegExp(`^${active} is running \\(process \\d+\\)$`),
    );
    expect(await running()).toEqual([active]);
    await run('pair --start');
    await run('wait protected');
    await run('pair --stop active');

    pair.closeInput();
    expect(await pair.ended).toBe(1);
    await expect.poll(leftovers).toEqual([]);
    const kept = await readFile(log, 'utf8');
    for (const server of [active, standby])
      expect(kept).toMatch(new RegExp(`^${server} +\\| .*switched to STOPPED`, 'm'));
  },
);

for (const { victim, tags } of [
  { victim: 'the caller', tags: [] },
  { victim: 'the command itself', tags: [] },
  { victim: 'the caller of a shell', tags: ['long'] },
])
  test(`nothing stays behind after a kill -9 of ${victim}`, { tags }, async () => {
    const { start, leftovers } = await workplace();
    const shell = victim === 'the caller of a shell' ? ['sh', '-c', '"$@"; true', 'sh'] : [];
    const caller = start(['sh', '-c', 'echo $$ >&2; "$@"; true', 'sh', ...shell, ...TEMPORARY, ...SLEEPER]);
    const { pid } = await printedBy(caller);
    await caller.waitForLine('sleeping');
    const running = (await leftovers()).join();
    for (const part of ['lockstep-temporary-', 'serve\0primary', 'lockstep-keeper'])
      expect(running).toContain(part);
    process.kill(victim === 'the command itself' ? pid : Number.parseInt(caller.stderr, 10), 'SIGKILL');
    await expect.poll(leftovers).toEqual([]);
  });

test(
  'without a command, other commands reach the pair by its directory until it is stopped',
  { tags: ['long'] },
  async () => {
    const { start, leftovers } = await workplace();
    const pair = start(TEMPORARY);
    const { profile, pid } = await printedBy(pair);
    for (const words of [
      'pair --kill-active',
      'pair --kill-active',
      'stop primary',
      'wait protected',
      'switchover',
    ])
      expect(await start([...LOCKSTEP, ...words.split(' '), '--profile', profile]).ended, words).toBe(0);
    process.kill(pid, 'SIGTERM');
    expect([await pair.ended, pair.lines.length]).toEqual([0, 1]);
    await expect.poll(leftovers).toEqual([]);
  },
);

test('Ctrl-C reaches the command', { tags: ['long'] }, async () => {
  const { start, leftovers } = await workplace();
  const pair = start([...TEMPORARY, ...SLEEPER]);
  const { pid } = await printedBy(pair);
  await pair.waitForLine('sleeping');
  process.kill(pid, 'SIGINT');
  expect(await pair.ended).toBe(130);
  await expect.poll(leftovers).toEqual([]);
});

test.for([
  ['--temporary --set mqtt.qosMax=7', /^3 .*--set: mqtt\.qosMax/s],
  ['--temporary --set admin.port=9', /^3 .*--set: peer\.adminPort/s],
  ['--temporary --', /^2 .*give a command/],
  ['--temporary --profile haprofile2', /^2 .*cannot be used with/],
  ['--set mqtt.qosMax=1', /^2 .*need --temporary/],
  ['--kill-active', /^2 .*LS_CLI_NOT_TEMPORARY/],
  ['--start', /^2 .*LS_CLI_NOT_TEMPORARY/],
  ['--leave-off', /^2 .*needs --kill-active/],
  ['--temporary --keep-logs /dev/null/logs', /^2 .*--keep-logs.*LS_CLI_FILE/],
  ['--temporary -- no-such-program', /^2 .*"no-such-program".*LS_CLI_COMMAND/],
] as const)('pair %s names the mistake', async ([words, expected]) => {
  const { start, leftovers } = await workplace();
  const pair = start([...LOCKSTEP, 'pair', ...words.split(' ')]);
  expect(`${await pair.ended} ${pair.stderr}`).toMatch(expected);
  await expect.poll(leftovers).toEqual([]);
});
