/** Alerts on queues, from their numbers to the e-mail. Source: docs/operate/queues.md. */
import { expect, test } from 'vitest';
import type { Trigger } from '../../../src/features/alerts/options.ts';
import { AlertCoordinator } from '../../../src/features/alerts/runtime/index.ts';
import { DeclaredQueueMonitor, WATCHED_MAX } from '../../../src/server/monitoring/declared-queue-monitor.ts';
import { EventRecorder } from '../../../src/server/monitoring/event-recorder.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { MAIL, MINUTE, SENT, unprotected } from '../../features/alerts/runtime/alert-pair.ts';
import { ORDERS } from '../../support/samples/forward-status.ts';
import { guard } from '../../support/strict-guard.ts';
import type { QueueReport } from '../../../src/reports/index.ts';

const DEEP = { when: { messages: { above: 100 } } };

function watch(given: Record<string, Partial<Trigger>>) {
  const clock = new SimClock();
  const email = { ...unprotected.email, subject: '{{trigger}} {{queue}}', text: '{{summary}}' };
  const triggers = Object.fromEntries(
    Object.entries(given).map(([name, one]) => [
      name,
      { ...unprotected, on: 'named-queue' as const, when: {}, email, ...one },
    ]),
  );
  const [notes, rows] = [new Map<string, string>(), new Map<string, QueueReport>()];
  const mails: { id: string; subject: string; text: string }[] = [];
  const state = { logged: 0, mutedUntil: 0 };
  const read = (name: string): string | null => notes.get(name) ?? null;
  const activate = (): (() => void) => {
    const recorder = new EventRecorder({
      server: 'primary',
      clock,
      onEvent: (event) => alerts.onEvent(event),
      onRecorded: () => void (state.logged += 1),
    });
    const alerts: AlertCoordinator = new AlertCoordinator({
      ...{ pair: 'plant-a', triggers, mail: MAIL, clock, emit: () => undefined, publish: () => undefined },
      notifier: { send: async (mail) => (mail.way === 'email' && mails.push(mail), SENT) },
      records: { read, write: (name, text, done) => (notes.set(name, text), clock.soon(done)) },
      publishViaPeer: async () => SENT,
      activeEvents: () => recorder.conditions,
      mutes: () =>
        clock.wall() < state.mutedUntil ? { deep: { until: state.mutedUntil, by: 'ann', why: '' } } : {},
    });
    const monitor = new DeclaredQueueMonitor({
      guard,
      ...{
        recorder,
        clock,
        queues: () => rows.values(),
        triggers: () => triggers,
        pairTime: () => clock.wall(),
      },
      metadata: { read, write: (name, text) => void notes.set(name, text) },
    });
    alerts.updateRole('serving');
    monitor.update(true);
    return () => (monitor.update(false), alerts.close());
  };
  let stop = activate();
  return {
    ...{ clock, mails, state, triggers },
    failOver: () => (stop(), (stop = activate())),
    /** Changes these queues, and returns the alerts of the next minutes. */
    after: async (minutes: number, queues: Record<string, Partial<QueueReport>> = {}): Promise<string[]> => {
      for (const [name, row] of Object.entries(queues))
        rows.set(name, { ...ORDERS, messages: 0, oldestAt: null, readers: 1, name, ...row });
      const before = mails.length;
      await clock.run(minutes * MINUTE);
      return mails
        .slice(before)
        .map(({ subject, text }) => `${/^(already )?over: /.exec(text)?.[0] ?? ''}${subject}`);
    },
  };
}

