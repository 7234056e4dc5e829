/** Finds what new settings would do to existing queues, sessions and subscriptions. */
import {
  NO_LIMIT,
  sourceQueueOf,
  QUEUE_SETTING_KEYS,
  queueSettingText,
  countText,
  countWithNoun,
  exactDurationText,
  type SlicedWork,
} from '../../base/index.ts';
import { NEVER_EXPIRES, queuedTimes, type Backlog, type QueueBounds } from '../../core/broker/index.ts';
import { forwardBoundsOf, forwardQueues, forwardQueueName } from '../../features/forwards/runtime/index.ts';
import { forwardedQueue } from '../../features/forwards/core/index.ts';
import type { Profile } from '../../profile/index.ts';
import { liveBoundsOf } from '../../runtime/connections/index.ts';
import { profileQueues, dropWarning, overflowOf } from '../../runtime/queues/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { DeletedMessages } from '../clients/deleted-messages.ts';
import { Affected, quoted } from './affected.ts';

export type BacklogEffectDeps = Pick<ServerCore, 'broker' | 'resolver' | 'connections'>;

const NAMED_MAX = 50;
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
    ...(yield* queueEffects(deps, next)),
    ...(yield* forwardEffects(deps, before, next)),
    ...(yield* sessionEffects(deps, next)),
    ...(yield* expiryEffects(deps, before, next)),
  ];
}

const fullText = (name: string, messages: number): string =>
  `${quoted(name)} (${countWithNoun(messages, 'message')})`;

const REFUSES = 'will be full, so that publishers are refused until there is space';

export function* queueEffects(
  { broker, resolver: present }: BacklogEffectDeps,
  next: Profile,
): SlicedWork<string[]> {
  const resolver = present.withProfile(next);
  const declared = new Map(
    [
      ...profileQueues(next).map((queue) => resolver.resolve({ ...queue, origin: 'profile' })),
      ...forwardQueues(next.forwards),
    ].map((queue) => [queue.name, queue]),
  );
  const drops: string[] = [];
  const full = new Affected();
  for (const found of broker.queues.all()) {
    yield;
    const { name, queue, settings } = found;
    if (queue.length === 0) continue;
    const isOfForward = sourceQueueOf(name).startsWith(forwardQueueName(''));
    const wanted = declared.get(name) ?? (isOfForward ? found : resolver.resolve(found));
    const drop = dropWarning(found, wanted);
    if (drop !== null) drops.push(drop);
    else if (!isOfForward && overflowOf(queue, settings.bounds, wanted.settings.bounds) !== null)
      full.add(fullText(name, queue.length));
  }
  const more = drops.splice(NAMED_MAX).length;
  if (more > 0) drops.push(`${countWithNoun(more, 'more queue')} will also drop messages`);
  return [...drops, ...full.texts('queue', REFUSES)];
}

/** Counting may read the disk. */
const OLD_MESSAGES_MAX = 10_000;

/** `queueEffects` has those of `dropOldest`. */
function* forwardEffects(
  { broker, connections }: BacklogEffectDeps,
  before: Profile,
  next: Profile,
): SlicedWork<string[]> {
  const [old, refusing, dropping] = [new Affected(), new Affected(), new Affected()];
  for (const [name, forward] of Object.entries(next.forwards)) {
    const queueNow = () => broker.queues.get(forwardQueueName(name))?.queue;
    const [queue, previous] = [queueNow(), before.forwards[name]];
    // One that reads a queue has no limits of its own.
    if (!forward.enabled || forwardedQueue(forward) !== null || queue === undefined) continue;
    const had = previous?.enabled === true ? previous : null;
    const bounds = forwardBoundsOf(forward);
    const isFull = overflowOf(queue, had === null ? ANY_BOUNDS : forwardBoundsOf(had), bounds) !== null;
    if (isFull && bounds.whenFull !== 'dropOldest')
      (bounds.whenFull === 'refuse' ? refusing : dropping).add(fullText(name, queue.length));
    const { ageMax } = forward.limits;
    if (!isSooner(ageMax, had?.limits.ageMax ?? 0)) continue;
    const until = (connections.knownPairTime() ?? 0) - ageMax;
    let count = 0;
    for (const queued of queue.since(0)) {
      if ((queuedTimes(queued).arrivedAt ?? Infinity) > until || (count += 1) === OLD_MESSAGES_MAX) break;
      yield;
      if (queueNow() !== queue) break;
    }
    if (count > 0)
      old.add(
        `${quoted(name)} (${count === OLD_MESSAGES_MAX ? 'at least ' : ''}${countText(count)} of ${countText(queue.length)})`,
      );
  }
  return [
    ...old.texts('forward', 'will drop the messages that are older than limits.ageMax'),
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
    if (bounds.whenFull === 'refuse') return full.add(fullText(name, messages.length));
    const share = `${overflow.isEstimate ? 'about ' : ''}${countText(overflow.count)} of ${countText(messages.length)}`;
    dropping.add(`${quoted(name)} (${share})`, overflow.count);
  };
  for (const backlog of broker.backlogs()) {
    if (backlog.declared === null) visit(backlog);
    yield;
  }
  const slow = new Affected();
  for (const { isDurable, name, messages, bounds: had } of connections.connectedSessions()) {
    if (!isDurable && overflowOf(messages, had, bounds) !== null) slow.add(fullText(name, messages.length));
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
        sessions.add(fullText(session.clientId, messages), messages);
      }
      yield;
    }
  const { deleteAfter } = next.durableSubscriptions;
  if (isSooner(deleteAfter, before.durableSubscriptions.deleteAfter))
    for (const { name, origin, terms, queue } of broker.queues.all()) {
      if (origin === 'subscription' && broker.queues.readersOf(name).length === 0)
        subscriptions.add(fullText(terms?.subscription?.name ?? name, queue.length), queue.length);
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
