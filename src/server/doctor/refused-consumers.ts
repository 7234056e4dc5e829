/** Finds the consumers that a rule turns away from a queue that collects a denied topic. */
import { isQueueFamily, QUEUES, shellQuote, visibleText, type SlicedWork } from '../../base/index.ts';
import { appliesTo, groupKey, isOverlap, levelsOf, type Rule } from '../../core/access/index.ts';
import { queueAddress } from '../../core/broker/index.ts';
import type { Profile } from '../../profile/index.ts';
import { collectedTopicsOf } from '../../runtime/access/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';

export type RefusedConsumerDeps = Pick<ServerCore, 'broker' | 'access'> &
  Readonly<{ profile: Pick<Profile, 'access'> }>;

type Client = Readonly<{ user: string | null; clientId: string }>;

const NAMED_MAX = 10;
/** A pair can have 100,000 users and 10,000 queues. */
const CHECKS_MAX = 200_000;

/** Returns a warning that names those whom this rule concerns; null if there are none. */
export function* refusedConsumers(deps: RefusedConsumerDeps, rule: Rule): SlicedWork<string | null> {
  const { broker, access, profile } = deps;
  const isForQueues = rule.filter.startsWith(QUEUES) || isQueueFamily(rule.filter);
  if (rule.action === 'publish' || (rule.effect === 'allow') !== isForQueues) return null;
  const denied = levelsOf(rule.filter).map((level) => (/%[uc]/.test(level) ? '+' : level));
  const isMeant = (topic: string): boolean => isForQueues || isOverlap(denied, levelsOf(topic));
  const found = new Set<string>();
  let users: readonly Client[] | undefined;
  let checks = 0;
  for (const { name, settings, origin } of broker.queues.all()) {
    yield;
    const address = queueAddress(name);
    if (settings.readers !== 'clients' || origin === 'subscription') continue;
    if (!collectedTopicsOf(address, { queues: () => broker.queues }).some(isMeant)) continue;
    // Only those who read it now show the accounts of a directory, and rules for client IDs.
    const readers = isForQueues ? [] : readersOf(deps, name);
    users ??= yield* usersOf(deps, rule);
    for (const client of [...readers, ...users]) {
      if (found.size > NAMED_MAX || (checks += 1) > CHECKS_MAX) return warningOf(found);
      const topic = access.deniedQueueTopic(
        { type: 'admitted', loginMethod: { kind: 'none' }, ...client },
        address,
      );
      const mayRead = (): boolean =>
        readers.includes(client) ||
        broker.access.aclOf(client, profile.access.anonymousName || null).maySubscribe(address);
      if (topic !== null && isMeant(topic) && mayRead()) {
        const who = client.user === null ? 'anonymous clients' : `user ${shellQuote(client.user)}`;
        found.add(visibleText(`${who} at the queue ${shellQuote(name)} (from ${shellQuote(topic)})`));
      }
      yield;
    }
  }
  return warningOf(found);
}

const warningOf = (found: ReadonlySet<string>): string | null =>
  found.size === 0
    ? null
    : `these consumers are refused, because their queue collects a topic that is denied to them: ${listText([...found])}`;

const listText = (names: readonly string[]): string =>
  names.slice(0, NAMED_MAX).join(', ') + (names.length > NAMED_MAX ? ' and others' : '');

const readersOf = ({ broker }: RefusedConsumerDeps, queue: string): Client[] =>
  broker.queues.readersOf(queue).map((reader) => ({
    clientId: reader.clientId,
    user:
      reader.consumer?.client?.user ??
      ('user' in reader && typeof reader.user === 'string' ? reader.user : null),
  }));

function* usersOf({ broker: { access }, profile }: RefusedConsumerDeps, rule: Rule): SlicedWork<Client[]> {
  if (!rule.isGroup && rule.who !== '*')
    return [{ user: rule.who === profile.access.anonymousName ? null : rule.who, clientId: '' }];
  const users: Client[] = rule.isGroup ? [] : [{ user: null, clientId: '' }];
  for (const { name } of access.users()) {
    if (appliesTo(rule, name, new Set(access.memberships.groupsOf(name).map(groupKey))))
      users.push({ user: name, clientId: '' });
    yield;
  }
  return users;
}
