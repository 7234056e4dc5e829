/**
 * Starts the file of `lockstep move` with what the configuration says, and reports what the move will need while there is
 * still time to provide it. Source: docs/setup/from-activemq.md.
 */
import { stringify } from 'yaml';
import type { Permissions, UserRights } from './authorization.ts';
import type { ImportedConnectors } from './connectors.ts';
import type { ImportContext } from './context.ts';
import { covers, destinationsIn, intersection, isPlainPattern, type Destination } from './destinations.ts';
import type { Element } from './element.ts';

const RECEIPTS = 'lockstep.move';
const HEAD = `# For lockstep move activemq. Add both URLs and logins: docs/setup/from-activemq.md#the-file
activemq: { url: '' }
lockstep: { url: '' }
`;

/** Returns the text of the file. */
export function importMoveNeeds(
  context: ImportContext,
  { protocols, listeners }: ImportedConnectors,
  permissions: Permissions,
): string {
  const { broker } = context;
  if (protocols.size > 0 && !protocols.has('openwire'))
    broker.remark(
      'loss',
      "lockstep move needs OpenWire at both brokers. Add a tcp:// connector to ActiveMQ, which needs a restart, and turn on the pair's listeners.openwire",
    );
  else if (listeners.openwire?.enabled !== true && listeners.openwires?.enabled !== true)
    broker.remark(
      'loss',
      "lockstep move needs OpenWire at both brokers. Turn on the pair's listeners.openwire",
    );
  if (protocols.has('mqtt'))
    broker.remark('loss', 'retained MQTT messages do not move. Publish them again to the pair');
  const hasJmx = valueOf(context, broker, 'useJmx') !== 'false';
  if (!hasJmx && !broker.descendants().some(({ name }) => name === 'statisticsBrokerPlugin'))
    broker.remark(
      'differs',
      "without JMX, lockstep move can't compare its counts with ActiveMQ's, and needs --unchecked (docs/setup/from-activemq.md#counts)",
    );
  const receipts = permissions === 'open' ? RECEIPTS : reportPermissions(context, permissions, hasJmx);
  const deadLetters = deadLettersOf(context);
  const values = {
    ...(receipts === RECEIPTS ? {} : { receipts }),
    ...(deadLetters.length > 0 && { deadLetters }),
  };
  return HEAD + (Object.keys(values).length > 0 ? stringify(values) : '');
}

/** Reads an attribute without counting it as used. */
const valueOf = ({ conf }: ImportContext, element: Element, name: string): string | undefined => {
  const text = element.peek(name);
  return text === undefined ? undefined : conf.expand(text, element.at(name));
};

const patternsIn = (context: ImportContext, entry: Element, kind: Destination['kind']): string[] =>
  destinationsIn(valueOf(context, entry, kind) ?? '', kind).map(({ name }) => name);

/** Something that the user of `lockstep move` needs. `lack` follows "ann may not". */
type Need = Readonly<{ isMet: (user: UserRights) => boolean; lack: string }>;

const may = (user: UserRights, right: 'read' | 'write', kind: Destination['kind'], name: string): boolean =>
  user.patterns(right, kind).some((pattern) => covers(pattern, name));

function needsOf(context: ImportContext, hasJmx: boolean): Need[] {
  const isOn = (name: string, usual: string): boolean =>
    (valueOf(context, context.broker, name) ?? usual) === 'true';
  const listing: Need = {
    isMet: (user) =>
      may(user, 'read', 'queue', '>') ||
      (isOn('advisorySupport', 'true') && may(user, 'read', 'topic', 'ActiveMQ.Advisory.Queue')),
    lack: "read the queue > or get ActiveMQ.Advisory.Queue, so lockstep move can't list the queues. List their names or patterns under queues in move.yaml",
  };
  const scheduled: Need = {
    isMet: (user) => may(user, 'write', 'topic', 'ActiveMQ.Scheduler.Management'),
    lack: 'write to ActiveMQ.Scheduler.Management, so scheduled messages stay behind. Add an entry, or move them when they are due',
  };
  return [
    ...(hasJmx ? [] : [listing]),
    {
      isMet: (user) => may(user, 'read', 'queue', 'ActiveMQ.DLQ'),
      lack: 'read ActiveMQ.DLQ, so any dead letters in it stay behind. Moving them needs an entry with read',
    },
    ...(isOn('schedulerSupport', 'false') ? [scheduled] : []),
  ];
}

