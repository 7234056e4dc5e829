/** The terminal and the web console follow a task in the same way. Source: docs/operate/queues.md. */
import { expect, test } from 'vitest';
import { required } from '../../src/base/index.ts';
import { followCommand, followTask, isInDoubt } from '../../src/tasks/index.ts';

const progress = (messages: number, task: string | null = 't') =>
  ({ kind: 'done', task, messages, next: messages }) as const;
const failure = (code: string) => ({ kind: 'failed', code, why: code }) as const;
type Response = ReturnType<typeof progress> | ReturnType<typeof failure>;

/** `responses`: those of the first server, and then those of the next active one. */
function connection(responses: Response[], isStopped = () => false) {
  const steps: string[] = [];
  const send = async ({ type }: { type: string }): Promise<Response> => (
    steps.push(type),
    required(responses.shift(), 'a response')
  );
  return { steps, send, others: [() => new Promise<never>(() => undefined), send], isStopped };
}

test('after a takeover, the next active server gives the exact count, although the first one hangs', async () => {
  const given = connection([
    progress(5),
    failure('LS_ADMIN_SILENT'),
    failure('LS_ACCESS_ELSEWHERE'),
    progress(9, null),
  ]);
  const last = await followTask(given, progress(0), { isChange: true });
  expect([last, isInDoubt(last)]).toMatchObject([
    { messages: 9, stopped: { code: 'LS_CLI_TAKEOVER' } },
    false,
  ]);
});

test('the count is in doubt if no server knows the task', async () => {
  const given = connection([progress(5), failure('LS_ADMIN_SILENT'), failure('LS_QUEUE_TASK')]);
  const last = await followTask(given, progress(0), { isChange: true });
  expect([last.messages, isInDoubt(last)]).toEqual([5, true]);
});

test("a stop, or a file that can't be read, ends the task on the server", async () => {
  const [stopped, unread] = [connection([progress(3, null)], () => true), connection([progress(3, null)])];
  const read = async () => ({ code: 'LS_CLI_IMPORT_FILE', why: 'it has changed' });
  expect(await followTask(stopped, progress(0), { isChange: true })).toMatchObject({
    stopped: { code: 'LS_CLI_STOPPED' },
  });
  expect(await followTask(unread, progress(0), { isChange: true, read })).toMatchObject({
    stopped: await read(),
  });
  expect([stopped.steps, unread.steps]).toEqual([['stop'], ['stop']]);
});

test.each([
  [true, 'answered'],
  [false, 'stopped'],
])(
  'a command that has removed messages before a takeover is complete if it is atomic: %s',
  async (isAtomic, kind) => {
    const given = connection([failure('LS_ADMIN_SILENT'), progress(200, null)]);
    expect(await followCommand(given, { kind: 'done', task: 't' }, { isAtomic })).toMatchObject({ kind });
  },
);
