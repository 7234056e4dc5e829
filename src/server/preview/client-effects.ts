/** Finds the clients, sessions and subscriptions that lose something if access is decided in another way. */
import { QUEUES, type SlicedWork } from '../../base/index.ts';
import { LOSS_MARK, type Session } from '../../core/broker/index.ts';
import type { AccessController, ClientIdentity } from '../../runtime/access/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { DeletedMessages } from '../clients/deleted-messages.ts';
import { Affected, clientText, quoted } from './affected.ts';

export type ClientEffectDeps = Pick<ServerCore, 'broker' | 'connections' | 'amqp' | 'access'>;

export type AccessComparison = Readonly<{
  before: AccessController;
  /** Each state that the change passes through or ends with. A review may run in any of them. */
  after: readonly AccessController[];
  /** Users whose sessions end, which is an effect of its own. */
  removed?: ReadonlySet<string>;
}>;

const FILTERS_NAMED_MAX = 3;

const ownerOf = (user: string | null, clientId: string): ClientIdentity => ({
  type: 'admitted',
  user,
  clientId,
  loginMethod: { kind: 'none' },
});

const withFilters = (identity: ClientIdentity, filters: readonly string[]): string =>
  `${clientText(identity)} (${filters
    .slice(0, FILTERS_NAMED_MAX)
    .map((filter) => quoted(filter))
    .join(', ')}${filters.length > FILTERS_NAMED_MAX ? ', …' : ''})`;

export function* clientEffects(deps: ClientEffectDeps, comparison: AccessComparison): SlicedWork<string[]> {
  const { broker, connections, amqp } = deps;
  const { before, after, removed } = comparison;
  const isLost = (may: (access: AccessController) => boolean): boolean => !after.every(may) && may(before);
  const isRemoved = (user: string | null): boolean => user !== null && removed?.has(user) === true;
  const isRevoked = (identity: ClientIdentity): boolean => isLost((access) => access.isCurrent(identity));
  const [disconnected, refused, publishers] = [new Affected(), new Affected(), new Affected()];
  const identities = new Map<Session, ClientIdentity>();
  for (const { identity, login, session, traffic } of connections.connected()) {
    yield;
    if (identity === null) continue;
    if (session !== null) identities.set(session, identity);
    if (isRevoked(identity)) disconnected.add(clientText(identity));
    else if (isLost((access) => access.wouldAdmit(identity, login.origin))) refused.add(clientText(identity));
    else {
      const topics = Array.from(traffic.addresses.all(), ({ address }) => address).filter((address) =>
        isLost((access) => access.mayPublish(identity, address)),
      );
      if (topics.length > 0) publishers.add(withFilters(identity, topics));
    }
  }

  const [online, offline, shared] = [new Affected(), new Affected(), new Affected()];
  const deleted = new DeletedMessages(broker);
  for (const session of connections.sessions()) {
    yield;
    if (isRemoved(session.user)) continue;
    const identity = identities.get(session) ?? ownerOf(session.user, session.clientId);
    const filters: string[] = [];
    for (const subscription of session.subscriptions.values()) {
      const { filter, group } = subscription;
      yield;
      if (filter === LOSS_MARK.filter || !isLost((access) => access.maySubscribe(identity, filter))) continue;
      filters.push(filter);
      const messages = session.isDurable ? deleted.addSubscription(subscription) : 0;
      if (messages > 0) shared.add(quoted(`$share/${group ?? ''}/${filter}`), messages);
    }
    if (filters.length > 0) (identities.has(session) ? online : offline).add(withFilters(identity, filters));
  }

  const links = new Affected();
  for (const client of amqp.clients()) {
    const { identity, listener } = client.connection;
    if (identity === null || isRevoked(identity)) continue;
    const addresses = new Set<string>();
    for (const { address, use } of client.namedUses()) {
      const may = (access: AccessController): boolean =>
        use === 'send'
          ? access.mayPublish(identity, address)
          : access.maySubscribe(identity, address, listener.topicPrefix);
      if (isLost(may)) addresses.add(address.startsWith(QUEUES) ? address.slice(QUEUES.length) : address);
      yield;
    }
    if (addresses.size > 0) links.add(withFilters(identity, [...addresses]));
    yield;
  }

  const suspended = new Affected();
  for (const { origin, terms, settings } of broker.queues.all()) {
    yield;
    const [filter] = settings.filters;
    if (origin !== 'subscription' || terms?.owner === undefined || filter === undefined) continue;
    if (terms.subscription?.isGlobal === true || isRemoved(terms.owner.user)) continue;
    const identity = ownerOf(terms.owner.user, terms.owner.container);
    if (isLost((access) => access.maySubscribe(identity, filter)))
      suspended.add(`${quoted(terms.subscription?.name ?? '')} of ${withFilters(identity, [filter])}`);
  }

  return [
    ...disconnected.texts('client', 'will be disconnected'),
    ...refused.texts('connected client', 'will be refused at the next login'),
    ...publishers.texts('connected client', 'will no longer be allowed to publish as before'),
    ...online.texts('connected MQTT client', 'will lose subscriptions, and be disconnected'),
    ...offline.texts(
      'offline MQTT session',
      'will lose subscriptions, which undoing the change does not restore',
    ),
    ...shared.texts(
      'shared subscription',
      `will lose its last member, and be deleted with ${shared.messages}`,
    ),
    ...links.texts('AMQP, OpenWire or STOMP client', 'will lose producers or consumers'),
    ...suspended.texts('durable subscription', 'will get no new messages'),
  ];
}
