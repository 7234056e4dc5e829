/** Commands for forwards, with a desk that has no other system. */
import { expect, test } from 'vitest';
import { NO_PROPERTIES } from '../../../../src/core/broker/index.ts';
import { asDeadLetter } from '../../../../src/core/broker/operations/dead-letters.ts';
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

/** `inFile`: the forwards in the profile's file; null if it has errors. */
function server(
  desk: Partial<ForwardAdmin> = {},
  state: 'ACTIVE' | 'PASSIVE' = 'ACTIVE',
  inFile: object | null = RUNNING,
) {
  const content = { address: 'plant/3', payload: Buffer.from('warm'), properties: NO_PROPERTIES };
  const letter = { queue: 'forward/cloud', why: 'no number', at: 1_000_000 };
  const message = { content: asDeadLetter(content as never, letter) };
  const queues = {
    get: (name: string) =>
      name === 'DLQ.forward/cloud'
        ? { queue: { from: (number: number) => (number === 0 ? { number, message } : null) } }
        : null,
  };
  const forwards = { list: () => [sight], ...desk };
  const read = async (): Promise<unknown> =>
    inFile === null
      ? Promise.reject(new Error('a typing error'))
      : { snapshot: { profile: { forwards: inFile } } };
  const profiles = { profile: { forwards: RUNNING }, profileFile: { read } };
  return new EndpointHarness({ forwards, broker: { queues }, clock: new SimClock(), ...profiles }, state);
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
  for (const inFile of [{}, null])
    expect(await tried(inFile, 'cloud')).toEqual({ ...works, warnings: ['mqtt://a'] });
  expect(await tried(null, 'new')).toMatchObject({
    trouble: { todo: expect.stringContaining('profiles check') },
  });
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

test.each([
  [10, 'done'],
  [3, 'failed'],
])('a long skip that moves messages in %i of 10 commit timeouts is %s', async (moving, kind) => {
  const clock = new SimClock();
  const skip: ForwardAdmin['skip'] = async (_name, _choice, control) => {
    for (let n = 0; n < 10; n += 1) {
      await new Promise<void>((resolve) => clock.after(COMMIT_MS_MAX - 1, resolve));
      if (n < moving) control?.mayContinue?.();
    }
    return { messages: 10, isFull: false };
  };
  const forwards = { list: () => [sight], skip };
  const given = new EndpointHarness({
    forwards,
    broker: { queues: { get: () => null } },
    clock,
    profile: { forwards: RUNNING },
  });
  const answer = given.request('POST /forward-queue', { type: 'skip', name: 'cloud', oldest: { count: 10 } });
  await clock.run(11 * COMMIT_MS_MAX);
  expect(await answer).toMatchObject({ kind });
});

test('the messages of a forward are skipped, or ended with their queue', async () => {
  const said: unknown[] = [];
  const given = server({
    skip: async (_, what) => (said.push(what), { messages: 5, isFull: true }),
    end: async (_, tally) => (tally?.add(13, []), null),
  });
  const orders = [
    { type: 'skip', name: 'cloud', oldest: { count: 5 } },
    { type: 'skip', name: 'cloud', oldest: { before: 9 } },
    { type: 'end', name: 'cloud' },
  ] as const;
  const counts = [];
  for (const order of orders) counts.push(await given.request('POST /forward-queue', order));
  expect(counts.map((one) => 'messages' in one && one.messages)).toEqual([5, 5, 13]);
  expect([counts[0], counts[2]]).toMatchObject([{ isFull: true }, { aside: 1 }]);
  expect(said).toEqual([{ count: 5 }, { until: 9 }]);
  expect(await given.request('POST /forward-queue', { type: 'end', name: 'other' })).toMatchObject({
    why: 'there is no forward other',
  });
});
