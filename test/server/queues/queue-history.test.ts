/** The history of queues, and its copy on the standby. Source: docs/operate/queues.md. */
import { expect, test } from 'vitest';
import { runToCompletion } from '../../../src/base/index.ts';
import type { RpcHandler } from '../../../src/ports/index.ts';
import { HistoryReplication } from '../../../src/server/queues/history-replication.ts';
import { HISTORY_QUEUES_MAX, QueueHistory } from '../../../src/server/queues/queue-history.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

const MINUTE = 60_000;

function measure(history: QueueHistory, at: number, messages: number, names = ['q']): void {
  for (const name of names)
    history.add(name, at, messages, { received: 60, acknowledged: 30, redelivered: 3 });
  history.addMeasured(at, MINUTE / 2);
}

test('an interval has the highest depth and the mean rates; an outage is a gap, and old intervals go', () => {
  const history = new QueueHistory();
  for (const [minute, messages] of [
    [0, 99],
    [60, 7],
    [60.5, 5],
  ] as const)
    measure(history, minute * MINUTE, messages);
  history.addMeasured(63 * MINUTE, MINUTE);
  expect(history.pointsOf('q', 'hour', 63 * MINUTE)).toEqual([
    { at: 60 * MINUTE, messages: 7, received: 2, acknowledged: 1, redelivered: 0.1 },
    { at: 63 * MINUTE, messages: 0, received: 0, acknowledged: 0, redelivered: 0 },
  ]);
  expect(history.pointsOf('q', 'day', 63 * MINUTE)).toMatchObject([
    { messages: 99 },
    { messages: 7, received: 1 },
  ]);
  expect(history.pointsOf('q', 'day', 1_450 * MINUTE)).toMatchObject([{ messages: 7 }]);
});

test('the number of queues is limited, and deleted ones make space', () => {
  const history = new QueueHistory();
  measure(history, 0, 1, [...Array.from({ length: HISTORY_QUEUES_MAX + 3 }, (_, n) => `${n}`), 'q']);
  expect(history.pointsOf('q', 'hour', 0)).toEqual([]);
  runToCompletion(history.prune(0, (name) => name === 'q'));
  measure(history, 0, 4);
  expect(history.pointsOf('q', 'hour', 0)).toMatchObject([{ messages: 4 }]);
});

test('the standby fetches everything in small pages, even if one is lost, and then only the changes', async () => {
  const clock = new SimClock();
  const [active, standby] = [new QueueHistory(), new QueueHistory()];
  const handlers: RpcHandler[] = [];
  const sizes: number[] = [];
  const [, follower] = [active, standby].map(
    (history) =>
      new HistoryReplication({
        ...{ history, clock, exists: () => true, pairTime: () => clock.wall() },
        rpc: {
          handle: (_, handler) => void handlers.push(handler),
          request: async (_, body) => {
            const text = JSON.stringify(await handlers[0]?.(body));
            return sizes.push(text.length) === 2
              ? { kind: 'silent', why: 'cut' }
              : { kind: 'answered', value: JSON.parse(text) };
          },
        },
      }),
  );
  const names = Array.from({ length: 100 }, (_, n) => `q${n}`);
  const pointsIn = (history: QueueHistory): string =>
    JSON.stringify(
      names.map((name) =>
        (['hour', 'day'] as const).map((range) => history.pointsOf(name, range, clock.wall())),
      ),
    );
  for (let ago = 90; ago > 0; ago -= 1) measure(active, clock.wall() - ago * MINUTE, ago, names);
  follower?.update('PASSIVE');
  await clock.run(MINUTE);
  expect(pointsIn(standby)).toBe(pointsIn(active));
  expect(Math.max(...sizes)).toBeLessThan(40_000);
  const before = sizes.length;
  measure(active, clock.wall(), 1_000, ['q7']);
  await clock.run(5_000);
  expect(pointsIn(standby)).toBe(pointsIn(active));
  expect(Math.max(...sizes.slice(before))).toBeLessThan(400);
});
