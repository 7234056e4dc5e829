/**
 * The state machine's context: what it remembers between two facts. It consists of plain values, so a state of the
 * pair can be hashed, printed and compared.
 */
import type { ServerName, StateName } from '../../base/index.ts';
import { fenceDecision } from './fence.ts';
import type { JoinedStamps, PairEffect } from './facts.ts';
import type { ForceRequest } from './force.ts';
import { whyIncompatible } from './formats.ts';
import type { Hello, StateReport } from './frames.ts';
import type { FreshIds } from './claim.ts';
import type { PairOptions } from './options.ts';
import type { Relief } from './relief.ts';
import {
  epoch,
  type ArbitrationRecord,
  type ClaimId,
  type Epoch,
  type Hold,
  type InSync,
  type Incarnation,
  type ReplicationSession,
  type StoreId,
} from './model.ts';

/** Both servers' hellos on the current connection. */
type HelloExchange = Readonly<{ mine: Hello; theirs: Hello }>;

export type PairContext = Readonly<{
  me: ServerName;
  timing: PairOptions;
  /** The operator has used `--new-pair`. */
  mayFoundAlone: boolean;
  /** The record is at a witness (rule Refill). */
  mayRefill: boolean;
  /** Null if there is no channel. */
  met: HelloExchange | null;
  /** The last report received before the channel was lost. It shows whether the peer held the lock. */
  lastReport: StateReport | null;
  /** A session that the serving peer has offered and this server has not joined yet. */
  offered: Readonly<{ session: ReplicationSession; record: ArbitrationRecord }> | null;
  hold: Hold | null;
  /** This server's claim, from shortly before it becomes active. */
  claim: Readonly<{ epoch: Epoch; claimId: ClaimId }> | null;
  /** The last record that this server has *written* in this claim. */
  confirmed: ArbitrationRecord | null;
  /** The in-sync sets of writes attempted since, and of a grow that is about to be attempted. */
  attempted: readonly InSync[];
  /** Generated for the claim in progress. */
  ids: FreshIds | null;
  /** The write with which the lock's holder will claim, once the ports are bound. */
  intended: PairEffect | null;
  /** The record that is being saved as `recordSeen`. */
  saving: ArbitrationRecord | null;
  /** The store that the joiner has proven, and what both stores had durable when it caught up. */
  joiner: Readonly<{ storeId: StoreId; stamps: JoinedStamps | null }> | null;
  /** The run of the peer that is this claim's passive; null if there is none yet. For rule Resume. */
  passiveRun: Incarnation | null;
  /** The claim that this server follows as its passive, until it starts one of its own. For rule Resume. */
  follows: Readonly<{ epoch: Epoch; claimId: ClaimId }> | null;
  /** Null unless this server is PASSIVE, or has been active since it was. For rule Relief. */
  relief: Relief | null;
  /** The peer has joined the current session: it was PASSIVE_SYNC or PASSIVE in it. */
  isJoined: boolean;
  sessionNumber: number;
  /** The highest epoch read in a record, present in a journal or served by a peer. */
  seen: Epoch;
  wasPassive: boolean;
  /** Nothing has been tried since the start, so `startupWait` applies. */
  isFresh: boolean;
  /** Joining has just failed, so this server pauses before it tries again. */
  backsOff: boolean;
  /** This server is handing over. After WAITING, the other server has the first turn. */
  handsOver: boolean;
  /** The last switchover began by rule Yield, and not by an operator. */
  yields: boolean;
  /** Index into the turn order. */
  round: number;
  /** This server's own attempt in this round of turns has failed. */
  hasTried: boolean;
  force: ForceRequest | null;
  /** The reason for the last change of state, or for none happening. Shown to operators. */
  why: string;
}>;

export type PairInput = Readonly<{
  me: ServerName;
  timing: PairOptions;
  mayFoundAlone: boolean;
  mayRefill?: boolean;
}>;

export const initialContext = ({ me, timing, mayFoundAlone, mayRefill = false }: PairInput): PairContext => ({
  me,
  timing,
  mayFoundAlone,
  mayRefill,
  met: null,
  lastReport: null,
  offered: null,
  hold: null,
  claim: null,
  confirmed: null,
  attempted: [],
  ids: null,
  intended: null,
  saving: null,
  joiner: null,
  passiveRun: null,
  follows: null,
  relief: null,
  isJoined: false,
  sessionNumber: 0,
  seen: epoch(0),
  wasPassive: false,
  isFresh: true,
  backsOff: false,
  handsOver: false,
  yields: false,
  round: 0,
  hasTried: false,
  force: null,
  why: '',
});

/** The claim as a session. Number 0 stands for the claim itself. */
export const ownSession = (context: PairContext): ReplicationSession | null =>
  context.claim === null ? null : { ...context.claim, number: context.sessionNumber };

export const peerState = (context: PairContext): StateName | 'DEAD' =>
  context.met?.theirs.report.present ?? 'DEAD';

/**
 * True if the peer is connected and may have a session: its release is not too old, and each server knows what the
 * other's store uses (rule Formats).
 */
export const isJoinable = ({ met: hellos }: PairContext): boolean =>
  hellos !== null && whyIncompatible(hellos.mine, hellos.theirs) === null;

const peerReport = (context: PairContext): StateReport | null => context.met?.theirs.report ?? null;

/** Decides what an active server does if its peer is active too; null if the peer is not active. */
export function activePeerDecision(context: PairContext): 'goOn' | 'stop' | 'bothStop' | null {
  const mine = ownSession(context);
  const theirs = peerReport(context)?.serving ?? null;
  return mine === null || theirs === null ? null : fenceDecision(mine, theirs);
}
