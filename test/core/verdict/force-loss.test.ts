/** What `force-active` says about a store that was reverted to a snapshot. */
import { expect, test } from 'vitest';
import { forceLoss } from '../../../src/core/verdict/index.ts';

test.each([
  [30, ['primary', 'secondary'], { wasAlone: true, entries: 20 }],
  [30, ['primary'], { wasAlone: true, other: null }],
  [10, ['primary', 'secondary'], { wasAlone: false, entries: 0 }],
])('a store with 10 entries, whose own mark is at %i, with %j in sync', (seq, inSync, loss) => {
  const mark = { holder: 'primary', stamp: { epoch: 1, seq }, at: '' };
  const own = { server: 'primary', isNamed: true, inSync, stamp: { epoch: 1, seq: 10 } };
  expect(forceLoss({ ...own, share: { mark }, peer: { state: 'DEAD', stamp: null } }, null)).toMatchObject(
    loss,
  );
});
