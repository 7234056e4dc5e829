/** Finds what new settings would do to the backlogs of forwards, and to sessions and subscriptions. */
import {
  NO_LIMIT,
  QUEUE_SETTING_KEYS,
  queueSettingText,
  countText,
  exactDurationText,
  type SlicedWork,
} from '../../base/index.ts';
import {
  NEVER_EXPIRES,
  queuedTimes,
  type Backlog,
  type Broker,
  type QueueBounds,
  type QueuedMessage,
} from '../../core/broker/index.ts';
import { forwardBoundsOf, forwardQueueName } from '../../features/forwards/runtime/index.ts';
import { dropsExpired, forwardedQueue } from '../../features/forwards/core/index.ts';
import type { Profile } from '../../profile/index.ts';
import { liveBoundsOf } from '../../runtime/connections/index.ts';
import { profileQueues, overflowOf } from '../../runtime/queues/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { DeletedMessages } from '../clients/deleted-messages.ts';
import { Affected, quoted, withMessages } from './affected.ts';

export type BacklogEffectDeps = Pick<ServerCore, 'broker' | 'resolver' | 'connections'>;

const ANY_BOUNDS: QueueBounds = { ...NO_LIMIT, whenFull: 'refuse' };

/** Returns a warning for each queue that loses settings which a command has given it. */
export function takenOverQueues({ broker, resolver: present }: BacklogEffectDeps, next: Profile): string[] {
  const resolver = present.withProfile(next);
  return profileQueues(next).flatMap((queue) => {
    const found = broker.queues.get(queue.name);
    if (found === null || found.origin === 'profile') return [];
    const { values, sources } = resolver.explain(resolver.resolve({ ...queue, origin: 'profile' }));
    const previous = resolver.explain(found).values;
    const lost = QUEUE_SETTING_KEYS.filter(
      (key) => previous[key] !== values[key] && sources[key] !== `queues.${queue.name}`,
    ).map((key) => `${key}: ${queueSettingText(key, previous[key])}`);
    return lost.length === 0
      ? []
      : [
          `the profile takes over the queue ${JSON.stringify(queue.name)}, which loses ${lost.join('; ')}. To keep that, add it to the queue in the profile`,
        ];
  });
}

export function* backlogEffects(
  deps: BacklogEffectDeps,
  before: Profile,
  next: Profile,
): SlicedWork<string[]> {
  return [
    ...(yield* forwardEffects(deps, before, next)),
    ...(yield* sessionEffects(deps, next)),
    ...(yield* expiryEffects(deps, before, next)),
  ];
}

export const REFUSES = 'will be full, so that publishers are refused until there is space';

/** Counting may read the disk. */
const CHECKED_MAX = 10_000;

/** Returns a text like `2 of 3`; null if no message matches. `matches`: null if no later one can. */
function* countMessages(
  broker: Broker,
  name: string,
  matches: (queued: QueuedMessage) => boolean | null,
): SlicedWork<string | null> {
  const queue = broker.queues.get(name)?.queue;
  let [count, checked] = [0, 0];
  for (const queued of queue?.since(0) ?? []) {
    const isMatch = matches(queued);
    if (isMatch === null) break;
    count += Number(isMatch);
    if ((checked += 1) === CHECKED_MAX) break;
    yield;
    if (broker.queues.get(name)?.queue !== queue) break;
  }
  const length = queue?.length ?? 0;
  if (checked < CHECKED_MAX || checked >= length)
    return count === 0 ? null : `${countText(count)} of ${countText(length)}`;
  return count === 0
    ? `perhaps some of ${countText(length)}`
    : `at least ${countText(count)} of ${countText(length)}`;
}

export function countExpiring(broker: Broker, name: string): SlicedWork<string | null> {
  const through = broker.queues.get(name)?.queue.expiringThrough ?? 0;
  return countMessages(broker, name, (queued) =>
    queued.number < through ? queuedTimes(queued).expiresAt !== null : null,
  );
}

