/**
 * The regular checks of a server's own machine: each problem is reported once, even after a restart. Source:
 * src/server/doctor/scheduled-checks.ts.
 */
import { expect, test } from 'vitest';
import { okFinding, errorFinding, warningFinding } from '../../../src/core/doctor/index.ts';
import { eventLine, parseEvents, describeEvent, type PairEvent } from '../../../src/core/events/index.ts';
import { CheckGuard } from '../../../src/runtime/monitor/index.ts';
import { ScheduledChecks } from '../../../src/server/doctor/scheduled-checks.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { guard } from '../../support/strict-guard.ts';

const [HOUR, DAY] = [3_600_000, 86_400_000];

function server(deps: Partial<ConstructorParameters<typeof ScheduledChecks>[0]>, clock = new SimClock()) {
  const events: PairEvent[] = [];
  const lines: string[] = [];
  const rounds = new ScheduledChecks({
    check: async () => [],
    certificates: () => [],
    storedEvents: async () => [],
    emit: (event) => void events.push({ at: clock.wall(), server: 'primary', ...event }),
    guard,
    clock,
    log: { write: ({ text, level }) => void lines.push(`${level} ${text}`) },
    ...deps,
  });
  return { clock, events, lines, rounds, told: () => events.splice(0).map(describeEvent) };
}

test('a finding is told once, one that comes later within a day, and what is fine or told elsewhere never', async () => {
  const found = [
    errorFinding('share', 'It is mounted with "nolock".', 'Take it out.'),
    okFinding('disk', 'It is quick.'),
    warningFinding('files', 'There are few.', 'Allow more.'),
  ];
  const { clock, told, lines, rounds } = server({ check: async () => found });
  await clock.run(3 * DAY);
  expect(told()).toEqual(['found a problem: It is mounted with "nolock". Take it out.']);
  expect(lines).toEqual(['warn It is mounted with "nolock". Take it out.']);
  found.push(warningFinding('lease', 'The lease is 90 s.', 'Shorten it.'));
  await clock.run(DAY);
  expect(told()).toEqual(['found a problem: The lease is 90 s. Shorten it.']);
  rounds.close();
  found.push(warningFinding('disk', 'It is slow.', 'Change it.'));
  await clock.run(2 * DAY);
  expect(told()).toEqual([]);
});

test('a certificate is told of 30, 14 and 3 days before its end, and at its end; a restart tells nothing again; a new one begins anew', async () => {
  const clock = new SimClock();
  const end = { file: '/c.crt', name: 'CN=a', until: clock.wall() + 40 * DAY };
  const certificates = [end];
  const first = server({ certificates: () => certificates }, clock);
  await clock.run(27 * DAY);
  const kept = first.events.map(eventLine).join('');
  expect(first.events.map(({ fields }) => 'days' in fields && fields.days)).toEqual([30, 14]);
  first.rounds.close();

  const second = server(
    { certificates: () => certificates, storedEvents: async () => parseEvents(kept) },
    clock,
  );
  await clock.run(HOUR);
  expect(second.told()).toEqual([]);
  await clock.run(14 * DAY);
  expect(second.told().map((text) => text.replace(/, on.*/, ''))).toEqual([
    'has a certificate that expires in 3 days',
    'has a certificate that has expired',
  ]);
  certificates[0] = { ...end, until: clock.wall() + 2 * DAY };
  await clock.run(HOUR);
  expect(second.told()).toHaveLength(1);
  second.rounds.close();
});

test('a bug in a check is a failure until it passes again, and the checks go on', async () => {
  const clock = new SimClock();
  const guard = new CheckGuard(clock, { write: () => undefined });
  const certificates = [{ file: '/c.crt', name: 'CN=a', until: NaN }];
  let check = (): Promise<never[]> => Promise.reject(new TypeError('a bug'));
  server({ guard, check: () => check(), certificates: () => certificates }, clock);
  await clock.run(HOUR);
  expect(guard.failures.map(({ name }) => name)).toEqual(['machine', 'expiry of certificates']);
  [check, certificates.length] = [async () => [], 0];
  await clock.run(DAY);
  expect(guard.failures).toEqual([]);
});
