/**
 * A long command during a takeover, and at Ctrl-C. Source: docs/operate/queue-messages.md.
 *
 * @module-tag integration
 */
import { spawn, spawnSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { ServerUnderTest, type PairUnderTest } from '../support/processes/pair.ts';
import { protectedPair } from '../support/processes/traffic.ts';

const LINE = '{"protocol":"mqtt","body":"a pump"}\n';

const depthOn = async (pair: PairUnderTest, server: ServerName): Promise<number> =>
  (await pair.client(server).get('/declared-queues', { name: 'q', only: 'yes' })).queues[0]?.messages ?? 0;

const startImport = (pair: PairUnderTest, active: ServerName, lines: number) =>
  start(pair, active, 'queue import q - --again', lines);

/** Waits until the command has added messages to the queue. Its input stays open. */
async function start(pair: PairUnderTest, active: ServerName, words: string, lines = 0) {
  const before = await depthOn(pair, active);
  const child = spawn(process.execPath, pair.arguments(`${words} --on`, active), {
    env: pair.environment,
  });
  const command = new ServerUnderTest(active, child);
  onTestFinished(() => command.kill('SIGKILL'));
  child.stdin.on('error', () => undefined).write(LINE.repeat(lines));
  await expect.poll(() => depthOn(pair, active), { timeout: 20_000 }).toBeGreaterThan(before);
  return { command, result: async () => `${await command.ended} ${command.lines.join('\n')}` };
}

test('an import ends at Ctrl-C, and reports the true count after its server has frozen', async () => {
  const { pair, active, passive } = await protectedPair(['queues={ q: {} }']);
  const idle = await startImport(pair, active, 1);
  idle.command.kill('SIGINT');
  expect(await idle.result()).toMatch(/^5 [^]*LS_CLI_STOPPED/);

  const busy = await startImport(pair, active, 500_000);
  pair.server(active).kill('SIGSTOP');
  const output = await busy.result();
  expect(output).toContain('LS_CLI_TAKEOVER');
  expect(output.replaceAll(',', '')).toContain(`imported ${(await depthOn(pair, passive)) - 1} messages`);

  const unanswered = await startImport(pair, passive, 400_000);
  pair.server(passive).kill('SIGSTOP');
  unanswered.command.kill('SIGINT');
  expect(await unanswered.result()).toMatch(/^5 [^]*imported at least /);
});

test(
  'a return of many dead letters reports the true count after a takeover',
  { tags: ['long'] },
  async () => {
    const { pair, active, passive } = await protectedPair(['queues={ q: {} }']);
    const input = LINE.repeat(90_000);
    const filling = spawnSync(process.execPath, pair.arguments('queue import DLQ.q - --on', active), {
      env: pair.environment,
      input,
      encoding: 'utf8',
    });
    expect(filling.stdout + filling.stderr).toContain('imported 90,000');
    const first = await start(pair, active, 'queue return q');
    pair.server(active).kill('SIGKILL');
    const output = (await first.result()).replaceAll(',', '');
    const returned = await depthOn(pair, passive);
    expect(output).toContain('LS_CLI_TAKEOVER');
    expect(output).toContain(`${returned} dead letters returned to q`);
    const rest = await start(pair, passive, 'queue return q');
    expect((await rest.result()).replaceAll(',', '')).toBe(
      `0 ${90_000 - returned} dead letters returned to q`,
    );
  },
);
