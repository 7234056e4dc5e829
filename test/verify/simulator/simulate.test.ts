/**
 * The simulation of a whole pair: fixed seeds keep every guarantee, the same seed gives the same run, and
 * planted bugs are found. Source: PROTOCOL.md §2 to §5.
 */
import { expect, test } from 'vitest';
import { SIM_FORWARD_KINDS } from '../../../src/verify/simulator/forwards/plan.ts';
import { WORKER_STYLES } from '../../../src/verify/simulator/orders/order-plan.ts';
import {
  NO_EXTRAS,
  simulate,
  type RunResult,
  type SimulateOptions,
} from '../../../src/verify/simulator/runs/simulate.ts';
import { forms } from '../../support/forms.ts';

const SEEDS = Array.from({ length: 50 }, (_, n) => n + 1);

/** The duration of the faults in a test. `lockstep simulate` runs longer. */
const safetyMs = 40_000;

/** For the tests of one feature. Their short form, with one seed, has no other features, and frequent faults. */
const optionsFor = (seeds: number): Partial<SimulateOptions> =>
  seeds === 1 ? { ...NO_EXTRAS, safetyMs: 8_000, faultEveryMs: 1_500 } : { safetyMs, lasting: 'none' };

/** Runs `count` seeds, and more until each of `wanted` has happened in one of them. */
async function exercise(
  count: number,
  options: Partial<SimulateOptions>,
  wanted: readonly string[] = [],
): Promise<void> {
  let left = wanted;
  for (const seed of SEEDS) {
    if (seed > count && left.length === 0) break;
    const result = await simulate(seed, { ...optionsFor(count), ...options });
    expect(failureOf(result)).toBe(null);
    left = left.filter(
      (what) => !(result.jms[what] > 0 || result.story.some((line) => line.includes(`proposes ${what}`))),
    );
  }
  expect(left).toEqual([]);
}

const failureOf = ({ seed, broken, trace }: RunResult): string | null =>
  broken === null ? null : `seed ${seed}\n${broken.promise}: ${broken.what}\n${trace.slice(-30).join('\n')}`;

for (const seed of SEEDS) {
  test(
    `seed ${seed}: whatever breaks, nothing acknowledged is lost, and the pair heals (Ack, Claim, Shrink, Grow)`,
    { tags: seed === 1 ? ['slow'] : ['long'] },
    async () => {
      const command = `lockstep simulate --seconds ${safetyMs / 1000} --seed ${seed}`;
      expect(failureOf(await simulate(seed, { safetyMs })), command).toBe(null);
    },
  );
}

for (const { count, tags } of forms(1, 10))
  test(
    `with groups of consumers each message reaches one member, and with QoS 2 no other, whatever breaks, in ${count} seeds (MQTT 5.0 §4.8.2) (Ack, Claim)`,
    { tags },
    () => exercise(count, { hasGroups: true }),
  );

for (const { count, tags } of forms(1, 10))
  test(
    `with clients of MQTT 5, few messages at a time and topics by alias, nothing that was acknowledged is lost, whatever breaks, in ${count} seeds (Ack, Claim)`,
    { tags },
    () => exercise(count, { hasMqtt5: true }),
  );

for (const { count, tags } of forms(1, 10))
  test(
    `with declared queues each message waits for one reader, and leaves only when it is answered, whatever breaks, in ${count} seeds (Ack, Claim)`,
    { tags },
    () => exercise(count, { hasQueues: true }),
  );

for (const { count, tags } of forms(1, 10))
  test(
    `a queue that an operator creates, changes, purges and deletes accounts for every message, whatever breaks, in ${count} seeds (Ack, Formats)`,
    { tags: ['slow', ...tags] },
    () => exercise(count, { hasOperator: true, safetyMs }, ['defineQueue', 'purgeQueue', 'endQueue']),
  );

for (const { count, tags } of forms(1, 20))
  test(
    `JMS programs lose nothing, store once, see redeliveries marked, commit all or nothing and get replies, whatever breaks, in ${count} seeds`,
    { tags },
    () =>
      exercise(count, { hasJms: true, orders: 'none' }, [
        'replies',
        'commits',
        'rollbacks',
        ...(count > 1 ? ['messages sent again'] : []),
      ]),
  );

for (const [n, style] of WORKER_STYLES.entries())
  test(
    `a worker of the style ${style} fails and costs no good message, whatever breaks`,
    { tags: ['slow'] },
    () =>
      exercise(1, { orders: { workers: [style], failuresMax: 3, hasBackoff: n % 2 === 0 } }, [
        'orders processed',
      ]),
  );

test('commits that the server refuses at a full queue cost no good message', { tags: ['long'] }, () =>
  exercise(
    1,
    { safetyMs, faults: ['shipperStuck'], orders: { workers: ['rollsBack', 'closes'], failuresMax: 1 } },
    ['refused commits'],
  ),
);

test(
  'programs fail in every way, and an operator changes their queues, whatever breaks',
  { tags: ['long'] },
  () =>
    exercise(30, { orders: {} }, [
      ...['throws', 'crashes', 'hangs', 'closes without a commit', 'database errors', 'failures over MQTT'],
      ...['orders put back', 'refused sends', 'runs with backoff', 'pauses'],
      ...[
        'orders moved',
        'orders returned',
        'orders deleted',
        'moves stopped at a full queue',
        'commands without an answer',
      ],
    ]),
);

/** One kind for each port has a short form. */
const SHORT_FORWARDS = ['mqtt5-qos2', 'database', 'queue-pair'];

for (const forwards of SIM_FORWARD_KINDS)
  for (const { count, tags } of forms(1, 10).slice(SHORT_FORWARDS.includes(forwards) ? 0 : 1))
    test(
      `a forward of the kind ${forwards} accounts for every message and makes progress, whatever breaks, in ${count} seeds`,
      { tags: ['slow', ...tags] },
      () => exercise(count, { forwards }),
    );

test('the same seed gives the same run with forwards', { tags: ['slow'] }, async () => {
  const run = (): Promise<RunResult> => simulate(2, { ...NO_EXTRAS, safetyMs: 3_000, forwards: 'any' });
  const [once, twice] = [await run(), await run()];
  expect(once.forwards['messages stored']).toBeGreaterThan(0);
  expect(twice.hash).toBe(once.hash);
});

test('the same seed gives the same run, another one another', { tags: ['slow'] }, async () => {
  const options = { ...optionsFor(1), safetyMs: 4_000, hasJms: true };
  const [once, twice, other] = [
    await simulate(4, options),
    await simulate(4, options),
    await simulate(5, options),
  ];
  expect(twice.hash).toBe(once.hash);
  expect(twice.trace).toEqual(once.trace);
  expect(other.hash).not.toBe(once.hash);
});

test(
  'the seed chooses a share or a witness, and asking for the same kind changes nothing in the run',
  { tags: ['slow'] },
  async () => {
    const kinds = new Set<string>();
    for (let seed = 1; kinds.size < 2 && seed <= 20; seed += 1) {
      const { lock, hash } = await simulate(seed, { ...NO_EXTRAS, safetyMs: 1_000 });
      if (!kinds.has(lock))
        expect((await simulate(seed, { ...NO_EXTRAS, safetyMs: 1_000, lock })).hash).toBe(hash);
      kinds.add(lock);
    }
    expect([...kinds].sort()).toEqual(['share', 'witness']);
  },
);
