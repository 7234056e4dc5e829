/**
 * A command that has not done its job, or has not shown what it claims, fails. The servers are stand-ins.
 *
 * @module-tag slow
 */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { AdminClient, AdminError } from '../../src/admin/index.ts';
import { createProgram } from '../../src/cli/commands.ts';
import { exitCodeOf } from '../../src/cli/errors.ts';
import { backupOf, type BackupHead } from '../../src/rescue/backup-format.ts';
import { active, passive } from '../support/samples/server-status.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

type Answers = Readonly<Record<string, () => unknown>>;

/** For each method of the client, the key of its answer. */
const REQUESTS = {
  get: (path: string) => `GET ${path}`,
  post: (path: string) => `POST ${path}`,
  backup: () => 'backup',
  status: () => 'status',
  statusOrTooOld: () => 'status',
};

/** Runs a command on the primary. A server that has no answer to a request is not responding. */
async function run(words: readonly string[], own: Answers, peer: Answers = {}) {
  const home = await scratchDirectory('claims');
  await mkdir(join(home, 'primary'));
  const profile = {
    server: 'primary',
    pair: { name: 'plant', secret: 'only-for-this-test-1234' },
    peer: { host: '127.0.0.1', adminPort: 2 },
    admin: { port: 1 },
    lock: { file: join(home, 'lock.lck') },
    gateway: { host: '127.0.0.1' },
    store: { path: join(home, 'store') },
  };
  await writeFile(join(home, 'primary/peer.yaml'), JSON.stringify(profile));
  vi.stubEnv('LOCKSTEP_HOME', home);
  vi.stubEnv('LOCKSTEP_SERVER', 'primary');
  const spies = Object.entries(REQUESTS).map(([method, keyOf]) =>
    vi.spyOn(AdminClient.prototype, method as 'get').mockImplementation(async function (
      this: AdminClient,
      path: string,
    ) {
      const answer = (this.address.endsWith(':1') ? own : peer)[keyOf(path)];
      if (answer !== undefined) return answer();
      if (keyOf(path) === 'status') return null;
      throw new AdminError('LS_ADMIN_SILENT', 'it is not responding');
    } as never),
  );
  const lines: string[] = [];
  const outputs = (['log', 'error'] as const).map((way) =>
    vi.spyOn(console, way).mockImplementation((text: string) => void lines.push(text)),
  );
  try {
    await (await createProgram(words[0])).parseAsync([...words, '--profile', home], { from: 'user' });
    return { code: process.exitCode ?? 0, output: lines.join('\n') };
  } catch (error) {
    return { code: exitCodeOf(error), output: [...lines, String(error)].join('\n') };
  } finally {
    process.exitCode = undefined;
    for (const spy of [...spies, ...outputs]) spy.mockRestore();
    vi.unstubAllEnvs();
  }
}

const result = (code: number, output: RegExp) => ({ code, output: expect.stringMatching(output) });

test.each([
  [{}, result(0, /is now active/)],
  [{ stuckServices: ['disk'] }, result(5, /is now active[^]*disk.*LS_CLI_SERVICES_STUCK/)],
])('a switchover with %j', async (more, expected) => {
  const report = { kind: 'done', nowServing: 'secondary', clientsWaitedMs: 9, ...more };
  expect(await run(['switchover', 'primary'], { 'POST /switchover': () => report })).toEqual(expected);
});

test.each([
  [['--if-safe'], 11],
  [[], 0],
])('the standby does not take over after a stop with %j', async (flags, code) => {
  let [isStopped, elapsed] = [false, 0];
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (elapsed += 10_000));
  onTestFinished(() => clock.mockRestore());
  const own = {
    status: () => (isStopped ? null : { ...active, host: 'another' }),
    'POST /stop': () => ((isStopped = true), { pid: 7 }),
  };
  const words = ['stop', 'primary', ...flags];
  expect(await run(words, own, { status: () => passive })).toEqual(result(code, /so no server is active/));
});

test('a backup from a server that is not in sync fails, and replaces no earlier one', async () => {
  const directory = await scratchDirectory('backup');
  const file = join(directory, 'a.backup');
  const origin = { last: { epoch: 1, seq: 1 }, chain: 0, epochs: [] };
  const head = {
    at: 1,
    pair: 'plant',
    server: 'primary',
    program: '',
    uses: { journal: 1, store: 1 },
    pairId: 'p',
    origin,
  };
  const from = (state: string, at: number) =>
    run(['backup', '--output', file], {
      status: () => ({ ...passive, state }),
      backup: () => backupOf({ ...head, at } as unknown as BackupHead, Readable.from([])),
    });
  expect(await from('PASSIVE', 1)).toEqual(result(0, /contains all messages/));
  const good = await readFile(file);
  expect(await from('PASSIVE_SYNC', 2)).toEqual(result(5, /\.behind may be missing acknowledged messages/));
  expect(await readFile(file)).toEqual(good);
  expect(await readdir(directory)).toHaveLength(2);
});

