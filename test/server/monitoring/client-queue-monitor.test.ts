/**
 * Clients that don't read are reported once, however many there are, and again when they read. Source:
 * docs/operate/alerts.md, event `queue`.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import type { Session } from '../../../src/core/broker/index.ts';
import type { PairEvent } from '../../../src/core/events/index.ts';
import type { Triggers } from '../../../src/features/alerts/options.ts';
import { EventRecorder } from '../../../src/server/monitoring/event-recorder.ts';
import { ClientQueueMonitor } from '../../../src/server/monitoring/client-queue-monitor.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { guard } from '../../support/strict-guard.ts';

const HOUR = 3_600_000;
const limits = { messages: 1_000_000, bytes: 1024 ** 3 };

/** A trigger for this many messages. Its other fields are not used. */
const asks = (above: number) =>
  ({ on: 'queue', when: { waiting: { above } } }) as unknown as Triggers[string];

function watched(triggers: Triggers = {}) {
  const clock = new SimClock();
  const notes = new Map<string, string>();
  const sessions = new Map<string, Session>();
  const broker = { droppedMessages: 0, sessionOf: (id: string) => sessions.get(id) ?? null };
  const server = () => {
    const events: PairEvent[] = [];
    const recorder = new EventRecorder({
      server: 'primary',
      clock,
      onRecorded: (event) => void events.push(event),
      onEvent: () => undefined,
    });
    const watch = new ClientQueueMonitor({
      guard,
      settings: () => ({ triggers, limits }),
      broker,
      sessions: () => sessions.values(),
      metadata: {
        read: (name) => notes.get(name) ?? null,
        write: (name, text, _, done) => {
          notes.set(name, text);
          done();
        },
      },
      recorder,
      clock,
    });
    return {
      watch,
      chronicle: recorder,
      /** Returns a short form of the events since the last call. */
      said: () =>
        events.splice(0).map(({ fields }) => {
          const { client, present, waiting } = fields as Record<string, string | number>;
          return `${client} ${present} ${waiting}`;
        }),
      events,
    };
  };
  /** Queues this many messages for the client. */
  const waits = (
    clientId: string,
    length: number,
    detachedAt: number | null = null,
    messages = limits.messages,
  ): void => {
    const queue = { length, bytes: length * 100 };
    const bounds = { ...limits, messages, whenFull: 'dropOldest' };
    sessions.set(clientId, { clientId, queue, bounds, detachedAt } as unknown as Session);
  };
  return { clock, broker, server, waits };
}

test('a client that does not read is told once, and when it reads again', async () => {
  const { clock, server, waits } = watched();
  const { watch, said, events, chronicle } = server();
  watch.update(true);
  waits('quick', 9_000);
  waits('scanner-7', 12_000, new Date(2026, 11, 18, 7, 58).getTime());
  await clock.run(30_000);
  expect(events).toMatchObject([
    {
      type: 'queue',
      fields: { client: 'scanner-7', bytes: 1_200_000, since: '2026-12-18 07:58', clients: 1 },
    },
  ]);
  expect(said()).toEqual(['scanner-7 grows 12000']);
  expect(chronicle.conditions).toHaveLength(1);
  // The number of messages varies a little.
  for (const length of [9_000, 11_000, 6_000, 30_000]) {
    waits('scanner-7', length);
    await clock.run(10_000);
  }
  expect(said()).toEqual([]);
  waits('scanner-7', 4_000);
  await clock.run(20_000);
  expect(said()).toEqual(['scanner-7 read again 4000']);
  expect(chronicle.conditions).toEqual([]);
});

test('a queue that is long for a moment, and is read, is nothing to tell', async () => {
  const { clock, server, waits } = watched();
  const { watch, said } = server();
  watch.update(true);
  for (const length of [50_000, 40_000, 30_000, 20_000, 10_500, 0]) {
    waits('busy', length);
    await clock.run(10_000);
  }
  expect(said()).toEqual([]);
});

test('a trigger that asks for more, or for less, hears of it when it is so', async () => {
  const { clock, server, waits } = watched({ early: asks(100), late: asks(50_000) });
  const { watch, said } = server();
  watch.update(true);
  for (const length of [90, 150, 150, 9_000, 12_000, 49_000, 60_000, 60_000, 20_000, 10]) {
    waits('scanner-7', length);
    await clock.run(10_000);
  }
  expect(said()).toEqual([
    'scanner-7 grows 150',
    'scanner-7 grows 12000',
    'scanner-7 grows 60000',
    'scanner-7 shrinks 20000',
    'scanner-7 read again 10',
  ]);
});

test('of 10,000 clients that do not read twenty are told in an hour, and it says how many there are', async () => {
  const { clock, server, waits } = watched();
  const { watch, events } = server();
  watch.update(true);
  const all = (length: number): void => {
    for (let n = 0; n < 10_000; n += 1) waits(`device-${n}`, length + (n === 99 ? 1 : 0));
  };
  all(20_000);
  await clock.run(HOUR / 2);
  expect(events).toHaveLength(20);
  expect(events[0]?.fields).toMatchObject({ client: 'device-99', clients: 10_000 });
  expect(watch.report).toMatchObject({ count: 10_000, longest: [{ client: 'device-99' }, {}, {}] });
  // They start and stop reading all the time.
  for (let round = 0; round < 10; round += 1) {
    all(round % 2 === 0 ? 10 : 20_000);
    await clock.run(60_000);
  }
  expect(events).toHaveLength(40);
});

