/** Finds out how much of each limit of the whole pair is in use, and by whom. */
import { LIMITS, type PairLimit } from '../../base/index.ts';
import { branchBytes, type Broker, type DeclaredQueueView } from '../../core/broker/index.ts';
import type { AcceptLimits } from '../../io/net/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import type { OperatorAccounts } from '../operators/operator-accounts.ts';

export type LimitSources = Pick<ServerCore, 'connections' | 'destinations'> &
  Readonly<{
    broker: Broker;
    profile: Pick<Profile, 'mqtt' | 'autoQueues'>;
    accepted: Pick<AcceptLimits, 'connections' | 'filesForClients' | 'bounds'>;
    operators: Pick<OperatorAccounts, 'all'>;
    isManaged: (queue: DeclaredQueueView, broker: Broker) => boolean;
  }>;

/** A holder, and a part of what it holds. */
export type Share = readonly [holder: string, amount: number];

/**
 * `used`: null if it is the sum of the shares. `atMost`: a quick upper bound for that sum. The shares are read over
 * several turns.
 */
export type LimitUse = Readonly<{
  max: number;
  used: number | null;
  atMost?: number;
  shares: () => Iterable<Share>;
}>;

function* sharesOf<T>(items: Iterable<T>, shareOf: (item: T) => Share): Generator<Share> {
  for (const item of items) yield shareOf(item);
}

/** The queues that clients read. `queues.all()` would copy them in one turn. */
function* queuesOf(broker: Broker): Generator<DeclaredQueueView> {
  for (const { declared } of broker.durableQueues()) {
    const queue = declared === null ? null : broker.queues.get(declared.name);
    if (queue !== null) yield queue;
  }
}

/** Returns the start of a name, such as `orders.*` or `device-*`, because programs make names from a pattern. */
const familyOf = (name: string): string => name.replace(/^(.+?(?:[./:_-]|(?=\d))).+$/s, '$1*');

function retained({ broker }: LimitSources, unit: 'messages' | 'bytes', max: number): LimitUse {
  const { byPublisher, [unit]: used } = broker.retainedUse;
  return { max, used, shares: () => sharesOf(byPublisher, ([publisher, use]) => [publisher, use[unit]]) };
}

function owned({ broker }: LimitSources, origin: DeclaredQueueView['origin'], max: number): LimitUse {
  const shareOf = (queue: DeclaredQueueView): Share => [
    queue.terms?.owner?.container ?? '',
    Number(queue.origin === origin),
  ];
  return { max, used: broker.queues.countOf(origin), shares: () => sharesOf(queuesOf(broker), shareOf) };
}

export const LIMIT_USES: Readonly<Record<PairLimit, (sources: LimitSources) => LimitUse>> = {
  'mqtt.connectionsMax': ({ accepted, connections }) => ({
    max: Math.min(accepted.bounds.connectionsMax, accepted.filesForClients),
    used: accepted.connections,
    shares: () => sharesOf(connections.connected(), ({ remote }) => [remote.replace(/:\d+$/, ''), 1]),
  }),
  'mqtt.retainedMessagesMax': (sources) =>
    retained(sources, 'messages', sources.profile.mqtt.retainedMessagesMax),
  'mqtt.retainedSizeMax': (sources) => retained(sources, 'bytes', sources.profile.mqtt.retainedSizeMax),
  'mqtt.localQueuesSizeMax': ({ broker, connections }) => ({
    ...broker.localQueuesUse,
    shares: () =>
      sharesOf(connections.connectedSessions(), ({ clientId, isDurable, queue }) => [
        clientId,
        isDurable ? 0 : queue.bytes,
      ]),
  }),
  'autoQueues.countMax': ({ profile, broker, destinations }) => ({
    max: profile.autoQueues.countMax,
    used: null,
    atMost: broker.queues.countOf('automatic') + broker.queues.countOf('operator'),
    shares: () =>
      sharesOf(queuesOf(broker), (queue) => [
        familyOf(queue.name),
        Number(destinations.quotas.holdsAutomaticPlace(queue)),
      ]),
  }),
  'autoQueues.subscriptionsMax': (sources) =>
    owned(sources, 'subscription', sources.profile.autoQueues.subscriptionsMax),
  'autoQueues.temporaryMax': (sources) =>
    owned(sources, 'temporary', sources.profile.autoQueues.temporaryMax),
  'autoQueues.declaredMax': ({ profile, broker }) => ({
    max: profile.autoQueues.declaredMax,
    used: broker.queues.countOf('client'),
    shares: () =>
      sharesOf(queuesOf(broker), ({ name, origin }) => [familyOf(name), Number(origin === 'client')]),
  }),
  'autoQueues.exchangesMax': ({ profile, broker: { exchanges } }) => ({
    max: profile.autoQueues.exchangesMax,
    used: exchanges.count,
    shares: () => sharesOf(exchanges.all(), ({ name }) => [familyOf(name), 1]),
  }),
  'autoQueues.bindingsMax': ({ profile, broker: { exchanges } }) => ({
    max: profile.autoQueues.bindingsMax,
    used: exchanges.bindingCount,
    shares: () => sharesOf(exchanges.sources(), (name) => [name, exchanges.bindingsFrom(name).size]),
  }),
  selectorsBytes: ({ broker }) => ({
    max: LIMITS.selectorsBytes,
    used: null,
    shares: () => broker.groupDispatch.sizesOf('selectors'),
  }),
  allAnnotationsBytes: ({ broker }) => ({
    max: LIMITS.allAnnotationsBytes,
    used: null,
    shares: () => broker.groupDispatch.sizesOf('annotations'),
  }),
  xaBranches: ({ broker: { branches } }) => ({
    max: LIMITS.xaBranches,
    used: branches.use.count,
    shares: () => sharesOf(branches.unresolved(), ({ clientId }) => [clientId, 1]),
  }),
  xaBranchesBytes: ({ broker: { branches } }) => ({
    max: LIMITS.xaBranchesBytes,
    used: branches.use.bytes,
    shares: () => sharesOf(branches.unresolved(), (branch) => [branch.clientId, branchBytes(branch)]),
  }),
  users: ({ broker: { access } }) => ({
    max: LIMITS.users,
    used: access.userCount,
    shares: () => sharesOf(access.namesIn('users'), (name) => [familyOf(name), 1]),
  }),
  rules: ({ broker: { access } }) => ({
    max: LIMITS.rules,
    used: access.ruleCount,
    shares: () => sharesOf(access.namesIn('rules'), (who) => [who, 1]),
  }),
  memberships: ({ broker: { access } }) => ({
    max: LIMITS.memberships,
    used: access.memberships.count,
    shares: () => sharesOf(access.memberships.sizes, ([key, size]) => [key.replace(/^=/, ''), size]),
  }),
  operators: ({ operators: { all } }) => ({
    max: LIMITS.operators,
    used: all.length,
    shares: () => sharesOf(all, ({ role }) => [role, 1]),
  }),
  managedQueues: ({ broker, isManaged }) => ({
    max: LIMITS.managedQueues,
    used: null,
    atMost: broker.queues.countOf('profile') + broker.queues.countOf('operator'),
    shares: () =>
      sharesOf(queuesOf(broker), (queue) => [familyOf(queue.name), Number(isManaged(queue, broker))]),
  }),
};
