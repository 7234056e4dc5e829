/**
 * The settings of an exploration: the initial state of the pair, how much can happen, how the lock behaves,
 * and which clause is left out. Clauses are left out in the model around the shipped core, never in the core
 * itself.
 */

/**
 * How often each event can happen in one run. The exploration is complete within these bounds. Infinity means
 * no limit. Operations, claims and wipes always need a limit, because journals, epochs and stores grow with
 * them.
 */
export type Bounds = Readonly<{
  /** Entries with operations of clients. */
  operations: number;
  /** Claims that access the share, whether their record is written or not. They also limit the epochs. */
  claims: number;
  /** Shrinks and grows that access the share. */
  rewrites: number;
  /** A process or machine stops, with its lock and its end of the connection. */
  crashes: number;
  /** The connection is cut, or one end gives it up because it considers the other dead. */
  cuts: number;
  /**
   * A keeper or its share fails in the middle of a call. A copy that was being written can be stored, arrive
   * later, or be lost.
   */
  keeperFaults: number;
  /** The file server takes a lock away, and its holder learns this later. */
  revocations: number;
  /** The peer needs more time for an entry than `ackTimeout`. */
  delays: number;
  /** A server's own disk is late for longer than `diskTimeout`, and answers some time later. */
  stalls: number;
  /** A running server finds its store damaged. This needs a limit. */
  damages: number;
  /** A stopped server is cleared, and so has a new, empty store. */
  wipes: number;
  /** The witness is replaced by an empty one. This needs a limit. */
  emptyings: number;
  /** Both copies at the witness are damaged. This needs a limit. */
  witnessDamages: number;
  switchovers: number;
  /** Clean stops by the operator. */
  stops: number;
  /**
   * Timers that expire although something else could still happen, as if the peer were slow or frozen. When
   * nothing else can happen, timers expire without limit.
   */
  timers: number;
}>;

export const CLAUSES = {
  secondLook: 'rule Write without the second read (step 3)',
  lastLook: 'rule Write without the last read (step 5)',
  union: 'the required set as last confirmed, without what was attempted since (rule Ack)',
  inSyncCheck: 'a claim without checking whether the record names the store (rule Claim)',
  readUnderLock: 'the record is read before the lock is taken (rule Claim)',
  sessionCheck: 'frames of an ended session are accepted (rule Fence)',
  alignment: 'the commit index is applied before the follower has cut its tail (rule Tail)',
  lateReport: 'a change of state during the exchange of hellos is not reported (§3)',
  lastAnswer: 'the answer to an older order is mistaken for the answer to the latest (§2 Claim)',
  untilPeerHolds:
    'a claim commits the journal although the peer that it keeps may be missing entries (rule Consent)',
  namedPeer: 'a peer is kept although the record does not name it (rule Consent)',
  saysAnew: 'entries sent to the peer count as stored without its confirmation in this session (rule Resume)',
  clocksOutliveSession: 'a standby that was too slow may resume if its channel was down (rule Progress)',
  cloneReplaced: 'a store with the same ID as the active one catches up without being replaced (rule Grow)',
  shrinkBeforeRepair: 'a damaged store is replaced while the record names it (rule Repair)',
  wholeSource: 'a damaged store is replaced although the active one is damaged too (rule Repair)',
  stopNoteVersion: 'the note that a server left when it stopped counts for any record (rule Stop)',
  connectionEnds: 'frames that outlive their connection',
} as const;
export type Clause = keyof typeof CLAUSES;

export type ExplorerSettings = Readonly<{
  /**
   * `new`: two virgin stores. `protected`: ACTIVE and PASSIVE, reached without faults and not counted in the
   * bounds. `cloned`: the same, but both servers are off, and the secondary's machine was restored from an
   * image of the primary's. `cleared`: both are off and were cleared.
   */
  start: 'new' | 'protected' | 'cloned' | 'cleared';
  /**
   * `lying`: every server gets the lock, even if another one has it. `kept`: a crash is a power cut, and the
   * file server never frees the lock. `witness`: a witness in place of the share.
   */
  lock: 'exclusive' | 'lying' | 'kept' | 'witness';
  /**
   * `torn`: a copy is written in two halves. Reads in between find it torn, and a crash can leave it torn.
   */
  copies: 'whole' | 'torn';
  bounds: Bounds;
  without: ReadonlySet<Clause>;
}>;

export const noBounds: Bounds = {
  operations: 0,
  claims: 0,
  rewrites: 0,
  crashes: 0,
  cuts: 0,
  keeperFaults: 0,
  revocations: 0,
  delays: 0,
  stalls: 0,
  damages: 0,
  wipes: 0,
  emptyings: 0,
  witnessDamages: 0,
  switchovers: 0,
  stops: 0,
  timers: 0,
};
