/** Which messages a forward settles when a database or another pair returns its mark. */
import { expect, test } from 'vitest';
import { Message, NO_PROPERTIES } from '../../../../src/core/broker/index.ts';
import { MemoryQueue } from '../../../../src/core/broker/queues/message-queue.ts';
import { ForwardMarks } from '../../../../src/features/forwards/runtime/forward-marks.ts';

const CONTENT = {
  address: 'a',
  payload: NO_PROPERTIES,
  qos: 1,
  isRetained: false,
  properties: NO_PROPERTIES,
  expiresAt: null,
} as const;
const messageAt = (index: number): Message => new Message({ seq: 5, index }, CONTENT);

/** A pair with 1,500 queued messages, whose second claim has begun with the entry `claimedAt`. */
function sender(appliedSeq: number, claimedAt = Infinity, forced = 0, second = 'second') {
  const warnings = { count: 0 };
  const queue = new MemoryQueue();
  for (let n = 0; n < 1_500; n += 1) queue.add(messageAt(n), { qos: 1, isRetained: false, ids: [] });
  const marks = new ForwardMarks({
    sender: 'pair/office',
    broker: { appliedSeq },
    reader: { clientId: '', queue },
    own: queue,
    readsQueue: false,
    epochs: () => ({ current: 2, forced }),
    onUnverified: () => void (warnings.count += 1),
    claimAt: (seq) => (seq < claimedAt ? 'first' : second),
    positionOf: ({ opId }) => ({ epoch: 1, ...opId }),
    propose: (op, done) => {
      if (op.type === 'settle') for (const number of op.numbers) queue.remove(number);
      done();
    },
    onConfirmed: () => undefined,
  });
  const left = (mark: string | null) =>
    new Promise((resolve) => marks.resume(mark, () => resolve(queue.length)));
  return { marks, left, warnings };
}

const MARK = sender(20).marks.of(messageAt(1_199));

test.each([
  ['on the same server', 20, Infinity, 300],
  ['after a failover', 30, 21, 300],
  ['in a copy from before it was sent', 19, Infinity, 1_500],
  ['in such a copy that has since written more entries', 30, 20, 1_500],
])('a mark counts only in the history in which it was sent: %s', async (_, appliedSeq, claimedAt, left) => {
  const [toPair, toDatabase] = [sender(appliedSeq, claimedAt), sender(appliedSeq, claimedAt)];
  expect([await toPair.left(MARK), toPair.warnings.count]).toEqual([left, left === 300 ? 0 : 1]);
  expect(toDatabase.marks.judge({ epoch: 1, seq: 5, index: 1_199 }, MARK)).toBe(
    left === 300 ? 'passed' : 'unverified',
  );
});

test.each([null, '', 'first/20/last', '1.5.9'])('the mark %j settles nothing', async (mark) => {
  expect(await sender(20).left(mark)).toBe(1_500);
});

test('a position without a mark counts if its message is queued, wherever that is', () => {
  const { marks } = sender(20);
  for (let index = 0; index < 1_500; index += 1)
    expect(marks.judge({ epoch: 1, seq: 5, index }, null)).toBe('passed');
});

test.each([
  ['is before the queue', { epoch: 1, seq: 4, index: 0 }, 0, 'spent'],
  ['is of no queued message', { epoch: 1, seq: 6, index: 0 }, 0, 'unverified'],
  ['is of a forced copy', { epoch: 1_002, seq: 5, index: 9 }, 0, 'unverified'],
  ['has the epoch of force-active', { epoch: 1, seq: 5, index: 9 }, 1, 'unverified'],
  ['is from before force-active', { epoch: 1, seq: 5, index: 9 }, 2, 'unverified'],
])('a position without its mark proves nothing if it %s', (_, through, forced, verdict) => {
  for (const mark of [null, MARK])
    expect(sender(20, Infinity, forced).marks.judge(through, mark)).toBe(verdict);
});

test('two restores of one backup give other IDs to their new messages, and the same to those of the backup', () => {
  const idOf = (claimedAt: number, claim: string) => sender(20, claimedAt, 1, claim).marks.idOf(messageAt(0));
  expect([idOf(5, 'axm'), idOf(5, 'bxm'), idOf(6, 'axm')]).toEqual(['1.5.0/axm', '1.5.0/bxm', '1.5.0']);
  // The last release has forced this claim, and may have sent the message.
  expect(idOf(5, 'am')).toBe('1.5.0');
});
