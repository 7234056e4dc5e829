/**
 * The ACL check: decides whether one client may publish or subscribe, by the rules that apply to it. Rules that deny
 * take precedence over rules that allow. Anything that no rule covers is denied, unless there are no rules at all.
 *
 * A subscription is allowed if every topic that its filter matches is allowed: rules that allow must cover
 * the filter, and no rule that denies may overlap it. So messages need no check on delivery.
 * `$share/<group>/<filter>` is treated as its filter.
 *
 * A name in place of `%u` or `%c` must not extend a rule. If the name contains `+`, `#` or `/`, or puts a `$`
 * at the start of the filter, a rule that allows does not apply. A rule that denies still applies if the name
 * contains `/`. Otherwise a client could evade it by its choice of client ID. For names with `+` or `#` there
 * are no matching topics. An anonymous client has no `%u`.
 */
import {
  ACTIVEMQ_ADMIN_PREFIX,
  EXCHANGE_FAMILY_PREFIX,
  isActiveMqFamily,
  matchesPieces,
  isInFamily,
  mayOverlapFamily,
  QUEUES,
  type QueueFamily,
} from '../../base/index.ts';
import { isCovered, isMatched, isOverlap, levelsOf, type Levels } from './filters.ts';
import type { CompiledRule, FamilyRule, RuleSet } from './rule-set.ts';
import type { PlaceholderExpander } from './rule-tree.ts';
import type { Rule, RuleAction } from './acl-rule.ts';

/** The client whose permissions are checked. */
export type AclSubject = Readonly<{
  /** Null for an anonymous client. */
  user: string | null;
  clientId: string;
}>;

/**
 * Maximum number of topics whose result is cached for each client. Most clients use a few, and one that uses many must
 * not fill the memory.
 */
const CACHED_MAX = 64;

export const withoutShare = (filter: string): string => filter.replace(/^\$share\/[^/]+\/(?=.)/s, '');

type Action = Exclude<RuleAction, 'both'>;

type FamilyKind = 'queues' | 'admin' | 'exchanges';

const kindOf = ({ filter }: Rule): FamilyKind =>
  filter.startsWith(ACTIVEMQ_ADMIN_PREFIX)
    ? 'admin'
    : filter.startsWith(EXCHANGE_FAMILY_PREFIX)
      ? 'exchanges'
      : 'queues';

/** Counts the rules checked so far. */
export type RuleCounter = { rules: number };

/**
 * The permissions of a client, valid until the rules change. `rules`: those for its user, its groups and
 * everybody. Of `denyOnly`, the rules that allow don't apply.
 */
export class AclChecker {
  readonly #subject: AclSubject;
  readonly #rules: Readonly<Record<Rule['effect'], readonly RuleSet[]>>;
  readonly #hasNoRules: boolean;
  readonly #ruleCounter: RuleCounter;
  readonly #expand: PlaceholderExpander;
  readonly #resultCache = new Map<string, boolean>();

  constructor(
    subject: AclSubject,
    rules: readonly RuleSet[],
    hasNoRules: boolean,
    ruleCounter: RuleCounter,
    denyOnly?: readonly RuleSet[],
  ) {
    this.#subject = subject;
    this.#rules = { allow: rules, deny: denyOnly === undefined ? rules : [...rules, ...denyOnly] };
    this.#hasNoRules = hasNoRules;
    this.#ruleCounter = ruleCounter;
    this.#expand = (level) => expandPlaceholders(level, subject.user ?? '', subject.clientId);
  }

