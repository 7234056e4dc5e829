/** What a client sends again on a new connection. Nothing marks the end of that replay, so it is judged by its commands. */
import type { Cancel, Clock } from '../../../base/index.ts';
import { idText, TRANSACTION, xidText, type Command, type CommandOf } from '../../../core/openwire/index.ts';
import type { Request } from './answers.ts';
import { CommandNumbers } from './command-numbers.ts';

/** A client sends none of these, and no commit, while it replays its state. */
const AFTER_REPLAY: readonly Command['kind'][] = [
  'KeepAliveInfo',
  'ConsumerControl',
  'MessageAck',
  'MessagePull',
];
/** The first messages of a new connection are remembered, for this long. */
const [REMEMBERED_MAX, SENDS_MS] = [5_000, 60_000] as const;
/** Consumers wait for the end of the replayed transactions, and then until the client has handled that. */
const [POLL_MS, HOLD_MS_MAX, AFTER_END_MS] = [5, 500, 100] as const;

/** A client that is silent at so many checks has probably replayed everything. A pause of the server counts as one. */
const [SILENT_CHECKS, CHECK_MS] = [5, 100] as const;

/**
 * How far the client is with the replay of its XA branches. `paused` rests on a time, so it may serve progress but never safety.
 * `over` is certain.
 */
type BranchReplay = 'replaying' | 'paused' | 'over';

type Deps = Readonly<{
  clock: Clock;
  hasUnreadInput: () => boolean;
  /** True if the pair has heard of this branch before. */
  knowsBranch: (xid: string) => boolean;
}>;

export class Replay {
  readonly #deps: Deps;
  /** The replayed transactions that are still open. */
  readonly #transactions = new Set<number | string>();
  #isOver: boolean;
  #branches: BranchReplay;
  #silentChecks = 0;
  #cancelCheck: Cancel | null = null;
  readonly #afterBranches: (() => void)[] = [];
  /** The branches that may have received messages on an earlier connection. */
  readonly #interrupted = new Set<string>();
  /** The last branch that has begun, if it is new to the pair. */
  #newBranch: string | null = null;
  readonly #numbers = new CommandNumbers<string>();
  /** That of the last command that has named one. */
  #lastTransaction: number | string | null = null;
  #sends: Set<string> | null = null;
  readonly #held = new Set<() => void>();
  /** Infinity until a consumer is held. */
  #holdDeadline = Infinity;
  /** When the last replayed transaction has ended before that deadline. */
  #endedAt: number | null = null;

