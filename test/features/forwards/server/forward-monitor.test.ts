/**
 * Forwards that need attention are reported once, and again when they recover. Source:
 * docs/operate/alerts.md, event `forward`.
 */
import { expect, test } from 'vitest';
import type { Drops } from '../../../../src/core/broker/index.ts';
import type { PairEvent } from '../../../../src/core/events/index.ts';
import type { Triggers } from '../../../../src/features/alerts/options.ts';
import type { ForwardStatus } from '../../../../src/features/forwards/runtime/index.ts';
import { EventRecorder } from '../../../../src/server/monitoring/event-recorder.ts';
import { DropMonitor } from '../../../../src/server/monitoring/drop-monitor.ts';
import { ForwardMonitor } from '../../../../src/features/forwards/server/forward-monitor.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { CONNECTED, dropped } from '../../../support/samples/forward-status.ts';
import { guard } from '../../../support/strict-guard.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

const AWAY = { state: 'waits', why: 'a.example.com is not responding' } as const;

/** A trigger for this field. Its other fields are not used. */
const asks = (when: Record<string, unknown>) => ({ on: 'forward', when }) as unknown as Triggers[string];

function watched(triggers: Triggers = {}) {
  const clock = new SimClock();
  const notes = new Map<string, string>();
  let sights: readonly ForwardStatus[] = [CONNECTED];
  const drops: { total: Partial<Drops> } = { total: {} };
  const server = () => {
    const events: PairEvent[] = [];
    const recorder = new EventRecorder({
      server: 'primary',
      clock,
      onRecorded: (event) => void events.push(event),
      onEvent: () => undefined,
    });
    const common = {
      ...{ recorder, clock },
      metadata: {
        read: (name: string) => notes.get(name) ?? null,
        write: (name: string, text: string) => void notes.set(name, text),
      },
    };
    const dropMonitor = new DropMonitor({
      guard,
      ...{ ...common, queues: () => [], originOf: () => 'profile' as const, log: { write: () => undefined } },
      drops: { of: () => dropped(drops.total, null), sinceActive: () => 0 },
    });
    const watch = new ForwardMonitor({
      guard,
      ...common,
      triggers: () => triggers,
      dropMonitor,
      forwards: { list: () => sights },
    });
    /** Returns a short form of the events since the last call. */
    const said = (): string[] =>
      events.splice(0).map(({ fields }) => {
        const { present, hours, dropped, why } = fields as Record<string, string | number>;
        return `${present} ${hours}${dropped === 0 ? '' : ` -${dropped}`}${why === '' ? '' : `: ${why}`}`;
      });
    return { watch, chronicle: recorder, events, said };
  };
  const is = (...changes: readonly Partial<ForwardStatus>[]): void => {
    sights = changes.map((change) => ({ ...CONNECTED, ...change }));
  };
  return { clock, server, is, drops };
}

test('an interruption of a minute is reported, and its end; a shorter one is not', async () => {
  const { clock, server, is } = watched();
  const { watch, said, events, chronicle } = server();
  watch.update(true);
  is(AWAY);
  await clock.run(50_000);
  is({});
  await clock.run(MINUTE);
  expect(said()).toEqual([]);
  is({ ...AWAY, waiting: 12 });
  await clock.run(2 * MINUTE);
  expect(events).toMatchObject([
    { type: 'forward', fields: { forward: 'cloud', waiting: 12, since: '2026-12-18 02:10', aside: 0 } },
  ]);
  expect(said()).toEqual(['waits 9999: a.example.com is not responding']);
  expect(chronicle.conditions).toHaveLength(1);
  is({ waiting: 3 });
  await clock.run(2 * MINUTE);
  expect(said()).toEqual(['runs 9999']);
  expect(chronicle.conditions).toEqual([]);
});

test('a forward that somebody must repair, and one that is paused, are reported at once', async () => {
  const { clock, server, is } = watched();
  const { watch, said, events } = server();
  watch.update(true);
  is({ state: 'stopped', why: 'wrong password', todo: 'Check user.' });
  await clock.run(10_000);
  expect(events).toMatchObject([{ fields: { todo: 'Check user.' } }]);
  is({ state: 'paused', why: 'paused by ann: new disk' });
  await clock.run(10_000);
  is({ state: 'leftOver', why: 'it is in no profile any more' });
  await clock.run(25 * HOUR);
  expect(said()).toEqual([
    'stopped 9999: wrong password',
    'paused 9999: paused by ann: new disk',
    'left over 9999: it is in no profile any more',
    'left over 9999: it is in no profile any more',
  ]);
  is();
  await clock.run(10_000);
  expect(said()).toEqual(['runs 9999']);
});

test('space for 24, 8 and 2 hours is reported once each, and a connected forward may have any', async () => {
  const { clock, server, is } = watched({ early: asks({ hours: { below: 48 } }) });
  const { watch, said } = server();
  watch.update(true);
  is({ roomMs: HOUR, waiting: 5 });
  await clock.run(3 * HOUR);
  expect(said()).toEqual([]);
  for (let hours = 60; hours > 0; hours -= 1) {
    is({ ...AWAY, waiting: 100_000 - hours, roomMs: hours * HOUR + 1 });
    await clock.run(HOUR);
  }
  expect(said().map((line) => line.split(':')[0])).toEqual([
    'waits 60',
    'waits 47',
    'waits 23',
    'waits 7',
    'waits 1',
  ]);
});

