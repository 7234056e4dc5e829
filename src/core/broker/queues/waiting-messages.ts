/**
 * The messages of a queue that wait for their redelivery or for the outcome of an XA branch, and those that are held back because one of their message group
 * waits. Only the active server has this; both store the times (see failure-counts.ts). Each call does a bounded amount
 * of work, and a waiting message is not read again before it is due.
 */

type Wait = Readonly<{ number: number; groupId: string | null }> & { dueAt: number };

/** `heldBack`: the messages behind them in their groups. `dueAt`: pair time (ms) of the next; Infinity if none waits. */
export type BackoffState = Readonly<{ count: number; heldBack: number; dueAt: number }>;

export const NONE_WAITING: BackoffState = { count: 0, heldBack: 0, dueAt: Infinity };

export class WaitingMessages implements BackoffState {
  heldBack = 0;
  /** Those that no message may pass while the queue has one consumer. See `ConsumerOptions.expectsOrder`. */
  readonly retries = new Set<number>();
  readonly #byNumber = new Map<number, Wait>();
  /** A binary heap with the earliest first. It may have waits that have ended. */
  readonly #heap: Wait[] = [];
  /** Waits that begin with the next `step`, which knows the time. Until then, `dueAt` is their length. */
  readonly #starting: Wait[] = [];
  readonly #groups = new Map<string, { waiting: number; readonly held: Set<number> }>();
  /** The held messages of groups in which none waits any more. */
  readonly #freed: Iterator<number, unknown>[] = [];
  readonly #reread: (number: number) => void;
  #areAllDue = false;
  /** Number of waits that only `remove` ends. */
  #locked = 0;

  constructor(reread: (number: number) => void) {
    this.#reread = reread;
  }

  get count(): number {
    return this.#byNumber.size - this.#locked;
  }

  get isEmpty(): boolean {
    return this.#byNumber.size === 0;
  }

  get dueAt(): number {
    return this.#heap[0]?.dueAt ?? Infinity;
  }

  add(number: number, groupId: string | null, delayMs: number): void {
    if (this.#byNumber.has(number)) return;
    const wait = { number, groupId, dueAt: delayMs };
    this.#byNumber.set(number, wait);
    if (delayMs === Infinity) this.#locked += 1;
    else this.#starting.push(wait);
    if (groupId === null) return;
    const group = this.#groups.get(groupId);
    if (group === undefined) this.#groups.set(groupId, { waiting: 1, held: new Set() });
    else group.waiting += 1;
  }

  /** Adds a message that an XA branch has locked. It is not part of `count`. */
  addLocked(number: number, groupId: string | null): void {
    this.remove(number);
    this.add(number, groupId, Infinity);
  }

  /** Returns true if the message can't be delivered now. The cursors will then read it again when it can. */
  holds(number: number, groupId: string | null): boolean {
    if (this.#byNumber.has(number)) return true;
    const held = groupId === null ? undefined : this.#groups.get(groupId)?.held;
    if (held === undefined) return false;
    if (!held.has(number)) this.heldBack += 1;
    held.add(number);
    return true;
  }

  /** Ends the wait of a message, if it has one. */
  remove(number: number): void {
    const { groupId = null, dueAt = 0 } = this.#byNumber.get(number) ?? {};
    if (dueAt === Infinity) this.#locked -= 1;
    this.#byNumber.delete(number);
    this.retries.delete(number);
    if (groupId === null) return;
    const group = this.#groups.get(groupId);
    if (group === undefined || (group.waiting -= 1) > 0) return;
    this.#groups.delete(groupId);
    this.heldBack -= group.held.size;
    this.#freed.push(group.held.values());
  }

  makeAllDue(): void {
    this.#areAllDue = true;
  }

  /** Returns false if nothing is left to do now. Until then no message may be dispatched, so that they keep their order. */
  step(now: number): boolean {
    const starting = this.#starting.pop();
    if (starting !== undefined) {
      starting.dueAt += now;
      this.#push(starting);
      return true;
    }
    const freed = this.#freed.at(-1)?.next();
    if (freed === undefined) return this.#endFirst(now);
    if (freed.done === true) this.#freed.pop();
    else this.#reread(freed.value);
    return true;
  }

  #endFirst(now: number): boolean {
    const [first] = this.#heap;
    if (first === undefined) return false;
    if (this.#byNumber.get(first.number) === first) {
      if (first.dueAt > now && !this.#areAllDue) return false;
      this.remove(first.number);
      this.#reread(first.number);
    }
    this.#shift();
    return true;
  }

  #push(wait: Wait): void {
    const heap = this.#heap;
    let at = heap.length;
    while (at > 0) {
      const parent = heap[(at - 1) >> 1];
      if (parent === undefined || !isBefore(wait, parent)) break;
      heap[at] = parent;
      at = (at - 1) >> 1;
    }
    heap[at] = wait;
  }

  #shift(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      const [left, right] = [heap[2 * at + 1], heap[2 * at + 2]];
      const child = left !== undefined && right !== undefined && isBefore(right, left) ? right : left;
      if (child === undefined || !isBefore(child, last)) break;
      heap[at] = child;
      at = 2 * at + (child === left ? 1 : 2);
    }
    heap[at] = last;
  }
}

const isBefore = (a: Wait, b: Wait): boolean => (a.dueAt - b.dueAt || a.number - b.number) < 0;
