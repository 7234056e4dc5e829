/**
 * Messages that were purged or consumed come back from the archive. Source: docs/operate/archive.md.
 *
 * @module-tag integration
 */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { shellSplit, zonedText } from '../../src/base/index.ts';
import { ARCHIVE_SETTING, ArchiveUnderTest } from '../support/processes/archive-process.ts';
import { protectedPair } from '../support/processes/traffic.ts';

type Line = Readonly<{
  body: string;
  expiresAt?: string;
  headers?: { messageId: string };
  deadLetter?: object;
}>;
const range = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, n) => `${from + n}`);

test('undoes purges, and replays what was consumed in a period, each once and in order', async () => {
  const { pair, passive } = await protectedPair([
    ARCHIVE_SETTING,
    'queues.orders.from=orders',
    'queues.small={messagesMax: 2}',
    'queues.a={deadLetterQueue: dead}',
    'queues.b={deadLetterQueue: dead}',
    'queues.dead={}',
  ]);
  const archive = await ArchiveUnderTest.start(pair);
  const target = ['--on', passive, ...pair.settings(passive).flatMap((set) => ['--set', set])];
  const replay = async (...words: string[]) => {
    await archive.waitUntilCurrent();
    return archive.run('replay', ...target, ...words);
  };
  const queue = async (...words: string[]): Promise<string> => {
    const result = await archive.lockstep('queue', ...words, ...target);
    expect(result, result.output).toMatchObject({ code: 0 });
    return result.output;
  };
  const linesOf = async (name: string): Promise<Line[]> =>
    (await queue('export', name))
      .split('\n')
      .flatMap((line) => (line.startsWith('{') ? [JSON.parse(line)] : []));
  const bodiesOf = async (name: string): Promise<string[]> => (await linesOf(name)).map(({ body }) => body);
  const fill = async (name: string, lines: readonly object[]): Promise<void> => {
    const file = join(pair.home, 'lines.jsonl');
    await writeFile(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    await queue('import', name, file);
  };
  const undoOf = (output: string): string[] =>
    shellSplit(/lockstep archive replay (.*)/.exec(output)?.[1] ?? '');

  // A purge, with a switchover and newer messages before it is undone.
  const expiresAt = new Date(Date.now() + 3_600_000).toISOString();
  await fill(
    'orders',
    range(0, 3_000).map((body) => ({ body, expiresAt })),
  );
  const undo = undoOf(await queue('purge', 'orders', '--yes'));
  expect(await archive.lockstep('switchover', ...target)).toMatchObject({ code: 0 });
  await fill('orders', [{ body: 'newer' }]);
  expect(await replay(...undo)).toMatchObject({ code: 5, output: expect.stringContaining('3,000 messages') });
  const stopped = await replay(...undo, '--to', 'small', '--yes');
  expect([stopped.code, await bodiesOf('small')]).toEqual([5, ['0', '1']]);
  expect(await replay(...undo, '--yes')).toMatchObject({ code: 0 });
  expect((await replay(...undo, '--yes')).output).toContain('skipped 3,000 messages');
  const back = await linesOf('orders');
  expect(back.map(({ body }) => body)).toEqual(['newer', ...range(0, 3_000)]);
  expect(back.filter((line) => line.expiresAt !== undefined)).toEqual([]);
  await queue('purge', 'orders', '--yes');

  // The dead letters of one queue among those of another, which are removed in several entries.
  const letter = (queue: string, body: string) => ({
    body,
    deadLetter: { at: expiresAt, why: 'failed', queue },
  });
  await fill(
    'dead',
    range(0, 2_400).map((body, n) => letter(n % 2 === 0 ? 'a' : 'b', body)),
  );
  const undoLetters = undoOf(await queue('purge', 'DLQ.a', '--yes'));
  expect(undoLetters).toEqual(['--purged-at', expect.stringMatching(/^\d+-\d+$/), 'DLQ.a']);
  expect(await replay(...undoLetters, '--yes')).toMatchObject({ code: 0 });
  expect(await linesOf('DLQ.a')).toMatchObject(
    range(0, 1_200).map((n) => ({ body: `${2 * Number(n)}`, deadLetter: { why: 'failed' } })),
  );

  // A period: one message is moved, four are consumed, and one is still queued.
  const since = zonedText(Date.now());
  const messageId = 'ID:shop-41234-1700000000000-1:1:1:1:7';
  await fill('orders', [{ body: 'moved' }, { body: 'jms', headers: { messageId } }]);
  await queue('move', 'orders', '--text', 'moved', '--to', 'b', '--yes');
  const { active } = await pair.waitUntilProtected();
  const connect = async () => {
    const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`);
    onTestFinished(() => client.endAsync(true));
    return client;
  };
  const sender = await connect();
  for (const body of range(0, 3)) await sender.publishAsync('orders', body, { qos: 1 });
  const consumeAll = async (): Promise<void> => {
    const consumer = await connect();
    await consumer.subscribeAsync('$queue/orders', { qos: 1 });
    await expect.poll(() => bodiesOf('orders'), { timeout: 30_000 }).toEqual([]);
    await consumer.endAsync();
  };
  await consumeAll();
  await sender.publishAsync('orders', 'queued', { qos: 1 });
  expect((await replay('orders', '--since', since, '--yes')).output).toContain('LS_CLI_REPLAY_IDS');
  expect(await replay('orders', '--since', since, '--new-ids', '--yes')).toMatchObject({ code: 0 });
  const again = await linesOf('orders');
  expect(again.map(({ body }) => body)).toEqual(['queued', 'jms', '0', '1', '2']);
  expect(again[1].headers?.messageId).toMatch(/^ID:[\da-f]{32}$/);
  await consumeAll();
  const output = join(pair.home, 'replay.jsonl');
  expect(await replay('orders', '--since', since, '--output', output)).toMatchObject({ code: 0 });
  const written = (await readFile(output, 'utf8')).trim().split('\n');
  expect(written.map((line) => JSON.parse(line).body)).toEqual(['jms', '0', '1', '2', 'queued']);
  expect((await replay('orders', '--id', messageId, '--same-ids', '--yes')).output).toContain(
    'imported 1 message',
  );

  for (const [words, why] of [
    [['order', '--since', since], 'no queue order'],
    [['orders', '--purged-at', '999999'], 'LS_ARCHIVE_NOT_COVERED'],
    [['orders'], 'choose the messages'],
  ] as const)
    expect((await replay(...words)).output).toContain(why);
  expect((await readdir(archive.directory)).filter((name) => name.startsWith('command'))).toEqual([]);
});
