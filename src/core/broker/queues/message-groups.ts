/**
 * Message groups: the messages with one group ID go to one consumer, in order, as long as it is attached or has any of
 * them unacked. Messages whose consumer has no capacity are held back, so that other groups can pass them. Only the
 * active server knows this.
 *
 * After a takeover, the first consumer to return gets all groups. So later ones get a share of them. A group that moves
 * is held back until its previous consumer has none of its messages left.
 */
import { HeldMessages, numberOf, type HoldingGroup } from './held-messages.ts';
import { LastOwners } from './last-owners.ts';

/** How long after a takeover a consumer still gets a share. After a power cut, clients can need minutes to return. */
export const SHARING_MS = 5 * 60_000;
/** Groups are no longer held back if no move makes progress for this long. A consumer may need more of a group before it settles any. */
const MOVE_TIMEOUT_MS = 30_000;
/** Maximum number of groups with messages that are checked for one newcomer. */
const CHECKED_MAX = 10_000;
/** The owner of a group that is moving. It never has capacity. */
const NOBODY: Owner = {};

/** A consumer. `isExclusive`: see `ConsumerOptions`. */
export type Owner = Readonly<{ isExclusive?: boolean }>;

type MessageGroup = HoldingGroup<Owner> & {
  readonly id: string;
  unacked: number;
  /** True if it goes to another consumer as soon as nothing is unacked. */
  isPromised: boolean;
};

export class MessageGroups {
  /** The groups with messages that are unacked or held back. */
  readonly #byId = new Map<string, MessageGroup>();
  /** Only owners that are attached, and that may have to share the queue. */
  readonly #lastOwners = new LastOwners<Owner>();
  readonly #held = new HeldMessages<Owner, MessageGroup>();
  /** The consumers that are due a share, each with the pair time (ms) until which it is. */
  readonly #newcomers = new Map<Owner, number>();
  /** The groups that are held back for their move, with their previous owners. */
  readonly #moving = new Map<MessageGroup, Owner>();
  /** Null if there was progress since the last `rebalance`. */
  #movesEndAt: number | null = null;

  get isRebalancing(): boolean {
    return this.#newcomers.size > 0 || this.#moving.size > 0;
  }

  get held(): Pick<
    HeldMessages<Owner, MessageGroup>,
    'size' | 'rankMax' | 'has' | 'hasAnyFor' | 'firstFor' | 'numbers'
  > {
    return this.#held;
  }

  ownerOf(id: string): Owner | null {
    const group = this.#byId.get(id);
    return group === undefined ? this.#lastOwners.get(id) : group.owner;
  }

  /** Returns true if an earlier message of the group is held back, or its owner is not among those with capacity. */
  mustWait(id: string, rank: number, candidates: ReadonlySet<Owner>): boolean {
    const owner = this.ownerOf(id);
    return (this.#byId.get(id)?.held[0] ?? Infinity) < rank || (owner !== null && !candidates.has(owner));
  }

  hold(id: string, rank: number): void {
    this.#held.add(this.#groupOf(id), rank);
  }

  /** The group's first held message is too large. The group waits until that is read again, or the group changes. */
  markOversized(id: string): void {
    this.#held.markOversized(this.#groupOf(id));
  }

  /** See `Cursor.reread`. */
  reread(from: number, to: number): void {
    for (const group of this.#held.oversized) {
      const number = numberOf(group.held[0] ?? 0);
      if (from <= number && number < to) this.#held.refile(group);
    }
  }

  /** Forgets a message, if it is held. */
  release(number: number): void {
    const group = this.#held.delete(number);
    if (group?.held.length === 0 && group.unacked === 0) this.#byId.delete(group.id);
  }

  /** Records that a consumer has a message of the group. Call the result when it no longer has it. */
  assign(id: string, owner: Owner): () => void {
    const group = this.#groupOf(id);
    group.unacked += 1;
    this.#setOwner(group, owner);
    if (owner.isExclusive !== true && !group.isPromised) this.#lastOwners.set(id, owner);
    return () => {
      group.unacked -= 1;
      if (group.owner === NOBODY) this.#onProgress(group);
      if (group.unacked > 0) return;
      group.isPromised = false;
      if (group.held.length === 0) this.#byId.delete(id);
      else this.#setOwner(group, this.#lastOwners.get(id));
    };
  }

  /** The next `rebalance` gives this consumer a share of the groups, unless it is later than `until`. */
  addNewcomer(owner: Owner, until: number): void {
    this.#newcomers.set(owner, until);
  }

  /** Starts moves, and stops waiting for those that are stuck. Returns the pair time (ms) at which to call it again, if any. */
  rebalance(now: number): number | null {
    for (const [owner, until] of this.#newcomers) if (now < until) this.#shareWith(owner);
    this.#newcomers.clear();
    this.#movesEndAt ??= now + MOVE_TIMEOUT_MS;
    if (now < this.#movesEndAt) return this.#moving.size > 0 ? this.#movesEndAt : null;
    for (const [group, previous] of this.#moving) this.#setOwner(group, previous);
    this.#moving.clear();
    return null;
  }

  /** Takes the group from its owner. Returns false if the owner keeps it until its messages are settled. */
  free(id: string): boolean {
    this.#lastOwners.delete(id);
    const group = this.#byId.get(id);
    if (group?.unacked === 0) this.#setOwner(group, null);
    return this.ownerOf(id) === null;
  }

  /** Frees the groups of a consumer that gets no more messages. */
  onDetached(owner: Owner): void {
    this.#lastOwners.forget(owner);
    this.#newcomers.delete(owner);
    for (const group of this.#held.groupsOf(owner)) if (group.unacked === 0) this.#setOwner(group, null);
  }

  #shareWith(newcomer: Owner): void {
    this.#lastOwners.shareWith(newcomer);
    let checked = 0;
    for (const group of this.#byId.values()) {
      if ((checked += 1) > CHECKED_MAX) return;
      const { id, owner, unacked } = group;
      if (owner === NOBODY || owner === newcomer || this.#lastOwners.get(id) !== newcomer) continue;
      const isBusy = unacked > 0 && owner !== null;
      this.#setOwner(group, isBusy ? NOBODY : newcomer);
      if (!isBusy) continue;
      group.isPromised = true;
      this.#moving.set(group, owner);
      this.#movesEndAt = null;
    }
  }

  #onProgress(group: MessageGroup): void {
    this.#movesEndAt = null;
    if (group.unacked === 0) this.#moving.delete(group);
  }

  #groupOf(id: string): MessageGroup {
    const group = this.#byId.get(id) ?? {
      id,
      owner: this.#lastOwners.get(id),
      unacked: 0,
      isPromised: false,
      held: [],
    };
    this.#byId.set(id, group);
    return group;
  }

  #setOwner(group: MessageGroup, owner: Owner | null): void {
    if (group.held.length === 0) group.owner = owner;
    else this.#held.refile(group, () => (group.owner = owner));
  }
}
