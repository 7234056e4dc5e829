/** Reads from the active server's broker how the messages of a queue are moving. It reads no bodies. */
import {
  DELAYED_QUEUE_NAME,
  hasShare,
  storedSizeOf,
  type Broker,
  type Queue,
  type GroupMember,
  type MessageQueue,
  type QueueBounds,
} from '../../core/broker/index.ts';
import { fillLevelOf, stallOf, type ConsumerFacts } from '../../core/verdict/index.ts';
import type { Connections } from '../../runtime/connections/index.ts';
import type { QueueCounts, QueueFlow } from '../../reports/index.ts';

export type FlowConnections = Pick<Connections, 'connectionOf' | 'knownPairTime' | 'memoryAlarm'>;

export type FlowSources = Readonly<{
  connections: FlowConnections;
  broker: Pick<Broker, 'space'>;
  areCommitsStalled?: () => boolean;
}>;

/** `at`: pair time (ms). */
export type QueueSample = QueueCounts & Readonly<Record<'at' | 'failures' | 'messages' | 'bytes', number>>;

export type QueueConsumerView = ConsumerFacts &
  Readonly<{ isBrowser: boolean; acknowledged: number; lastAcknowledgedAt: number | null }>;

export const NO_COUNTS: QueueCounts = { received: 0, acknowledged: 0, redelivered: 0 };
/** Rates are not measured over less than this. */
const SPAN_MS_MIN = 1_000;
/** With more consumers, the cause of a stall is decided by the first ones. */
const CONSUMERS_MAX = 1_000;

export const fillOf = (queue: Pick<MessageQueue, 'length' | 'bytes'>, bounds: QueueBounds): number =>
  Math.min(1, Math.max(queue.length / bounds.messages, queue.bytes / bounds.bytes));

export function sampleOf({ dispatcher: { counters }, messages, source }: Queue, at: number): QueueSample {
  return {
    at,
    received: Math.max(0, messages.next - counters.firstNumber) + counters.unstored,
    acknowledged: counters.acknowledged,
    redelivered: counters.redelivered,
    failures: source.failures,
    messages: messages.length,
    bytes: messages.bytes,
  };
}

/** Returns null if the member is not connected. */
export function consumerViewOf(
  { dispatcher }: Queue,
  member: GroupMember,
  connections: FlowConnections,
  now: number,
): QueueConsumerView | null {
  const { clientId, consumer } = member;
  const counters = dispatcher.counters.consumers.get(member);
  if (consumer === null || counters === undefined) return null;
  const mqtt = consumer.client === undefined ? connections.connectionOf(clientId) : null;
  const forward = consumer.client?.forward;
  return {
    clientId,
    forward: forward && { name: forward.name, failure: forward.failure() },
    user: consumer.client?.user ?? mqtt?.identity?.user ?? null,
    address: consumer.client?.address ?? mqtt?.remote ?? null,
    selector: consumer.selector?.text ?? null,
    isBrowser: consumer.isBrowser === true,
    unacknowledged: counters.unacked,
    acknowledged: counters.acknowledged,
    lastAcknowledgedAt: counters.acknowledgedAt,
    heldMs: now - counters.holdsSince,
    tookMs: counters.tookMs,
    isIdle: dispatcher.hasNothingFor(member),
    hasCapacity: dispatcher.hasCapacity(member),
    isPassedOver: dispatcher.isPassedOver(member),
    whyNotRead: consumer.client?.whyNotRead?.() ?? null,
    usesXa: consumer.client?.usesXa?.() === true,
    isAtShare: consumer.memory?.isAtShare === true,
    holdsGroup: dispatcher.isHoldingFor(member, consumer),
  };
}

