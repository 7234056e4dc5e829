/**
 * Starts the file of `lockstep move` with what the configuration says, and reports what the move will need while there is
 * still time to provide it. Source: docs/setup/from-activemq.md.
 */
import { stringify } from 'yaml';
import { ACTIVEMQ_ADMIN_PREFIX, ACTIVEMQ_FAMILY_PREFIX } from '../../base/index.ts';
import type { Rule } from '../../core/access/index.ts';
import type { ImportedConnectors } from './connectors.ts';
import type { ImportContext } from './context.ts';
import { covers, destinationsIn, intersection, type Destination } from './destinations.ts';
import type { Element } from './element.ts';

const RECEIPTS = 'lockstep.move';
const ANYONE = 'any user';
const HEAD = `# For lockstep move activemq. Add both URLs and logins: docs/setup/from-activemq.md#the-file
activemq: { url: '' }
lockstep: { url: '' }
`;

/** Returns the text of the file. */
export function importMoveNeeds(
  context: ImportContext,
  { protocols }: ImportedConnectors,
  rules: readonly Rule[],
): string {
  const { broker } = context;
  if (protocols.size > 0 && !protocols.has('openwire'))
    broker.remark(
      'loss',
      "lockstep move needs OpenWire at both brokers. Add a tcp:// connector to ActiveMQ, which needs a restart, and turn on the pair's listeners.openwire",
    );
  if (protocols.has('mqtt'))
    broker.remark('loss', 'retained MQTT messages do not move. Publish them again to the pair');
  const hasJmx = valueOf(context, broker, 'useJmx') !== 'false';
  if (!hasJmx && !broker.descendants().some(({ name }) => name === 'statisticsBrokerPlugin'))
    broker.remark(
      'differs',
      "without JMX, lockstep move can't compare its counts with ActiveMQ's, and needs --unchecked (docs/setup/from-activemq.md#counts)",
    );
  const isGuarded = context.plugins('authorizationPlugin').length > 0;
  const receipts = isGuarded ? reportPermissions(context, rules, hasJmx) : RECEIPTS;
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

/** Returns the name for the receipts. */
function reportPermissions(context: ImportContext, rules: readonly Rule[], hasJmx: boolean): string {
  const { broker } = context;
  const entries = broker.descendants().filter(({ name }) => name === 'authorizationEntry');
  // The default entry has no destination.
  const allows = (right: 'read' | 'write', kind: Destination['kind'], name: string): boolean =>
    entries.some(
      (entry) =>
        entry.peek(right)?.trim() &&
        ((entry.peek('queue') ?? entry.peek('topic')) === undefined ||
          patternsIn(context, entry, kind).some((pattern) => covers(pattern, name))),
    );
  const need = (text: string): void => broker.remark('loss', text);
  const canList =
    allows('read', 'queue', '>') ||
    (valueOf(context, broker, 'advisorySupport') !== 'false' &&
      allows('read', 'topic', 'ActiveMQ.Advisory.Queue'));
  if (!hasJmx && !canList)
    need(
      "lockstep move can't list the queues, because nobody may read the queue > or get ActiveMQ.Advisory.Queue. List their names or patterns under queues in move.yaml",
    );
  if (!allows('read', 'queue', 'ActiveMQ.DLQ'))
    need(
      'nobody may read ActiveMQ.DLQ, so any dead letters in it stay behind. Moving them needs an entry with read',
    );
  if (
    valueOf(context, broker, 'schedulerSupport') === 'true' &&
    !allows('write', 'topic', 'ActiveMQ.Scheduler.Management')
  )
    need(
      'nobody may write to ActiveMQ.Scheduler.Management, so scheduled messages stay behind. Add an entry, or move them when they are due',
    );
  const usable = usablePatterns(rules);
  if (usable.some(({ pattern }) => covers(pattern, RECEIPTS))) return RECEIPTS;
  const found = usable.find(
    ({ pattern }) => /[*>]/.test(pattern) && !/^(?:ActiveMQ|DLQ|Consumer)\./.test(pattern),
  );
  if (found === undefined) {
    need(
      `no entry covers ${RECEIPTS} or another new name, but lockstep move needs a queue for its receipts. Name an unused one with --receipts, for which its user has read, write and admin. If there is none, add an entry and restart ActiveMQ`,
    );
    return RECEIPTS;
  }
  const name = found.pattern.replace(/[*>]/g, 'lockstep-move');
  broker.remark(
    'differs',
    `no entry covers ${RECEIPTS}, so move.yaml names ${name} for the receipts of lockstep move. Run it as ${found.holder}, or name another unused queue for which its user has read, write and admin`,
  );
  return name;
}

/** Returns the patterns of the queues that one user or group may read, write and create. */
function usablePatterns(rules: readonly Rule[]): Readonly<{ pattern: string; holder: string }>[] {
  const allowed = (prefix: string, action: Rule['action']) =>
    rules
      .filter(
        (one) =>
          one.effect === 'allow' && one.filter.startsWith(prefix) && [action, 'both'].includes(one.action),
      )
      .map(({ filter, who, isGroup }) => ({
        pattern: filter.slice(prefix.length),
        holder: who === '*' ? ANYONE : isGroup === true ? `a member of ${who}` : who,
      }));
  return [allowed(ACTIVEMQ_FAMILY_PREFIX, 'subscribe'), allowed(ACTIVEMQ_FAMILY_PREFIX, 'publish')].reduce(
    (sofar, further) =>
      sofar.flatMap((one) =>
        further.flatMap((other) => {
          const pattern = intersection(one.pattern, other.pattern);
          const [holder = ANYONE, second] = new Set(
            [one.holder, other.holder].filter((who) => who !== ANYONE),
          );
          return pattern === null || second !== undefined ? [] : [{ pattern, holder }];
        }),
      ),
    allowed(ACTIVEMQ_ADMIN_PREFIX, 'both'),
  );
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
