/** Checks changes that name a group or an account of the directory, for access.ts. */
import { LIMITS } from '../../base/index.ts';
import type { ApiRefusal } from '../../admin/index.ts';
import {
  accountNameOf,
  directoryUser,
  foldName,
  parseLoginName,
  groupKey,
  groupNameIssue,
  type AccessState,
  type Membership,
  type Rule,
} from '../../core/access/index.ts';
import type { Profile } from '../../profile/index.ts';
import { accessApiErrors } from '../errors.ts';
import { refusedResult } from './admin-endpoint.ts';

/** Operations compare names exactly, so a rule gets the spelling of its group's other rules, or that of its account. */
export function ruleAsStored(rule: Rule, state: AccessState, ldap: Profile['ldap']): Rule {
  if (state.hasRule(rule)) return rule;
  if (rule.isGroup) return { ...rule, who: state.spellingInRules(rule.who) ?? rule.who };
  const typed = state.user(rule.who) === null ? accountNameOf(foldName(rule.who)) : null;
  const name = typed === null ? null : parseLoginName(typed, ldap);
  return name === null ? rule : { ...rule, who: directoryUser(name.short, 1) };
}

/** Returns the group as the user's membership spells it; null if the user is not a member. */
export function groupAsStored({ name, group }: Membership, state: AccessState): string | null {
  const key = groupKey(group);
  return state.memberships.groupsOf(name).find((own) => groupKey(own) === key) ?? null;
}

export function joinRefusal({ name, group }: Membership, state: AccessState): ApiRefusal | null {
  const issue = groupNameIssue(group);
  if (issue !== null)
    return refusedResult('LS_ACCESS_CHANGE', accessApiErrors.LS_ACCESS_CHANGE(`the group's name ${issue}`));
  if (state.user(name) === null)
    return refusedResult('LS_ACCESS_NOT_LOCAL', accessApiErrors.LS_ACCESS_NOT_LOCAL(name));
  if (groupAsStored({ name, group }, state) !== null) return null;
  const { groupsPerUser, memberships } = LIMITS;
  if (state.memberships.groupsOf(name).length >= groupsPerUser)
    return full(`${groupsPerUser} groups for one user`);
  return state.memberships.count >= memberships ? full(`${memberships} members in all groups`) : null;
}

export const leaveRefusal = (membership: Membership, state: AccessState): ApiRefusal | null =>
  groupAsStored(membership, state) === null
    ? refusedResult(
        'LS_ACCESS_NO_MEMBER',
        accessApiErrors.LS_ACCESS_NO_MEMBER(membership.name, membership.group),
      )
    : null;

const full = (what: string): ApiRefusal =>
  refusedResult('LS_ACCESS_FULL', accessApiErrors.LS_ACCESS_FULL(what));
