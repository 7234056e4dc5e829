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
import { isCovered, isMatched, isOverlap, levelsOf, type Levels } from './filters.ts';
import type { CompiledRule, RuleSet } from './rule-set.ts';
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
const SHARED = /^\$share\/[^/]+\/(?=.)/s;

/** Counts the rules checked so far. */
export type RuleCounter = { rules: number };

/**
 * The permissions of a client, valid until the rules change. `rules`: those for its user and those for
 * everybody.
 */
export class AclChecker {
  readonly #subject: AclSubject;
  readonly #rules: readonly RuleSet[];
  readonly #hasNoRules: boolean;
  readonly #ruleCounter: RuleCounter;
  readonly #expand: PlaceholderExpander;
  readonly #resultCache = new Map<string, boolean>();

  constructor(subject: AclSubject, rules: readonly RuleSet[], hasNoRules: boolean, ruleCounter: RuleCounter) {
    this.#subject = subject;
    this.#rules = rules;
    this.#hasNoRules = hasNoRules;
    this.#ruleCounter = ruleCounter;
    this.#expand = (level) => expandPlaceholders(level, subject.user ?? '', subject.clientId);
  }

  /** Called for every PUBLISH. For topics checked before, it only looks up the result. */
  mayPublish(topic: string): boolean {
    if (this.#isReserved(topic)) return false;
    if (this.#hasNoRules) return true;
    const cached = this.#resultCache.get(topic);
    if (cached !== undefined) return cached;
    if (this.#resultCache.size >= CACHED_MAX) this.#resultCache.clear();
    const isAllowed = this.#mayPublish(topic);
    this.#resultCache.set(topic, isAllowed);
    return isAllowed;
  }

  maySubscribe(filter: string): boolean {
    if (this.#hasNoRules) return true;
    const levels = levelsOf(filter.replace(SHARED, ''));
    for (const denied of this.#filters('subscribe', 'deny', levels))
      if (isOverlap(levels, denied)) return false;
    return isCovered(levels, [...this.#filters('subscribe', 'allow', levels)]);
  }

  /**
   * Returns true for topics on which only the server may publish, whatever the rules say. The exception is a
   * bridge's topic about its own connection. Source: mosquitto.conf(5), notification_topic.
   */
  #isReserved(topic: string): boolean {
    if (topic !== '$SYS' && !topic.startsWith('$SYS/')) return false;
    return topic !== `$SYS/broker/connection/${this.#subject.clientId}/state`;
  }

  #mayPublish(topic: string): boolean {
    const levels = levelsOf(topic);
    const isIn = (effect: Rule['effect']): boolean => {
      for (const filter of this.#filters('publish', effect, levels))
        if (isMatched(levels, filter)) return true;
      return false;
    };
    return !isIn('deny') && isIn('allow');
  }

  /** Returns the filters of the rules that apply to this client and may match the topics in question. */
  *#filters(
    action: Exclude<RuleAction, 'both'>,
    effect: Rule['effect'],
    requested: Levels,
  ): Generator<Levels> {
    for (const set of this.#rules)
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
  return isPatternMatched(clientId, parts);
}

/**
 * Returns true if `text` consists of these parts in order, with anything between them. A regular expression
 * could be made slow by a chosen client ID.
 */
function isPatternMatched(text: string, parts: readonly string[]): boolean {
  const [first = '', ...rest] = parts;
  const last = rest.pop();
  if (last === undefined) return text === first;
  if (!text.startsWith(first)) return false;
  let at = first.length;
  for (const part of rest) {
    const found = text.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return text.length - at >= last.length && text.endsWith(last);
}

/** Returns null if the rule does not apply. */
function filterFor(
  { rule, levels, hasPlaceholders }: CompiledRule,
  { user, clientId }: AclSubject,
): Levels | null {
  if (!hasPlaceholders) return levels;
  const { effect, filter } = rule;
  if (user === null && filter.includes('%u')) return null;
  const names = [filter.includes('%u') ? (user ?? '') : '', filter.includes('%c') ? clientId : ''];
  const has = (characters: RegExp): boolean => names.some((name) => characters.test(name));
  if (has(/[+#]/)) return null;
  const text = expandPlaceholders(filter, user ?? '', clientId);
  if (effect === 'allow' && (has(/\//) || (text.startsWith('$') && !filter.startsWith('$')))) return null;
  return levelsOf(text);
}

/** Replaces both signs in one pass, so that signs within a name are not replaced. */
const expandPlaceholders = (text: string, user: string, clientId: string): string =>
  text.replace(/%[uc]/g, (placeholder) => (placeholder === '%u' ? user : clientId));
