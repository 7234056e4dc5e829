/** A consumer is blamed only if nothing of the pair holds it back. Source: docs/operate/queues.md. */
import { expect, test } from 'vitest';
import { stallOf, stallText } from '../../../src/core/verdict/index.ts';

const consumer = {
  clientId: 'billing',
  user: null,
  address: null,
  selector: null,
  unacknowledged: 5,
  heldMs: 60_000,
  tookMs: 0,
};
const hung = {
  ...{ name: 'orders', ready: 10, unacknowledged: 5, delayed: 0, retrying: 0, ageMs: 60_000, fullInMs: null },
  ...{ rates: { received: 0, acknowledged: 0, redelivered: 0 }, failuresPerSecond: 0, consumers: [consumer] },
};

test.each([
  [{}, /for 60 s; check that program/],
  [{ prefetchMax: 6 }, /for 60 s; check that program/],
  [{ prefetchMax: 5 }, /prefetchMax of 5 lets it have no more/],
  [{ ownObstacle: () => 'commits' }, /^the pair's commits have stalled/],
  [{ ownObstacle: () => 'memory' }, /^the server is nearly out of memory/],
  [{ ownObstacle: () => 'memory', consumers: [] }, /^no consumer/],
])('with %o, the reason is %s', (more, reason) => {
  expect(stallText(stallOf({ ...hung, ...more }))).toMatch(reason);
});
