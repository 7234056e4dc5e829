/** When the active server announces a problem and its end. Source: docs/operate/alerts.md. */
import { expect, test } from 'vitest';
import { ProblemMonitor } from '../../../src/server/monitoring/problem-monitor.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { ORDERS } from '../../support/samples/forward-status.ts';
import { active, passive } from '../../support/samples/server-status.ts';
import { guard } from '../../support/strict-guard.ts';

test('the end of a short problem is announced within two seconds', async () => {
  const clock = new SimClock();
  const announced: unknown[] = [];
  let deadLetters = 1;
  const monitor = new ProblemMonitor({
    guard,
    pair: () => ({
      primary: {
        ...active,
        activeSince: clock.wall() - 3_600_000,
        queues: [{ ...ORDERS, deadLetters, fill: 0, stall: null }],
      },
      secondary: passive,
      verdict: { word: 'PROTECTED', why: '', todo: '' },
    }),
    refresh: () => undefined,
    recorder: { announce: (event) => void announced.push(event) },
    clock,
  });
  monitor.update(true);
  while (announced.length === 0) await clock.run(100);
  deadLetters = 0;
  await clock.run(2_000);
  expect(announced).toHaveLength(2);
  monitor.update(false);
});