/** `samples`: the recent ones, oldest first. Returns null unless the queue is durable. */
export function flowOf(
  queue: Queue,
  samples: readonly QueueSample[],
  { connections, broker: { space }, areCommitsStalled }: FlowSources,
  now: number,
): QueueFlow | null {
  if (!queue.isDurable) return null;
  const { messages, source, dispatcher, declared } = queue;
  const bounds = declared === null ? queue.bounds : space.boundsOf(declared);
  const current = sampleOf(queue, now);
  const [first = current] = samples;
  const perSecond = (key: keyof QueueSample): number =>
    (Math.max(0, current[key] - first[key]) * 1_000) / Math.max(SPAN_MS_MIN, now - first.at);
  const rate = (key: keyof QueueCounts): number => Math.round(perSecond(key) * 100) / 100;
  const rates = {
    received: rate('received'),
    acknowledged: rate('acknowledged'),
    redelivered: rate('redelivered'),
  };
  // After a single burst, the rates still show growth for a while.
  const isGrowing =
    samples.filter((one, n) => one.messages < (samples[n + 1] ?? current).messages).length > 1 &&
    current.messages > (samples.at(-3) ?? first).messages;
  const secondsLeft = (key: 'messages' | 'bytes'): number =>
    Math.max(1, bounds[key] - current[key]) / perSecond(key);
  const growth = storedSizeOf({ length: perSecond('messages'), bytes: perSecond('bytes') });
  const onDisk = hasShare(queue)
    ? Math.max(1, space.spaceFor(storedSizeOf(messages), space.shareOf(queue))) / growth
    : Infinity;
  const leftMs = Math.round(1_000 * Math.min(secondsLeft('messages'), secondsLeft('bytes'), onDisk));
  const fullInMs = isGrowing && leftMs < Infinity ? leftMs : null;
  const { count: waiting, dueAt } = source.backoff;
  const unacknowledged = messages.length - source.undelivered;
  const retrying = Math.min(waiting, source.undelivered);
  const delayed = Math.min(source.delayed.count, source.undelivered - retrying);
  const ready = source.undelivered - retrying - delayed;
  const { count, consumers } = consumersOf(queue, connections, now);
  const stall = stallOf({
    name: declared?.name ?? '',
    isPaused: declared?.terms?.isPaused === true,
    isFull: fillLevelOf(fillOf(messages, bounds)) === 'full' || space.isFull(queue),
    delayedMs: source.delayed.dueAt - now,
    retryingMs: dueAt - now,
    isForTopics: queue.name === DELAYED_QUEUE_NAME,
    isDamaged: messages.damagedFrom < Infinity,
    limit: dispatcher.limitReached,
    refusal: source.refusal?.why,
    prefetchMax: queue.policy.prefetchMax,
    ownObstacle: () => (areCommitsStalled?.() ? 'commits' : connections.memoryAlarm.isOn ? 'memory' : null),
    inDoubt: source.locked,
    oversizedBytes: dispatcher.oversizedBytes,
    // The messages of a shared subscription have no time of arrival.
    ageMs: now - (messages.oldestAt ?? samples.findLast((one) => one.messages === 0)?.at ?? first.at),
    failuresPerSecond: perSecond('failures'),
    ...{ ready, unacknowledged, delayed, retrying, rates, fullInMs, consumers },
  });
  const { received, acknowledged, redelivered } = current;
  return {
    ready,
    unacknowledged,
    inDoubt: source.locked,
    delayed: delayed + retrying,
    retrying,
    waitingSince: delayed === messages.length ? null : source.delayed.waitingSince,
    consumers: count,
    totals: { received, acknowledged, redelivered },
    rates,
    fullInMs,
    stall,
  };
}

function consumersOf(queue: Queue, connections: FlowConnections, now: number) {
  const consumers: ConsumerFacts[] = [];
  let count = 0;
  for (const [member] of queue.members) {
    if (member.consumer === null || member.consumer.isBrowser === true) continue;
    count += 1;
    const view = count > CONSUMERS_MAX ? null : consumerViewOf(queue, member, connections, now);
    if (view !== null) consumers.push(view);
  }
  return { count, consumers };
}
