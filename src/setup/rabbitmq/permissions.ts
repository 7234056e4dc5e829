/**
 * Converts RabbitMQ's permissions to rules. If a rule would allow more than a permission did, it is left out and reported.
 * Source: docs/setup/from-other-brokers.md.
 */
import {
  ACTIVEMQ_ADMIN_PREFIX,
  activeMqPatternIssue,
  DEFAULT_EXCHANGE,
  EXCHANGE_FAMILY_PREFIX,
  exchangeName,
  FAMILY_PREFIX,
  prefixIn,
  prefixOfHost,
  shellQuote,
} from '../../base/index.ts';
import { ruleIssue, type Rule } from '../../core/access/index.ts';
import type { DeclarationLists } from '../../reports/index.ts';
import type { Definitions, Note } from './definitions.ts';
import { convertExpression, covers, overlap } from './patterns.ts';

type Action = 'publish' | 'subscribe';
type Patterns = readonly string[];

/** What one user may do in one virtual host. The patterns have no prefix. */
type Grant = Readonly<{
  prefix: string;
  queues: Readonly<Record<Action, Patterns>>;
  exchanges: Readonly<Record<Action, Patterns>>;
  configure: Patterns;
  tell: (text: string) => void;
}>;

/** `hosts`: the virtual hosts that are imported, with `/`. `hasAdminRules`: `access.queueAdmin` is `rule` anyway. */
type Site = Readonly<{
  hosts: readonly string[];
  hasAdminRules: boolean;
  exchanges: DeclarationLists['exchanges'];
  note: Note;
}>;

const FAMILIES = { queues: FAMILY_PREFIX, exchanges: EXCHANGE_FAMILY_PREFIX } as const;
const ACTIONS = ['publish', 'subscribe'] as const;

/** `needsAdminRules`: somebody may use a queue without the permission to create or delete it. */
export function rulesOf(
  definitions: Definitions,
  users: readonly string[],
  site: Site,
): Readonly<{ rules: Rule[]; needsAdminRules: boolean }> {
  const grants = new Map(users.map((name) => [name, [] as Grant[]]));
  for (const permission of definitions.permissions)
    if (site.hosts.includes(permission.vhost)) grants.get(permission.user)?.push(grantOf(permission, site));
  const needsAdminRules =
    site.hasAdminRules || [...grants.values()].some((all) => !all.every(configuresItsQueues));
  const rules = [...grants].flatMap(([who, all]) => [
    ...useRules(who, all, site),
    ...(needsAdminRules ? adminRules(who, all) : []),
  ]);
  for (const permission of definitions.topic_permissions)
    if (grants.has(permission.user) && site.hosts.includes(permission.vhost))
      rules.push(...topicRules(permission, site.note));
  return { rules: joined(rules), needsAdminRules };
}

const rule = (effect: Rule['effect'], who: string, action: Rule['action'], filter: string): Rule => ({
  effect,
  who,
  action,
  filter,
  clientId: null,
});

function grantOf(permission: Definitions['permissions'][number], { exchanges, note }: Site): Grant {
  const { user, vhost } = permission;
  const prefix = prefixOfHost(vhost);
  const tell = (text: string): void => note(`user ${user}${vhost === '/' ? '' : ` in ${vhost}`}`, text);
  const patternsOf = (kind: 'configure' | 'write' | 'read'): Patterns => {
    const converted = convertExpression(permission[kind]);
    const patterns = converted.patterns.filter(
      (one) => ruleIssue(rule('allow', user, 'both', EXCHANGE_FAMILY_PREFIX + prefix + one)) === null,
    );
    if (!converted.isWhole || patterns.length < converted.patterns.length)
      tell(
        `no family says ${shellQuote(permission[kind])} exactly, so ${kind} covers ${patterns.length === 0 ? 'nothing' : `only ${patterns.join(', ')}`}. Add rules for the rest`,
      );
    return patterns;
  };
  const [configure, write, read] = [patternsOf('configure'), patternsOf('write'), patternsOf('read')];
  // Both actions on an exchange also allow creating and deleting it.
  const bindable = read.filter(
    (one) =>
      covers(configure, one) || write.every((other) => !overlap(one, other) || covers(configure, other)),
  );
  for (const one of read.filter((pattern) => !bindable.includes(pattern)))
    tell(
      `it can't bind to the exchanges ${one}, because it could then also create and delete them. To allow that, add the rule: allow ${shellQuote(user)} subscribe ${shellQuote(EXCHANGE_FAMILY_PREFIX + prefix + one)}`,
    );
  // One right covers binding a queue and sending to it. Sending is open with the default exchange, or through a binding.
  const hasDefault = covers(write, DEFAULT_EXCHANGE);
  const isOwn = (name: string): boolean => covers(write, name) && covers(read, name);
  const reachesQueues =
    hasDefault ||
    configure.some(isOwn) ||
    write.some((one) => isOwn(one) && covers(configure, one)) ||
    exchanges.some(
      ({ name, isInternal }) => !isInternal && prefixIn(name) === prefix && isOwn(name.slice(prefix.length)),
    );
  if (hasDefault && !write.includes('*'))
    tell(
      `through the default exchange, it can send only to the queues ${write.join(', ')}. Add rules for others`,
    );
  if (!reachesQueues && write.length > 0 && read.length > 0)
    tell(
      `it can't bind the queues ${write.join(', ')}, because it could then also send to them. Add a rule if it needs that`,
    );
  return {
    ...{ prefix, configure, tell },
    queues: { publish: reachesQueues ? write : [], subscribe: read },
    exchanges: { publish: write, subscribe: bindable },
  };
}

