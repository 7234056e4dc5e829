/** Counts what was written to one connection and is not sent yet, for the `DeliveryBudget`. */
import type { Clock } from '../../../base/index.ts';
import type { Holder } from '../memory-budget.ts';
import { LARGE_BYTES, type Account, type Body, type DeliveryBudget, type Pace } from './delivery-budget.ts';

/** A shorter piece is never a view of a large body. */
const VIEW_BYTES_MIN = 2048;
/** Small writes are reported together. Otherwise, each recount would visit every device that has got an acknowledgement. */
const REPORTED_BYTES_MIN = 1024;
/** A client is fast if its last large body was sent within this time. */
const FAST_MS = 1_000;

/** `until`: the count of written bytes at its end. */
type Written = { readonly body: Body; readonly at: number; bytes: number; until: number };

export type OutputAccountDeps = Readonly<{
  budget: DeliveryBudget;
  holder: Holder;
  clock: Clock;
  backlog: () => number;
  /** Called while it holds a large body and other clients wait for that memory. */
  onContended: () => void;
}>;

export class OutputAccount implements Account {
  readonly holder: Holder;
  readonly onContended: () => void;
  pace: Pace = 'unknown';
  readonly #deps: OutputAccountDeps;
  /** The oldest first. */
  readonly #large: Written[] = [];
  #writtenBytes = 0;
  #unreportedBytes = 0;

  constructor(deps: OutputAccountDeps) {
    this.#deps = deps;
    this.holder = deps.holder;
    this.onContended = deps.onContended;
  }

  /** The number of bytes that the network has taken so far. */
  get sentBytes(): number {
    return this.#writtenBytes - this.#deps.backlog();
  }

  get largeBytes(): number {
    return this.#large.reduce((sum, { body }) => sum + body.bytes / body.holders, 0);
  }

  /** Call this after each write. */
  wrote(bytes: Uint8Array): void {
    const { budget, clock } = this.#deps;
    const until = (this.#writtenBytes += bytes.length);
    const body = bytes.length < VIEW_BYTES_MIN ? null : budget.bodyOf(bytes);
    if (body === null) return this.#addSmall(bytes.length);
    const last = this.#large.at(-1);
    if (last?.body === body) return void Object.assign(last, { bytes: last.bytes + bytes.length, until });
    this.#large.push({ body, at: clock.now(), bytes: bytes.length, until });
    budget.hold(this, body);
  }

  recount(isContended: boolean): ReturnType<Account['recount']> {
    const { budget, clock, backlog } = this.#deps;
    const { sentBytes } = this;
    for (let [first] = this.#large; first !== undefined; [first] = this.#large) {
      const isLate = clock.now() - first.at > FAST_MS;
      const isSent = first.until <= sentBytes;
      if (isLate || (isSent && first.bytes >= LARGE_BYTES)) this.pace = isLate ? 'slow' : 'fast';
      if (!isSent) break;
      this.#large.shift();
      budget.release(first.body);
    }
    if (isContended && this.#large.length > 0) this.onContended();
    const large = this.#large.reduce((sum, { bytes, until }) => sum + Math.min(bytes, until - sentBytes), 0);
    return { small: Math.max(0, backlog() - large), unsettled: 0 };
  }

  #addSmall(bytes: number): void {
    this.#unreportedBytes += bytes;
    if (this.#unreportedBytes < REPORTED_BYTES_MIN) return;
    this.#deps.budget.add(this, 'small', this.#unreportedBytes);
    this.#unreportedBytes = 0;
  }
}
