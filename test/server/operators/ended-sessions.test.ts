/** Sessions that end while no server is active. Source: docs/operate/web-console.md. */
import { expect, test } from 'vitest';
import { EndedSessions } from '../../../src/server/operators/ended-sessions.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

test('a session stays ended through a restart, reaches the pair once a server is active, and leaves the file after a day', async () => {
  const [clock, notes] = [new SimClock(), new Map<string, string>()];
  let [kept, isActive] = [[] as [string, number][], false];
  const start = () =>
    new EndedSessions({
      ...{ clock, time: () => clock.now(), isActive: () => isActive },
      metadata: {
        read: (name) => notes.get(name) ?? null,
        write: (name, text) => void notes.set(name, text),
      },
      rpc: { handle: () => undefined, request: async () => ({ kind: 'silent', why: 'it is off' }) },
      file: { initial: kept, save: async (ends) => void (kept = ends) },
    });
  const first = start();
  await first.end('mark', clock.now());
  first.close();
  const second = start();
  expect([second.has('mark', 0), second.has('other', 0), notes.size]).toEqual([true, false, 0]);
  isActive = true;
  await clock.run(10_000);
  expect([kept.length, notes.size]).toEqual([1, 1]);
  second.close();
  await clock.run(2 * 86_400_000);
  start();
  await clock.run(10_000);
  expect(kept).toEqual([]);
});
