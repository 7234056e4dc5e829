/** The health of a forward: operators see it, and the log gets a line when it changes. */
import type { Log } from '../../../base/index.ts';
import type { MessageQueue } from '../../../core/broker/index.ts';
import type { ForwardFailure } from '../core/index.ts';

/** For this long, operators see that messages may be missing or repeated. */
const MISSING_MS = 3_600_000;
/** A forward does not count as running if messages wait and none has left for this long. */
const STALLED_MS = 15_000;
/** The same if the other system is known to take none. */
const BLOCKED_MS = 2_000;

export type ForwardHealthDeps = Readonly<{
  /** The name of the forward. */
  name: string;
  queue: Pick<MessageQueue, 'oldestAt' | 'length'>;
  log: Log;
  /** Returns the pair time. */
  now: () => number;
}>;

type Finding = Readonly<{ what: string; at: number }>;

export class ForwardHealth {
  readonly #deps: ForwardHealthDeps;
  #isConnected = false;
  #isStable = false;
  #failure: ForwardFailure | null = null;
  /** The problem started while the forward was connected, so a new connection does not show that it is fixed. */
  #isPersistent = false;
  /** Why the other system takes no messages on this connection. */
  #blocked: ForwardFailure | null = null;
  #since: number;
  /** When a message last left the queue. */
  #progressAt: number;
  #isLogged = false;
  #refusal: ForwardFailure | null = null;
  #refusalChangedAt = -Infinity;
  #missing: Finding | null = null;
  #unverified: Finding | null = null;

