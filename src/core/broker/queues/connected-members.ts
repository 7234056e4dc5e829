/** The members of a group that are connected to this server, and which of them may get messages. */
import type { Consumer } from './consumer-capacity.ts';
import type { DispatchQueue } from './dispatch-queue.ts';
import type { Selections } from './selections.ts';
import type { GroupMember, UnackedDelivery } from './unacked-deliveries.ts';

type Source = DispatchQueue<UnackedDelivery>;

export type ConnectedMembersDeps = Readonly<{
  selections: Selections;
  sources: () => readonly [durable: Source | undefined, local: Source];
  /** The member is no longer passed over. */
  onActivated: (member: GroupMember) => void;
  /** Other members may now get the messages of some message groups. */
  onGroupsFreed: () => void;
}>;

export class ConnectedMembers {
  /** The next in turn for QoS 0 comes first. */
  readonly all = new Map<GroupMember, Consumer>();
  readonly #deps: ConnectedMembersDeps;
  /** Those with `Consumer.isSingleActive`, oldest first. */
  #singleActive: readonly GroupMember[] = [];

  constructor(deps: ConnectedMembersDeps) {
    this.#deps = deps;
  }

  add(member: GroupMember, consumer: Consumer): void {
    if (!this.all.has(member)) this.#deps.selections.add(consumer);
    this.all.set(member, consumer);
    if (consumer.isSingleActive === true) this.#setSingleActive([...this.#singleActive, member]);
  }

  remove(member: GroupMember): void {
    const consumer = this.all.get(member);
    if (consumer === undefined) return;
    this.#withdraw(member, consumer);
    this.all.delete(member);
    if (consumer.isSingleActive === true)
      this.#setSingleActive(this.#singleActive.filter((other) => other !== member));
    this.#deps.selections.remove(consumer);
  }

  /** Returns true if another member is the single active consumer. */
  isPassedOver(member: GroupMember): boolean {
    if (this.#singleActive.length === 0 || this.#singleActive[0] === member) return false;
    return member.consumer?.isBrowser !== true && member.consumer?.isPolling !== true;
  }

  #setSingleActive(members: readonly GroupMember[]): void {
    const [previous] = this.#singleActive;
    this.#singleActive = members;
    if (members[0] === previous) return;
    for (const [member, consumer] of this.all)
      if (!this.isPassedOver(member)) this.#deps.onActivated(member);
      else if (previous === undefined) this.#withdraw(member, consumer);
  }

  /** The member gets no more messages, and its message groups move to others. */
  #withdraw(member: GroupMember, consumer: Consumer): void {
    const selection = this.#deps.selections.of(consumer);
    selection.candidates.delete(member);
    for (const source of this.#deps.sources())
      if (source?.onDetached(selection, member) === true) this.#deps.onGroupsFreed();
  }
}
