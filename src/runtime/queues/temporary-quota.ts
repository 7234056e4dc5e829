/** Each user's quota of temporary queues and topics, so that one program can't use up those of all. */
import type { Clock } from '../../base/index.ts';
import { deadLetterQueueOf, queueAddress, type Broker } from '../../core/broker/index.ts';
import { TEMPORARY_PREFIX } from './client-queues.ts';
import type { AutoQueueOptions } from './options.ts';

type QuotaOptions = Pick<
  AutoQueueOptions,
  'temporaryMax' | 'temporaryPerUserMax' | 'temporaryPerUserSizeMax'
>;

const ADDRESS = queueAddress(TEMPORARY_PREFIX);

/**
 * The size of more queues than this is not added up for each message, but used for this long. While the quota is
 * certainly far away, it is used for a millisecond for each queue.
 */
const [EXACT_MAX, COUNT_MS] = [8, 50] as const;

/** `user`: null for all anonymous clients together. By default, they have no quota in a pair without users. */
export function temporaryCountMax(
  { temporaryMax, temporaryPerUserMax }: QuotaOptions,
  { access }: Pick<Broker, 'access'>,
  user: string | null,
): number {
  if (temporaryPerUserMax > 0) return temporaryPerUserMax;
  return user === null && access.userCount === 0 ? temporaryMax : Math.ceil(temporaryMax / 2);
}

/** Returns a function that is true for the address of a temporary queue whose user has reached the quota of bytes. */
export function temporarySizeQuota(
  options: QuotaOptions,
  broker: Pick<Broker, 'queues'>,
  clock: Clock,
): (address: string, messageBytes: number) => boolean {
  /** `atMost`: `bytes`, and all messages that were asked about since. */
  const counted = new WeakMap<object, Readonly<{ at: number; bytes: number }> & { atMost: number }>();
  const bytesIn = (name: string): number => broker.queues.get(name)?.queue.bytes ?? 0;
  return (address, messageBytes) => {
    if (!address.startsWith(ADDRESS)) return false;
    const owner = broker.queues.get(address.slice(queueAddress('').length))?.terms?.owner;
    if (owner === undefined) return false;
    const names = broker.queues.owners.temporariesOf(owner.user);
    let last = counted.get(names);
    const isFar = 2 * (last?.atMost ?? 0) < options.temporaryPerUserSizeMax;
    const keptMs = names.size <= EXACT_MAX ? 0 : Math.max(COUNT_MS, isFar ? names.size : 0);
    if (last === undefined || clock.now() - last.at >= keptMs) {
      let bytes = 0;
      for (const name of names) bytes += bytesIn(name) + bytesIn(deadLetterQueueOf(name));
      counted.set(names, (last = { at: clock.now(), bytes, atMost: bytes }));
    }
    last.atMost += messageBytes;
    return last.bytes >= options.temporaryPerUserSizeMax;
  };
}
