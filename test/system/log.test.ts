/**
 * `lockstep log`: the history of a pair from both servers, even if one of them is down, and after restarts.
 *
 * @module-tag integration
 */
import { appendFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { AvailabilityReport } from '../../src/cli/status/report-page.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';

test('both servers tell what has happened in its order, each still after it has died, and an order with its reason', async () => {
  const pair = await freshPair();
  const { active, passive } = await pair.startBoth();
  const told = async (more: readonly string[] = []): Promise<string> =>
    (await pair.run('log --on', passive, more)).output;
  // The verdict is recorded when it has lasted for a while.
  const saying = (words: RegExp): Promise<string> =>
    pair.until(`an event ${words}`, async () => {
      const text = await told();
      return words.test(text) ? text : null;
    });
  await saying(/PROTECTED/);
  expect((await pair.run('switchover', active, ['--why', 'new memory'])).code).toBe(0);
  await saying(/got the command/);
  pair.server(active).kill('SIGKILL');
  await pair.server(active).ended;
  await pair.waitForState(passive, 'STANDALONE');
  const all = await saying(/ALONE, previously PROTECTED/);
  for (const server of [active, passive]) expect(all).toMatch(new RegExp(`${server} +has started, release `));
  expect(all).toMatch(
    new RegExp(
      `${active} +got the command switchover from \\S+ \\(new memory\\); done: the ${passive} is active`,
    ),
  );
  expect(all).toMatch(new RegExp(`${passive} +now sees the other server as DEAD`));
  const times = all.split('\n').map((line) => line.slice(0, 19));
  expect(times).toEqual([...times].sort());
  expect((await told(['--orders'])).split('\n')).toHaveLength(1);
  const [first] = (await told(['--json'])).split('\n');
  expect(JSON.parse(first ?? '')).toMatchObject({ type: 'server', fields: { what: 'started' } });
});

test(
  'a file that is damaged costs its damaged lines, and one that cannot be written costs nobody else anything',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair();
    await pair.startBoth();
    const file = join(pair.storePath('secondary'), 'events.log');
    await appendFile(file, '{"at":1,"ser\n\u0000\u0000\n');
    expect((await pair.run('log --on', 'secondary')).output).toContain('has started');
    const former = pair.server('secondary');
    former.kill('SIGKILL');
    await former.ended;
    await rm(file);
    // A directory with this name prevents writing the file.
    await rm(`${file}.1`, { force: true });
    await writeFile(`${file}.keep`, '');
    const { mkdir } = await import('node:fs/promises');
    await mkdir(file);
    const again = pair.start('secondary');
    await again.line(/LS_EVENTS_FILE/);
    await pair.waitUntilProtected();
  },
);

test(
  'the commands and the report outlive both machines, one after the other',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair();
    const { active, passive } = await pair.startBoth();
    const reasons: string[] = [];
    for (const [lost, survivor] of [
      [active, passive],
      [passive, active],
    ] as const) {
      const why = `the last command of the ${lost}`;
      reasons.push(why);
      await pair.client(lost, 'ann').post('/reload', { why });
      pair.server(lost).kill('SIGKILL');
      await pair.server(lost).ended;
      await rm(pair.storePath(lost), { recursive: true, maxRetries: 5 });
      await pair.waitForState(survivor, 'STANDALONE');
      expect((await pair.run('log --on', survivor, ['--orders'])).output).toContain(why);
      pair.start(lost);
      await pair.waitUntilProtected();
    }
    const { output } = await pair.run('report --on', active, ['--json']);
    const { orders, history } = JSON.parse(output) as AvailabilityReport;
    expect(orders).toMatchObject(reasons.map((why) => ({ fields: { why, by: 'ann' } })));
    expect(history).toMatchObject({
      takeovers: [passive, active].map((to) => ({ to, cause: 'failure' })),
      interruptions: [{ next: passive }, { next: active }],
      unknown: [],
    });
  },
);

test(
  'beside the last release, a lost server counts as active for as long as it was seen',
  { tags: ['long'] },
  async ({ skip }) => {
    const pair = await freshPair();
    pair.hosts.primary = { ...pair.hosts.primary, main: (await releasedProgram(LAST_RELEASE)) ?? skip() };
    await pair.startBoth();
    for (const to of ['secondary', 'primary']) {
      expect((await pair.run('switchover', 'secondary', ['--to', to])).code).toBe(0);
      await pair.waitUntilProtected();
    }
    for (const on of ['primary', 'secondary'] as const)
      expect((await pair.run('log --on', on, ['--json'])).output.match(/"what":"started"/g)).toHaveLength(2);
    pair.server('primary').kill('SIGKILL');
    await pair.server('primary').ended;
    await rm(pair.storePath('primary'), { recursive: true, maxRetries: 5 });
    await pair.waitForState('secondary', 'STANDALONE');
    pair.start('primary');
    await pair.waitUntilProtected();
    const { output } = await pair.run('report --on', 'secondary', ['--json']);
    const { history } = JSON.parse(output) as AvailabilityReport;
    expect(history?.takeovers.at(-1)).toMatchObject({ to: 'secondary', cause: 'failure' });
    expect(history?.interruptions.at(-1)?.from).toBeGreaterThan(history?.takeovers.at(-2)?.at ?? Infinity);
  },
);
