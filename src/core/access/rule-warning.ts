/** Finds rules that are valid, but probably don't cover what their author meant. They keep their literal meaning. */
import {
  FAMILY_PREFIX,
  filterWarning,
  foreignQueueName,
  isFamily,
  placeholderIn,
  shellQuote,
  QUEUES,
} from '../../base/index.ts';
import type { AccessState } from './access-state.ts';
import type { Rule } from './acl-rule.ts';
import { DIRECTORY_PREFIX } from './directory-names.ts';
import { SEPARATOR_ADVICE } from './user-warning.ts';

type State = Readonly<{
  access: Pick<AccessState, 'user' | 'memberships'>;
  queues: { get(name: string): object | null };
}>;

const QUEUE_SCHEME = /^(?:\$?queues?:\/*|\$queues?[/.])/i;
/** These may be ordinary topics of MQTT. */
const QUEUE_PATH = /^(?:\/amq)?\/queues?\//;
const WILDCARD = /\*|(?:^|[./])>$/;

/**
 * Returns what the rule really covers, and what to write instead; null if there is no doubt. `topicNames`: that of
 * section `amqp`; null without an AMQP listener.
 */
export function ruleWarning(rule: Rule, { access, queues }: State, topicNames: string | null): string | null {
  const { effect, action, filter } = rule;
  const hasQueue = (name: string): boolean => queues.get(name) !== null;
  const inName = nameWarning(rule, access);
  if (inName !== null) return inName;
  if (
    topicNames !== null &&
    effect === 'deny' &&
    action !== 'both' &&
    /^(?:\$queue\/|queues#|\$)temp\/[+#*]$/.test(filter)
  )
    return 'it keeps no AMQP client from temporary destinations. For that, deny both';
  if (effect === 'allow' && filter.startsWith(FAMILY_PREFIX) && /%u[^/]*\*|\*[^/]*%u/.test(filter))
    return `if one user's name is part of another's, as with shop and shop.north, it can give the first the queues of the second. ${SEPARATOR_ADVICE}`;
  if (isFamily(filter) || /^\$temp\/[+#]$/.test(filter)) return null;
  if (/^(["']).*\1$/.test(filter)) return 'the quotes are part of the topic. Leave them out';
  if (placeholderIn(filter) !== null) return 'only %u and %c are replaced in a rule';
  if (/[,;]/.test(filter) && !hasQueue(filter.slice(QUEUES.length)))
    return 'the separator is part of one name. Add a rule for each name';
  if (!filter.startsWith(QUEUES)) return topicWarning(filter, topicNames, hasQueue);
  const name = filter.slice(QUEUES.length);
  if (WILDCARD.test(name))
    return `* and > are not wildcards here, so it ${effect === 'deny' ? 'denies' : 'allows'} only a queue with exactly this name. ${queueAdvice(name)}`;
  const foreign = hasQueue(name) ? null : foreignQueueName(name);
  return foreign?.isCertain === true ? foreign.why : null;
}

function nameWarning({ who, isGroup }: Rule, access: State['access']): string | null {
  if (isGroup ? access.memberships.hasMembers(who) : access.user(who) !== null) return null;
  const only = `it applies only to a ${isGroup ? 'group' : 'user'} named ${who}`;
  if (/^(?:everybody|everyone|all|authenticated users)$/i.test(who))
    return `${only}. For all clients, write *`;
  if (who.startsWith(DIRECTORY_PREFIX) && who.includes('\\'))
    return 'no account has this name. Write it without a domain, as `lockstep directory test` shows it';
  const group = who.replace(/^(?:groups?[:#=]|[@%])/i, '');
  return group !== who || (!isGroup && access.memberships.hasMembers(who))
    ? `${only}. For the group ${group}, write --group ${shellQuote(group)}`
    : null;
}

function topicWarning(
  filter: string,
  topicNames: string | null,
  hasQueue: (name: string) => boolean,
): string | null {
  const hasAmqp = topicNames !== null;
  const prefix = (QUEUE_SCHEME.exec(filter) ?? (hasAmqp ? QUEUE_PATH.exec(filter) : null))?.[0];
  // A shell leaves `/orders` of "$queue/orders".
  const name = prefix === undefined ? filter.replace(/^\//, '') : filter.slice(prefix.length);
  if (prefix !== undefined || hasQueue(name))
    return `it covers a topic with this name, and no queue. ${queueAdvice(name)}`;
  const wanted = filterWarning(
    hasAmqp ? filter.replace(/^\/topic\//, 'topic://') : filter,
    topicNames ?? 'mqtt',
  );
  if (wanted === null) return null;
  return `it is read as a topic filter of MQTT. Use ${wanted}${WILDCARD.test(filter) && !filter.includes('/') ? `. ${queueAdvice(filter)}` : ''}`;
}

function queueAdvice(name: string): string {
  const pattern = name.replace(/[+#]|>$/g, '*');
  return pattern.includes('*')
    ? `For a family of queues with their dead letters, write ${shellQuote(FAMILY_PREFIX + pattern)}`
    : `For the queue, write ${shellQuote(QUEUES + name)}`;
}