test('what one server has told is no news for the one that takes over, and its end is', async () => {
  const { clock, server, waits } = watched();
  const [first, second] = [server(), server()];
  first.watch.update(true);
  waits('scanner-7', 12_000);
  await clock.run(30_000);
  first.watch.update(false);
  expect(first.chronicle.conditions).toEqual([]);
  second.watch.update(true);
  expect(second.chronicle.conditions).toMatchObject([{ type: 'queue', fields: { client: 'scanner-7' } }]);
  await clock.run(60_000);
  expect(second.said()).toEqual([]);
  waits('scanner-7', 0);
  await clock.run(60_000);
  expect(second.said()).toEqual(['scanner-7 read again 0']);
  expect(first.said()).toEqual(['scanner-7 grows 12000']);
});

test('messages that were dropped are told every ten minutes at most, with the client whose queue is full', async () => {
  const { clock, server, waits, broker } = watched();
  broker.droppedMessages = 7;
  const { watch, events } = server();
  watch.update(true);
  waits('scanner-7', 1_000_000);
  for (let minute = 0; minute < 15; minute += 1) {
    broker.droppedMessages += 10;
    await clock.run(60_000);
  }
  const dropped = events.filter(({ type }) => type === 'dropped');
  expect(dropped.map(({ fields }) => fields)).toEqual([
    { messages: 10, client: 'scanner-7', queue: '', why: '' },
    { messages: 100, client: 'scanner-7', queue: '', why: '' },
  ]);
});

test('the list of problems has the sessions that events report, also at the level of a trigger, until they are read', async () => {
  const { clock, server, waits } = watched({ early: asks(100) });
  const { watch, said } = server();
  watch.update(true);
  waits('at the level', 100);
  await clock.run(30_000);
  expect([said(), watch.report]).toEqual([[], null]);
  waits('above', 101, 5);
  await clock.run(30_000);
  const above = { client: 'above', waiting: 101, bytes: 10_100, awaySince: 5 };
  expect([said(), watch.report]).toEqual([['above grows 101'], { count: 1, longest: [above], full: null }]);
  waits('above', 0);
  await clock.run(30_000);
  expect([said(), watch.report]).toEqual([['above read again 0'], null]);
});

test.each([
  ['behind 1,000 long queues', 1_000, limits.messages],
  ['that still has an earlier, lower limit', 0, 100],
])('the list and the event name a full queue %s', async (_, others, limit) => {
  const { clock, server, waits, broker } = watched();
  const { watch, events } = server();
  watch.update(true);
  for (let n = 0; n < others; n += 1) waits(`device-${n}`, 6_000);
  waits('scanner-7', limit, null, limit);
  broker.droppedMessages += 1;
  await clock.run(30_000);
  expect(watch.report?.full).toMatchObject({ client: 'scanner-7' });
  expect(events.find(({ type }) => type === 'dropped')?.fields).toMatchObject({ client: 'scanner-7' });
});

test('what a client calls itself moves no cursor', async () => {
  const { clock, server, waits } = watched();
  const { watch, events } = server();
  watch.update(true);
  waits(`\u001b[2J";id #\r\nBcc: x\u202e${'x'.repeat(60_000)}`, 12_000);
  await clock.run(30_000);
  const { client } = (events[0]?.fields ?? {}) as { client?: string };
  expect(client).toMatch(/^ \[2J";id # {2}Bcc: x x+$/);
  expect(client).toHaveLength(100);
});

test('the ten longest queues are known after the first look, and only while this server is active', async () => {
  const { clock, server, waits } = watched();
  const { watch } = server();
  watch.update(true);
  for (let n = 0; n < 100; n += 1) waits(`c${n}`, (n * 37) % 100);
  expect(watch.longest).toBe(null);
  await clock.run(10_000);
  expect(watch.longest?.map(({ queue }) => queue.length)).toEqual([99, 98, 97, 96, 95, 94, 93, 92, 91, 90]);
  watch.update(false);
  expect(watch.longest).toBe(null);
});

test('a new level of a trigger is reported when it is passed, and a change of levels alone is not', async () => {
  const triggers: Record<string, Triggers[string]> = {};
  const { clock, server, waits } = watched(triggers);
  const { watch, said } = server();
  watch.update(true);
  waits('large', 12_000);
  waits('small', 60);
  await clock.run(30_000);
  expect(said()).toEqual(['large grows 12000']);
  triggers['low'] = asks(50);
  await clock.run(30_000);
  expect(said()).toEqual(['small grows 60']);
  delete triggers['low'];
  await clock.run(30_000);
  expect(said()).toEqual(['small read again 60']);
});
