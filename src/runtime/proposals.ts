/**
 * The only way to change the replicated state, and so to get an acknowledgement. An operation is proposed, becomes
 * part of a journal entry, is committed (rule Ack) and is applied. Only then does its proposer get the outcome.
 * Source: PROTOCOL.md §2 Ack.
 */
import type { Cancel } from '../base/index.ts';
import type { HasActor, Op, OpOutcome } from '../core/broker/index.ts';

/** Stands for a connection or session that may wait for each answer before it sends again. Group commit waits for those. */
export type Proposer = object & Readonly<{ clientId?: string | null }> & HasActor;

export interface Proposals {
  /**
   * Adds an operation to the next batch. `done` is called once it is committed and applied, in the order of the
   * proposals. It is never called if this server stops being active first, because nothing may be acknowledged
   * then. Many operations share one entry and one sync.
   */
  propose(op: Op, done: ((outcome: OpOutcome) => void) | null, client?: Proposer): void;
  /**
   * Like `propose`, for a client that proposes so rarely that a few milliseconds do not matter. If entries are
   * being written in a steady stream, the operation waits for others of its kind.
   */
  proposeBatched(op: Op, done: ((outcome: OpOutcome) => void) | null, client?: Proposer): void;
  /** Like `propose`, for a client that connects. While many connect, each waits up to 20 ms for the next ones. */
  proposeConnect(op: Op, done: ((outcome: OpOutcome) => void) | null): void;
  /**
   * Like `propose`, for an operation that no client waits for and that can be repeated after a failover. It joins
   * the next batch, or gets its own after a while, so that client messages don't wait for an extra sync.
   */
  proposeLater(op: Op, done: (outcome: OpOutcome) => void): void;
  /**
   * Calls `decide` when all earlier proposals are applied, and proposes its operations in one entry. So they meet exactly
   * the state that it has seen. Later proposals wait until then, which takes one commit. `decide` must propose nothing.
   * `first`: its first operation, if that pushes very many messages out of full queues. They are dropped before.
   */
  proposeExclusive(decide: () => readonly Op[], done: () => void, first?: Op): void;
  /** Starts a batch now for the operations that are waiting for one. */
  flushPending(): void;
  /** Bytes proposed and not yet committed. This determines when proposers are paused. */
  pendingBytes(): number;
  /** True if the disk can't keep up with the committed entries, or with the copies that proposals will make. Callers should propose nothing more for now. */
  isBehind(): boolean;
  /** True if more is waiting than the standby receives in a moment. Callers should propose little for now. */
  isCongested(): boolean;
  /**
   * True if this server or the peer has no space for more messages, so publishers wait or get an error. Other
   * operations may still be proposed, and they free space.
   */
  isDiskFull(): boolean;
}

/** Adds the methods that only the servers themselves need. */
export interface Pipeline extends Proposals {
  /**
   * Proposes several operations in one entry, so that either all or none are committed. `done` gets an outcome for
   * each.
   */
  proposeTogether(ops: readonly Op[], done: (outcomes: readonly OpOutcome[]) => void): void;
  /** Resolves when everything proposed so far is committed, or this server is no longer active. */
  idle(): Promise<void>;
  /** Calls `then` in a later turn, once this server is not active, so that no proposal can get its outcome. */
  whenInactive(then: () => void): Cancel;
}