  constructor(isReconnect: boolean, deps: Deps) {
    this.#deps = deps;
    this.#isOver = !isReconnect;
    this.#branches = isReconnect ? 'replaying' : 'over';
    if (this.#isOver) return;
    this.#checkSilence();
    this.#sends = new Set();
    deps.clock.after(SENDS_MS, () => (this.#sends = null));
  }

  /** False if the last command is certainly no part of it. */
  get mayGoOn(): boolean {
    return !this.#isOver;
  }

  get branches(): BranchReplay {
    return this.#branches;
  }

  /** True if an XA branch may have received messages on an earlier connection. */
  get hasInterruptedBranches(): boolean {
    return this.#interrupted.size > 0;
  }

  /** Calls `then` as soon as the client is not `replaying` any more. */
  afterBranches(then: () => void): void {
    if (this.#branches === 'replaying') this.#afterBranches.push(then);
    else then();
  }

  /** Call this when the connection has ended. */
  stop(): void {
    this.#cancelCheck?.();
  }

  /** True while a replayed transaction is open. */
  get hasTransactions(): boolean {
    return this.#transactions.size > 0;
  }

  /**
   * Returns true if a consumer must get no message now. `retry` is then called soon. A program often rolls back right after the
   * replay. With some options, its client acknowledges a redelivery that arrives meanwhile in the next transaction, and never shows it.
   */
  holds(retry: () => void): boolean {
    if (!this.#mayBeRollingBack()) return false;
    const { clock } = this.#deps;
    this.#holdDeadline = Math.min(this.#holdDeadline, clock.now() + HOLD_MS_MAX);
    if (this.#held.size === 0)
      clock.after(POLL_MS, () => {
        const held = [...this.#held];
        this.#held.clear();
        for (const one of held) one();
      });
    this.#held.add(retry);
    return true;
  }

  #mayBeRollingBack(): boolean {
    const { clock, hasUnreadInput } = this.#deps;
    if (this.#endedAt !== null && clock.now() < this.#endedAt + AFTER_END_MS) return true;
    // The client replays its transactions after its consumers.
    return (this.hasTransactions || (this.mayGoOn && hasUnreadInput())) && clock.now() < this.#holdDeadline;
  }

  /**
   * Call this for each command. Returns false for the second copy of a message: with `trackMessages`, the client replays one
   * that has no answer twice. Both have the same command ID, so the first gets the answer.
   */
  admits(command: Command & Request): boolean {
    this.#isOver ||= AFTER_REPLAY.includes(command.kind);
    this.#numbers.onCommand(command);
    if (this.#branches !== 'over') this.#followBranches(command);
    if (this.#newBranch !== null) this.#clearIfWhole(this.#newBranch, command);
    if (command.kind === 'TransactionInfo') this.#onTransaction(command);
    const sends = this.#sends;
    if (sends === null || !('content' in command) || command.transactionId !== null) return true;
    const key = command.messageId && `${command.commandId} ${idText(command.messageId)}`;
    if (key === null || sends.has(key)) return key === null;
    if (sends.size < REMEMBERED_MAX) sends.add(key);
    return true;
  }

  /** The client replays its transactions one after the other, and before all other messages and requests. */
  #followBranches(command: Command): void {
    this.#silentChecks = -1;
    if (command.kind === 'KeepAliveInfo') this.#branches = 'paused';
    else if (AFTER_REPLAY.includes(command.kind)) this.#branches = 'over';
    else if ('transactionId' in command) {
      const key = command.transactionId && keyOf(command.transactionId);
      const step = command.kind === 'TransactionInfo' ? command.step : null;
      const isReplayable =
        step === TRANSACTION.begin || (key === this.#lastTransaction && step !== TRANSACTION.commit);
      if (typeof key === 'string' && (step === TRANSACTION.begin || key !== this.#lastTransaction))
        this.#suspect(key, step === TRANSACTION.begin ? command : null);
      if (key === null || !isReplayable) this.#branches = 'over';
      this.#lastTransaction = key;
    }
  }

  /** `begin`: null if the branch is named by another command. */
  #suspect(xid: string, begin: Request | null): void {
    if (this.#newBranch !== null) this.#numbers.forget(this.#newBranch);
    this.#newBranch = null;
    if (this.#interrupted.size >= REMEMBERED_MAX || this.#interrupted.has(xid)) return;
    this.#interrupted.add(xid);
    if (begin === null || this.#deps.knowsBranch(xid)) return;
    this.#newBranch = xid;
    this.#numbers.watch(xid, begin);
  }

  /** A new branch that has lost no command up to its END has received nothing earlier. */
  #clearIfWhole(xid: string, command: Command): void {
    if (command.kind !== 'TransactionInfo' || command.step !== TRANSACTION.end) return;
    if (command.transactionId === null || keyOf(command.transactionId) !== xid) return;
    if (this.#numbers.isUnbroken(xid, command)) this.#interrupted.delete(xid);
    this.#newBranch = null;
  }

  #checkSilence(): void {
    const { clock, hasUnreadInput } = this.#deps;
    this.#cancelCheck = clock.after(CHECK_MS, () => {
      this.#silentChecks = hasUnreadInput() ? -1 : this.#silentChecks + 1;
      if (this.#branches === 'replaying' && this.#silentChecks >= SILENT_CHECKS) this.#branches = 'paused';
      if (this.#branches === 'replaying') return this.#checkSilence();
      for (const then of this.#afterBranches.splice(0)) then();
    });
  }

  #onTransaction({ step, transactionId: id }: CommandOf<'TransactionInfo'>): void {
    if (id === null || step === TRANSACTION.end || (this.#isOver && this.#transactions.size === 0)) return;
    this.#isOver ||= step === TRANSACTION.commit;
    if (step !== TRANSACTION.begin) {
      const wasReplayed = this.#transactions.delete(keyOf(id));
      const now = this.#deps.clock.now();
      if (wasReplayed && now < this.#holdDeadline) this.#endedAt = now;
    } else if (!this.#isOver && this.#transactions.size < REMEMBERED_MAX) this.#transactions.add(keyOf(id));
  }
}

const keyOf = (id: NonNullable<CommandOf<'TransactionInfo'>['transactionId']>): number | string =>
  id.kind === 'XaTransactionId' ? xidText(id) : id.value;
