/**
 * Turns on the delivery bounds of all queues. They say nothing about messages from before the pair first had
 * them, or from before a forced claim, whose store may be missing later bounds.
 */
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';
import { noteWrittenAt, type ReplicatedMetadata } from '../metadata/index.ts';

const NOTE = 'delivery bounds';

/** `forcedSeq`: returns the first entry after the last forced claim; 0 if there was none. */
type DeliveryTrackerDeps = Readonly<{ metadata: Pick<ReplicatedMetadata, 'write'>; forcedSeq: () => number }>;

export function createDeliveryTracker(
  { broker, isDraining }: ConnectionContext,
  { metadata, forcedSeq }: DeliveryTrackerDeps,
): BrokerPlugin {
  let isPostponed = false;
  const claimed = (): void => {
    isPostponed = isDraining();
    if (isPostponed) return;
    const since = noteWrittenAt(broker, NOTE);
    broker.groupDispatch.tracking.fromSeq = since === null ? Infinity : Math.max(since.seq + 1, forcedSeq());
    if (since === null) metadata.write(NOTE, 'on', null, () => undefined);
  };
  return {
    claimed,
    // This follows each read and each commit, so the bounds are on before a new client can send.
    delivered: () => (isPostponed ? claimed() : undefined),
    end: () => {
      isPostponed = false;
      broker.groupDispatch.tracking.fromSeq = null;
    },
  };
}
