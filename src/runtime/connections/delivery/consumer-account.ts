/** Counts the messages that one consumer was assigned and has not sent, and its deliveries without an outcome, for the `DeliveryBudget`. */
import type { DeliveryMemory, Message } from '../../../core/broker/index.ts';
import type { Holder } from '../memory-budget.ts';
import {
  DELIVERY_BYTES,
  LARGE_BYTES,
  type Account,
  type Body,
  type DeliveryBudget,
  type Pace,
  type Waiter,
} from './delivery-budget.ts';
import type { OutputAccount } from './output-account.ts';

/** A consumer gets no further messages while those that it has not sent have this size. */
const ASSIGNED_BYTES_MAX = 1024 * 1024;

export type ConsumerAccountDeps = Readonly<{
  budget: DeliveryBudget;
  output: Pick<OutputAccount, 'holder' | 'pace' | 'onContended'>;
  /** Returns the number of its deliveries without an outcome. */
  unsettled?: () => number;
  /** It may have memory again. */
  retry?: () => void;
  /** It has begun to wait for its turn with a large message. */
  onWait?: () => void;
}>;

export class ConsumerAccount implements Account, Waiter, DeliveryMemory {
  readonly holder: Holder;
  readonly retry: () => void;
  hasTurn = false;
  readonly #deps: ConsumerAccountDeps;
  #bodies: Body[] = [];
  #assignedBytes = 0;
  #smallBytes = 0;
  #searchBytes = 0;
  /** It has a large body that was assigned while there was no memory alarm. */
  #hasEarlierBody = false;
  #isEnded = false;

  constructor(deps: ConsumerAccountDeps) {
    this.#deps = deps;
    this.holder = deps.output.holder;
    this.retry = () => (this.#isEnded ? undefined : deps.retry?.());
  }

  get pace(): Pace {
    return this.#deps.output.pace;
  }

  get largeBytes(): number {
    return this.#bodies.reduce((sum, { bytes, holders }) => sum + bytes / holders, 0);
  }

  /** Number of further deliveries that may be without an outcome. With 0, the consumer gives back what it has not sent. */
  get credit(): number {
    const { budget } = this.#deps;
    if (!this.#hasEarlierBody || !budget.isSuspended) return budget.creditFor(this, this.#unsettled);
    budget.retryLater(this);
    return 0;
  }

  get isFull(): boolean {
    return (
      this.isWaiting ||
      this.#assignedBytes >= ASSIGNED_BYTES_MAX ||
      (this.#smallBytes >= LARGE_BYTES && this.#smallBytes >= this.#deps.budget.backlogMax)
    );
  }

  get isWaiting(): boolean {
    return this.#deps.budget.isWaitingForLarge(this);
  }

  get isAtShare(): boolean {
    return this.#deps.budget.isWaitingForUnsettled(this);
  }

  admits(message: Message): boolean {
    const body = this.#bodyOf(message);
    if (body === null || this.#deps.budget.admits(this, body)) return true;
    this.#deps.onWait?.();
    return false;
  }

  assigned(message: Message): void {
    const { budget } = this.#deps;
    const body = this.#bodyOf(message);
    this.#assignedBytes += message.bytes;
    if (body === null) this.#smallBytes += message.bytes + DELIVERY_BYTES;
    else this.#bodies.push(body);
    this.#hasEarlierBody ||= body !== null && !budget.isSuspended;
    if (body === null) budget.add(this, 'small', message.bytes + DELIVERY_BYTES);
    else budget.hold(this, body);
  }

  /** Call this for each delivery that will get an outcome. */
  lent(): void {
    this.#deps.budget.add(this, 'unsettled', DELIVERY_BYTES);
  }

  /** Sets the memory of its search for retained messages. */
  holdSearch(bytes: number): void {
    const added = bytes - this.#searchBytes;
    this.#deps.budget.searches += Math.sign(bytes) - Math.sign(this.#searchBytes);
    this.#searchBytes = bytes;
    if (added > 0) this.#deps.budget.add(this, 'small', added);
  }

  sentAll(): void {
    if (this.#assignedBytes + this.#smallBytes === 0) return;
    for (const body of this.#bodies) this.#deps.budget.release(body);
    this.#bodies = [];
    this.#hasEarlierBody = false;
    this.#assignedBytes = this.#smallBytes = 0;
  }

  end(): void {
    this.#isEnded = true;
    this.holdSearch(0);
    this.sentAll();
    this.#deps.budget.leave(this);
  }

  recount(isContended: boolean): ReturnType<Account['recount']> {
    if (isContended && this.#bodies.length > 0) this.#deps.output.onContended();
    return { small: this.#smallBytes + this.#searchBytes, unsettled: DELIVERY_BYTES * this.#unsettled };
  }

  get #unsettled(): number {
    return this.#isEnded ? 0 : (this.#deps.unsettled?.() ?? 0);
  }

  #bodyOf({ payload }: Message): Body | null {
    return payload.length < LARGE_BYTES ? null : this.#deps.budget.bodyOf(payload);
  }
}
