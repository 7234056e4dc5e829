/**
 * Users and access rules, as both servers have them. Only committed operations change them, and checkpoints
 * store them. Anything that comes and goes between two checkpoints leaves no trace. Source: PROTOCOL.md §1
 * (state).
 */
import { unreachable } from '../../base/index.ts';
import type { AccessOp } from './access-op.ts';
import { Rights, type Subject, type Tally } from './rights.ts';
import { RuleSet } from './rule-set.ts';
import { EVERYBODY, ruleKey, type Rule } from './rule.ts';
import { ACCESS_KINDS, accessKey, ruleFrom, ruleValue, userFrom, userValue, type Place } from './stored.ts';
import type { User } from './user.ts';

/** Collects the changes to store. */
export interface AccessLedger {
  put(key: Uint8Array, value: Uint8Array): void;
  drop(key: Uint8Array): void;
}

type Held<T> = Readonly<{ place: Place; what: T }>;

export class AccessState {
  readonly #users = new Map<string, Held<User>>();
  readonly #rules = new Map<string, Held<Rule>>();
  /** The same rules, keyed by the user they apply to. */
  readonly #rulesOf = new Map<string, RuleSet>();
  /** Users and rules that no checkpoint has stored. */
  readonly #freshUsers = new Set<Held<User>>();
  readonly #freshRules = new Set<Held<Rule>>();
  readonly #ledger: AccessLedger;
  readonly #tally: Tally = { rules: 0 };
  #rulesEdition: object = {};
  #usersLost: object = {};
  #rightsLost: object = {};

  constructor(ledger: AccessLedger) {
    this.#ledger = ledger;
  }

  /** A new object after every change of a rule, which may make earlier results obsolete. */
  get rulesEdition(): object {
    return this.#rulesEdition;
  }

  /** A new object after a user was removed or got another password, so some clients may no longer connect. */
  get usersLost(): object {
    return this.#usersLost;
  }

  /**
   * A new object after a change of rules that may have removed a permission. Changes that only add
   * permissions keep the old one.
   */
  get rightsLost(): object {
    return this.#rightsLost;
  }

  /** Number of rules checked so far, as a measure of the cost of all permission checks. */
  get looked(): number {
    return this.#tally.rules;
  }

  get userCount(): number {
    return this.#users.size;
  }

  get ruleCount(): number {
    return this.#rules.size;
  }

  user(name: string): User | null {
    return this.#users.get(name)?.what ?? null;
  }

  hasRule(rule: Rule): boolean {
    return this.#rules.has(ruleKey(rule));
  }

  /** Returns the users in no particular order. */
  users(): readonly User[] {
    return [...this.#users.values()].map(({ what }) => what);
  }

  rules(): readonly Rule[] {
    return [...this.#rules.values()].map(({ what }) => what);
  }

  /**
   * `anonymousName`: the rules of this name apply to clients without a user, in addition to those for
   * everybody; null: there is no such name.
   */
  rightsOf(subject: Subject, anonymousName: string | null = null): Rights {
    const name = subject.user ?? anonymousName;
    const own = name === null ? undefined : this.#rulesOf.get(name);
    const common = this.#rulesOf.get(EVERYBODY);
    const rules = [own, common].filter((set) => set !== undefined);
    return new Rights(subject, rules, this.#rules.size === 0, this.#tally);
  }

  /** Returns false if there was nothing to remove. */
  apply(op: AccessOp, place: Place): boolean {
    switch (op.type) {
      case 'setUser':
        this.#removeUser(op.name);
        this.#setUser({ place, what: { name: op.name, credential: op.credential } }, true);
        return true;
      case 'removeUser':
        return this.#removeUser(op.name);
      case 'addRule':
        if (!this.#rules.has(ruleKey(op.rule))) this.#setRule({ place, what: op.rule }, true);
        return true;
      case 'removeRule':
        return this.#removeRule(op.rule);
      default:
        return unreachable(op);
    }
  }

  /** Restores a stored value whose key is of one of the `ACCESS_KINDS`. The bytes are copied. */
  restore(kind: number, place: Place, value: Uint8Array): void {
    if (kind === ACCESS_KINDS.user) this.#setUser({ place, what: userFrom(value) }, false);
    else this.#setRule({ place, what: ruleFrom(value) }, false);
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    for (const { place, what } of this.#freshUsers)
      this.#ledger.put(accessKey('user', place), userValue(what));
    for (const { place, what } of this.#freshRules)
      this.#ledger.put(accessKey('rule', place), ruleValue(what));
    this.#freshUsers.clear();
    this.#freshRules.clear();
  }

  /** Returns everything as keys and values, stored or not, for a digest. */
  *parts(): Generator<Readonly<{ key: Buffer; value: Buffer }>> {
    for (const { place, what } of this.#users.values())
      yield { key: accessKey('user', place), value: userValue(what) };
    for (const { place, what } of this.#rules.values())
      yield { key: accessKey('rule', place), value: ruleValue(what) };
  }

  #setUser(held: Held<User>, isFresh: boolean): void {
    this.#users.set(held.what.name, held);
    if (isFresh) this.#freshUsers.add(held);
  }

  #removeUser(name: string): boolean {
    const held = this.#users.get(name);
    if (held === undefined) return false;
    this.#users.delete(name);
    if (!this.#freshUsers.delete(held)) this.#ledger.drop(accessKey('user', held.place));
    this.#usersLost = {};
    return true;
  }

  #setRule(held: Held<Rule>, isFresh: boolean): void {
    const rule = held.what;
    // Without rules everything is allowed, so the first rule removes permissions.
    if (this.#rules.size === 0 || rule.effect === 'deny') this.#rightsLost = {};
    this.#rules.set(ruleKey(rule), held);
    if (isFresh) this.#freshRules.add(held);
    const same = this.#rulesOf.get(rule.who) ?? new RuleSet();
    this.#rulesOf.set(rule.who, same);
    same.add(rule);
    this.#rulesEdition = {};
  }

  #removeRule(rule: Rule): boolean {
    const held = this.#rules.get(ruleKey(rule));
    if (held === undefined) return false;
    this.#rules.delete(ruleKey(rule));
    const same = this.#rulesOf.get(rule.who);
    same?.delete(held.what);
    if (same?.isEmpty === true) this.#rulesOf.delete(rule.who);
    if (!this.#freshRules.delete(held)) this.#ledger.drop(accessKey('rule', held.place));
    if (rule.effect === 'allow') this.#rightsLost = {};
    this.#rulesEdition = {};
    return true;
  }
}
