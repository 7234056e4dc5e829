/**
 * A small pair has shorter histories. Source: docs/reference/limits.md, "Memory".
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import type { Op } from '../../../src/core/broker/index.ts';
import { CURRENT_RELEASE, PREVIOUS_RELEASE } from '../../../src/verify/simulator/pair/sim-release.ts';
import { AmqpPair, type AmqpPairOptions } from '../../support/memory/amqp-pair.ts';
import { contentOf, open } from '../../support/memory/broker-harness.ts';

const BYTES = 200 * 1024;
const SMALL = { capacities: { secondary: { bytes: BYTES, heapBytes: BYTES } } };
const COUNT = 1_200;
const sender = { container: 'shop', connection: 1, window: COUNT };

const send = (kind: 'resend' | 'explicit', n: number): Op => ({
  ...{ type: 'submit', sender, at: 1 },
  ...{ content: contentOf('news', 'x'), duplicateId: { kind, text: `${n}` } },
});
const branch = (xid: string): Op[] => [
  { type: 'xaPrepare', xid, user: null, request: 0, sender, at: 1, sends: [], settles: [], rejects: [] },
  { type: 'xaResolve', xid, decision: 'commit', isHeuristic: false, sends: 0, keepsSends: false, at: 1 },
];

/** Without a trim, each history is larger than the small capacity. */
async function filled(options: AmqpPairOptions) {
  const pair = await AmqpPair.start(options);
  await pair.run(2_000);
  await pair.commit(
    ...Array.from({ length: COUNT }, (_, n) => [send('resend', n), ...branch(`${n}`)]).flat(),
  );
  await pair.run(2_000);
  const { broker, connections } = pair.server;
  const { whyNot } = connections.memoryGate;
  expect([
    connections.memoryGate.report().level,
    whyNot(send('explicit', 0)),
    whyNot(open('device')),
  ]).toEqual(['ample', null, null]);
  expect(pair.secondary.server.broker.digest()).toBe(broker.digest());
  return { broker, uses: Object.values(broker.memory.histories()) };
}

test("each history keeps its newest entries, within an eighth of the smaller server's capacity", async () => {
  const { broker, uses } = await filled(SMALL);
  for (const { bytes } of uses) {
    expect(bytes).toBeLessThanOrEqual(BYTES / 8);
    expect(bytes).toBeGreaterThan(BYTES / 10);
  }
  const knows = (n: number) => [
    broker.duplicateIds.has({ ...sender, connection: 2 }, send('resend', n)),
    broker.branches.get(`${n}`) !== null,
  ];
  expect([...knows(0), ...knows(COUNT - 1)]).toEqual([false, false, true, true]);
});

test.each([
  ['has enough memory', {}],
  ['is upgrading', { ...SMALL, releases: { primary: CURRENT_RELEASE, secondary: PREVIOUS_RELEASE } }],
])('a pair that %s trims nothing, and refuses nothing for its histories', async (_, options) => {
  expect((await filled(options)).uses.map(({ count }) => count)).toEqual([COUNT, COUNT]);
});
