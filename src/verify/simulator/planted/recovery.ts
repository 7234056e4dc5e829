/** Bugs by which a passing fault ends a server, or damage is not repaired. */
import type { Plant } from '../pair/plant.ts';

const lateDiskFails = (): Plant => ({
  opened: ({ replication }) => {
    replication.writes.stall = async (why) => replication.replica.fail(why);
  },
});

export const RECOVERY_BUGS = {
  lateDiskFails: {
    description: 'a disk that is only late counts as failed (Stall)',
    plant: lateDiskFails,
    faults: ['bothDisksHang'],
  },
  startsOnlyOnce: {
    description: 'a start does not wait for an address or a mount (docs/operate/recovery.md)',
    plant: (): Plant => ({ waitForResources: () => Promise.resolve() }),
    faults: ['resourceLate'],
  },
  givesUpTooSoon: {
    description: 'an active server gives up damaged messages that its standby has (Repair)',
    plant: (): Plant => ({
      opened: ({ repair, replication: { replica } }) => {
        replica.integrity.onFound = () => queueMicrotask(() => void repair.giveUp());
      },
    }),
    hasRot: true,
  },
} as const;
