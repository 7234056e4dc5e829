/** Counts what a file of users, groups and rules has added, for the terminal and the event log. */
import { pluralText } from '../base/index.ts';

export class AddedAccess {
  readonly #counts = { users: 0, members: 0, rules: 0 };

  count(change: object): void {
    this.#counts['rule' in change ? 'rules' : 'group' in change ? 'members' : 'users'] += 1;
  }

  get total(): number {
    const { users, members, rules } = this.#counts;
    return users + members + rules;
  }

  get text(): string {
    const { users, members, rules } = this.#counts;
    const ofGroups = members === 0 ? '' : `, ${pluralText(members, 'group member')}`;
    return `${pluralText(users, 'user')}${ofGroups} and ${pluralText(rules, 'rule')}`;
  }
}
