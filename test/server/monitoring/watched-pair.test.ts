/**
 * What the servers of a simulated pair record and report about failures and planned changes. The events, the history
 * and the counters of the metrics must agree. Source: src/server/monitoring/.
 */
import { describe, expect, test } from 'vitest';
import { historyOf, withoutRepeatedVerdicts, type PairEvent } from '../../../src/core/events/index.ts';
import type { LogLine } from '../../../src/base/index.ts';
import type { Profile } from '../../../src/profile/index.ts';
import type { ServerCore } from '../../../src/runtime/server/index.ts';
import { EventRecorder } from '../../../src/server/monitoring/event-recorder.ts';
import { StatusCollector } from '../../../src/server/monitoring/status-collector.ts';
import { TakeoverTimer } from '../../../src/server/monitoring/takeover-timer.ts';
import { defaultTiming, LOCK_KINDS, type LockKind } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { CURRENT_RELEASE, type SimRelease } from '../../../src/verify/simulator/pair/sim-release.ts';
import { TestPair } from '../../support/memory/test-pair.ts';
import type { ReportedStatus } from '../../../src/reports/index.ts';

/** Starts a pair whose servers record their events as real ones do. */
async function watched(lock: LockKind) {
  const told: PairEvent[] = [];
  const lines: LogLine[] = [];
  const runs = new Map<ServerCore, { standing: StatusCollector; takeovers: TakeoverTimer }>();
  const events = (): PairEvent[] => told.toSorted((a, b) => a.at - b.at);
  const watch = (run: ServerCore) => {
    const { me: server } = run.pair.context;
    const { clock } = pair.machines[server];
    const isRunning = (): boolean => pair.machines[server].server === run;
    const chronicle = new EventRecorder({
      server,
      clock,
      onRecorded: (event) => void (isRunning() && told.push(event)),
      onEvent: () => undefined,
    });
    chronicle.emit({ type: 'server', fields: { what: 'started', version: '', why: '' } });
    const takeovers = new TakeoverTimer({
      server,
      events: async () => ({ events: events() }),
      emit: (event, at) => void chronicle.emit(event, at),
    });
    const onStatus = (now: ReportedStatus): void => {
      chronicle.update(now);
      takeovers.update(run.pair, clock.wall());
    };
    const profile = { server, timing: defaultTiming, lock: { kind: 'share', file: 'lock.lck' } } as Profile;
    const log = { write: (line: LogLine) => void lines.push(line) };
    return { takeovers, standing: new StatusCollector({ ...run, profile, clock, log, onStatus }) };
  };
  const onTransition = (run: ServerCore): void => {
    if (!runs.has(run)) runs.set(run, watch(run));
    runs.get(run)?.standing.onTransition();
  };
  const onLog = (line: LogLine): void => void lines.push(line);
  // The simulated network may lose what was sent just before a close, such as the report of a clean stop.
  const release: SimRelease = {
    ...CURRENT_RELEASE,
    channel: (inner) => ({
      open: (events) => inner.open(events),
      send: (frame) => inner.send(frame),
      backlog: () => inner.backlog(),
      drop: (why) => inner.drop(why),
      close: () =>
        pair.machines[inner.server].server?.pair.state === 'STOPPED'
          ? new Promise<void>((resolve) => pair.clock.after(50, resolve)).then(() => inner.close())
          : inner.close(),
    }),
  };
  const pair: TestPair = new TestPair({
    lock,
    releases: { primary: release, secondary: release },
    events: { onLog, onTransition, onCommit: () => undefined, onExit: () => undefined },
  });
  const reaches = async (states: string): Promise<void> => {
    await pair.waitForStates(states);
    await pair.run(2_000);
  };
  pair.primary.start();
  pair.secondary.start();
  await reaches('ACTIVE/PASSIVE');

  const causesIn = (some: readonly PairEvent[]): string[] =>
    (historyOf({ events: some }, { from: 0, to: Infinity })?.takeovers ?? []).map(({ cause }) => cause);
  const expectCauses = (...causes: string[]): void => {
    expect(events().flatMap((event) => (event.type === 'takeover' ? event.fields.cause : []))).toEqual(
      causes,
    );
    expect(causesIn(events())).toEqual(causes);
    expect(
      causesIn(events().filter(({ type }) => type !== 'takeover')),
      'without the event takeover',
    ).toEqual(causes);
    const counts = [...runs.values()].map(({ takeovers }) => takeovers.counts);
    const failovers = causes.filter((cause) => cause === 'failure').length;
    expect(counts.reduce((sum, { failover }) => sum + failover, 0)).toBe(failovers);
    expect(counts.reduce((sum, { switchover }) => sum + switchover, 0)).toBe(causes.length - failovers);
  };
  const standing = (name: PairEvent['server']): ReportedStatus | undefined => {
    const { server } = pair.machines[name];
    return server === null ? undefined : runs.get(server)?.standing.current();
  };
  const verdicts = (): string[] =>
    withoutRepeatedVerdicts(events()).flatMap((event) =>
      event.type === 'verdict' ? `${event.fields.word}: ${event.fields.why}` : [],
    );
  return { pair, told, lines, reaches, expectCauses, standing, verdicts };
}

const PROTECTED = 'PROTECTED: both servers are in sync';