test("clear asks if the other server's store could not be checked", async () => {
  const peer = {
    status: () => ({ ...active, server: 'secondary' }),
    'POST /store-check': () => ({ kind: 'refused', why: 'busy' }),
  };
  const words = ['clear', 'primary', '--confirm', 'no'];
  expect(await run(words, {}, peer)).toEqual(result(5, /could not check its store/));
});

test.each([
  [{}, result(0, /^primary: works/)],
  [{ isUnproven: true }, result(5, /^primary: connects, but is not shown to work/)],
])('forward try with %j', async (more, expected) => {
  const both = { 'POST /forwards': () => ({ kind: 'done', trouble: null, ...more }) };
  expect(await run(['forward', 'try', 'office'], both, both)).toEqual(expected);
});

test('a list that a server had no part in is not taken for complete', async () => {
  const own = {
    'GET /repositories': () => ({ server: 'primary', files: [] }),
    'GET /declared-queues': () => ({ isServing: false, queues: [], pairTime: 0 }),
    'GET /certificate': () => ({ fingerprint: 'AB' }),
  };
  const aside = ['repository', 'aside', 'primary', 'scripts'];
  expect(await run(aside, own, own)).toEqual(result(0, /^nothing is set aside$/));
  expect(await run(aside, own)).toEqual(result(6, /^The secondary is not responding[^\n]*$/));
  expect(await run(aside, {})).toMatchObject({ code: 6 });
  expect(await run(['queue', 'list'], own)).toMatchObject({ code: 0 });
  expect(await run(['queue', 'list', '--stalled'], own)).toEqual(result(5, /needs an active server/));
  expect(await run(['certificates', '--fingerprint'], own, own)).toMatchObject({ code: 0 });
  expect(await run(['certificates', '--fingerprint'], own)).toEqual(result(6, /secondary +not responding/));
});

test.each([
  [0, result(0, /^purged 0 dead letters from orders$/)],
  [2, result(5, /2 more dead letters in failed/)],
])('a purge leaves %i dead letters in a shared queue', async (messages, expected) => {
  const row = { name: 'orders', deadLetterQueue: 'failed', messages: 0, deadLetters: 0 };
  const own = {
    'GET /declared-queues': () => ({ isServing: true, queues: [row] }),
    'POST /declared-queues': () => ({ kind: 'done', messages: 0 }),
    'POST /queue-messages': () => ({ kind: 'done', messages, isDone: true, task: null }),
  };
  const { code, output } = await run(['queue', 'purge', 'orders', '--dead-letters', '--yes'], own);
  expect({ code, output: output.replace(/.*This deletes.*\n/, '') }).toEqual(expected);
});

// Each step is a state and its time. The first is before the command, and the last one stays.
test.each([
  ['start', 'stopped 0, waits 0, runs 100', result(0, /^started job$/)],
  ['start', 'failed 0, failed 1, done 100', result(0, /^started job$/)],
  [
    'start',
    'stopped 0, runs 100, waits 200, runs 300, failed 400',
    result(5, /has not started: primary: failed/),
  ],
  ['start', 'done 0, done 1', result(5, /has not started/)],
  ['stop', 'runs 0, ends 100, stopped 200', result(0, /^stopped job$/)],
  ['stop', 'runs 0, ends 100, stuck 200', result(5, /has not stopped: primary: stuck/)],
  ['move', 'runs 0, runs 1, stands by 100', result(0, /another server has taken it/)],
  ['move', 'runs 0, ends 100, runs 200', result(5, /has not moved/)],
])('service %s through %s', async (command, steps, expected) => {
  const rows = steps.split(', ').map((step) => {
    const [state, since] = step.split(/ (?=\d)/);
    return { name: 'job', state, since: Number(since), why: state === 'stands by' ? 'm1 has it' : '' };
  });
  const own = {
    'GET /services': () => ({ services: [rows.length > 1 ? rows.shift() : rows[0]] }),
    'POST /services': () => ({ kind: 'done' }),
  };
  expect(await run(['service', command, 'job', '--for', '2s'], own)).toEqual(expected);
});
