/** Checks both machines, the share and the network. core/doctor evaluates the results. */
import type { Log } from '../../base/index.ts';
import { eventsIn, type Happening } from '../../core/events/index.ts';
import { keptEvents } from '../../io/events/index.ts';
import { Doctor, type DoctorParts } from './doctor.ts';
import { Rounds } from './rounds.ts';

export { examinedAlone } from './doctor.ts';
export { whyNoResets } from './floating-addresses.ts';
export { PauseWatch } from './pause-watch.ts';

export type OpenDoctor = Pick<Doctor, 'examine'> & Readonly<{ close: () => void }>;

/** Must be called before the pair starts. */
export function openDoctor(
  parts: DoctorParts & Readonly<{ tell: (happening: Happening) => void; log: Log }>,
): OpenDoctor {
  const { profile, certificates, tell, clock, log } = parts;
  const doctor = new Doctor(parts);
  const rounds = new Rounds({
    look: () => doctor.look(),
    certificates,
    kept: async () =>
      eventsIn((await keptEvents(profile.store.path).catch(() => Buffer.alloc(0))).toString('utf8')),
    tell,
    clock,
    log,
  });
  return { examine: (isQuick) => doctor.examine(isQuick), close: () => rounds.close() };
}
