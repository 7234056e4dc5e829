/**
 * Each dropped message is reported once, with its reason. Source: docs/operate/alerts.md, event `dropped`.
 */
import { expect, test } from 'vitest';
import { NO_DROPS, totalOf, type Drops } from '../../../src/core/broker/index.ts';
import { describeEvent } from '../../../src/core/events/index.ts';
import { DropMonitor } from '../../../src/server/monitoring/drop-monitor.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { dropped } from '../../support/samples/forward-status.ts';
import { guard } from '../../support/strict-guard.ts';

const MINUTE = 60_000;

function watched() {
  const clock = new SimClock();
  const [notes, totals] = [new Map<string, string>(), new Map<string, Partial<Drops>>()];
  const [events, lines]: [string[], string[]] = [[], []];
  const of = (queue: string) => dropped(totals.get(queue) ?? {}, null);
  const active = (): DropMonitor => {
    const watch = new DropMonitor({
      guard,
      clock,
      queues: () => [...totals.keys()],
      originOf: (queue) => (queue === 'made' ? 'operator' : 'profile'),
      drops: { of, sinceActive: (queue) => totalOf(of(queue)) },
      metadata: {
        read: (name) => notes.get(name) ?? null,
        write: (name, text) => void (text === '' ? notes.delete(name) : notes.set(name, text)),
      },
      recorder: {
        emit: (event) => (events.push(describeEvent(event)), { ...event, at: 0, server: 'primary' }),
      },
      log: { write: ({ text }) => void lines.push(text) },
    });
    watch.update(true);
    return watch;
  };
  return { clock, notes, totals, events, lines, active };
}

test('drops that are held back by the interval are reported later, or by the next active server', async () => {
  const { clock, totals, events, active } = watched();
  const first = active();
  for (const full of [1, 3]) {
    totals.set('orders', { full });
    await clock.run(MINUTE);
  }
  expect(events.splice(0)).toEqual(['dropped 1 message from queue "orders": the queue was full']);
  await clock.run(10 * MINUTE);
  expect(events.splice(0)).toEqual(['dropped 2 messages from queue "orders": the queue was full']);
  totals.set('orders', { full: 3, expired: 4 });
  await clock.run(MINUTE);
  first.update(false);
  active();
  await clock.run(60 * MINUTE);
  expect(events).toEqual(['dropped 4 messages from queue "orders": expired']);
});

test('the log names the limit that applies, and the metric leaves out the queues of forwards', async () => {
  const { clock, totals, events, lines, active } = watched();
  const watch = active();
  totals
    .set('orders', { tooLarge: 1 })
    .set('DLQ.forward/cloud', { full: 2 })
    .set('forward/cloud', { age: 4 });
  await clock.run(MINUTE);
  expect([watch.takeForwardDrops('cloud'), watch.takeForwardDrops('cloud')]).toEqual([
    { ...NO_DROPS, age: 4 },
    NO_DROPS,
  ]);
  expect(lines).toEqual([
    'queue "orders" dropped 1 message (too large for the queue). Raise queues.orders.sizeMax',
    expect.stringMatching(/dropped 2 messages .* `lockstep forward aside cloud`$/),
    expect.stringMatching(/Raise forwards\.cloud\.limits\.ageMax$/),
  ]);
  expect([events.length, await watch.dropped()]).toEqual([2, 3]);
});

test('a queue that is deleted reports the rest first, and its successor starts at zero', async () => {
  const { clock, notes, totals, events, active } = watched();
  const watch = active();
  for (const full of [5, 7]) {
    totals.set('old', { full });
    await clock.run(MINUTE);
  }
  watch.flush('old');
  totals.delete('old');
  await clock.run(MINUTE);
  expect(notes.size).toBe(0);
  totals.set('old', { full: 1 });
  await clock.run(MINUTE);
  expect(events.map((text) => text.split(' ')[1])).toEqual(['5', '2', '1']);
  expect(await watch.dropped()).toBe(8);
});

test("a purge raises no alert, and the remedy for an operator's queue is a command", async () => {
  const { clock, totals, events, lines, active } = watched();
  active();
  totals.set('orders', { purged: 5 }).set('made', { purged: 5, full: 1 });
  await clock.run(MINUTE);
  expect(events).toEqual(['dropped 1 message from queue "made": the queue was full']);
  expect(lines).toEqual([expect.stringMatching(/Raise its limits with `lockstep queue set`$/)]);
});

test('drops because of selectors have their own reason and remedy', async () => {
  const { clock, totals, events, lines, active } = watched();
  active();
  totals.set('subscription#shop#news', { selectors: 2 });
  await clock.run(MINUTE);
  expect(events).toEqual([
    'dropped 2 messages from queue "subscription#shop#news": too much work for the selectors',
  ]);
  expect(lines).toEqual([
    expect.stringMatching(/\(too much work for the selectors\)\. Shorten the properties/),
  ]);
});
