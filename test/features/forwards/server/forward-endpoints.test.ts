/** Commands for forwards, with a desk that has no other system. */
import { expect, test } from 'vitest';
import { NO_PROPERTIES } from '../../../../src/core/broker/index.ts';
import { DEAD_LETTER_FORMS } from '../../../../src/core/broker/operations/dead-letters.ts';
import type { ForwardAdmin, ForwardStatus } from '../../../../src/features/forwards/runtime/index.ts';
import { COMMIT_MS_MAX } from '../../../../src/server/commit-timeout.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { EndpointHarness } from '../../../server/api/endpoint-harness.ts';

const sight = {
  name: 'cloud',
  state: 'runs',
  to: 'https://plant:key@a.example.com/token/7',
  waiting: 12,
  aside: 1,
} as ForwardStatus;

const RUNNING = { cloud: { to: ['mqtt://a'] } };

/** `inFile`: the forwards in the profile's file, or a promise of them; null if it has errors. */
function server(
  desk: Partial<ForwardAdmin> = {},
  state: 'ACTIVE' | 'PASSIVE' = 'ACTIVE',
  inFile: object | null = RUNNING,
  change?: (action: object) => object,
) {
  const content = { address: 'plant/3', payload: Buffer.from('warm'), properties: NO_PROPERTIES };
  const letter = { queue: 'forward/cloud', why: 'no number', at: 1_000_000 };
  const message = { content: DEAD_LETTER_FORMS.byDefault.mark(content as never, letter) };
  const queues = {
    deadLetterQueues: { countedFor: (name: string) => `DLQ.${name}`, originOf: () => letter.queue },
    get: (name: string) =>
      name === 'DLQ.forward/cloud'
        ? { queue: { from: (number: number) => (number === 0 ? { number, message } : null) } }
        : null,
  };
  const forwards = { list: () => [sight], ...desk };
  const read = async (): Promise<unknown> =>
    inFile === null
      ? Promise.reject(new Error('a typing error'))
      : { snapshot: { profile: { forwards: await inFile } } };
  const profiles = { profile: { forwards: RUNNING }, profileFile: { read } };
  const clock = new SimClock();
  const harness = new EndpointHarness({ forwards, broker: { queues }, clock, ...profiles }, state, {
    change,
  });
  return Object.assign(harness, { clock });
}

/** A forward whose backlog is held, and a change of it that takes `batches` steps. */
function skipping(
  batches: number,
  step: (number: number, clock: SimClock) => Promise<void> = async () => undefined,
) {
  const seen = { actions: [] as object[], steps: 0, isHeld: false };
  const holdBacklog: ForwardAdmin['holdBacklog'] = () => {
    seen.isHeld = true;
    return { queue: 'forward/cloud', reserve: () => true, release: () => void (seen.isHeld = false) };
  };
  const end: ForwardAdmin['end'] = async (_, tally) => (tally?.add(13, []), null);
  const given = server({ holdBacklog, end }, 'ACTIVE', RUNNING, (action) => {
    seen.actions.push(action);
    const change = { messages: 5, obstacle: null, search: {}, isDone: false };
    return Object.assign(change, {
      step: async () => {
        await step(seen.steps, given.clock);
        change.isDone = (seen.steps += 1) >= batches;
      },
    });
  });
  return { given, seen };
}

test('the list shows no user, no password and no path of an address', async () => {
  const { forwards, aside } = await server().request('GET /forwards', {});
  expect(forwards).toMatchObject([{ name: 'cloud', to: 'https://a.example.com', waiting: 12 }]);
  expect(aside).toBeUndefined();
});

test('messages that were set aside come with the reason', async () => {
  const { aside } = await server().request('GET /forwards', { aside: 'cloud' });
  expect(aside).toEqual([{ at: 1_000_000, topic: 'plant/3', why: 'no number', payload: 'warm', bytes: 4 }]);
  await expect(server().request('GET /forwards', { aside: 'other' })).rejects.toThrow(
    /the name of a forward/,
  );
});

test('a pause has the name of the operator and the reason, and is in the event log', async () => {
  const said: unknown[] = [];
  const given = server({
    pause: async (...words) => {
      said.push(words);
      return null;
    },
    resume: async () => 'this server is not active',
  });
  expect(await given.request('POST /forwards', { type: 'pause', name: 'cloud', why: 'new disk' })).toEqual({
    kind: 'done',
    trouble: null,
  });
  expect(said).toEqual([['cloud', 'ann', 'new disk']]);
  expect(given.events).toMatchObject([
    { fields: { order: 'forward', why: 'pause cloud: new disk', outcome: 'done' } },
  ]);
  expect(await given.request('POST /forwards', { type: 'resume', name: 'cloud', why: '' })).toMatchObject({
    kind: 'refused',
    code: 'LS_FORWARD_ORDER',
    why: 'this server is not active',
  });
});

test('either server can try a connection, and only the active one changes a queue', async () => {
  const trouble = { kind: 'setUp', why: 'a refuses the password', todo: 'Check user.' } as const;
  const standby = server({ testConnection: async () => trouble }, 'PASSIVE');
  expect(await standby.request('POST /forwards', { type: 'try', name: 'cloud' })).toEqual({
    kind: 'done',
    trouble: { why: 'a refuses the password', todo: 'Check user.' },
  });
  expect(standby.events).toEqual([]);
  expect(await standby.request('POST /forward-queue', { type: 'retry', name: 'cloud' })).toMatchObject({
    code: 'LS_ACCESS_ELSEWHERE',
  });
});

