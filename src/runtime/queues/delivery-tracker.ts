/**
 * Turns on the delivery bounds of all queues once the pair has their format. They say nothing about messages from before
 * that, or from before a forced claim, whose store may be missing later bounds.
 */
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';
import { noteWrittenAt, type ReplicatedMetadata } from '../metadata/index.ts';

const NOTE = 'delivery bounds';

/** `forcedSeq`: returns the first entry after the last forced claim; 0 if there was none. */
type DeliveryTrackerDeps = Readonly<{ metadata: Pick<ReplicatedMetadata, 'write'>; forcedSeq: () => number }>;

export function createDeliveryTracker(
  { broker, isDraining, mayPropose }: ConnectionContext,
  { metadata, forcedSeq }: DeliveryTrackerDeps,
): BrokerPlugin {
  let waitsForFormat = false;
  const claimed = (): void => {
    waitsForFormat = !mayPropose('boundDeliveries') || isDraining();
    if (waitsForFormat) return;
    const since = noteWrittenAt(broker, NOTE);
    broker.groupDispatch.tracking.fromSeq = since === null ? Infinity : Math.max(since.seq + 1, forcedSeq());
    if (since === null) metadata.write(NOTE, 'on', null, () => undefined);
  };
  return {
    claimed,
    // This follows each read and each commit, so the bounds are on before a new client can send.
    delivered: () => (waitsForFormat ? claimed() : undefined),
    end: () => {
      waitsForFormat = false;
      broker.groupDispatch.tracking.fromSeq = null;
    },
  };
}
