/**
 * The memory for what is on its way to clients. It has three parts, so that one kind can't keep out the others:
 *
 *     large       half: large bodies that are assigned or not yet sent. Each counts once, however many clients get it
 *     small       a quarter: all other bytes that are assigned or not yet sent, and searches for retained messages
 *     unsettled   a quarter: deliveries without an outcome
 *
 * Of the last two, a client may have a share of what is still free. So slow clients get less and less, and there is always
 * some left for a fast one. A large message waits for its turn. One further body is for a client that is not known to be slow,
 * even during a memory alarm. Accounts report what they add, and are recounted from time to time, so sending and
 * acknowledging cost almost nothing. Source: docs/reference/limits.md, "Memory".
 */
import type { Cancel, Clock } from '../../../base/index.ts';
import type { Holder } from '../memory-budget.ts';

/** A body of this size is large. A connection may always have this much of small ones, because its socket then reports a drain. */
export const LARGE_BYTES = 64 * 1024;
/** The memory of a delivery without an outcome. */
export const DELIVERY_BYTES = 850;

/** Clients that are not known to be fast may use this part of the memory for large bodies. */
const SLOW_PART = 1 / 2;
const BACKLOG_SHARE = 1 / 16;
const UNSETTLED_SHARE = 4;
/** Many programs acknowledge only after a batch. Up to this size, it may borrow another quarter while the other parts don't use it. */
const BATCH_MAX = 1_000;
/** The accounts are recounted when they have added this part of the budget, and at these intervals. */
const RECOUNT = { part: 1 / 32, ms: 250, whileWaitingMs: 10 } as const;

export type Body = { readonly bytes: number; holders: number };

/** How a client took its last large body. */
export type Pace = 'unknown' | 'fast' | 'slow';

export interface Account {
  readonly holder: Holder;
  /** Its part of the large bodies. */
  readonly largeBytes: number;
  readonly pace: Pace;
  /** Releases the bodies that it has sent, and returns what else it holds. `isContended`: others wait for large bodies. */
  recount(isContended: boolean): Readonly<{ small: number; unsettled: number }>;
}

/** `turn`: it may take one large message before those that wait. */
export type Waiter = { readonly retry: () => void; readonly pace: Pace; hasTurn: boolean };

/** Returns how many more deliveries a consumer with this many may get of these free bytes. */
const shareOf = (freeBytes: number, unsettled: number): number =>
  Math.floor(((UNSETTLED_SHARE * freeBytes) / DELIVERY_BYTES - unsettled) / (1 + UNSETTLED_SHARE));

export class DeliveryBudget {
  /** The number of clients that keep a search. */
  searches = 0;
  readonly #clock: Clock;
  readonly #bytesMax: () => number;
  readonly #bodies = new WeakMap<ArrayBufferLike, Body>();
  /** Those that may hold something. */
  readonly #accounts = new Set<Account>();
  /** The oldest first, each with the body that it waits for. */
  readonly #forLarge = new Map<Waiter, Body>();
  readonly #forUnsettled = new Set<Waiter>();
  readonly #bytes = { large: 0, small: 0, unsettled: 0 };
  /** The part of the large bodies that fast clients had at the last recount. */
  #fastBytes = 0;
  /** The body that is held beyond the limits. */
  #spare: Body | null = null;
  #addedBytes = 0;
  #timer: Readonly<{ ms: number; cancel: Cancel }> | null = null;

