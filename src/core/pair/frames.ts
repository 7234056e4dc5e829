/**
 * The messages between the two servers on the backchannel, as plain values. `io/backchannel` transports them, and
 * the runtime sends them. Source: PROTOCOL.md §2 (Turn, Grow, Fence, Tail), §3 (broadcasts), §4, §5.
 */
import type { ServerName, StateCapacity, StateName } from '../../base/index.ts';
import type { SyncReport } from '../../reports/index.ts';
import type { Release, StoreFormats } from './formats.ts';
import type { UnmetNeed } from './health.ts';
import type {
  ArbitrationRecord,
  ClaimId,
  Epoch,
  EpochStart,
  Incarnation,
  LockId,
  PairId,
  ReplicationSession,
  Stamp,
  StoreId,
  StoreView,
  Version,
} from './model.ts';

/** A change of state, as sent to the peer and shown to operators: new state, previous state and reason. */
export type StateReport = Readonly<{
  previous: StateName;
  present: StateName;
  /** The claim of the active server; null if this server is not active. */
  serving: ReplicationSession | null;
  stamp: Stamp;
  lockHeld: boolean;
  /** The server is waiting for its disk, and takes no role (rule Stall). */
  isStalled?: boolean;
  why: string;
}>;

/** What a server reports about its view of the share. */
export type ShareView = Readonly<
  | { kind: 'record'; lockId: LockId; version: Version; record: ArbitrationRecord; isSettled: boolean }
  | { kind: 'none' }
  | { kind: 'damaged' }
  | { kind: 'unreachable' }
>;

/**
 * The address under which clients know a server. `isAssumed`: the profile doesn't contain it, so this is the
 * address that the other server uses.
 */
export type KnownAddress = Readonly<{ host: string; isAssumed: boolean }>;

/** The first frame of a connection, sent by both servers. */
export type Hello = Readonly<{
  protocol: 1;
  server: ServerName;
  incarnation: Incarnation;
  store: StoreView;
  share: ShareView;
  /** True if the last role before WAITING was PASSIVE. For rule Turn. */
  wasPassive: boolean;
  /**
   * The claim that the sender has followed as PASSIVE without interruption and without starting a claim of
   * its own; otherwise null. For rule Resume.
   */
  following: Readonly<{ epoch: Epoch; claimId: ClaimId }> | null;
  report: StateReport;
  release: Release;
  /**
   * Subjects of the requests that the sender answers in addition to frames: see `ports/peer-rpc.ts`.
   */
  answers?: readonly string[];
  /** The address under which clients know the recipient. */
  yourAddress?: KnownAddress;
  /** The record does not name the sender, but it has found a note that lets it in (rule Stop). For rule Turn. */
  isLetIn?: boolean;
  /** The sender has cut a bad tail after this entry, and the journals were not compared since. For rule Tail. */
  badTailAfter?: number;
}>;

/** A server's wall clock, and pair time if it is active, in milliseconds since 1970. */
export type ClockReport = Readonly<{ wall: number; pair: number | null }>;

/** A position within a body that travels in parts. Bodies with the same `key` begin with the same bytes. */
export type BodyPosition = Readonly<{ key: string; offset: number }>;

/** If such a frame has an `offset`, that much of its body has come before, in frames of the type `part`. */
export type BodyFrame = Extract<Frame, { type: 'entries' | 'chunk' }>;