/** A star also matches the prefix of a virtual host, so a pattern for `/` must be kept out of the others. */
function useRules(who: string, grants: readonly Grant[], { hosts }: Site): Rule[] {
  const others = hosts.map(prefixOfHost).filter((prefix) => prefix !== '');
  return (['queues', 'exchanges'] as const).flatMap((kind) =>
    ACTIONS.flatMap((action) => {
      const patternsIn = (prefix: string): Patterns =>
        grants.find((one) => one.prefix === prefix)?.[kind][action] ?? [];
      const leaksOf = (pattern: string): string[] =>
        others.filter((prefix) => overlap(pattern, `${prefix}*`) && !covers(patternsIn(prefix), '*'));
      const root = patternsIn('').filter((pattern) => {
        // A rule that denies would also take away what the user has there.
        const shared = leaksOf(pattern).find((prefix) => patternsIn(prefix).length > 0);
        if (shared !== undefined)
          grants
            .find(({ prefix }) => prefix === '')
            ?.tell(
              `it can't ${action} to the ${kind} ${pattern}, because that would also cover those in ${shared}. Add narrower rules`,
            );
        return shared === undefined;
      });
      const allowed = [...root, ...others.flatMap((prefix) => patternsIn(prefix).map((one) => prefix + one))];
      return [
        ...allowed.map((pattern) => rule('allow', who, action, FAMILIES[kind] + pattern)),
        ...[...new Set(root.flatMap(leaksOf))].map((prefix) =>
          rule('deny', who, action, `${FAMILIES[kind]}${prefix}*`),
        ),
      ];
    }),
  );
}

const configuresItsQueues = ({ queues, configure }: Grant): boolean =>
  [...queues.publish, ...queues.subscribe].every((pattern) => covers(configure, pattern));

/** Such a rule counts only for queues that the user may use. It has ActiveMQ's wildcards. */
function adminRules(who: string, grants: readonly Grant[]): Rule[] {
  const allow = (pattern: string): Rule => rule('allow', who, 'both', ACTIVEMQ_ADMIN_PREFIX + pattern);
  if (grants.length > 0 && grants.every(configuresItsQueues)) return [allow('>')];
  return grants.flatMap(({ prefix, configure, tell }) =>
    configure.flatMap((pattern) => {
      const written = (prefix + pattern).replace(/\.\*$/, '.*.>');
      if (/^[^*>]+(?:\.\*)?$/.test(prefix + pattern) && activeMqPatternIssue(written) === null)
        return [allow(written)];
      tell(
        `it can't create or delete the queues ${pattern}. Add a rule with ${ACTIVEMQ_ADMIN_PREFIX} if it needs that`,
      );
      return [];
    }),
  );
}

/** Rules know no routing keys, so an exchange of which a user may use only some is denied. */
function topicRules(permission: Definitions['topic_permissions'][number], note: Note): Rule[] {
  const name = exchangeName(prefixOfHost(permission.vhost), permission.exchange);
  const limited = ACTIONS.filter(
    (action) =>
      !convertExpression(action === 'publish' ? permission.write : permission.read).patterns.includes('*'),
  );
  if (limited.length > 0)
    note(
      `user ${permission.user}`,
      `rules can't limit routing keys, so it may not ${limited.join(' or ')} to the exchange ${name}`,
    );
  const isNameable = ruleIssue(rule('deny', permission.user, 'both', EXCHANGE_FAMILY_PREFIX + name)) === null;
  return limited.map((action) =>
    rule('deny', permission.user, action, EXCHANGE_FAMILY_PREFIX + (isNameable ? name : '*')),
  );
}

/** Makes one rule of two that differ only in their action. */
function joined(rules: readonly Rule[]): Rule[] {
  const byRest = new Map<string, Rule>();
  for (const one of rules) {
    const key = JSON.stringify([one.effect, one.who, one.filter]);
    const { action = one.action } = byRest.get(key) ?? {};
    byRest.set(key, action === one.action ? one : { ...one, action: 'both' });
  }
  return [...byRest.values()];
}
