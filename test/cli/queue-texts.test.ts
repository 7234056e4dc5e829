/** What the commands for queues, watches and retained messages ask and print. Source: docs/operate/queues.md. */
import { Readable } from 'node:stream';
import { Command } from 'commander';
import { afterEach, expect, test, vi } from 'vitest';
import { filterWarning } from '../../src/base/index.ts';
import * as servers from '../../src/cli/access/servers.ts';
import { retainedLines } from '../../src/cli/messages/retained.ts';
import { queueWarning } from '../../src/cli/messages/watch.ts';
import * as tasks from '../../src/cli/messages/message-task.ts';
import { addQueueCommand } from '../../src/cli/queues/queue.ts';
import * as requests from '../../src/cli/queues/queue-requests.ts';
import { requireConfirmation } from '../../src/cli/terminal/confirm.ts';

afterEach(() => void vi.restoreAllMocks());

const page = {
  isServing: false,
  queues: [
    { name: 'e', origin: 'operator', messages: 0, deadLetters: 0, oldestAt: null, readers: 0 },
    ...['F.1', 'F.2', 'f.3'].map((name) => ({ name, messages: 2 })),
  ],
};

/** Returns the output of `lockstep queue`, if the server gives this answer. */
async function queue(answer: object, ...args: readonly string[]): Promise<string> {
  const lines: string[] = [];
  for (const method of ['log', 'error'] as const)
    vi.spyOn(console, method).mockImplementation((line: string) => void lines.push(line));
  for (const fetch of ['fetchQueue', 'fetchQueues'] as const)
    vi.spyOn(requests, fetch).mockResolvedValue(page as never);
  vi.spyOn(requests, 'sendCommand').mockResolvedValue(answer as never);
  vi.spyOn(servers, 'serversOf').mockResolvedValue({} as never);
  const program = new Command().exitOverride();
  addQueueCommand(program);
  await program.parseAsync(['queue', ...args, '--on', 'primary'], { from: 'user' });
  return lines.join('\n');
}

test('`queue delete` says that later messages are deleted too, and how many it has deleted', async () => {
  expect(await queue({ messages: 50 }, 'delete', 'e', '--yes')).toMatch(
    /arrive meanwhile are deleted too\.\ndeleted e with 50 messages$/,
  );
});

test('`queue create` advises repeating --from', async () => {
  const answer = { messages: 0, warnings: [filterWarning('a/x,b/y')] };
  expect(await queue(answer, 'create', 'f', '--from', 'a/x,b/y')).toMatch(/part of it\. For several, repeat/);
});

test('`queue create` warns if a pattern turns queues with messages into dead-letter queues', async () => {
  expect(await queue({ messages: 0 }, 'create', 'c', '--dead-letter-queue', 'F.*')).toMatch(
    /F\.1 is now a dead-letter queue.* 1 other queue\. To undo that, run lockstep queue set c --reset/,
  );
});

test('a copy that a takeover interrupts has stopped only if messages are left', async () => {
  const copy = (messages: number): Promise<string> => {
    vi.spyOn(tasks, 'runTask')
      .mockResolvedValueOnce({ messages: 5, next: 5 } as never)
      .mockResolvedValueOnce({
        messages,
        next: messages,
        stopped: { code: 'LS_CLI_TAKEOVER', why: '' },
      } as never);
    return queue({}, 'copy', 'F.1', '--all', '--to', 'e', '--yes');
  };
  expect(await copy(5)).not.toContain('stopped');
  expect(await copy(4)).toContain('run the command again with --from 4');
  process.exitCode = undefined;
});

