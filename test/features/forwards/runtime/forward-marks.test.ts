/** Which messages a forward settles when another pair returns its mark. */
import { expect, test } from 'vitest';
import { Message, NO_PROPERTIES } from '../../../../src/core/broker/index.ts';
import { MemoryQueue } from '../../../../src/core/broker/queues/queue.ts';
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
function sender(appliedSeq: number, claimedAt = Infinity) {
  const queue = new MemoryQueue();
  for (let n = 0; n < 1_500; n += 1) queue.add(messageAt(n), { qos: 1, isRetained: false, ids: [] });
  const marks = new ForwardMarks({
    sender: 'pair/office',
    broker: { appliedSeq },
    reader: { clientId: '', queue },
    claimAt: (seq) => (seq < claimedAt ? 'first' : 'second'),
    positionOf: ({ opId }) => ({ epoch: 1, ...opId }),
    propose: (op, done) => {
      if (op.type === 'settle') for (const number of op.numbers) queue.remove(number);
      done();
    },
    onConfirmed: () => undefined,
  });
  const left = (mark: string | null) =>
    new Promise((resolve) => marks.resume(mark, () => resolve(queue.length)));
  return { marks, left };
}

const MARK = sender(20).marks.of(messageAt(1_199));

test.each([
  ['on the same server', 20, Infinity, 300],
  ['after a failover', 30, 21, 300],
  ['in a copy from before it was sent', 19, Infinity, 1_500],
  ['in such a copy that has since written more entries', 30, 20, 1_500],
])('a mark counts only in the history in which it was sent: %s', async (_, appliedSeq, claimedAt, left) => {
  expect(await sender(appliedSeq, claimedAt).left(MARK)).toBe(left);
});

test.each([null, '', 'first/20/last', '1.5.9'])('the mark %j settles nothing', async (mark) => {
  expect(await sender(20).left(mark)).toBe(1_500);
});
