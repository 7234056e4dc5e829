/** Bugs that show only while a fault lasts: in rule Progress, in the detection of a dead server, and in the verdict. */
import type { ShareReading, ShrinkOutlook } from '../../../core/pair/index.ts';
import type { Plant } from '../pair/plant.ts';
import { arbiterWith, channelWith } from './wrappers.ts';

/** Rule Progress leaves out its timeouts if it expects the shrink to fail. */
const withOutlook = (value: ShrinkOutlook): Plant => ({
  opened: ({ pair }) => void Object.defineProperty(pair, 'shrinkOutlook', { value }),
});

export const resumesForEver = (): Plant => withOutlook('impossible');

export const ackDelayUnlimited = (): Plant => withOutlook('doubtful');

export const failuresForgotten = (): Plant => ({
  channel: (channel, host) =>
    channelWith(channel, (frame) => {
      if (frame.type === 'hello') host.server?.replication.leader?.writer.progress.forgetFailures();
      return frame;
    }),
});

export const onlyBeatsShowLife = (): Plant => ({
  channel: (inner) => {
    const channel = channelWith(inner, (frame) => (frame.type === 'beat' ? { ...frame, reads: 0 } : frame));
    return { ...channel, open: (events) => channel.open({ ...events, receiving: () => undefined }) };
  },
});

export const olderRecordUnseen = (): Plant => ({
  arbiter: (arbiter, { disk }) => {
    const corrected = (reading: ShareReading): ShareReading => {
      const seen = disk.current === null ? null : disk.contentOf(disk.current).identity.recordSeen;
      const isOlder = seen !== null && reading.kind === 'record' && reading.record.version < seen.version;
      return isOlder ? { ...reading, record: seen } : reading;
    };
    return arbiterWith(arbiter, {
      read: async (follows) => {
        const outcome = await arbiter.read(follows);
        return outcome.kind === 'read' ? { ...outcome, reading: corrected(outcome.reading) } : outcome;
      },
    });
  },
});
