/** The members that are ready: they have something new to deliver. */
import type { GroupMember } from './unacked-deliveries.ts';

export class ReadyMembers {
  /** Tells the delivery loop that it has work. Dispatchers call it too. */
  readonly onWork: () => void;
  #members: GroupMember[] = [];

  constructor(onWork: () => void) {
    this.onWork = onWork;
  }

  /** Has no effect if no client is connected. */
  add(member: GroupMember): void {
    if (!member.isAttached || member.isReady) return;
    member.isReady = true;
    if (this.#members.push(member) === 1) this.onWork();
  }

  /** Returns the members added since the last call. */
  take(): readonly GroupMember[] {
    if (this.#members.length === 0) return this.#members;
    const taken = this.#members;
    this.#members = [];
    for (const member of taken) member.isReady = false;
    return taken;
  }
}