  constructor(clock: Clock, bytesMax: () => number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** `waiting`: the number of consumers that wait for memory. */
  get use(): Readonly<{ bytes: number; waiting: number }> {
    const { large, small, unsettled } = this.#bytes;
    return { bytes: large + small + unsettled, waiting: this.#forLarge.size + this.#forUnsettled.size };
  }

  /** True during a memory alarm. */
  get isSuspended(): boolean {
    return this.#bytesMax() === 0;
  }

  /** The most that one connection or consumer may have in small messages that are not sent yet. */
  get backlogMax(): number {
    return Math.max(LARGE_BYTES, BACKLOG_SHARE * (this.#bytesMax() / 4 - this.#bytes.small));
  }

  /** The memory for a further search. It does not follow the backlogs, because a smaller search must be repeated more often. */
  get searchBytesMax(): number {
    return this.#bytesMax() / 2 / (this.searches + 1);
  }

  /** Returns how many more deliveries a consumer with this many may get. If none, it is retried when that may have changed. */
  creditFor(waiter: Waiter, unsettled: number): number {
    const [bytesMax, bytes] = [this.#bytesMax(), this.#bytes];
    const borrowed = Math.min(bytesMax / 2, bytesMax - bytes.large - bytes.small);
    const credit = Math.max(
      shareOf(bytesMax / 4 - bytes.unsettled, unsettled),
      Math.min(shareOf(borrowed - bytes.unsettled, unsettled), BATCH_MAX - unsettled),
    );
    if (credit > 0 || unsettled === 0) return Math.max(credit, 1);
    this.retryLater(waiter);
    return 0;
  }

  retryLater(waiter: Waiter): void {
    this.#forUnsettled.add(waiter);
    this.#schedule(RECOUNT.ms);
  }

  /** Returns true if the consumer may take this large body now. Otherwise it is retried in its turn. */
  admits(waiter: Waiter, body: Body): boolean {
    // Bodies that were sent count until a recount, which is frequent only while consumers wait.
    if (this.#forLarge.size === 0 && !this.#mayPass(waiter, body) && !this.#hasSlowSpace()) this.#recount();
    const isNext = waiter.hasTurn || this.#forLarge.size === 0;
    const fits = this.#mayPass(waiter, body) || (isNext && this.#hasSlowSpace());
    if (fits || this.#mayTakeSpare(waiter)) {
      if (!fits) this.#spare = body;
      waiter.hasTurn = false;
      this.#forLarge.delete(waiter);
      return true;
    }
    this.#forLarge.set(waiter, body);
    this.#schedule(RECOUNT.whileWaitingMs);
    return false;
  }

  isWaitingForLarge(waiter: Waiter): boolean {
    return this.#forLarge.size > 0 && this.#forLarge.has(waiter);
  }

  isWaitingForUnsettled(waiter: Waiter): boolean {
    return this.#forUnsettled.has(waiter);
  }

  leave(waiter: Waiter): void {
    this.#forLarge.delete(waiter);
    this.#forUnsettled.delete(waiter);
  }

  /** Returns the large body that these bytes are, or are a part of; null if there is none. */
  bodyOf({ buffer, length }: Uint8Array): Body | null {
    const known = this.#bodies.get(buffer);
    if (known !== undefined || length < LARGE_BYTES) return known ?? null;
    const body = { bytes: buffer.byteLength, holders: 0 };
    this.#bodies.set(buffer, body);
    return body;
  }

  /** Call this after the account has noted the body. */
  hold(account: Account, body: Body): void {
    body.holders += 1;
    this.add(account, 'large', body.holders === 1 ? body.bytes : 0);
  }

  release(body: Body): void {
    body.holders -= 1;
    if (body.holders > 0) return;
    this.#bytes.large -= body.bytes;
    if (this.#spare === body) this.#spare = null;
  }

  /** Call this after the account has noted the bytes. */
  add(account: Account, part: 'large' | 'small' | 'unsettled', bytes: number): void {
    this.#bytes[part] += bytes;
    this.#accounts.add(account);
    if (this.#timer === null) this.#schedule(RECOUNT.ms);
    this.#addedBytes += bytes;
    if (this.#addedBytes >= 16 * LARGE_BYTES && this.#addedBytes >= RECOUNT.part * this.#bytesMax())
      this.#recount();
  }

  /** Yields what each account holds now. */
  *holdings(): Iterable<readonly [Holder, number]> {
    for (const account of this.#accounts) {
      const { small, unsettled } = account.recount(false);
      yield [account.holder, small + unsettled + account.largeBytes];
    }
  }

  /** A fast client does not wait behind slow ones, and a body that is held costs nothing more. */
  #mayPass({ pace }: Waiter, { holders }: Body): boolean {
    return (pace === 'fast' || holders > 0) && this.#hasSpace();
  }

  #mayTakeSpare({ pace }: Waiter): boolean {
    return pace !== 'slow' && this.#spareBytes === 0;
  }

  /** A body that was admitted is not always taken. */
  get #spareBytes(): number {
    return this.#spare === null || this.#spare.holders === 0 ? 0 : this.#spare.bytes;
  }

  #hasSpace(promised = 0): boolean {
    const bytes = this.#bytes.large + promised;
    return bytes === 0 || bytes - this.#spareBytes < this.#bytesMax() / 2;
  }

  /** The bodies of fast clients don't count towards `SLOW_PART`, because they could keep it full permanently. */
  #hasSlowSpace(promised = 0): boolean {
    const bytes = this.#bytes.large + promised - this.#fastBytes;
    return this.#hasSpace(promised) && (bytes <= 0 || bytes < (SLOW_PART * this.#bytesMax()) / 2);
  }

  #recount(): void {
    const total = { small: 0, unsettled: 0 };
    this.#fastBytes = 0;
    for (const account of this.#accounts) {
      const { small, unsettled } = account.recount(this.#forLarge.size > 0);
      total.small += small;
      total.unsettled += unsettled;
      const { largeBytes, pace } = account;
      if (pace === 'fast') this.#fastBytes += largeBytes;
      if (small + unsettled + largeBytes === 0) this.#accounts.delete(account);
    }
    Object.assign(this.#bytes, total);
    this.#addedBytes = 0;
  }

  #schedule(ms: number): void {
    if (this.#timer !== null && this.#timer.ms <= ms) return;
    this.#timer?.cancel();
    this.#timer = { ms, cancel: this.#clock.after(ms, this.#check) };
  }

  readonly #check = (): void => {
    this.#timer = null;
    this.#recount();
    const due = [...this.#forUnsettled];
    this.#forUnsettled.clear();
    let promised = 0;
    let spareTaker: Waiter | null = null;
    for (const [waiter, body] of this.#forLarge) {
      if (!this.#mayPass(waiter, body)) {
        if (this.#hasSlowSpace(promised)) {
          waiter.hasTurn = true;
          promised += body.bytes;
        } else if (spareTaker === null && this.#mayTakeSpare(waiter)) spareTaker = waiter;
        else continue;
      }
      this.#forLarge.delete(waiter);
      due.push(waiter);
    }
    for (const waiter of due) waiter.retry();
    if (this.#forLarge.size > 0) this.#schedule(RECOUNT.whileWaitingMs);
    else if (this.#accounts.size > 0) this.#schedule(RECOUNT.ms);
  };
}