export type Frame = Readonly<
  | { type: 'hello'; hello: Hello }
  /**
   * `echo`: number of the last beat received. `lacks`: what the sender is missing to be active. `has`: what
   * it has to spare (rule Yield). `takesClients`: it accepts clients. `clients`: how many are
   * connected, for display only. `uses`: formats of its store (rule Formats). `time`: its clocks. A peer
   * that is too old leaves some of these out, and must stay connected, so that both logs can say why it is refused.
   */
  | {
      type: 'beat';
      number: number;
      echo: number;
      lacks?: readonly UnmetNeed[];
      has?: readonly string[];
      takesClients?: boolean;
      clients?: number;
      uses?: StoreFormats;
      /** The sender's profile holds the step to the current format (rule Formats). */
      holdsUpgrade?: boolean;
      time?: ClockReport;
      /** How often bytes have arrived on this connection. Unlike `echo`, it rises within a long frame. */
      reads?: number;
      /** How long the sender has lately waited for a write to its store (rule Crawl). */
      writeMs?: number;
      /** The active server's view of the synchronisation, for display only. */
      sync?: SyncReport;
      /** The most state that the sender can hold in memory. No rule depends on it. */
      capacity?: StateCapacity;
      /** The space that its disk has for the state and a copy of it. No rule depends on it. */
      diskBytes?: number;
    }
  | { type: 'state'; report: StateReport }
  /** It is my turn to claim, but I can't or haven't in time, so it is yours. */
  | { type: 'cannotClaim'; why: string }
  /** The passive asks the active for a switchover. */
  | { type: 'switchoverWanted'; why: string }
  /**
   * The active has drained clients and released the lock, and the peer should claim now. `report`: the
   * sender's new state. `yields`: the switchover was automatic (rule Yield).
   */
  | { type: 'handover'; report: StateReport; yields?: boolean }
  /** Serving server → joiner: a session begins. Report what you have. */
  | { type: 'session'; session: ReplicationSession; pairId: PairId; record: ArbitrationRecord }
  /** Joiner → serving server: the contents of my journal, and what I have kept from an interrupted session. */
  | {
      type: 'join';
      session: ReplicationSession;
      store: StoreView;
      firstSeq: number;
      appliedSeq: number;
      snapshot?: Readonly<{ id: string; taken: number }>;
      part?: BodyPosition;
    }
  /**
   * Serving server → joiner: cut everything after `common`, whose running checksum is `chain`. Entries from
   * `common + 1` on follow.
   */
  | { type: 'delta'; session: ReplicationSession; common: number; chain: number }
  /** Joiner → serving server: a delta is not possible, so please send a full synchronisation. */
  | { type: 'fullWanted'; session: ReplicationSession; why: string }
  /**
   * Serving server → joiner: a snapshot at `origin` follows. `parted`: why the joiner's store must be set
   * aside; null if it is only out of date.
   */
  | {
      type: 'full';
      session: ReplicationSession;
      parted: string | null;
      origin: Readonly<{ last: Stamp; chain: number; epochs: readonly EpochStart[] }>;
      bytes: number;
      /** If the joiner has named this snapshot, only the chunks that it has not taken follow. */
      id?: string;
    }
  | { type: 'chunk'; session: ReplicationSession; number: number; body: Uint8Array; offset?: number }
  | { type: 'chunkTaken'; session: ReplicationSession; number: number }
  | { type: 'chunksEnd'; session: ReplicationSession }
  /**
   * Complete journal entries, byte for byte as in the journal. `committed`: the commit index at the time of
   * sending.
   */
  | { type: 'entries'; session: ReplicationSession; committed: number; body: Uint8Array; offset?: number }
  /** Serving server → joiner: a part of the body of the next `entries` or `chunk`. */
  | { type: 'part'; session: ReplicationSession; key: string; offset: number; body: Uint8Array }
  /** Joiner → serving server: this many bytes of bodies have arrived in this session. They may not be stored. */
  | { type: 'received'; session: ReplicationSession; bytes: number }
  | { type: 'committed'; session: ReplicationSession; committed: number }
  /** Joiner or passive → serving server: everything through `seq` is durable here. */
  | { type: 'durable'; session: ReplicationSession; seq: number }
  /** Serving server → joiner: report what you see on the share and your present identity. */
  | { type: 'proofWanted'; session: ReplicationSession }
  | {
      type: 'proof';
      session: ReplicationSession;
      storeId: StoreId;
      isComplete: boolean;
      durable: Stamp;
      share: ShareView;
    }
  /** Serving server → joiner: the record names you. Save it as `recordSeen`, then you are PASSIVE. */
  | { type: 'named'; session: ReplicationSession; record: ArbitrationRecord }
>;