  constructor(deps: ForwardHealthDeps) {
    this.#deps = deps;
    this.#since = deps.now();
    this.#progressAt = this.#since;
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** False also if it is connected only for fetching. */
  get canSend(): boolean {
    return this.#isConnected && (this.#blocked === null || this.#blocked.isPause === true);
  }

  /** True if it is connected, or between two attempts at a system that accepts connections but not the messages. */
  get isReached(): boolean {
    const failure = this.#failure;
    if (this.#isConnected || failure === null) return this.#isConnected;
    if (failure.kind === 'later') return failure.isPause === true;
    return this.#isPersistent && this.#deps.queue.length > 0;
  }

  /** True if messages are leaving, or if it is connected and none wait. */
  get isRunning(): boolean {
    return this.#isHealthy && this.#stalledSince === null;
  }

  /** Why it does not run; null if it does, or if no reason is known yet. */
  get failure(): ForwardFailure | null {
    return (this.isRunning ? null : this.#blocked) ?? this.#failure;
  }

  /** Pair time since which it has been running or not. */
  get since(): number {
    const stalledSince = this.#stalledSince;
    return stalledSince === null
      ? this.#since
      : Math.min(stalledSince, this.#isHealthy ? Infinity : this.#since);
  }

  /** Which messages don't arrive here, or may be missing or repeated if that was found a short time ago. */
  get missing(): string | null {
    const all = [this.#refusal?.why, this.#recent(this.#missing), this.#recent(this.#unverified)].filter(
      (one) => one !== undefined,
    );
    return all.length === 0 ? null : all.join('; ');
  }

  /** Which subscriptions the other broker refuses while the forward continues; null if none. */
  get refusal(): ForwardFailure | null {
    return this.#refusal;
  }

  /** Pair time at which a refusal last started or ended. */
  get refusalChangedAt(): number {
    return this.#refusalChangedAt;
  }

  onSubscribed(refusal: ForwardFailure | null): void {
    const { name, log } = this.#deps;
    if (refusal?.why === this.#refusal?.why) return;
    if (refusal === null || this.#refusal === null) this.#refusalChangedAt = this.#deps.now();
    this.#refusal = refusal;
    if (refusal === null)
      return log.write({ level: 'info', text: `Forward ${name} has all its subscriptions now` });
    const text = `Forward ${name}: ${refusal.why}, so those messages don't arrive here. To do: ${refusal.todo}`;
    log.write({ level: 'warn', code: 'LS_FORWARD_SUBSCRIPTION', text });
  }

  /** The other system has lost messages. */
  reportLoss(code: 'LS_FORWARD_LOST' | 'LS_FORWARD_SESSION', what: string): void {
    const { name, log, now } = this.#deps;
    this.#missing = { what, at: now() };
    log.write({ level: 'warn', code, text: `Forward ${name}: ${what}` });
  }

  /** The other system's position may come from another history. A copy that is running causes this with each batch. */
  reportUnverified(where: string): void {
    const { name, log, now } = this.#deps;
    if (this.#recent(this.#unverified) !== undefined) return;
    const what = `${where} has a position that this pair can't verify, so all queued messages are sent, and some may arrive twice. The cause is a restore, force-active or a copy of this pair. If a copy is running, disable its forwards`;
    this.#unverified = { what, at: now() };
    log.write({ level: 'warn', code: 'LS_FORWARD_POSITION', text: `Forward ${name}: ${what}` });
  }

  onConnected(): void {
    const isOpen = this.#isPersistent && (this.#failure?.kind === 'setUp' || this.#deps.queue.length > 0);
    this.#transition(true, isOpen ? this.#failure : null);
  }

  onBlocked(failure: ForwardFailure | null): void {
    this.#transition(this.#isConnected, this.#failure, failure);
  }

  /** Messages have left the queue. `isConfirmed`: the other system has taken them. */
  onProgress(isConfirmed: boolean): void {
    this.#progressAt = this.#deps.now();
    if (isConfirmed && (this.#failure !== null || this.#isLogged)) this.#recover();
  }

  /** Call this now and then once the connection has lasted for a while. */
  onStable(): void {
    this.#isStable = true;
    if (this.#deps.queue.length === 0 || this.isRunning) this.#recover();
  }

  /** `failure`: null if an operator has ended the connection. `isLogged`: the log should report it by now. */
  onClosed(failure: ForwardFailure | null, isLogged: boolean): void {
    const { name, log, now } = this.#deps;
    const state = this.#isConnected ? "can't send its messages" : 'is not connected';
    this.#isPersistent = this.#isConnected || (this.#isPersistent && failure?.kind === 'setUp');
    this.#isStable = false;
    this.#transition(false, failure, null);
    if (failure === null) this.#since = this.#progressAt = now();
    if (failure === null || !isLogged || this.#isLogged) return;
    this.#isLogged = true;
    const { why, todo } = failure;
    log.write({
      level: 'warn',
      code: 'LS_FORWARD_WAITS',
      text: `Forward ${name} ${state}: ${why}. Its messages wait here${todo === '' ? '' : `. To do: ${todo}`}`,
    });
  }

  get #isHealthy(): boolean {
    return this.canSend && this.#failure === null;
  }

  /** Since when messages wait and none leaves; null if that is not so, or only for a moment. */
  get #stalledSince(): number | null {
    const { queue, now } = this.#deps;
    const since = queue.length === 0 ? Infinity : Math.max(queue.oldestAt ?? 0, this.#progressAt);
    return now() - since >= (this.#blocked === null ? STALLED_MS : BLOCKED_MS) ? since : null;
  }

  #recent(finding: Finding | null): string | undefined {
    return finding !== null && this.#deps.now() - finding.at < MISSING_MS ? finding.what : undefined;
  }

  #recover(): void {
    const { name, log } = this.#deps;
    this.#transition(true, null);
    if (!this.#isLogged || !this.#isStable) return;
    this.#isLogged = false;
    log.write({ level: 'info', text: `Forward ${name} is connected again` });
  }

  #transition(isConnected: boolean, failure: ForwardFailure | null, blocked = this.#blocked): void {
    const wasWell = this.#isHealthy;
    this.#blocked = blocked;
    this.#isConnected = isConnected;
    this.#failure = failure;
    if (this.#isHealthy !== wasWell) this.#since = this.#deps.now();
  }
}
