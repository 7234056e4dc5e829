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
  skipsFailedEntry: {
    description: 'a standby skips an entry that it fails to apply (Halt)',
    plant: (): Plant => ({
      opened: ({ broker, pair }) => {
        const apply = broker.apply.bind(broker);
        broker.apply = (body, at) => {
          try {
            return apply(body, at);
          } catch (error) {
            if (pair.state !== 'PASSIVE') throw error;
            return [];
          }
        };
      },
    }),
    hasHalt: true,
  },
} as const;
