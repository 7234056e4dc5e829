/**
 * Users, groups and access rules, as both servers have them. Only committed operations change them, and checkpoints
 * store them. Anything that comes and goes between two checkpoints leaves no trace. Source: PROTOCOL.md §1
 * (state).
 */
import { required, unreachable, textMemory, type SlicedWork } from '../../base/index.ts';
import type { AccessOp } from './access-op.ts';
import { AclChecker, type AclSubject, type RuleCounter } from './acl-checker.ts';
import { directoryUser, foldName } from './directory-names.ts';
import { directoryGroupKeys, groupKey, UNREAD_GROUPS } from './group-name.ts';
import { Memberships } from './memberships.ts';
import { RuleSet } from './rule-set.ts';
import { EVERYBODY, ruleKey, type Rule } from './acl-rule.ts';
import {
  ACCESS_KINDS,
  accessKey,
  membershipFrom,
  ruleFrom,
  ruleValue,
  userFrom,
  userValue,
  type AccessChangeSink,
  type AccessEntry,
  type AccessOpId,
} from './stored.ts';
import type { User } from './user.ts';

const lacksScram = ({ credential }: User): boolean =>
  credential.password !== null && credential.scram === null;

/** The measured memory of each. A rule has a node for each level of its filter. */
const userBytes = (name: string): number => 1_700 + textMemory(name);
const ruleBytes = ({ who, filter, clientId }: Rule): number =>
  900 + 300 * filter.split('/').length + textMemory(who + filter + (clientId ?? ''));
const MEMBERSHIP_BYTES = 400;

export class AccessState {
  readonly #users = new Map<string, AccessEntry<User>>();
  /** Number of users for each folded name. */
  readonly #foldedNames = new Map<string, number>();
  readonly #rules = new Map<string, AccessEntry<Rule>>();
  /** The same rules, keyed by the user they apply to. */
  readonly #rulesOf = new Map<string, RuleSet>();
  /** The rules for groups, by `groupKey`. */
  readonly #rulesOfGroup = new Map<string, RuleSet>();
  readonly #memberships: Memberships;
  /** Users and rules that no checkpoint has stored. */
  readonly #unstoredUsers = new Set<AccessEntry<User>>();
  readonly #unstoredRules = new Set<AccessEntry<Rule>>();
  readonly #checkpoints: AccessChangeSink;
  readonly #ruleCounter: RuleCounter = { rules: 0 };
  #usersWithoutScram = 0;
  #groupDenials = 0;
  #bytes = 0;
  #rulesVersion: object = {};
  #userRevocation: object = {};
  #permissionRevocation: object = {};

  constructor(checkpoints: AccessChangeSink) {
    this.#checkpoints = checkpoints;
    this.#memberships = new Memberships(checkpoints);
  }

  get memberships(): Pick<Memberships, 'count' | 'sizes' | 'groupsOf' | 'hasMembers'> {
    return this.#memberships;
  }

  /** A new object after every change of a rule or a group, which may make earlier results obsolete. */
  get rulesVersion(): object {
    return this.#rulesVersion;
  }

  /** A new object after a user was removed or got another password, so some clients may no longer connect. */
  get userRevocation(): object {
    return this.#userRevocation;
  }

  /**
   * A new object after a change of rules that may have removed a permission. Changes that only add
   * permissions keep the old one.
   */
  get permissionRevocation(): object {
    return this.#permissionRevocation;
  }

  /** Number of rules checked so far, as a measure of the cost of all permission checks. */
  get rulesChecked(): number {
    return this.#ruleCounter.rules;
  }

  /** Approximate memory used. */
  get bytes(): number {
    return this.#bytes + this.#memberships.count * MEMBERSHIP_BYTES;
  }

  /** Returns the memory that the change would add. */
  growthOf(op: AccessOp): number {
    if (op.type === 'setUser') return this.#users.has(op.name) ? 0 : userBytes(op.name);
    if (op.type === 'addRule') return this.hasRule(op.rule) ? 0 : ruleBytes(op.rule);
    return op.type === 'joinGroup' ? MEMBERSHIP_BYTES : 0;
  }

  get userCount(): number {
    return this.#users.size;
  }

  /** Number of users who have a password, but can't use it with SCRAM. */
  get usersWithoutScram(): number {
    return this.#usersWithoutScram;
  }

  get hasGroupDenials(): boolean {
    return this.#groupDenials > 0;
  }

  get ruleCount(): number {
    return this.#rules.size;
  }

  user(name: string): User | null {
    return this.#users.get(name)?.item ?? null;
  }

  /** Number of the rules for families of queues that name the same user or group as this one. */
  familyCountOf(rule: Rule): number {
    const [sets, key] = this.#placeOf(rule);
    return sets.get(key)?.families?.size ?? 0;
  }