/** `queueEffects` has those of `dropOldest`. */
function* forwardEffects(
  { broker, connections }: BacklogEffectDeps,
  before: Profile,
  next: Profile,
): SlicedWork<string[]> {
  const [old, expiring, refusing, dropping] = [
    new Affected(),
    new Affected(),
    new Affected(),
    new Affected(),
  ];
  for (const [name, forward] of Object.entries(next.forwards)) {
    const [queue, previous] = [broker.queues.get(forwardQueueName(name))?.queue, before.forwards[name]];
    // One that reads a queue has no limits of its own.
    if (!forward.enabled || forwardedQueue(forward) !== null || queue === undefined) continue;
    const had = previous?.enabled === true ? previous : null;
    const bounds = forwardBoundsOf(forward);
    const isFull = overflowOf(queue, had === null ? ANY_BOUNDS : forwardBoundsOf(had), bounds) !== null;
    if (isFull && bounds.whenFull !== 'dropOldest')
      (bounds.whenFull === 'refuse' ? refusing : dropping).add(withMessages(name, queue.length));
    if (dropsExpired(forward) && (had === null || !dropsExpired(had))) {
      const share = yield* countExpiring(broker, forwardQueueName(name));
      if (share !== null) expiring.add(`${quoted(name)} (${share})`);
    }
    const { ageMax } = forward.limits;
    if (!isSooner(ageMax, had?.limits.ageMax ?? 0)) continue;
    const until = (connections.knownPairTime() ?? 0) - ageMax;
    const share = yield* countMessages(
      broker,
      forwardQueueName(name),
      (queued) => (queuedTimes(queued).arrivedAt ?? Infinity) <= until || null,
    );
    if (share !== null) old.add(`${quoted(name)} (${share})`);
  }
  return [
    ...old.texts('forward', 'will drop the messages that are older than limits.ageMax'),
    ...expiring.texts('forward', 'will drop the messages that have an expiry, once that has passed'),
    ...dropping.texts('forward', 'will be full, so that new messages are dropped until there is space'),
    ...refusing.texts('forward', REFUSES),
  ];
}

function* sessionEffects(
  { broker, connections }: BacklogEffectDeps,
  { mqtt }: Profile,
): SlicedWork<string[]> {
  const bounds: QueueBounds = liveBoundsOf(mqtt);
  const [dropping, full] = [new Affected(), new Affected()];
  const visit = ({ name, messages, bounds: had }: Backlog): void => {
    const overflow = overflowOf(messages, had, bounds);
    if (overflow === null) return;
    if (bounds.whenFull === 'refuse') return full.add(withMessages(name, messages.length));
    const share = `${overflow.isEstimate ? 'about ' : ''}${countText(overflow.count)} of ${countText(messages.length)}`;
    dropping.add(`${quoted(name)} (${share})`, overflow.count);
  };
  for (const backlog of broker.backlogs()) {
    if (backlog.declared === null) visit(backlog);
    yield;
  }
  const slow = new Affected();
  for (const { isDurable, name, messages, bounds: had } of connections.connectedSessions()) {
    if (!isDurable && overflowOf(messages, had, bounds) !== null)
      slow.add(withMessages(name, messages.length));
    yield;
  }
  const noun = ['MQTT session or shared subscription', 'MQTT sessions or shared subscriptions'] as const;
  return [
    ...dropping.texts(noun, `will drop ${dropping.messages}, the oldest first, when the next one arrives`),
    ...full.texts(noun, REFUSES),
    ...slow.texts('subscriber', 'without a durable session will be at the new limit, and be disconnected'),
  ];
}

/** Returns true if a time has become shorter. 0: never. */
const isSooner = (seconds: number, before: number): boolean =>
  seconds !== 0 && (before === 0 || seconds < before);

function* expiryEffects(
  { broker, connections }: BacklogEffectDeps,
  before: Profile,
  next: Profile,
): SlicedWork<string[]> {
  const now = connections.knownPairTime() ?? 0;
  const [sessions, subscriptions] = [new Affected(), new Affected()];
  const [{ sessionExpiryMax }, deleted] = [next.mqtt, new DeletedMessages(broker)];
  if (sessionExpiryMax < Math.min(before.mqtt.sessionExpiryMax, NEVER_EXPIRES))
    for (const session of broker.sessions()) {
      if (session.detachedAt !== null && (session.expiresAt ?? Infinity) > now + sessionExpiryMax * 1000) {
        const messages = deleted.add(session);
        sessions.add(withMessages(session.clientId, messages), messages);
      }
      yield;
    }
  const { deleteAfter } = next.durableSubscriptions;
  if (isSooner(deleteAfter, before.durableSubscriptions.deleteAfter))
    for (const { name, origin, terms, queue } of broker.queues.all()) {
      if (origin === 'subscription' && broker.queues.readersOf(name).length === 0)
        subscriptions.add(withMessages(terms?.subscription?.name ?? name, queue.length), queue.length);
      yield;
    }
  const timeText = (seconds: number): string => exactDurationText(seconds * 1000);
  return [
    ...sessions.texts(
      'offline MQTT session',
      `will be deleted with ${sessions.messages}, unless the client returns within ${timeText(sessionExpiryMax)}`,
    ),
    ...subscriptions.texts(
      'durable subscription',
      `will be deleted with ${subscriptions.messages}, once unused for ${timeText(deleteAfter)}`,
    ),
  ];
}