test('a confirmation ignores case and spaces, and names the flag only without a terminal', async () => {
  vi.spyOn(console, 'log').mockReturnValue();
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const stdin = vi.spyOn(process, 'stdin', 'get');
  const answer = (typed: string, isTTY: boolean): Promise<void> => {
    stdin.mockReturnValue(Object.assign(Readable.from([typed]), { isTTY }) as never);
    return requireConfirmation('This deletes it.', 'the deletion', { flag: '--yes', isConfirmed: false });
  };
  await expect(answer('YES \n', true)).resolves.toBeUndefined();
  await expect(answer('no\n', true)).rejects.toThrow(/not confirmed with yes/);
  await expect(answer('yes\n', false)).rejects.toThrow(/Without a terminal, add --yes/);
});

test('a watch warns of a queue that does not exist', async () => {
  const warning = (filter: string) =>
    queueWarning(filter, { get: () => Promise.resolve({ ...page, details: null }) } as never);
  for (const filter of ['$queue/e', '$queue/#', 'plant/1']) expect(await warning(filter)).toBe(null);
  expect(await warning('$queue/nope')).toMatch(/^there is no queue nope/);
  expect(await warning('$queue/DLQ.e')).toMatch(/--dead-letters/);
  expect(await warning('$queue/temp/ended')).toMatch(/^there is no queue/);
  const temporary = { get: () => Promise.resolve({ ...page, details: {} }) } as never;
  expect(await queueWarning('$queue/temp/a1', temporary)).toBe(null);
});

test('the columns of retained messages are aligned', () => {
  const message = { bytes: 1, payload: btoa('v'), properties: {} };
  const rows = [
    { topic: 'r', message, subtopics: 0 },
    { topic: 'r/a', message, subtopics: 1 },
    { topic: 'r/b', message: null, subtopics: 2 },
  ];
  expect(retainedLines(rows as never)).toEqual([
    'r                       1 B  v',
    'r/a  1 subtopic         1 B  v',
    'r/b  2 subtopics',
  ]);
});

test('the rest of an interrupted deletion is limited to the messages that were agreed', async () => {
  const runTask = vi
    .spyOn(tasks, 'runTask')
    .mockResolvedValueOnce({ messages: 900, next: 950, search: { queueId: '7' } } as never)
    .mockResolvedValue({ messages: 0, next: 0, stopped: { code: 'LS_CLI_INTERRUPTED', why: '' } } as never);
  const remove = (...more: string[]) => queue({}, 'remove', 'e', '--count', '900', '--yes', ...more);
  expect(await remove()).toContain('again with --before 950.');
  expect(runTask.mock.lastCall?.[1]).toMatchObject({ type: 'delete', queueId: '7' });
  await remove('--before', '950');
  expect(runTask.mock.lastCall?.[1]).toMatchObject({ type: 'count', before: 950 });
  process.exitCode = 0;
});

test('a list from the standby says what is unknown', async () => {
  expect(await queue({}, 'list', '--stalled')).toMatch(
    /no active server[^]*--stalled has no effect[^]*\ne +0 +- +- +0( +-){5}/,
  );
});

test('a command that removes messages refuses 3M, and one that reads them only warns', async () => {
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const runTask = vi.spyOn(tasks, 'runTask').mockResolvedValue(null);
  for (const words of [
    ['remove', 'e'],
    ['return', 'e'],
    ['move', 'e', '--to', 'e'],
  ])
    await expect(queue({}, ...words, '--older-than', '3M', '--yes')).rejects.toThrow(/minutes or months/);
  expect(runTask).not.toHaveBeenCalled();
  expect(await queue({}, 'copy', 'e', '--to', 'e', '--older-than', '3M')).toMatch(/read as minutes/);
});

test.each([
  ['return', 'e', '--text', 'pumps'],
  ['move', 'DLQ.e', '--to', 'e', '--all', '--yes'],
])('`queue %s` warns of dead letters that were probably processed', async (...words) => {
  vi.spyOn(tasks, 'runTask').mockResolvedValue({ messages: 1, repeatWarning: 'it may come twice' } as never);
  expect(await queue({}, ...words)).toMatch(/^warning: it may come twice\n/);
});
