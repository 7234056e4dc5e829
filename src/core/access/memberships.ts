/** The groups of local users, as part of `AccessState`. A group exists for as long as it has a member. */
import { groupKey } from './group-name.ts';
import {
  accessKey,
  membershipValue,
  type AccessChangeSink,
  type AccessEntry,
  type Membership,
} from './stored.ts';

export class Memberships {
  /** By user, then by the group's exact spelling, because the two servers may know different versions of Unicode. */
  readonly #ofUser = new Map<string, Map<string, AccessEntry<Membership>>>();
  readonly #unstored = new Set<AccessEntry<Membership>>();
  readonly #sizes = new Map<string, number>();
  readonly #checkpoints: AccessChangeSink;
  #count = 0;

  constructor(checkpoints: AccessChangeSink) {
    this.#checkpoints = checkpoints;
  }

  get count(): number {
    return this.#count;
  }

  /** The number of members, by `groupKey`. */
  get sizes(): ReadonlyMap<string, number> {
    return this.#sizes;
  }

  groupsOf(name: string): string[] {
    return [...(this.#ofUser.get(name)?.keys() ?? [])];
  }

  hasMembers(group: string): boolean {
    return this.#sizes.has(groupKey(group));
  }

  add(entry: AccessEntry<Membership>, isUnstored: boolean): void {
    const { name, group } = entry.item;
    const own = this.#ofUser.get(name) ?? new Map<string, AccessEntry<Membership>>();
    if (own.has(group)) return;
    this.#ofUser.set(name, own.set(group, entry));
    if (isUnstored) this.#unstored.add(entry);
    this.#resize(group, 1);
  }

  /** Returns false if the user was not a member. */
  remove({ name, group }: Membership): boolean {
    const own = this.#ofUser.get(name);
    const entry = own?.get(group);
    if (own === undefined || entry === undefined) return false;
    own.delete(group);
    if (own.size === 0) this.#ofUser.delete(name);
    if (!this.#unstored.delete(entry)) this.#checkpoints.drop(accessKey('membership', entry.opId));
    this.#resize(group, -1);
    return true;
  }

  collect(): void {
    for (const { opId, item } of this.#unstored)
      this.#checkpoints.put(accessKey('membership', opId), membershipValue(item));
    this.#unstored.clear();
  }

  *entries(): Generator<Readonly<{ key: Buffer; value: Buffer }>> {
    for (const own of this.#ofUser.values())
      for (const { opId, item } of own.values())
        yield { key: accessKey('membership', opId), value: membershipValue(item) };
  }

  #resize(group: string, by: number): void {
    const key = groupKey(group);
    const size = (this.#sizes.get(key) ?? 0) + by;
    if (size === 0) this.#sizes.delete(key);
    else this.#sizes.set(key, size);
    this.#count += by;
  }
}