  /** Called for every PUBLISH. For topics checked before, it only looks up the result. */
  mayPublish(topic: string): boolean {
    if (this.#isReserved(topic)) return false;
    if (this.#hasNoRules) return true;
    return (
      this.#resultCache.get(topic) ??
      this.#remember(
        topic,
        !this.#hasRule('publish', 'deny', topic) && this.#hasRule('publish', 'allow', topic),
      )
    );
  }

  maySubscribe(filter: string): boolean {
    if (this.#hasNoRules) return true;
    const plain = withoutShare(filter);
    if (this.denies('subscribe', plain)) return false;
    const levels = levelsOf(plain);
    return (
      this.#hasFamilyRule('subscribe', 'allow', plain) ||
      isCovered(levels, [...this.#filters('subscribe', 'allow', levels)])
    );
  }

  /** Returns true if a rule allows creating and deleting this queue. */
  mayAdminister(queue: string): boolean {
    return this.#hasNoRules || this.#hasFamilyRule('admin', 'allow', QUEUES + queue);
  }

  /** Only rules with `exchanges#` apply. */
  mayUseExchange(name: string, action: Action): boolean {
    if (this.#hasNoRules) return true;
    const key = `${EXCHANGE_FAMILY_PREFIX}${action} ${name}`;
    const has = (effect: Rule['effect']): boolean =>
      this.#hasFamily('exchanges', action, effect, (family) => isInFamily(name, family));
    return this.#resultCache.get(key) ?? this.#remember(key, !has('deny') && has('allow'));
  }

  #remember(key: string, isAllowed: boolean): boolean {
    if (this.#resultCache.size >= CACHED_MAX) this.#resultCache.clear();
    this.#resultCache.set(key, isAllowed);
    return isAllowed;
  }

  /** Returns true if a rule denies a topic that the filter matches. */
  denies(action: Action, filter: string): boolean {
    if (this.#hasNoRules) return false;
    const levels = levelsOf(filter);
    for (const denied of this.#filters(action, 'deny', levels)) if (isOverlap(levels, denied)) return true;
    return this.#hasFamilyRule(action, 'deny', filter);
  }

  /** Returns true if rules deny both publishing and subscribing. It is not enough that none allows them. */
  deniesBoth(topic: string): boolean {
    return (
      !this.#hasNoRules &&
      this.#hasRule('publish', 'deny', topic) &&
      this.#hasRule('subscribe', 'deny', topic)
    );
  }

  /**
   * Returns true for topics on which only the server may publish, whatever the rules say. The exception is a
   * bridge's topic about its own connection. Source: mosquitto.conf(5), notification_topic.
   */
  #isReserved(topic: string): boolean {
    if (topic !== '$SYS' && !topic.startsWith('$SYS/')) return false;
    return topic !== `$SYS/broker/connection/${this.#subject.clientId}/state`;
  }

  #hasRule(action: Action, effect: Rule['effect'], topic: string): boolean {
    const levels = levelsOf(topic);
    for (const filter of this.#filters(action, effect, levels)) if (isMatched(levels, filter)) return true;
    return this.#hasFamilyRule(action, effect, topic);
  }

  /** A filter with a wildcard gets copies and reads no queue. A family can deny it, but never allows it. */
  #hasFamilyRule(action: Action | 'admin', effect: Rule['effect'], filter: string): boolean {
    if (!filter.startsWith(QUEUES)) return false;
    const wildcard = filter.search(/[+#]/);
    if (wildcard !== -1 && effect === 'allow') return false;
    const name = filter.slice(QUEUES.length, wildcard === -1 ? undefined : wildcard);
    // Without #, it matches no name with more levels than it has, such as those of a virtual host.
    const hasLevelsFor = ({ pieces }: QueueFamily): boolean =>
      filter.endsWith('#') || (QUEUES + pieces.join('')).split('/').length <= filter.split('/').length;
    return this.#hasFamily(action === 'admin' ? action : 'queues', action, effect, (family) =>
      wildcard === -1 ? isInFamily(name, family) : mayOverlapFamily(name, family) && hasLevelsFor(family),
    );
  }

  #hasFamily(
    kind: FamilyKind,
    action: Action | 'admin',
    effect: Rule['effect'],
    isHit: (family: QueueFamily) => boolean,
  ): boolean {
    for (const set of this.#rules[effect])
      for (const compiled of set.families?.values() ?? []) {
        const { rule } = compiled;
        this.#ruleCounter.rules += 1;
        if (rule.effect !== effect || (rule.action !== action && rule.action !== 'both')) continue;
        if (kindOf(rule) !== kind) continue;
        const family = familyFor(compiled, this.#subject);
        if (family !== null && isHit(family) && isForClient(rule, this.#subject)) return true;
      }
    return false;
  }

  /** Returns the filters of the rules that apply to this client and may match the topics in question. */
  *#filters(action: Action, effect: Rule['effect'], requested: Levels): Generator<Levels> {
    for (const set of this.#rules[effect])
      for (const compiled of set[action][effect].candidates(requested, this.#expand, effect === 'allow')) {
        this.#ruleCounter.rules += 1;
        const filter = isForClient(compiled.rule, this.#subject) ? filterFor(compiled, this.#subject) : null;
        if (filter !== null) yield filter;
      }
  }
}

function isForClient({ clientId: pattern }: Rule, { user, clientId }: AclSubject): boolean {
  if (pattern === null) return true;
  if (user === null && pattern.includes('%u')) return false;
  // The names are inserted after splitting at the wildcards, so a * in a name is an ordinary character.
  const parts = pattern.split('*').map((part) => expandPlaceholders(part, user ?? '', clientId));
  return matchesPieces(clientId, parts);
}

/** Returns null if the rule does not apply. */
function familyFor({ rule, family, hasPlaceholders }: FamilyRule, subject: AclSubject): QueueFamily | null {
  if (!hasPlaceholders) return family;
  if (!acceptsNames(rule, subject)) return null;
  const pieces = family.pieces.map((piece) =>
    expandPlaceholders(piece, subject.user ?? '', subject.clientId),
  );
  return { ...family, pieces };
}

/** Returns null if the rule does not apply. */
function filterFor({ rule, levels, hasPlaceholders }: CompiledRule, subject: AclSubject): Levels | null {
  if (!hasPlaceholders) return levels;
  if (!acceptsNames(rule, subject)) return null;
  const text = expandPlaceholders(rule.filter, subject.user ?? '', subject.clientId);
  return rule.effect === 'allow' && text.startsWith('$') && !rule.filter.startsWith('$')
    ? null
    : levelsOf(text);
}

/** Returns true if the client's names may take the place of the rule's `%u` and `%c`. */
function acceptsNames({ effect, filter }: Rule, { user, clientId }: AclSubject): boolean {
  if (user === null && filter.includes('%u')) return false;
  const names = (filter.includes('%u') ? (user ?? '') : '') + (filter.includes('%c') ? clientId : '');
  if (isActiveMqFamily(filter) && /[.*>]/.test(names)) return false;
  return !(effect === 'allow' ? /[+#/]/ : /[+#]/).test(names);
}

/** Replaces both signs in one pass, so that signs within a name are not replaced. */
const expandPlaceholders = (text: string, user: string, clientId: string): string =>
  text.replace(/%[uc]/g, (placeholder) => (placeholder === '%u' ? user : clientId));
