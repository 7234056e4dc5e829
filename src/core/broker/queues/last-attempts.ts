/**
 * Last attempts. If a consumer fails while it has several messages, the server can't know which one was the cause. So a
 * message that has failed in this way is a suspect, and is tried alone before it waits or becomes a dead letter: its
 * consumer must first settle all others, and gets no further one meanwhile.
 */
import type { GroupMember } from './unacked-deliveries.ts';

/** A program may wait for a full batch. If it settles nothing for this long, it gets more messages. */
const ALONE_MS_MAX = 30_000;

export class LastAttempts {
  /** The members that get nothing until they have settled their messages. `until`: pair time (ms). */
  readonly #settling = new Map<GroupMember, { unsettled: number; until: number }>();
  /** The members that have not done so in time. */
  readonly #overdue = new WeakSet<GroupMember>();

  /** True if no member is held up. */
  get isIdle(): boolean {
    return this.#settling.size === 0;
  }

  /** Pair time (ms) at which to call `resume`; Infinity if there is no need. */
  get dueAt(): number {
    let dueAt = Infinity;
    for (const { until } of this.#settling.values()) dueAt = Math.min(dueAt, until);
    return dueAt;
  }

  holdsUp(member: GroupMember): boolean {
    return this.#settling.has(member);
  }

  /** Returns true if the member may get a message now. Otherwise `resume` names it later. */
  admit(member: GroupMember, isSuspect: boolean, now: number): boolean {
    if (this.holdsUp(member)) return false;
    const deliveries = member.groupDeliveries;
    // A session that reads several queues may never be without messages.
    if (!isSuspect || deliveries === null || deliveries.owners.size > 1) return true;
    const { unsettled } = deliveries;
    if (unsettled === 0) this.#overdue.delete(member);
    else if (this.#overdue.has(member)) return true;
    this.#settling.set(member, { unsettled: Math.max(unsettled, 1), until: now + ALONE_MS_MAX });
    return unsettled === 0;
  }

  /** Calls `offer` for the members that may get messages again. */
  resume(now: number, offer: (member: GroupMember) => void): void {
    for (const [member, known] of this.#settling) {
      const unsettled = member.groupDeliveries?.unsettled ?? 0;
      if (unsettled < known.unsettled) [known.unsettled, known.until] = [unsettled, now + ALONE_MS_MAX];
      if (unsettled > 0 && now < known.until) continue;
      if (unsettled > 0) this.#overdue.add(member);
      this.forget(member);
      offer(member);
    }
  }

  forget(member: GroupMember): void {
    this.#settling.delete(member);
  }
}
