/**
 * A long command during a takeover, and at Ctrl-C. Source: docs/operate/queue-messages.md.
 *
 * @module-tag integration
 */
import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { ServerUnderTest, type PairUnderTest } from '../support/processes/pair.ts';
import { protectedPair } from '../support/processes/traffic.ts';

const LINE = '{"protocol":"mqtt","body":"a pump"}\n';

const depthOn = async (pair: PairUnderTest, server: ServerName): Promise<number> =>
  (await pair.client(server).get('/declared-queues', { name: 'q', only: 'yes' })).queues[0]?.messages ?? 0;

/** Its input stays open. */
async function startImport(pair: PairUnderTest, active: ServerName, lines: number) {
  const before = await depthOn(pair, active);
  const child = spawn(process.execPath, pair.arguments('queue import q - --again --on', active), {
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