test('each trigger fires for its own condition only, and ends while the others last', async () => {
  const { after, clock, mails } = watch({
    deep: DEEP,
    old: { when: { age: { above: 90 } } },
    alone: { when: { consumers: { anyOf: ['0'] } } },
    dead: { when: { deadLetters: { above: 5 } } },
    plain: {},
  });
  const stall = { cause: 'noConsumer', why: 'no consumer is connected', todo: 'start one' } as const;
  expect(await after(1, { q: { messages: 101, oldestAt: clock.wall(), stall } })).toEqual(['deep q']);
  expect(mails[0]?.text).toMatch(/queue "q" .*messages: 101.*: no consumer is connected; start one$/);
  expect(await after(1)).toEqual(['old q']);
  expect(await after(1, { q: { readers: 0 } })).toEqual(['alone q', 'over: deep q', 'over: old q']);
  expect(mails.at(-1)?.text).toMatch(/"q" no longer meets the conditions of trigger old$/);
  expect(await after(1, { q: { readers: 0, deadLetters: 1 } })).toEqual(['plain q']);
  expect(await after(20, { q: { readers: 0, deadLetters: 6 } })).toEqual(['dead q']);
});

test('each queue of a pattern has its own duration, alert and "over", with a failover at every step', async () => {
  const { after, failOver, mails } = watch({
    deep: { when: { queue: { anyOf: ['O.*'] }, ...DEEP.when }, for: 2 * MINUTE },
  });
  const deep = { messages: 200 };
  for (const [queues, alerts] of [
    [{ 'O.A': deep, 'O.B': deep, 'O.BRIEF': deep, other: deep }, []],
    [{ 'O.BRIEF': {}, 'O.A': { messages: 777 } }, ['deep O.A', 'deep O.B']],
    [{ 'O.A': {} }, []],
    [{}, ['over: deep O.A']],
    [{ 'O.B': {} }, []],
    [{}, ['over: deep O.B']],
  ] as const) {
    expect(await after(1.5, queues)).toEqual(alerts);
    failOver();
  }
  expect(mails[0]?.text).toContain('messages: 777');
  expect(new Set(mails.map(({ id }) => id)).size).toBe(4);
});

test('a queue that comes back waits for atMostEvery, and holds up no other', async () => {
  const { after } = watch({ deep: DEEP });
  await after(1, { a: { messages: 200 } });
  expect(await after(1, { a: {} })).toEqual(['over: deep a']);
  expect(await after(1, { a: { messages: 200 }, b: { messages: 200 } })).toEqual(['deep b']);
  expect(await after(10, { a: {} })).toEqual(['already over: deep a']);
});

test('old numbers in the record of a queue raise no alert after a failover', async () => {
  const { after, failOver, triggers } = watch({ deep: { when: { messages: { above: 900 } } } });
  for (const messages of [200, 0]) await after(1, { q: { messages, deadLetters: 1 } });
  Object.assign(triggers['deep'] ?? {}, DEEP);
  failOver();
  expect(await after(1)).toEqual([]);
});

test('after a mute, only the queues that still match are reported', async () => {
  const { after, state, clock } = watch({ deep: DEEP });
  state.mutedUntil = clock.wall() + 2 * MINUTE;
  expect(await after(1, { a: { messages: 200 }, b: { messages: 200 } })).toEqual([]);
  expect(await after(2, { a: {} })).toEqual(['deep b']);
});

test('hundreds of queues flood neither the mailbox nor the event log', async () => {
  const { after, failOver, mails, state } = watch({ deep: { ...DEEP, atMostEvery: MINUTE } });
  const many = Object.fromEntries(
    Array.from({ length: 300 }, (_, n) => [`q${n}`, { messages: n === 77 ? 999 : 200 }]),
  );
  expect(await after(2, many)).toHaveLength(6);
  expect(mails[5]?.text).toMatch(new RegExp(`"q77".*the deepest of ${WATCHED_MAX - 5} queues`));
  failOver();
  expect([await after(2), state.logged]).toEqual([[], 60]);
});

test('a delayed message is not old, and a queue that is still stuck is not called normal', async () => {
  const { after, clock, mails } = watch({ deep: DEEP, old: { when: { age: { above: 90 } } } });
  expect(await after(3, { q: { messages: 101, oldestAt: clock.wall(), waitingSince: null } })).toEqual([
    'deep q',
  ]);
  await after(1, { q: { messages: 5, stall: { cause: 'paused', why: '', todo: '' } } });
  expect(mails.at(-1)?.text).toMatch(/no longer meets the conditions of trigger deep$/);
});
