/** Dead letters in the queue that the setting `deadLetterQueue` names. Source: docs/reference/queues.md. */
import { expect, test, vi } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { DEAD_LETTER_SETTINGS, trustedOriginOf, type Op } from '../../../src/core/broker/index.ts';
import type { QueuePatterns } from '../../../src/runtime/queues/index.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import { DestinationServer, numbered } from './destination-harness.ts';

const SHARED = 'ActiveMQ.DLQ';
const start = (queueSettings: QueuePatterns) => DestinationServer.start({ queueSettings });

function rejectAll(server: DestinationServer, queue: string, texts: readonly string[]): void {
  server.send(queue, texts);
  const reader = server.receiver(queue);
  for (const { unacked } of reader.take()) reader.consumer.reject(unacked, 'it makes no sense');
  server.commit();
  reader.close();
}

const originsIn = ({ broker }: DestinationServer, name: string) =>
  Array.from(required(broker.queues.get(name), name).queue.since(0), ({ message }) =>
    trustedOriginOf(message),
  );

test.each([
  [SHARED, [SHARED, SHARED]],
  ['*.dead', ['a.dead', 'b$&.dead']],
  ['DLQ.ALL', ['DLQ.ALL', 'DLQ.ALL']],
  ['DLQ.*', ['DLQ.a', 'DLQ.b$&']],
])('with %s, dead letters go to %j', async (deadLetterQueue, names) => {
  const server = await start({ '*': { deadLetterQueue } });
  for (const queue of ['a', 'b$&']) rejectAll(server, queue, [queue]);
  expect(new Set(server.names)).toEqual(new Set(['a', 'b$&', ...names]));
  expect([...new Set(names)].flatMap((name) => server.textsIn(name))).toEqual(['a', 'b$&']);
});

test('only the server writes an origin, and it lasts through a checkpoint and a failover', async () => {
  const server = await start({ '*': { deadLetterQueue: SHARED } });
  const set = { 'dead-letter-queue': 'payments' };
  server.send(SHARED, ['forged'], { set });
  server.send('a', ['forged too'], { set });
  rejectAll(server, 'a', []);
  server.checkpoint();
  rejectAll(server, 'b', ['later']);
  await server.failOver();
  expect(originsIn(server, SHARED)).toEqual([null, 'a', 'b']);
});

test.each([
  [{ '*': { whenFull: 'dropOldest' } }, 5],
  [{ 'Active*': { whenFull: 'dropOldest' } }, 5],
  [{ [SHARED]: { whenFull: 'dropOldest' } }, 2],
  [{ [`${SHARED}*`]: { whenFull: 'dropOldest' } }, 2],
] as const)('with a limit of 2 and %j, it keeps %i', async (patterns, count) => {
  const server = await start({ 'q*': { deadLetterQueue: SHARED }, 'A*': { messagesMax: 2 }, ...patterns });
  server.handle('q');
  server.handle(SHARED);
  for (const text of numbered(5)) rejectAll(server, 'q', [text]);
  expect(server.textsIn(SHARED)).toEqual(numbered(5).slice(-count));
});

test('a dead letter neither expires there, nor leaves when it fails again, also after a restart', async () => {
  const settings = { deadLetterQueue: SHARED, whenExpired: 'deadLetter', failuresMax: 1 } as const;
  const server = await start({ '*': settings });
  server.send('q', ['late'], { expiresAt: server.context.pairClock.now() + 100 });
  await server.run(5_000);
  for (const outcome of ['fail', 'reject'] as const) {
    const reader = server.receiver(SHARED, { credit: 1 });
    reader.consumer[outcome](reader.next().unacked, 'it threw');
    reader.close();
    server.checkpoint();
    await server.failOver();
    await server.run(5_000);
    expect([server.names, server.textsIn(SHARED)]).toEqual([[SHARED, 'q'], ['late']]);
  }
});

test.each(['.dead', '.dead.*'])(
  'a queue that names its own queue%s costs no work for the others',
  async (suffix) => {
    const server = await start({});
    const { queues } = server.broker;
    const commit = (op: Op): void => {
      server.context.propose(op, null);
      server.commit();
    };
    const define = (name: string, terms = {}): void =>
      commit({ type: 'defineQueue', origin: 'operator', name, settings: DEAD_LETTER_SETTINGS, terms });
    const named = `q0${suffix.replace('*', 'q0')}`;
    const isMarked = () => server.broker.queue(named)?.source.hasDeadLetters;
    define(named);
    const checks = vi.spyOn(queues.deadLetterQueues, 'has');
    for (let n = 0; n < 30; n += 1) define(`q${n}`, { deadLetterQueue: `q${n}${suffix}` });
    commit({ type: 'pauseQueue', name: 'q0', isPaused: true });
    expect(checks.mock.calls.length).toBeLessThan(100);
    expect(isMarked()).toBe(true);
    commit({ type: 'endQueue', name: 'q0' });
    expect(isMarked()).toBe(false);
  },
);

test.each([
  ['DLQ.*', 'DLQ.q', 'DLQ.other'],
  [SHARED, SHARED, 'other'],
  ['*.dead', 'q.dead', 'other.dead'],
])(
  'with %s and without autoQueues, a program may wait at %s, but not at %s',
  async (deadLetterQueue, name, other) => {
    const server = await DestinationServer.start({ autoQueues: { enabled: false } });
    const terms = deadLetterQueue === 'DLQ.*' ? {} : { deadLetterQueue };
    server.commit({ type: 'defineQueue', origin: 'operator', ...plainQueue('q'), terms });
    expect([name, other].map((one) => server.destinations.ensureQueue(one)?.refusal)).toEqual([
      undefined,
      'unknown',
    ]);
  },
);
