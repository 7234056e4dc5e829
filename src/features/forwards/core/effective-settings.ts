/** The settings of a forward whose values depend on other keys. */
import { kindOfForward } from './destination-address.ts';
import type { Forward, Forwards } from './forward-options.ts';

export const QUEUE_PREFIX = '$queue/';
const IN_FLIGHT_MAX = 1_000;

/** The queue from which it takes messages; null if it forwards topics, or nothing. */
export const forwardedQueue = ({ from: [first = ''] }: Pick<Forward, 'from'>): string | null =>
  first.startsWith(QUEUE_PREFIX) ? first.slice(QUEUE_PREFIX.length) : null;

/** The address at an AMQP broker; null if each message goes to its own topic. */
export const remoteAddressOf = (forward: Forward): string | null =>
  forward.amqp.address || forwardedQueue(forward);

/** The queue for fetched messages; null if it fetches none. */
export const fetchQueueOf = ({ fetch: { from, queue } }: Forward): string | null =>
  from === '' ? null : (queue || from).replace(/^\$queue\//, '');

export const inFlightMaxOf = (forward: Forward): number =>
  forward.isInFlightMaxSet === true || kindOfForward(forward) === 'mqtt'
    ? forward.inFlightMax
    : IN_FLIGHT_MAX;

/** True if messages that have expired are not sent. */
export function dropsExpired(forward: Forward): boolean {
  if (forward.expired === 'drop' || forwardedQueue(forward) !== null) return true;
  const kind = kindOfForward(forward);
  return forward.expired === 'auto' && (kind === 'mqtt' || kind === 'amqp');
}

/** Such forwards need the feature `queueForwards`. */
export const readsQueues = (forwards: Forwards): boolean =>
  Object.values(forwards).some((forward) => forward.enabled && forwardedQueue(forward) !== null);
