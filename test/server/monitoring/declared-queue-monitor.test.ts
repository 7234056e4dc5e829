/**
 * Queues that fill up or have dead letters are reported once. Source: docs/operate/alerts.md, event
 * `named-queue`.
 */
import { expect, test } from 'vitest';
import { describeEvent } from '../../../src/core/events/index.ts';
import { EventRecorder } from '../../../src/server/monitoring/event-recorder.ts';
import { DeclaredQueueMonitor } from '../../../src/server/monitoring/declared-queue-monitor.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { ORDERS } from '../../support/samples/forward-status.ts';
import { guard } from '../../support/strict-guard.ts';
import type { QueueReport } from '../../../src/reports/index.ts';

test('each change is reported once, also through a failover', async () => {
  const clock = new SimClock();
  const notes = new Map<string, string>();
  const said: string[] = [];
  let rows: readonly QueueReport[] = [];
  const recorder = new EventRecorder({
    ...{ server: 'primary', clock, onEvent: () => undefined },
    onRecorded: (event) => void said.push(/"orders" (.*) \(/.exec(describeEvent(event))?.[1] ?? ''),
  });
  const active = (): DeclaredQueueMonitor => {
    const watch = new DeclaredQueueMonitor({
      guard,
      ...{ recorder, clock, queues: () => rows, triggers: () => ({}), pairTime: () => clock.wall() },
      metadata: {
        read: (name) => notes.get(name) ?? null,
        write: (name, text) => void notes.set(name, text),
      },
    });
    watch.update(true);
    return watch;
  };
  const after = async (change: Partial<QueueReport> | null): Promise<string[]> => {
    rows = change === null ? [] : [{ ...ORDERS, ...change }];
    await clock.run(60_000);
    return said.splice(0);
  };
  const first = active();
  expect(await after({ fill: 0.4 })).toEqual([]);
  expect(await after({ fill: 0.5 })).toEqual(['is half full']);
  expect(await after({ fill: 0.8 })).toEqual([]);
  expect(await after({ fill: 1 })).toEqual(['is full']);
  first.update(false);
  active();
  expect(await after({ fill: 0.8 })).toEqual([]);
  expect(recorder.conditions).toHaveLength(1);
  expect(await after({ fill: 0.3 })).toEqual(['is half full']);
  expect(await after({ fill: 0.1, deadLetters: 1 })).toEqual(['has dead letters']);
  expect(await after({ deadLetters: 2 })).toEqual([]);
  expect(await after(null)).toEqual(['is back to normal']);
  expect(recorder.conditions).toEqual([]);
});
