/** Checks both machines, the share and the network. core/doctor evaluates the results. */
import { parseEvents } from '../../core/events/index.ts';
import { readEventFile } from '../../io/events/index.ts';
import { Doctor, type DoctorDeps } from './doctor.ts';
import { ScheduledChecks, type ScheduledChecksDeps } from './scheduled-checks.ts';

export { examineWithoutServer } from './doctor.ts';
export { whyNoResets } from './floating-address-checks.ts';
export { PauseMonitor } from './pause-monitor.ts';

export type OpenDoctor = Pick<Doctor, 'examine'> & Readonly<{ close: () => void }>;

/** Must be called before the pair starts. `mayConnect`: false while other systems must see no scheduled check. */
export function openDoctor(
  deps: DoctorDeps &
    Pick<ScheduledChecksDeps, 'emit' | 'guard' | 'log'> &
    Readonly<{ mayConnect: () => boolean }>,
): OpenDoctor {
  const { profile, certificates, emit, guard, clock, log } = deps;
  const doctor = new Doctor(deps);
  const scheduledChecks = new ScheduledChecks({
    check: () => doctor.quickCheck(deps.mayConnect() ? 'forwards' : 'files'),
    certificates,
    storedEvents: async () =>
      parseEvents((await readEventFile(profile.store.path).catch(() => Buffer.alloc(0))).toString('utf8')),
    emit,
    guard,
    clock,
    log,
  });
  return { examine: (isQuick) => doctor.examine(isQuick), close: () => scheduledChecks.close() };
}
