/**
 * The events that a server records about its pair: each change once, even for intermittent problems. Source:
 * src/server/monitoring/event-recorder.ts.
 */
import { expect, test } from 'vitest';
import { describeEvent, type PairEvent } from '../../../src/core/events/index.ts';
import { EventRecorder } from '../../../src/server/monitoring/event-recorder.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { active, alone, healthResult, passive } from '../../support/samples/server-status.ts';
import type { ReportedStatus } from '../../../src/reports/index.ts';

function watching(server: PairEvent['server']) {
  const clock = new SimClock();
  const events: PairEvent[] = [];
  const chronicle = new EventRecorder({
    server,
    clock,
    onRecorded: (event) => void events.push(event),
    onEvent: () => undefined,
  });
  const sees = async (standing: ReportedStatus, ms = 20_000): Promise<string[]> => {
    chronicle.update(standing);
    await clock.run(ms);
    return events.splice(0).map(describeEvent);
  };
  return { chronicle, sees };
}

test('the server that serves tells what the pair is worth, once it has stayed so; the other one keeps silent', async () => {
  const primary = watching('primary');
  expect(await primary.sees(active)).toContain('PROTECTED, previously NO ANSWER: both servers are in sync');
  expect(await primary.sees(active)).toEqual([]);
  await primary.sees({ ...active, state: 'ACTIVE_SYNC' }, 500);
  expect(await primary.sees(active)).toEqual([
    'is now ACTIVE, previously ACTIVE_SYNC: the record names both',
  ]);
  expect((await primary.sees(alone)).join()).toMatch(
    /ALONE, previously PROTECTED: the secondary is not responding/,
  );

  const secondary = watching('secondary');
  expect((await secondary.sees(passive)).join()).not.toContain('PROTECTED');
  const waiting: ReportedStatus = {
    ...passive,
    state: 'WAITING',
    isNamed: false,
    peer: { state: 'DEAD', since: 0 },
  };
  expect((await secondary.sees(waiting)).join()).toMatch(
    /DOWN, previously PROTECTED: secondary: the pair has continued without this store/,
  );
});

test('a server that stops tells nothing more of what the pair is worth', async () => {
  const { sees } = watching('primary');
  await sees(active);
  await sees({ ...active, state: 'ACTIVE_SYNC' }, 500);
  const stopped: ReportedStatus = { ...active, state: 'STOPPED', peer: { state: 'DEAD', since: 0 } };
  expect(await sees(stopped)).toEqual([
    'is now STOPPED, previously ACTIVE_SYNC: the record names both',
    'now sees the other server as DEAD, previously PASSIVE',
  ]);
});

test('a share that comes and goes is told once when it goes, and once when it is back for good', async () => {
  const { sees } = watching('primary');
  await sees({ ...active, looks: [healthResult('share')] });
  const gone: ReportedStatus = {
    ...active,
    looks: [healthResult('share', { why: 'it hangs', remedy: 'repair it' })],
  };
  expect(await sees(gone, 5_000)).toEqual([
    'is missing the share: it hangs',
    'AT RISK, previously PROTECTED: primary: it hangs',
  ]);
  for (let flap = 0; flap < 10; flap += 1) {
    expect(await sees({ ...active, looks: [healthResult('share')] }, 5_000)).toEqual([]);
    expect(await sees(gone, 5_000)).toEqual([]);
  }
  expect(await sees({ ...active, looks: [healthResult('share')] })).toEqual([
    'has the share again',
    'PROTECTED, previously AT RISK: both servers are in sync',
  ]);
});