/** Finds the user who can run most of the move, and reports what it lacks. Returns the name for the receipts. */
function reportPermissions(
  context: ImportContext,
  users: Exclude<Permissions, 'open'>,
  hasJmx: boolean,
): string {
  const { broker } = context;
  const [needs, choose] = [needsOf(context, hasJmx), 'or name another unused queue with --receipts'];
  const known = users === 'unknown' ? [] : users;
  const [best] = known
    .map((user) => ({ user, receipts: receiptsOf(user), lacks: needs.filter(({ isMet }) => !isMet(user)) }))
    .map((one) => ({
      ...one,
      rank:
        2 * one.lacks.length +
        (one.receipts === null ? 2 * needs.length + 2 : Number(one.receipts !== RECEIPTS)),
    }))
    .sort((one, other) => one.rank - other.rank);
  if (best === undefined) {
    broker.remark(
      'differs',
      `the import does not know the permissions of ActiveMQ's users. Run lockstep move as one who has read, write and admin for ${RECEIPTS}, ${choose}. Its --dry-run checks that`,
    );
    return RECEIPTS;
  }
  const { user, receipts, lacks } = best;
  for (const { isMet, lack } of lacks)
    broker.remark('loss', `${known.some(isMet) ? `${user.who} may not` : 'no imported user may'} ${lack}`);
  if (receipts === null)
    broker.remark(
      'loss',
      `no imported user has read, write and admin for ${RECEIPTS} or another new name, but lockstep move needs a queue for its receipts. Name an unused one with --receipts, for which its user has them. If ActiveMQ has no such user or queue, add an entry and restart ActiveMQ`,
    );
  else if (receipts === RECEIPTS)
    broker.remark(
      'translated',
      `lockstep move can keep its receipts in ${RECEIPTS} if it runs as ${user.who}`,
    );
  else
    broker.remark(
      'differs',
      `move.yaml names ${receipts} for the receipts of lockstep move. Run it as ${user.who}, ${choose}, for which its user has read, write and admin`,
    );
  return receipts ?? RECEIPTS;
}

/** Returns a new name of a queue that the user may read, write and create; null if there is none. */
function receiptsOf(user: UserRights): string | null {
  const usable = (['read', 'write'] as const).reduce(
    (sofar, right) => {
      const further = user.patterns(right, 'queue');
      return [...new Set(sofar.flatMap((one) => further.flatMap((other) => intersection(one, other) ?? [])))];
    },
    user.patterns('admin', 'queue'),
  );
  if (usable.some((pattern) => covers(pattern, RECEIPTS))) return RECEIPTS;
  const found = usable.find(
    (pattern) =>
      isPlainPattern(pattern) && /[*>]/.test(pattern) && !/^(?:ActiveMQ|DLQ|Consumer)\./.test(pattern),
  );
  return found?.replace(/[*>]/g, 'lockstep-move') ?? null;
}

/** Returns the entries of `deadLetters` for the strategies that have names of their own. */
function deadLettersOf(context: ImportContext): unknown[] {
  const policies = context.broker.descendants().filter(({ name }) => name === 'policyEntry');
  const entries = policies.flatMap((policy) =>
    policy.descendants().flatMap((strategy): unknown[] => {
      const value = (name: string) => valueOf(context, strategy, name);
      if (strategy.name === 'sharedDeadLetterStrategy') {
        const queues = strategy.descendants().filter(({ name }) => name === 'queue');
        const names = [
          value('deadLetterQueue'),
          ...queues.map((one) => valueOf(context, one, 'physicalName')),
        ];
        return names.flatMap((name) =>
          name === undefined || name.startsWith('#')
            ? []
            : destinationsIn(name, 'queue').map((one) => one.name),
        );
      }
      if (strategy.name !== 'individualDeadLetterStrategy' || policy.peek('topic') !== undefined) return [];
      const [prefix = 'ActiveMQ.DLQ.Queue.', suffix = ''] = [value('queuePrefix'), value('queueSuffix')];
      if (prefix + suffix === '' || value('useQueueForQueueMessages') === 'false') return [];
      const patterns = policy.peek('queue') === undefined ? ['>'] : patternsIn(context, policy, 'queue');
      return patterns.map((of) => ({ of, prefix, suffix }));
    }),
  );
  return [...new Map(entries.map((entry) => [JSON.stringify(entry), entry])).values()];
}
