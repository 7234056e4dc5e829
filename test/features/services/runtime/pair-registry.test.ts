/**
 * The registry in the pair's own state: the active server writes, one change after another. Source:
 * features/services/ports/registry.ts.
 */
import { expect, test } from 'vitest';
import type { RpcHandler } from '../../../../src/ports/index.ts';
import { PairRegistry } from '../../../../src/features/services/runtime/index.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';

/** Two servers with a common state. A write takes two milliseconds. */
function rig() {
  const clock = new SimClock();
  const state = new Map<string, string>();
  const answerers: RpcHandler[] = [];
  let serving: string | null = 'a';
  let commits = true;
  const registry = (me: string): PairRegistry =>
    new PairRegistry({
      me,
      clock,
      timeoutMs: 1_000,
      term: () => (serving === me ? 7 : null),
      metadata: {
        read: (name) => state.get(name) ?? null,
        write: (name, text, _, done) =>
          void clock.after(2, () => {
            if (!commits) return;
            state.set(name, text);
            done();
          }),
      },
      rpc: {
        handle: (_, answerer) => void answerers.push(answerer),
        request: async (_, question) => ({
          kind: 'answered',
          value: await answerers[serving === 'a' ? 0 : 1]?.(question),
        }),
        fetch: () => Promise.reject(new Error('not here')),
      },
    });
  const [a, b] = [registry('a'), registry('b')];
  const during = async <T>(work: Promise<T>): Promise<T> => {
    await clock.run(2_000);
    return work;
  };
  return {
    a,
    b,
    during,
    serves: (who: string | null) => void (serving = who),
    commit: (now: boolean) => void (commits = now),
  };
}

const FREE = { owner: null, token: 0, beats: 0 };

test('of two that take the same row one has it, whichever server serves', async () => {
  const { a, b, during } = rig();
  const [mine, other] = await during(Promise.all([b.acquire('scan', FREE), a.acquire('scan', FREE)]));
  expect([mine === null, other]).toEqual([false, null]);
  expect((await a.read()).get('scan')).toMatchObject({ owner: 'b', token: mine });
  expect(await during(b.renew('scan', mine ?? 0))).toBe(true);
  expect(await during(a.renew('scan', mine ?? 0))).toBe(false);
});

test('an owner survives a change of role, and a later owner has a higher token', async () => {
  const { a, b, during, serves } = rig();
  const token = (await during(b.acquire('scan', FREE))) ?? 0;
  serves('b');
  expect(await during(b.renew('scan', token))).toBe(true);
  await during(b.release('scan', token));
  const row = (await a.read()).get('scan') ?? FREE;
  expect(row.owner).toBe(null);
  expect(await during(a.acquire('scan', row))).toBeGreaterThan(token);
});

test('a server that only believes that it serves renews nothing', async () => {
  const { a, during, commit } = rig();
  const token = (await during(a.acquire('scan', FREE))) ?? 0;
  commit(false);
  await expect(
    Promise.all([expect(a.renew('scan', token)).rejects.toThrow(/not committed/), during(Promise.resolve())]),
  ).resolves.toBeDefined();
});
