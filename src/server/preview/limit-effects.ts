/** Finds the limits for all clients together that new settings lower to what is in use. */
import { isDeepStrictEqual } from 'node:util';
import { addToTopN, bytesText, countText, type SlicedWork } from '../../base/index.ts';
import type { Session } from '../../core/broker/index.ts';
import type { Profile } from '../../profile/index.ts';
import { temporaryCountMax } from '../../runtime/queues/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { Affected, checkClients, quoted, withMessages } from './affected.ts';
import type { Profiles } from './listener-effects.ts';

export type LimitEffectDeps = Pick<ServerCore, 'broker' | 'connections' | 'destinations'>;

const LONGEST_MAX = 3;
const RETAINED = 'retained messages for new topics';

export function* limitEffects(deps: LimitEffectDeps, { before, next }: Profiles): SlicedWork<string[]> {
  const { broker, connections, destinations } = deps;
  const isReached = (maxOf: (profile: Profile) => number, used: number): boolean =>
    maxOf(next) < maxOf(before) && used >= maxOf(next);
  const reached = (key: string, used: string, refused: string): string =>
    `${key} will be reached, with ${used} in use. Nothing is deleted, but ${refused} will be refused`;
  const texts: string[] = [];

  const { messages, bytes, byPublisher } = broker.retainedUse;
  if (isReached(({ mqtt }) => mqtt.retainedMessagesMax, messages))
    texts.push(reached('mqtt.retainedMessagesMax', countText(messages), RETAINED));
  if (isReached(({ mqtt }) => mqtt.retainedSizeMax, bytes))
    texts.push(reached('mqtt.retainedSizeMax', bytesText(bytes), 'new or larger retained messages'));
  texts.push(
    ...(yield* checkClients(connections.connected(), (one) => one, [
      texts.length > 0 && {
        predicate: 'with retained messages will get that refusal, which disconnects a client of MQTT 3.1.1',
        concerns: ({ traffic }) => traffic.habits.hasRetained,
      },
    ])),
  );
  const publishers = new Affected();
  if (next.mqtt.retainedPerClientMax < before.mqtt.retainedPerClientMax)
    for (const [clientId, use] of byPublisher) {
      if (use.messages >= next.mqtt.retainedPerClientMax)
        publishers.add(withMessages(clientId, use.messages));
      yield;
    }
  texts.push(...publishers.texts('client', `at mqtt.retainedPerClientMax will be refused ${RETAINED}`));

  texts.push(...(yield* localQueueEffects(deps, next.mqtt.localQueuesSizeMax)));

  for (const host of before.amqp.virtualHosts)
    if (!next.amqp.virtualHosts.includes(host))
      texts.push(
        `Clients will no longer be able to connect to the virtual host ${quoted(host)}. Its queues stay`,
      );

  if (isDeepStrictEqual(before.autoQueues, next.autoQueues)) return texts;
  const counts = {
    countMax: 0,
    subscriptionsMax: broker.queues.countOf('subscription'),
    temporaryMax: broker.queues.countOf('temporary'),
    declaredMax: broker.queues.countOf('client'),
    exchangesMax: broker.exchanges.count,
    bindingsMax: broker.exchanges.bindingCount,
  };
  const byUser = new Map<string | null, { count: number; bytes: number }>();
  for (const queue of broker.queues.all()) {
    yield;
    counts.countMax += Number(destinations.quotas.holdsAutomaticPlace(queue));
    if (queue.origin !== 'temporary') continue;
    const user = queue.terms?.owner?.user ?? null;
    const own = byUser.get(user) ?? { count: 0, bytes: 0 };
    byUser.set(user, { count: own.count + 1, bytes: own.bytes + queue.queue.bytes });
  }
  for (const [key, what] of CREATED)
    if (isReached(({ autoQueues }) => autoQueues[key], counts[key]))
      texts.push(reached(`autoQueues.${key}`, countText(counts[key]), what));
  const [atCount, atSize] = [new Affected(), new Affected()];
  for (const [user, own] of byUser) {
    const name = user === null ? 'anonymous' : quoted(user);
    if (isReached(({ autoQueues }) => temporaryCountMax(autoQueues, broker, user), own.count))
      atCount.add(`${name} (${countText(own.count)})`);
    if (isReached(({ autoQueues }) => autoQueues.temporaryPerUserSizeMax, own.bytes))
      atSize.add(`${name} (${bytesText(own.bytes)})`);
  }
  return [
    ...texts,
    ...atCount.texts('user', 'will be refused further temporary queues and topics'),
    ...atSize.texts('user', 'will get no further messages in temporary queues'),
  ];
}

function* localQueueEffects(
  { broker, connections }: LimitEffectDeps,
  bytesMax: number,
): SlicedWork<string[]> {
  const { used, max } = broker.localQueuesUse;
  if (bytesMax >= max || used <= bytesMax) return [];
  const longest: Session[] = [];
  for (const session of connections.connectedSessions()) {
    if (!session.isDurable && session.queue.length > 0)
      addToTopN(longest, session, (a, b) => a.queue.bytes > b.queue.bytes, LONGEST_MAX);
    yield;
  }
  const names = longest.map(({ clientId, queue }) => withMessages(clientId, queue.length)).join(', ');
  return [
    `mqtt.localQueuesSizeMax will be exceeded, with ${bytesText(used)} in use. Subscribers without durable sessions will be disconnected, those with the longest queues first${names === '' ? '' : `: ${names}`}`,
  ];
}

const CREATED = [
  ['countMax', 'new queues of clients'],
  ['subscriptionsMax', 'new durable subscriptions'],
  ['temporaryMax', 'new temporary queues and topics'],
  ['declaredMax', 'new queues of AMQP 0-9-1 clients'],
  ['exchangesMax', 'new exchanges'],
  ['bindingsMax', 'new bindings'],
] as const;