  /** Returns null if no rule names this group. */
  spellingInRules(group: string): string | null {
    return this.#rulesOfGroup.get(groupKey(group))?.who ?? null;
  }

  *groupsInRules(): Generator<string> {
    for (const { who } of this.#rulesOfGroup.values()) yield who;
  }

  /** Returns true if a directory would take the name of a user for this folded one. */
  hasUserLike(folded: string): boolean {
    return this.#foldedNames.has(folded);
  }

  hasRule(rule: Rule): boolean {
    return this.#rules.has(ruleKey(rule));
  }

  /** Returns the users in no particular order. */
  users(): readonly User[] {
    return [...this.#users.values()].map(({ item }) => item);
  }

  rules(): readonly Rule[] {
    return [...this.#rules.values()].map(({ item }) => item);
  }

  /** The names of the users, or whom each rule is for. This makes no copy, and the state may change meanwhile. */
  *namesIn(what: 'users' | 'rules'): Generator<string> {
    for (const { item } of (what === 'users' ? this.#users : this.#rules).values())
      yield 'who' in item ? item.who : item.name;
  }

  /**
   * `anonymousName`: the rules of this name apply to clients without a user, in addition to those for
   * everybody; null: there is no such name. `directoryGroups`: the DNs of the groups of an account in the directory; null
   * for other clients. `denyOnlyGroups`: further ones, whose rules that allow don't apply.
   */
  aclOf(
    subject: AclSubject,
    anonymousName: string | null = null,
    directoryGroups: readonly string[] | null = null,
    denyOnlyGroups?: readonly string[],
  ): AclChecker {
    const name =
      directoryGroups === null ? (subject.user ?? anonymousName) : directoryUser(subject.user ?? '', 1);
    const own = name === null ? undefined : this.#rulesOf.get(name);
    const common = this.#rulesOf.get(EVERYBODY);
    const ofGroups = [...this.#groupKeysOf(subject, directoryGroups)].map((key) =>
      this.#rulesOfGroup.get(key),
    );
    const rules = [own, common, ...ofGroups].filter((set) => set !== undefined);
    const further = denyOnlyGroups?.includes(UNREAD_GROUPS)
      ? [...this.#rulesOfGroup.values()]
      : denyOnlyGroups &&
        [...directoryGroupKeys(denyOnlyGroups)].flatMap((key) => this.#rulesOfGroup.get(key) ?? []);
    return new AclChecker(subject, rules, this.#rules.size === 0, this.#ruleCounter, further);
  }

  /** Returns false if there was nothing to remove, or no user to join a group. */
  apply(op: AccessOp, opId: AccessOpId): boolean {
    switch (op.type) {
      case 'setUser':
        this.#removeUser(op.name);
        this.#setUser({ opId, item: { name: op.name, credential: op.credential } }, true);
        return true;
      case 'removeUser':
        for (const group of this.#memberships.groupsOf(op.name))
          this.#memberships.remove({ name: op.name, group });
        return this.#removeUser(op.name);
      case 'joinGroup':
        if (!this.#users.has(op.name)) return false;
        this.#memberships.add({ opId, item: { name: op.name, group: op.group } }, true);
        this.#noteRegrouping(op.group);
        return true;
      case 'leaveGroup':
        this.#noteRegrouping(op.group);
        return this.#memberships.remove(op);
      case 'addRule':
        if (!this.#rules.has(ruleKey(op.rule))) this.#setRule({ opId, item: op.rule }, true);
        return true;
      case 'removeRule':
        return this.#removeRule(op.rule);
      default:
        return unreachable(op);
    }
  }

  /** Returns what this state would be after the operations, for a preview. It shares the rules that they leave alone. */
  *copyWith(ops: readonly AccessOp[]): SlicedWork<AccessState> {
    const copy = new AccessState({ put: () => undefined, drop: () => undefined });
    const placeText = (rule: Rule): string => `${rule.isGroup ? 'group' : 'user'} ${this.#placeOf(rule)[1]}`;
    const changed = new Set(ops.flatMap((op) => ('rule' in op ? [placeText(op.rule)] : [])));
    for (const entry of this.#users.values()) {
      const { opId, item } = entry;
      copy.#setUser(entry, false);
      for (const group of this.#memberships.groupsOf(item.name))
        copy.#memberships.add({ opId, item: { name: item.name, group } }, false);
      yield;
    }
    for (const [id, entry] of this.#rules) {
      const [own, key] = this.#placeOf(entry.item);
      if (changed.has(placeText(entry.item))) copy.#setRule(entry, false);
      else {
        copy.#rules.set(id, entry);
        copy.#placeOf(entry.item)[0].set(key, required(own.get(key), 'the set of a rule'));
      }
      yield;
    }
    for (const op of ops) {
      copy.apply(op, { seq: 0, index: 0 });
      yield;
    }
    return copy;
  }

  /** Restores a stored value whose key is of one of the `ACCESS_KINDS`. The bytes are copied. */
  restore(kind: number, opId: AccessOpId, value: Uint8Array): void {
    if (kind === ACCESS_KINDS.user) this.#setUser({ opId, item: userFrom(value) }, false);
    else if (kind === ACCESS_KINDS.membership)
      this.#memberships.add({ opId, item: membershipFrom(value) }, false);
    else this.#setRule({ opId, item: ruleFrom(value) }, false);
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    for (const { opId, item } of this.#unstoredUsers)
      this.#checkpoints.put(accessKey('user', opId), userValue(item));
    for (const { opId, item } of this.#unstoredRules)
      this.#checkpoints.put(accessKey('rule', opId), ruleValue(item));
    this.#unstoredUsers.clear();
    this.#unstoredRules.clear();
    this.#memberships.collect();
  }

  /** Returns everything as keys and values, stored or not, for a digest. */
  *entries(): Generator<Readonly<{ key: Buffer; value: Buffer }>> {
    for (const { opId, item } of this.#users.values())
      yield { key: accessKey('user', opId), value: userValue(item) };
    for (const { opId, item } of this.#rules.values())
      yield { key: accessKey('rule', opId), value: ruleValue(item) };
    yield* this.#memberships.entries();
  }

  #groupKeysOf({ user }: AclSubject, directoryGroups: readonly string[] | null): Iterable<string> {
    if (user === null || this.#rulesOfGroup.size === 0) return [];
    return directoryGroups === null
      ? this.#memberships.groupsOf(user).map(groupKey)
      : directoryGroupKeys(directoryGroups);
  }

  /** A user who joins a group can lose permissions too, because its rules may deny. */
  #noteRegrouping(group: string): void {
    if (!this.#rulesOfGroup.has(groupKey(group))) return;
    this.#rulesVersion = {};
    this.#permissionRevocation = {};
  }

  #placeOf({ who, isGroup }: Rule): readonly [sets: Map<string, RuleSet>, key: string] {
    return isGroup ? [this.#rulesOfGroup, groupKey(who)] : [this.#rulesOf, who];
  }

  #setUser(entry: AccessEntry<User>, isUnstored: boolean): void {
    this.#users.set(entry.item.name, entry);
    this.#countName(entry.item.name, 1);
    if (lacksScram(entry.item)) this.#usersWithoutScram += 1;
    if (isUnstored) this.#unstoredUsers.add(entry);
  }

  #removeUser(name: string): boolean {
    const entry = this.#users.get(name);
    if (entry === undefined) return false;
    this.#users.delete(name);
    this.#countName(name, -1);
    if (lacksScram(entry.item)) this.#usersWithoutScram -= 1;
    if (!this.#unstoredUsers.delete(entry)) this.#checkpoints.drop(accessKey('user', entry.opId));
    this.#userRevocation = {};
    return true;
  }

  #countName(name: string, change: number): void {
    this.#bytes += change * userBytes(name);
    const folded = foldName(name);
    const count = (this.#foldedNames.get(folded) ?? 0) + change;
    if (count === 0) this.#foldedNames.delete(folded);
    else this.#foldedNames.set(folded, count);
  }

  #setRule(entry: AccessEntry<Rule>, isUnstored: boolean): void {
    const rule = entry.item;
    // Without rules everything is allowed, so the first rule removes permissions.
    if (this.#rules.size === 0 || rule.effect === 'deny') this.#permissionRevocation = {};
    this.#rules.set(ruleKey(rule), entry);
    this.#bytes += ruleBytes(rule);
    if (isUnstored) this.#unstoredRules.add(entry);
    const [sets, key] = this.#placeOf(rule);
    const same = sets.get(key) ?? new RuleSet(rule.who);
    sets.set(key, same);
    same.add(rule);
    if (rule.isGroup && rule.effect === 'deny') this.#groupDenials += 1;
    this.#rulesVersion = {};
  }

  #removeRule(rule: Rule): boolean {
    const entry = this.#rules.get(ruleKey(rule));
    if (entry === undefined) return false;
    this.#rules.delete(ruleKey(rule));
    this.#bytes -= ruleBytes(entry.item);
    const [sets, key] = this.#placeOf(rule);
    const same = sets.get(key);
    same?.delete(entry.item);
    if (rule.isGroup && rule.effect === 'deny') this.#groupDenials -= 1;
    if (same?.isEmpty === true) sets.delete(key);
    if (!this.#unstoredRules.delete(entry)) this.#checkpoints.drop(accessKey('rule', entry.opId));
    if (rule.effect === 'allow') this.#permissionRevocation = {};
    this.#rulesVersion = {};
    return true;
  }
}
