/**
 * Turns on the delivery bounds of all queues once the pair has their format. They say nothing about messages from before
 * that, or from before a forced claim, whose store may be missing later bounds.
 */
import type { Cancel } from '../../base/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';
import { noteWrittenAt, type ReplicatedMetadata } from '../metadata/index.ts';

const NOTE = 'delivery bounds';
const POLL_MS = 500;

/** `forcedSeq`: returns the first entry after the last forced claim; 0 if there was none. */
type DeliveryTrackerDeps = Readonly<{ metadata: Pick<ReplicatedMetadata, 'write'>; forcedSeq: () => number }>;

export function createDeliveryTracker(
  { broker, clock, mayPropose }: ConnectionContext,
  { metadata, forcedSeq }: DeliveryTrackerDeps,
): BrokerPlugin {
  let cancel: Cancel = () => undefined;
  const claimed = (): void => {
    if (!mayPropose('boundDeliveries')) return void (cancel = clock.after(POLL_MS, claimed));
    const since = noteWrittenAt(broker, NOTE);
    broker.groupDispatch.tracking.fromSeq = since === null ? Infinity : Math.max(since.seq + 1, forcedSeq());
    if (since === null) metadata.write(NOTE, 'on', null, () => undefined);
  };
  return {
    claimed,
    end: () => {
      cancel();
      broker.groupDispatch.tracking.fromSeq = null;
    },
  };
}
