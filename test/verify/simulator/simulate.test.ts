/**
 * The simulation of a whole pair: fixed seeds keep every guarantee, the same seed gives the same run, and
 * planted bugs are found. Source: PROTOCOL.md §2 to §5.
 */
import { expect, test } from 'vitest';
import { SIM_FORWARD_KINDS } from '../../../src/verify/simulator/forwards/plan.ts';
import { simulate, type RunResult } from '../../../src/verify/simulator/runs/simulate.ts';
import { forms } from '../../support/forms.ts';

const SEEDS = Array.from({ length: 50 }, (_, n) => n + 1);

/** The duration of the faults in a test. `lockstep simulate` runs longer. */
const safetyMs = 40_000;

/** For the tests of one feature, which would all spend their time on the same lasting faults. */
const brief = { safetyMs, lasting: 'none' } as const;

const failureOf = ({ seed, broken, trace }: RunResult): string | null =>
  broken === null
    ? null
    : `lockstep simulate --seconds 40 --seed ${seed}\n${broken.promise}: ${broken.what}\n${trace.slice(-30).join('\n')}`;

for (let first = 0; first < SEEDS.length; first += 5) {
  const seeds = SEEDS.slice(first, first + 5);
  test(
    `seeds ${seeds[0] ?? 0} to ${seeds.at(-1) ?? 0}: whatever breaks, nothing acknowledged is lost, and the pair heals (Ack, Claim, Shrink, Grow)`,
    { tags: first === 0 ? [] : ['long'] },
    async () => {
      for (const seed of seeds) expect(failureOf(await simulate(seed, { safetyMs }))).toBe(null);
    },
  );
}

for (const { count, tags } of forms(2, 10))
  test(
    `with groups of consumers each message reaches one member, and with QoS 2 no other, whatever breaks, in ${count} seeds (MQTT 5.0 §4.8.2) (Ack, Claim)`,
    { tags },
    async () => {
      for (const seed of SEEDS.slice(0, count))
        expect(failureOf(await simulate(seed, { ...brief, hasGroups: true }))).toBe(null);
    },
  );

for (const { count, tags } of forms(2, 10))
  test(
    `with clients of MQTT 5, few messages at a time and topics by alias, nothing that was acknowledged is lost, whatever breaks, in ${count} seeds (Ack, Claim)`,
    { tags },
    async () => {
      for (const seed of SEEDS.slice(0, count))
        expect(failureOf(await simulate(seed, { ...brief, hasMqtt5: true }))).toBe(null);
    },
  );

for (const { count, tags } of forms(2, 10))
  test(
    `with declared queues each message waits for one reader, and leaves only when it is answered, whatever breaks, in ${count} seeds (Ack, Claim)`,
    { tags },
    async () => {
      for (const seed of SEEDS.slice(0, count))
        expect(failureOf(await simulate(seed, { ...brief, hasQueues: true }))).toBe(null);
    },
  );

for (const { count, tags } of forms(2, 10))
  test(
    `a queue that an operator creates, changes, purges and deletes accounts for every message, whatever breaks, in ${count} seeds (Ack, Formats)`,
    { tags },
    async () => {
      const story: string[] = [];
      for (const seed of SEEDS.slice(0, count)) {
        const result = await simulate(seed, { ...brief, hasOperator: true });
        expect(failureOf(result)).toBe(null);
        story.push(...result.story);
      }
      for (const type of ['defineQueue', 'purgeQueue', 'endQueue'])
        expect(story.join('\n')).toContain(`an operator proposes ${type}`);
    },
  );

for (const { count, tags } of forms(2, 20))
  test(
    `JMS programs lose nothing, store once, see redeliveries marked, commit all or nothing and get replies, whatever breaks, in ${count} seeds`,
    { tags },
    async () => {
      const results: RunResult[] = [];
      for (const seed of SEEDS.slice(0, count))
        results.push(await simulate(seed, { ...brief, hasJms: true }));
      expect(results.map(failureOf)).toEqual(results.map(() => null));
      for (const what of ['messages sent again', 'replies', 'commits', 'rollbacks'])
        expect(
          results.some(({ jms }) => (jms[what] ?? 0) > 0),
          what,
        ).toBe(true);
    },
  );

for (const forwards of SIM_FORWARD_KINDS)
  for (const { count, tags } of forms(1, 10))
    test(
      `a forward of the kind ${forwards} accounts for every message and makes progress, whatever breaks, in ${count} seeds`,
      { tags },
      async () => {
        for (const seed of SEEDS.slice(0, count))
          expect(failureOf(await simulate(seed, { ...brief, forwards }))).toBe(null);
      },
    );

test('the same seed gives the same run with forwards', async () => {
  const run = (): Promise<RunResult> => simulate(2, { ...brief, safetyMs: 10_000, forwards: 'any' });
  const [once, twice] = [await run(), await run()];
  expect(once.forwards['messages stored']).toBeGreaterThan(0);
  expect(twice.hash).toBe(once.hash);
});

test('the same seed gives the same run, another one another', async () => {
  const [once, twice, other] = [
    await simulate(4, { safetyMs }),
    await simulate(4, { safetyMs }),
    await simulate(5, { safetyMs }),
  ];
  expect(twice.hash).toBe(once.hash);
  expect(twice.trace).toEqual(once.trace);
  expect(other.hash).not.toBe(once.hash);
});

test('the seed chooses a share or a witness, and asking for the same kind changes nothing in the run', async () => {
  const kinds = new Set<string>();
  for (let seed = 1; kinds.size < 2 && seed <= 20; seed += 1) {
    const { lock, hash } = await simulate(seed, { ...brief, safetyMs: 1_000 });
    if (!kinds.has(lock)) expect((await simulate(seed, { ...brief, safetyMs: 1_000, lock })).hash).toBe(hash);
    kinds.add(lock);
  }
  expect([...kinds].sort()).toEqual(['share', 'witness']);
});
