/**
 * An ACL rule: allows or denies an action on certain topics for a user or group and a client ID. The order of rules
 * doesn't matter, because a rule that denies always takes precedence.
 *
 * In the filter and in the pattern for client IDs, `%u` stands for the user's name and `%c` for the client
 * ID.
 */
import {
  ACTIVEMQ_ADMIN_PREFIX,
  activeMqPatternIssue,
  FAMILY_PREFIX,
  isActiveMqFamily,
  isFamily,
  LIMITS,
  queuePatternIssue,
  type ByteReader,
  type ByteWriter,
} from '../../base/index.ts';
import { groupKey, groupNameIssue } from './group-name.ts';
import { userNameIssue, hasControlCharacters } from './user.ts';

export type RuleAction = 'publish' | 'subscribe' | 'both';

export type Rule = Readonly<{
  effect: 'allow' | 'deny';
  /** A user's name. `*`: everybody, including anonymous clients. */
  who: string;
  /** Since format 5: `who` names a group. A prefix would not do, because a user may have any name. */
  isGroup?: true | undefined;
  action: RuleAction;
  /** A topic filter, or since format 5 a family of queues: see base/queue-family.ts. */
  filter: string;
  /** `*` stands for any number of characters, including none. Null: any client ID. */
  clientId: string | null;
}>;

export const EVERYBODY = '*';
/** So many can be added in one entry. A server does nothing else while it applies them. */
export const RULES_TOGETHER_MAX = 10_000;
const EFFECTS = ['allow', 'deny'] as const;
const ACTIONS = ['publish', 'subscribe', 'both'] as const;

/** Returns the error in a rule that came from outside; null if it is valid. */
export function ruleIssue({ effect, who, isGroup, action, filter, clientId }: Rule): string | null {
  const name = isGroup ? groupNameIssue(who) : who === EVERYBODY ? null : userNameIssue(who);
  if (name !== null) return `the name ${name}`;
  if (clientId !== null && (clientId === '' || Buffer.byteLength(clientId) > LIMITS.rulePatternBytes))
    return `the client ID pattern is empty or has more than ${LIMITS.rulePatternBytes} bytes`;
  if (clientId !== null && hasControlCharacters(clientId))
    return 'the client ID pattern has control characters';
  if (effect === 'deny' && isActiveMqFamily(filter))
    return `as in ActiveMQ, a rule with ${prefixOf(filter)} can only allow. To deny queues, write for example ${FAMILY_PREFIX}HR.*`;
  if (filter.startsWith(ACTIVEMQ_ADMIN_PREFIX) && action !== 'both')
    return `a rule with ${ACTIVEMQ_ADMIN_PREFIX} needs the action both, because it allows creating and deleting`;
  return filterIssue(filter);
}

const prefixOf = (family: string): string => family.slice(0, family.indexOf('#') + 1);

/** Source: MQTT-4.7.1-2, MQTT-4.7.1-3, MQTT-4.7.3-1. */
function filterIssue(filter: string): string | null {
  if (filter === '' || Buffer.byteLength(filter) > LIMITS.ruleFilterBytes)
    return `the topic filter is empty or has more than ${LIMITS.ruleFilterBytes} bytes`;
  if (hasControlCharacters(filter)) return 'the topic filter has control characters';
  if (isFamily(filter)) {
    const prefix = prefixOf(filter);
    const wanted = (isActiveMqFamily(filter) ? activeMqPatternIssue : queuePatternIssue)(
      filter.slice(prefix.length),
    );
    return wanted === null ? null : `${prefix} must be followed by ${wanted}`;
  }
  const advice = /^\$?queue/i.test(filter)
    ? `. For a family of queues, write for example ${FAMILY_PREFIX}HR.*`
    : '';
  if (filter.startsWith('$share/'))
    return 'the topic filter starts with $share; use the filter without that prefix, which also applies to shared subscriptions';
  const levels = filter.split('/');
  for (const [depth, level] of levels.entries()) {
    if (level.includes('#') && (level !== '#' || depth !== levels.length - 1))
      return `the topic filter has a # that is not alone in the last level${advice}`;
    if (level.includes('+') && level !== '+')
      return `the topic filter has a + that is not alone in its level${advice}`;
  }
  return null;
}

/** Returns the arguments for `lockstep rule add`. Two rules are the same if these are. */
export const ruleArguments = ({
  effect,
  who,
  isGroup,
  action,
  filter,
  clientId,
}: Rule): readonly string[] => [
  effect,
  ...(isGroup ? ['--group'] : []),
  who,
  action,
  filter,
  ...(clientId === null ? [] : ['--client-id', clientId]),
];

/** The last release refuses these rules while its store has an old format. */
export const needsGroupRules = ({ isGroup, filter }: Rule): boolean => isGroup ?? isFamily(filter);

export const isRuleOfUser = ({ who, isGroup }: Rule, name: string): boolean => !isGroup && who === name;

/** `groupKeys`: those of the user's groups. */
export const appliesTo = ({ who, isGroup }: Rule, user: string, groupKeys: ReadonlySet<string>): boolean =>
  isGroup ? groupKeys.has(groupKey(who)) : who === user || who === EVERYBODY;

/** The rule as text, for use as a map key. */
export const ruleKey = (rule: Rule): string => JSON.stringify(ruleArguments(rule));

/**
 * Writes u8 effect (0: allow, 1: deny), u8 action (0: publish, 1: subscribe, 2: both), who, filter, u8 flags (1:
 * client ID follows, 2: who is a group), client ID.
 */
export function encodeRule(
  writer: ByteWriter,
  { effect, who, isGroup, action, filter, clientId }: Rule,
): void {
  writer.u8(EFFECTS.indexOf(effect)).u8(ACTIONS.indexOf(action)).text(who).text(filter);
  writer.u8((clientId === null ? 0 : 1) + (isGroup ? 2 : 0));
  if (clientId !== null) writer.text(clientId);
}

export function decodeRule(reader: ByteReader): Rule {
  const effect = reader.u8() === 1 ? 'deny' : 'allow';
  // Always one of these, because `encodeRule` wrote it.
  const action = ACTIONS[reader.u8()] ?? 'publish';
  const who = reader.text();
  const filter = reader.text();
  const flags = reader.u8();
  const rule: Rule = { effect, who, action, filter, clientId: (flags & 1) === 0 ? null : reader.text() };
  return (flags & 2) === 0 ? rule : { isGroup: true, ...rule };
}
