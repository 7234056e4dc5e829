/** Reports how the queue of an MQTT session is moving. It has no rates, because there may be a million sessions. */
import type { Session } from '../../core/broker/index.ts';
import { fillLevelOf, stallOf } from '../../core/verdict/index.ts';
import { fillOf, NO_COUNTS } from './queue-flow.ts';

/** `now`: pair time (ms). */
export function sessionFlowOf({ clientId, queue, bounds, consumer }: Session, now: number) {
  const {
    inFlight = 0,
    acknowledged = 0,
    acknowledgedAt = null,
    holdsSince = now,
  } = consumer?.progress?.() ?? {};
  const unacknowledged = Math.min(inFlight, queue.length);
  const ready = queue.length - unacknowledged;
  const client = {
    ...{ clientId, user: null, address: null, selector: null, isIdle: false, holdsGroup: false },
    ...{ unacknowledged, heldMs: now - holdsSince, tookMs: 0 },
  };
  const stall = stallOf({
    ...{
      name: clientId,
      isPaused: false,
      isFull: fillLevelOf(fillOf(queue, bounds)) === 'full',
      ready,
      unacknowledged,
    },
    ...{ delayed: 0, delayedMs: 0, retrying: 0, retryingMs: 0, oversizedBytes: 0, ageMs: 0 },
    ...{
      rates: NO_COUNTS,
      failuresPerSecond: 0,
      fullInMs: null,
      consumers: consumer === null ? [] : [client],
    },
  });
  return { ready, unacknowledged, acknowledged, lastAcknowledgedAt: acknowledgedAt, stall };
}