test("a test uses the forward in the server's own file, or else the running one", async () => {
  const testConnection: ForwardAdmin['testConnection'] = async (name, forwards) => ({
    kind: 'works',
    warnings: forwards?.[name]?.to ?? [],
  });
  const tried = (inFile: object | null, name: string): Promise<unknown> =>
    server({ testConnection }, 'ACTIVE', inFile).request('POST /forwards', { type: 'try', name });
  const works = { kind: 'done', trouble: null };
  for (const name of ['cloud', 'new'])
    expect(await tried({ [name]: { to: ['mqtt://b'] } }, name)).toEqual({
      ...works,
      warnings: ['mqtt://b'],
      isApplied: false,
    });
  expect(await tried({}, 'cloud')).toEqual({ ...works, warnings: ['mqtt://a'] });
  expect(await tried(null, 'cloud')).toEqual({
    ...works,
    warnings: ['mqtt://a', expect.stringMatching(/running settings.*profiles check/)],
    isUnproven: true,
  });
  expect(await tried(null, 'new')).toMatchObject({
    trouble: { todo: expect.stringContaining('profiles check') },
  });
});

test.each([
  [15_000, 'new', /^Check user\.$/],
  [60_000, 'new', /^This server could not read its profile within 30 s/],
  [60_000, 'cloud', /^Check user\. The test used the running settings.* within 30 s/],
])('if reading the file takes %i ms, a test of %s says what it has used', async (ms, name, todo) => {
  const trouble = { kind: 'setUp', why: 'a refuses the password', todo: 'Check user.' } as const;
  let finishRead: (forwards: object) => void;
  const inFile = new Promise<object>((resolve) => (finishRead = resolve));
  const given = server({ testConnection: async () => trouble }, 'ACTIVE', inFile);
  given.clock.after(ms, () => finishRead({ [name]: { to: ['mqtt://b'] } }));
  const response = given.request('POST /forwards', { type: 'try', name });
  await given.clock.run(ms);
  expect(await response).toMatchObject({ trouble: { todo: expect.stringMatching(todo) } });
});

test('a test reports its warnings, and knows only the names of forwards', async () => {
  const given = server({
    testConnection: async () => ({ kind: 'works', warnings: ['the column has no time zone'] }),
  });
  expect(await given.request('POST /forwards', { type: 'try', name: 'cloud' })).toEqual({
    kind: 'done',
    trouble: null,
    warnings: ['the column has no time zone'],
  });
  for (const name of ['constructor', '__proto__'])
    expect(await given.request('POST /forwards', { type: 'try', name })).toMatchObject({
      trouble: { why: `there is no forward ${name}` },
    });
});

const SKIP = { type: 'skip', name: 'cloud', oldest: { count: 10 } } as const;
const after = (clock: SimClock, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.after(ms, resolve));

test.each([
  [10, 'done'],
  [3, 'failed'],
])('a long skip that moves messages in %i of 10 commit timeouts is %s', async (moving, kind) => {
  const { given, seen } = skipping(10, (number, clock) =>
    after(clock, number < moving ? COMMIT_MS_MAX - 1 : 2 * COMMIT_MS_MAX),
  );
  const answer = given.request('POST /forward-queue', SKIP);
  await given.clock.run(11 * COMMIT_MS_MAX);
  expect([await answer, seen.isHeld]).toMatchObject([{ kind }, false]);
});

test('a skip works only during its requests, and lets the forward go on when its operator has left', async () => {
  const { given, seen } = skipping(10, (_, clock) => after(clock, 8_000));
  const query = new URLSearchParams('task=yes');
  const { task } = (await given.request('POST /forward-queue', SKIP, { query })) as { task: string };
  const step = given.request('POST /queue-messages', { type: 'continue', task });
  await given.clock.run(9_000);
  expect([await step, seen.steps, seen.isHeld]).toMatchObject([{ task }, 1, true]);
  await given.clock.run(60_000);
  expect([seen.steps, seen.isHeld]).toEqual([1, false]);
});

test('the messages of a forward are skipped, or ended with their queue', async () => {
  const { given, seen } = skipping(1);
  const orders = [
    { type: 'skip', name: 'cloud', oldest: { count: 5 } },
    { type: 'skip', name: 'cloud', oldest: { before: 9 } },
    { type: 'end', name: 'cloud' },
  ] as const;
  const counts = [];
  for (const order of orders) counts.push(await given.request('POST /forward-queue', order));
  expect(counts.map((one) => 'messages' in one && one.messages)).toEqual([5, 5, 13]);
  expect([counts[0], counts[2]]).toMatchObject([{ isFull: false }, { aside: 1 }]);
  expect(seen.actions).toMatchObject([{ count: 5 }, { until: 9 }]);
  expect(await given.request('POST /forward-queue', { type: 'end', name: 'other' })).toMatchObject({
    why: 'there is no forward other',
  });
});
