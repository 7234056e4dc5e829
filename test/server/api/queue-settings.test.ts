/** Commands that change the settings of a queue or pause it, and the advice to turn on backoff. */
import { expect, test } from 'vitest';
import { required, runToCompletion } from '../../../src/base/index.ts';
import { queueText } from '../../../src/core/verdict/index.ts';
import { automaticQueue } from '../../../src/runtime/queues/client-queues.ts';
import { takenOverQueues } from '../../../src/server/preview/backlog-effects.ts';
import { queueEffects, queuesWith } from '../../../src/server/preview/queue-effects.ts';
import { queueOperator, TERMS } from './queue-operator.ts';

const set = (settings: object, more = {}) => ({ type: 'set', name: 'q', settings, ...more }) as const;

test('`set` keeps whenExpired of a queue that a client has created, and the profile warns before it loses that', async () => {
  const { broker, command, commit, list, profile, resolver } = await queueOperator();
  profile.autoQueues.limits = { '*': { whenExpired: 'deadLetter' } };
  commit({ type: 'defineQueue', ...resolver.resolve(automaticQueue('q')) });
  await command(set({ sizeMax: '5GiB' }));
  expect((await list('q')).details).toMatchObject({ sizeMax: 5 * 2 ** 30, whenExpired: 'deadLetter' });
  const next = { ...profile, queues: { q: { from: [], sizeMax: 1e6 } } };
  expect(takenOverQueues({ broker, resolver } as never, next as never)).toEqual([
    expect.stringContaining('"q", which loses whenExpired: deadLetter.'),
  ]);
});

test('a value overrides the patterns until it is reset', async () => {
  const { command, list, profile } = await queueOperator();
  await command({ type: 'create', name: 'q' });
  profile.queueSettings = { '*': { failuresMax: 5, redeliveryDelay: 0 } };
  expect(await command(set({ failuresMax: 20, keepOrder: 'yes' }))).toMatchObject({
    warnings: [expect.stringContaining('no effect')],
  });
  expect(await command(set({ redeliveryDelay: '5' }))).toMatchObject({
    warnings: [expect.stringContaining('read as milliseconds')],
  });
  expect((await list('q')).details).toMatchObject({ failuresMax: 20, keepOrder: true, redeliveryDelay: 5 });
  await command(set({}, { reset: ['failuresMax'] }));
  expect((await list('q')).details).toMatchObject({
    failuresMax: 5,
    sources: { failuresMax: 'queueSettings."*"', keepOrder: 'queue create or set', sizeMax: 'default' },
  });
});

test('a pause outlasts `set`, and is audited', async () => {
  const { api, broker, command } = await queueOperator({ former: { q: TERMS } });
  const isPaused = () => broker.queues.get('q')?.terms?.isPaused === true;
  expect(await command({ type: 'resume', name: 'q' })).toMatchObject({ kind: 'done' });
  expect(await command({ type: 'pause', name: 'typo' })).toMatchObject({
    code: 'LS_QUEUE_UNKNOWN',
  });
  await command({ type: 'pause', name: 'q' });
  expect(api.events.at(-1)?.fields).toMatchObject({ why: 'pause q', by: 'ann', outcome: 'done' });
  await command(set({ messagesMax: 9 }));
  expect(isPaused()).toBe(true);
  await command({ type: 'resume', name: 'q' });
  expect(isPaused()).toBe(false);
});

test.each([
  ['fail within a minute', 1_000, 1, true],
  ['fail now and then', 20_000, 1, false],
  ['are refused', 1_000, 2, false],
])(
  'backoff is recommended only for a burst of failures: five messages %s',
  async (_, gapMs, failuresMax, isRecommended) => {
    const { command, commit, list, send } = await queueOperator({
      former: { q: { from: [], failuresMax } },
    });
    const recommends = async () =>
      queueText(required((await list()).queues[0], 'a queue')).includes('backoff');
    send('q', ['a', 'b', 'c', 'd', 'e']);
    for (let n = 0; n < 5; n += 1)
      commit({ type: 'fail', name: 'q', numbers: [n], why: '', isFinal: true, at: n * gapMs });
    expect(await recommends()).toBe(isRecommended);
    await command(set({ redeliveryDelay: '1s' }));
    expect(await recommends()).toBe(false);
  },
);

test.each([1.5, '1,1', '1.005'])('the multiplier can be %s', async (redeliveryMultiplier) => {
  const { command, broker } = await queueOperator({ former: { q: { from: [] } } });
  await command(set({ redeliveryDelay: '1s', redeliveryMultiplier }));
  expect(broker.queues.get('q')?.terms?.redelivery?.multiplier).toBe(
    Number(String(redeliveryMultiplier).replace(',', '.')),
  );
});

test('`set`, `pause` and an apply say how many messages would be dropped, and a dry run changes nothing', async () => {
  const { broker, command, send, waitingIn, profile, resolver } = await queueOperator();
  await command({ type: 'create', name: 'q', settings: { whenFull: 'dropOldest' } });
  send('q', [...'abcde']);
  const warnings = [expect.stringMatching(/"q".* will drop 3 of its 5 messages/)];
  const next = { ...profile, queueSettings: { '*': { messagesMax: 3 } } };
  const server = { broker, resolver };
  const queues = runToCompletion(queuesWith(server, next as never));
  expect(runToCompletion(queueEffects(server, queues)).losses).toEqual(warnings);
  expect(await command(set({ messagesMax: 3 }, { dryRun: true }))).toMatchObject({ warnings });
  expect(await command({ type: 'pause', name: 'q', dryRun: true })).toMatchObject({
    warnings: [expect.stringContaining('space for 999,995 more messages')],
  });
  expect(broker.queues.get('q')?.terms?.isPaused).not.toBe(true);
  expect(await command(set({ messagesMax: 3 }))).toMatchObject({ warnings });
  send('q', ['f']);
  expect(waitingIn('q')).toEqual([...'def']);
});

test('ActiveMQ.DLQ is a doubtful name only if no setting sends dead letters there', async () => {
  const { command, profile } = await queueOperator();
  const create = { type: 'create', name: 'ActiveMQ.DLQ', settings: {} } as const;
  expect(await command(create)).toMatchObject({ warnings: [expect.stringContaining('a plain name')] });
  profile.queueSettings = { '*': { deadLetterQueue: 'ActiveMQ.DLQ' } };
  const changed = await command({ ...create, type: 'set', settings: { messagesMax: 5 } });
  expect([changed.kind, changed.warnings ?? []]).toEqual(['done', []]);
});

test('`set` names the topics that a queue would no longer collect, before the change and after it', async () => {
  const { command } = await queueOperator();
  await command({ type: 'create', name: 'q', settings: { from: ['a/#', 'b'] } });
  for (const dryRun of [true, false])
    expect(await command(set({ from: ['b'] }, { dryRun }))).toMatchObject({
      warnings: [expect.stringMatching(/no new messages .*: "q" \("a\/#"\)$/)],
    });
});