test('a failover reports nothing again, and the end is reported by the server that is active then', async () => {
  const { clock, server, is } = watched();
  const [first, second] = [server(), server()];
  first.watch.update(true);
  is({ ...AWAY, roomMs: 7 * HOUR });
  await clock.run(2 * MINUTE);
  expect(first.said()).toEqual(['waits 7: a.example.com is not responding']);
  first.watch.update(false);
  expect(first.chronicle.conditions).toEqual([]);
  second.watch.update(true);
  expect(second.chronicle.conditions).toMatchObject([{ type: 'forward', fields: { hours: 7 } }]);
  // It does not know yet how fast the queue grows.
  is({ ...AWAY, why: 'it is connecting' });
  await clock.run(HOUR);
  expect(second.said()).toEqual([]);
  is({});
  await clock.run(MINUTE);
  expect(second.said()).toEqual(['runs 9999']);
});

test('dropped messages are reported once an hour, and the rest after a failover', async () => {
  const { clock, server, is, drops } = watched();
  const [first, second] = [server(), server()];
  first.watch.update(true);
  is(AWAY);
  for (let minute = 1; minute <= 90; minute += 1) {
    drops.total = { full: minute * 10 };
    await clock.run(MINUTE);
  }
  expect(first.said()).toEqual([
    'full 9999 -10: the queue was full; a.example.com is not responding',
    'full 9999 -600: the queue was full; a.example.com is not responding',
  ]);
  first.watch.update(false);
  second.watch.update(true);
  is({});
  await clock.run(MINUTE);
  expect(second.said()).toEqual(['full 9999 -290: the queue was full', 'runs 9999']);
});

test('old messages are not reported as a full queue, and do not hide an interruption', async () => {
  const { clock, server, is, drops } = watched();
  const { watch, said } = server();
  watch.update(true);
  drops.total = { expired: 2 };
  await clock.run(MINUTE);
  expect(said()).toEqual(['expired 9999 -2: expired', 'runs 9999']);
  is(AWAY);
  drops.total = { expired: 2, age: 5 };
  await clock.run(HOUR);
  expect(said()).toEqual([
    'waits 9999: a.example.com is not responding',
    'waits 9999 -5: older than limits.ageMax; a.example.com is not responding',
  ]);
});

test('a queue that only grows for an hour is reported, although its forward is connected', async () => {
  const { clock, server, is } = watched();
  const { watch, said } = server();
  watch.update(true);
  for (let minute = 1; minute <= 90; minute += 1) {
    is({ waiting: 200 * minute + (minute % 3), roomMs: 100 * HOUR });
    await clock.run(MINUTE);
  }
  expect(said()).toEqual(['runs 100: messages arrive faster than it can send them']);
  is({ waiting: 150 });
  await clock.run(MINUTE);
  expect(said()).toEqual(['runs 9999']);
});

test('a trigger hears of refused and of queued messages', async () => {
  const { clock, server, is } = watched({
    a: asks({ aside: { above: 0 } }),
    w: asks({ waiting: { above: 100 } }),
  });
  const { watch, said } = server();
  watch.update(true);
  for (const change of [
    { aside: 1 },
    { aside: 2 },
    { aside: 2, waiting: 120 },
    { aside: 2, waiting: 60 },
    { waiting: 40 },
  ]) {
    is(change);
    await clock.run(MINUTE);
  }
  expect(said()).toEqual([
    'runs 9999: 1 message was refused',
    'runs 9999: 2 messages were refused',
    'runs 9999',
  ]);
});

test('lost messages are reported at once, and a standby that could not take over after a minute', async () => {
  const { clock, server, is } = watched();
  const { watch, said } = server();
  watch.update(true);
  const after = async (change: Partial<ForwardStatus>, ms: number): Promise<string[]> => {
    is(change);
    await clock.run(ms);
    return said();
  };
  expect(await after({ missing: 'rows are missing' }, HOUR)).toEqual(['runs 9999: rows are missing']);
  expect(await after({ blocked: 'no answer' }, 50_000)).toEqual(['runs 9999']);
  expect(await after({ blocked: 'no answer' }, HOUR)).toEqual([
    'runs 9999: the standby could not take it over: no answer',
  ]);
  expect(await after({}, HOUR)).toEqual(['runs 9999']);
});

test('a new level of a trigger is reported when it is passed, and a change of levels alone is not', async () => {
  const triggers: Record<string, Triggers[string]> = {};
  const { clock, server, is } = watched(triggers);
  const { watch, said } = server();
  watch.update(true);
  is({ waiting: 600 });
  await clock.run(MINUTE);
  expect(said()).toEqual([]);
  triggers['many'] = asks({ waiting: { above: 500 } });
  await clock.run(MINUTE);
  expect(said()).toEqual(['runs 9999: many messages are queued']);
  triggers['some'] = asks({ waiting: { above: 100 } });
  await clock.run(MINUTE);
  delete triggers['many'];
  await clock.run(MINUTE);
  expect(said()).toEqual([]);
  delete triggers['some'];
  await clock.run(MINUTE);
  expect(said()).toEqual(['runs 9999']);
});
