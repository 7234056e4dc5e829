/** Finds the clients, sessions and subscriptions that lose something if access is decided in another way. */
import { QUEUES, type SlicedWork } from '../../base/index.ts';
import { LOSS_MARK, type Session } from '../../core/broker/index.ts';
import type { AccessController, ClientIdentity, ClientOrigin } from '../../runtime/access/index.ts';
import type { Connection } from '../../runtime/connections/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { DeletedMessages } from '../clients/deleted-messages.ts';
import { Affected, clientText, quoted, withFilters } from './affected.ts';

export type ClientEffectDeps = Pick<ServerCore, 'broker' | 'connections' | 'amqp' | 'access'>;

export type AccessComparison = Readonly<{
  before: AccessController;
  /** Each state that the change passes through or ends with. A review may run in any of them. */
  after: readonly AccessController[];
  /** Users whose sessions end, which is an effect of its own. */
  removed?: ReadonlySet<string>;
  /** What a client's next connection would show, if that differs from its present one. */
  originOf?: (connection: Connection, access: AccessController) => ClientOrigin;
}>;

const ownerOf = (user: string | null, clientId: string): ClientIdentity => ({
  type: 'admitted',
  user,
  clientId,
  loginMethod: { kind: 'none' },
});

export function* clientEffects(deps: ClientEffectDeps, comparison: AccessComparison): SlicedWork<string[]> {
  const { broker, connections, amqp } = deps;
  const { before, after, removed, originOf = ({ login }: Connection) => login.origin } = comparison;
  const isLost = (may: (access: AccessController) => boolean): boolean => !after.every(may) && may(before);
  const isRemoved = (user: string | null): boolean => user !== null && removed?.has(user) === true;
  const isRevoked = (identity: ClientIdentity): boolean => isLost((access) => access.isCurrent(identity));
  const [disconnected, refused, publishers] = [new Affected(), new Affected(), new Affected()];
  const renamed = new Affected();
  const identities = new Map<Session, ClientIdentity>();
  for (const connection of connections.connected()) {
    const { identity, login, session, traffic } = connection;
    yield;
    if (identity === null) continue;
    if (session !== null) identities.set(session, identity);
    const [had, ...logins] = [before, ...after].map((access) =>
      access.nextLogin(identity, originOf(connection, access), login.sent),
    );
    const other = logins.find((one) => one?.user !== identity.user && one?.user !== had?.user);
    if (isRevoked(identity)) disconnected.add(clientText(identity));
    else if (other === null) refused.add(clientText(identity));
    else if (other !== undefined)
      renamed.add(`${clientText(identity)} (${other.user === null ? 'anonymous' : quoted(other.user)})`);
    else {
      const topics = Array.from(traffic.addresses.all(), ({ address }) => address).filter((address) =>
        isLost((access) => access.mayPublish(identity, address)),
      );
      if (topics.length > 0) publishers.add(withFilters(clientText(identity), topics));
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
    if (filters.length > 0)
      (identities.has(session) ? online : offline).add(withFilters(clientText(identity), filters));
  }

  const links = new Affected();
  for (const client of amqp.clients()) {
    const { identity, listener } = client.connection;
    if (identity === null || isRevoked(identity)) continue;
    const addresses = new Set<string>();
    for (const { address, use, isTemporary } of client.uses()) {
      const may = (access: AccessController): boolean =>
        isTemporary
          ? access.mayUseTemporary(identity, address, use === 'send' ? 'publish' : 'subscribe')
          : use === 'send'
            ? access.mayPublish(identity, address)
            : access.maySubscribe(identity, address, listener.topicPrefix);
      if (isLost(may)) addresses.add(address.startsWith(QUEUES) ? address.slice(QUEUES.length) : address);
      yield;
    }
    if (addresses.size > 0) links.add(withFilters(clientText(identity), [...addresses]));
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
      suspended.add(
        `${quoted(terms.subscription?.name ?? '')} of ${withFilters(clientText(identity), [filter])}`,
      );
  }

  return [
    ...disconnected.texts('client', 'will be disconnected'),
    ...refused.texts('connected client', 'will be refused at the next login'),
    ...renamed.texts('connected client', 'will be another user at the next login, with other permissions'),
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
