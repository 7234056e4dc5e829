/** The health of a forward: operators see it, and the log gets a line when it changes. */
import type { Log } from '../../base/index.ts';
import type { MessageQueue } from '../../core/broker/index.ts';
import type { Trouble } from '../../core/forwards/index.ts';

/** For this long, operators see that messages may be missing. */
const MISSING_MS = 3_600_000;
/** A forward does not count as running if messages wait and none has left for this long. */
const STALLED_MS = 15_000;

export type StandingParts = Readonly<{
  /** The name of the forward. */
  name: string;
  queue: Pick<MessageQueue, 'from' | 'length'>;
  log: Log;
  /** Returns the pair time. */
  now: () => number;
}>;

export class Standing {
  readonly #parts: StandingParts;
  #isConnected = false;
  #hasLasted = false;
  #trouble: Trouble | null = null;
  /** The problem started while the forward was connected, so a new connection does not show that it is fixed. */
  #isStubborn = false;
  #since: number;
  /** When a message last left the queue. */
  #progressAt: number;
  #isLogged = false;
  #refusal: Trouble | null = null;
  #missing: Readonly<{ what: string; at: number }> | null = null;

  constructor(parts: StandingParts) {
    this.#parts = parts;
    this.#since = parts.now();
    this.#progressAt = this.#since;
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** True if it is connected, or between two attempts at a system that accepts connections but not the messages. */
  get isReached(): boolean {
    const trouble = this.#trouble;
    if (this.#isConnected || trouble === null) return this.#isConnected;
    if (trouble.kind === 'later') return trouble.isPause === true;
    return this.#isStubborn && this.#parts.queue.length > 0;
  }

  /** True if messages are leaving, or if it is connected and none wait. */
  get runs(): boolean {
    return this.#isWell && this.#stalledSince === null;
  }

  /** Why it does not run; null if it does, or if no reason is known yet. */
  get trouble(): Trouble | null {
    return this.#trouble;
  }

  /** Pair time since which it has been running or not. */
  get since(): number {
    const stalledSince = this.#stalledSince;
    return stalledSince === null
      ? this.#since
      : Math.min(stalledSince, this.#isWell ? Infinity : this.#since);
  }

  /** Which messages don't arrive here, or may be missing if that was found a short time ago. */
  get missing(): string | null {
    const missing = this.#missing;
    const isRecent = missing !== null && this.#parts.now() - missing.at < MISSING_MS;
    const all = [this.#refusal?.why, isRecent ? missing.what : undefined].filter((one) => one !== undefined);
    return all.length === 0 ? null : all.join('; ');
  }

  /** Which subscriptions the other broker refuses while the forward continues; null if none. */
  get refusal(): Trouble | null {
    return this.#refusal;
  }

  subscribed(refusal: Trouble | null): void {
    const { name, log } = this.#parts;
    if (refusal?.why === this.#refusal?.why) return;
    this.#refusal = refusal;
    if (refusal === null)
      return log.say({ level: 'info', text: `Forward ${name} has all its subscriptions now` });
    const text = `Forward ${name}: ${refusal.why}, so those messages don't arrive here. To do: ${refusal.todo}`;
    log.say({ level: 'warn', code: 'LS_FORWARD_SUBSCRIPTION', text });
  }

  /** The other system has lost messages. */
  misses(code: 'LS_FORWARD_LOST' | 'LS_FORWARD_SESSION', what: string): void {
    const { name, log, now } = this.#parts;
    this.#missing = { what, at: now() };
    log.say({ level: 'warn', code, text: `Forward ${name}: ${what}` });
  }

  connected(): void {
    const isOpen = this.#isStubborn && (this.#trouble?.kind === 'setUp' || this.#parts.queue.length > 0);
    this.#become(true, isOpen ? this.#trouble : null);
  }

  /** Messages have left the queue. `isConfirmed`: the other system has taken them. */
  progress(isTaken: boolean): void {
    this.#progressAt = this.#parts.now();
    if (isTaken && (this.#trouble !== null || this.#isLogged)) this.#recover();
  }

  /** Call this now and then once the connection has lasted for a while. */
  lasts(): void {
    this.#hasLasted = true;
    if (this.#parts.queue.length === 0 || this.runs) this.#recover();
  }

  /** `failure`: null if an operator has ended the connection. `isLogged`: the log should report it by now. */
  ended(trouble: Trouble | null, isLogged: boolean): void {
    const { name, log, now } = this.#parts;
    const state = this.#isConnected ? "can't send its messages" : 'is not connected';
    this.#isStubborn = this.#isConnected || (this.#isStubborn && trouble?.kind === 'setUp');
    this.#hasLasted = false;
    this.#become(false, trouble);
    if (trouble === null) this.#since = this.#progressAt = now();
    if (trouble === null || !isLogged || this.#isLogged) return;
    this.#isLogged = true;
    const { why, todo } = trouble;
    log.say({
      level: 'warn',
      code: 'LS_FORWARD_WAITS',
      text: `Forward ${name} ${state}: ${why}. Its messages wait here${todo === '' ? '' : `. To do: ${todo}`}`,
    });
  }

  get #isWell(): boolean {
    return this.#isConnected && this.#trouble === null;
  }

  /** Since when messages wait and none leaves; null if that is not so, or only for a moment. */
  get #stalledSince(): number | null {
    const { queue, now } = this.#parts;
    const oldest = queue.from(0)?.message;
    const since = oldest === undefined ? Infinity : Math.max(oldest.arrivedAt ?? 0, this.#progressAt);
    return now() - since >= STALLED_MS ? since : null;
  }

  #recover(): void {
    const { name, log } = this.#parts;
    this.#become(true, null);
    if (!this.#isLogged || !this.#hasLasted) return;
    this.#isLogged = false;
    log.say({ level: 'info', text: `Forward ${name} is connected again` });
  }

  #become(isConnected: boolean, trouble: Trouble | null): void {
    const wasWell = this.#isWell;
    this.#isConnected = isConnected;
    this.#trouble = trouble;
    if (this.#isWell !== wasWell) this.#since = this.#parts.now();
  }
}
