/** Warns of rules that can't match, or that match too much: when a rule or a user is added, and for `doctor`. */
import { shellQuote, turnsOf, topicStyleIn, type Clock, type SlicedWork } from '../../base/index.ts';
import {
  accountNameOf,
  directoryUser,
  domainOf,
  isInGroup,
  ruleArguments,
  ruleWarning,
  shortGroupName,
  userWarning,
  type Rule,
} from '../../core/access/index.ts';
import { warningFinding } from '../../core/doctor/index.ts';
import { LdapDirectory } from '../../io/ldap/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import type { Finding } from '../../reports/index.ts';
import { refusedConsumers } from './refused-consumers.ts';

type Deps = Pick<ServerCore, 'broker' | 'amqp' | 'access'> & Readonly<{ profile: Profile; clock: Clock }>;

const FINDINGS_MAX = 20;
/** The other server waits for `doctor`. */
const DOCTOR_MS_MAX = 10_000;

const ruleText = (rule: Rule): string => ruleArguments(rule).map(shellQuote).join(' ');

/** Needs neither the other users nor the directory. */
export const literalWarning = ({ broker, amqp, profile }: Deps, rule: Rule): string | null =>
  ruleWarning(rule, broker, amqp.isEnabled ? topicStyleIn(profile) : null);

export class RuleChecks {
  readonly #deps: Deps;
  #users: readonly string[] | undefined;
  #directory: LdapDirectory | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Returns the first warning about the rules that a new user causes. */
  *ofUser(user: string): SlicedWork<string | null> {
    const { access } = this.#deps.broker;
    for (const rule of access.rules()) {
      const why = yield* userWarning(access, rule, user, this.#names);
      if (why !== null) return `check the rule ${ruleText(rule)}: ${why}`;
      yield;
    }
    return null;
  }

  /** Leaves the directory out. */
  *ofRule(rule: Rule): SlicedWork<string | null> {
    const { access } = this.#deps.broker;
    let why = literalWarning(this.#deps, rule);
    if (!rule.isGroup && rule.who !== '*')
      return why ?? (yield* userWarning(access, rule, rule.who, this.#names));
    for (const user of rule.filter.includes('%u') ? this.#names() : []) {
      why ??= yield* userWarning(access, rule, user, () => []);
      yield;
    }
    return why;
  }

  /** `typed`: the rule's `who` with its domain. Idle connections close by themselves. */
  async inDirectory({ who, isGroup }: Rule, typed = who): Promise<string | null> {
    const {
      broker: { access },
      profile: { ldap },
      clock,
    } = this.#deps;
    if (
      ldap.servers.length === 0 ||
      (isGroup ? access.memberships.hasMembers(who) : access.user(who) !== null)
    )
      return null;
    const directory = (this.#directory ??= new LdapDirectory(ldap, clock));
    const unchecked = ({ why }: Readonly<{ why: string }>): string =>
      `its name could not be checked in the directory: ${why}`;
    if (isGroup) {
      const groups = await directory.findGroups([shortGroupName(who)]);
      if (groups.type !== 'found') return unchecked(groups);
      return isInGroup(groups.dns, who)
        ? null
        : 'the directory shows no such group, so it applies to no account. Check the name, ldap.groups and ldap.groupBase';
    }
    const name = accountNameOf(who);
    if (name === null) return null;
    if (access.hasUserLike(name))
      return 'a local user replaces this account, so the rule applies to no client';
    let found = await directory.findName(accountNameOf(typed) ?? name);
    if (found.type === 'refused') found = await directory.findName(`${name}@${domainOf(ldap.base)}`);
    if (found.type !== 'found')
      return found.type === 'refused' ? `it applies to no client, because ${found.why}` : unchecked(found);
    return found.name === name
      ? null
      : `it does not apply to the account with this login. Rules know that as ${shellQuote(directoryUser(found.name, 1))}`;
  }

  readonly #names = (): readonly string[] =>
    (this.#users ??= this.#deps.broker.access.users().map(({ name }) => name));
}

/** directory-checks.ts has the groups of the directory. */
export async function ruleFindings(deps: Deps): Promise<Finding[]> {
  const { broker, clock } = deps;
  const [checks, turns, end] = [new RuleChecks(deps), turnsOf(clock), clock.now() + DOCTOR_MS_MAX];
  const findings: Finding[] = [];
  for (const [n, rule] of broker.access.rules().entries()) {
    if (findings.length >= FINDINGS_MAX || clock.now() > end)
      return [
        ...findings,
        warningFinding(
          'rules',
          `Only the first ${n} rules were checked.`,
          'Run lockstep rule list for further warnings.',
        ),
      ];
    await turns.spend(1);
    const refused = rule.effect === 'deny' ? await turns.run(refusedConsumers(deps, rule)) : null;
    if (refused !== null)
      findings.push(
        warningFinding(
          'rules',
          `The rule ${ruleText(rule)}: ${refused}.`,
          "If they need the queue, narrow the rule or the queue's `from`.",
        ),
      );
    const why =
      (await turns.run(checks.ofRule(rule))) ??
      whyUnused(deps, rule) ??
      (rule.isGroup ? null : await checks.inDirectory(rule));
    if (why !== null)
      findings.push(
        warningFinding(
          'rules',
          `The rule ${ruleText(rule)}: ${why}.`,
          'Add the rule that you mean, and remove this one.',
        ),
      );
  }
  return findings;
}

/** `lockstep rule add` has its own words for this. */
function whyUnused({ broker: { access }, profile }: Deps, { who, isGroup }: Rule): string | null {
  const hasDirectory = profile.ldap.servers.length > 0;
  if (isGroup) return hasDirectory || access.memberships.hasMembers(who) ? null : 'its group has no members';
  if (who === '*' || who === profile.access.anonymousName || profile.access.certificateNames === 'any')
    return null;
  return access.user(who) !== null || (hasDirectory && accountNameOf(who) !== null)
    ? null
    : 'there is no such user';
}