describe.each(LOCK_KINDS)('with a %s', (lock) => {
  test('a crash shortly after a switchover is a failover', async () => {
    const { pair, reaches, expectCauses } = await watched(lock);
    expectCauses();
    pair.primary.server?.pair.requestSwitchover('new memory');
    await reaches('PASSIVE/ACTIVE');
    pair.secondary.crash();
    await reaches('STANDALONE/-');
    expectCauses('switchover', 'failure');
  });

  test('a crash in the middle of a switchover is a failover', async () => {
    const { pair, reaches, expectCauses } = await watched(lock);
    pair.primary.server?.pair.requestSwitchover('new memory');
    await pair.until(() => pair.secondary.server?.pair.peerState === 'WAITING', 1_000);
    pair.primary.crash();
    await reaches('-/STANDALONE');
    expectCauses('failure');
  });

  test('a clean restart is planned, is no warning, and is not called a failure', async () => {
    const { pair, lines, reaches, expectCauses, verdicts } = await watched(lock);
    lines.length = 0;
    pair.secondary.stop('SIGTERM received');
    await reaches('STANDALONE/-');
    pair.secondary.start();
    await reaches('ACTIVE/PASSIVE');
    pair.primary.stop('SIGTERM received');
    await reaches('-/STANDALONE');
    pair.primary.start();
    await reaches('PASSIVE/ACTIVE');
    expectCauses('stop');
    expect(lines.filter(({ level }) => level === 'warn')).toEqual([]);
    expect(verdicts()).toEqual([
      PROTECTED,
      'ALONE: the secondary was stopped',
      PROTECTED,
      'ALONE: the primary was stopped',
      PROTECTED,
    ]);

    pair.secondary.crash();
    await reaches('STANDALONE/-');
    expectCauses('stop', 'failure');
    expect(lines.filter(({ level }) => level === 'warn')).toHaveLength(1);
    expect(verdicts().at(-1)).toBe('ALONE: the secondary is not responding');
  });

  test('if both fail and only the standby returns, that is a failover', async () => {
    const { pair, reaches, expectCauses } = await watched(lock);
    pair.secondary.crash();
    pair.primary.crash();
    await pair.run(10_000);
    pair.secondary.start();
    await reaches('-/STANDALONE');
    expectCauses('failure');
  });

  test('if both are stopped and only the standby returns, that is planned', async () => {
    const { pair, reaches, expectCauses } = await watched(lock);
    pair.secondary.stop('holidays');
    await reaches('STANDALONE/-');
    pair.primary.stop('holidays');
    await reaches('-/-');
    pair.secondary.start();
    await reaches('-/STANDALONE');
    expectCauses('stop');
  });

  test('force-active is planned', async () => {
    const { pair, told, reaches, expectCauses } = await watched(lock);
    pair.secondary.crash();
    await reaches('STANDALONE/-');
    pair.primary.crash();
    pair.secondary.start();
    await pair.run(10_000);
    pair.secondary.server?.pair.emit({ type: 'forceAsked', request: { by: 'ann', why: 'fire', at: '' } });
    await reaches('-/STANDALONE');
    const fields = { order: 'force-active', why: 'fire', by: 'ann', outcome: 'done' };
    told.push({ at: pair.secondary.clock.wall(), server: 'secondary', type: 'order', fields });
    expectCauses('force-active');
  });

  test('a server that is active again after its own restart has not taken over', async () => {
    const { pair, reaches, expectCauses } = await watched(lock);
    pair.secondary.crash();
    await reaches('STANDALONE/-');
    pair.primary.crash();
    pair.primary.start();
    await reaches('STANDALONE/-');
    expectCauses();
  });

  test('the time at which a server became active stays when the standby leaves and joins', async () => {
    const { pair, reaches, standing } = await watched(lock);
    const before = standing('primary');
    pair.secondary.crash();
    await reaches('STANDALONE/-');
    pair.secondary.start();
    await reaches('ACTIVE/PASSIVE');
    expect(standing('primary')?.since).toBeGreaterThan(before?.since ?? Infinity);
    expect(standing('primary')?.activeSince).toBe(before?.activeSince ?? NaN);
    pair.primary.server?.pair.requestSwitchover('there');
    await reaches('PASSIVE/ACTIVE');
    expect(standing('primary')).not.toHaveProperty('activeSince');
    pair.secondary.server?.pair.requestSwitchover('and back');
    await reaches('ACTIVE/PASSIVE');
    expect(standing('primary')?.activeSince).toBe(standing('primary')?.since);
  });

  test('missed heartbeats are in the status, but cause no event before peerTimeout', async () => {
    const { pair, told, lines, reaches, expectCauses, standing } = await watched(lock);
    expect(standing('secondary')?.peer).not.toHaveProperty('missedHeartbeats');
    const before = [told.length, lines.length];
    pair.primary.powerLoss(90_000);
    await pair.run(defaultTiming.peerTimeout - 2 * defaultTiming.pingInterval);
    expect(standing('secondary')?.peer.missedHeartbeats).toBeGreaterThanOrEqual(3);
    expect([told.length, lines.length]).toEqual(before);
    await reaches('-/STANDALONE');
    expect(standing('secondary')?.peer).not.toHaveProperty('missedHeartbeats');
    expectCauses('failure');
  });
});
