/**
 * A world: the complete state of two servers, the channel and the share at one moment, as plain values. It consists
 * of a few parts, each small enough to have a limited number of variants. There is no clock: whatever can happen
 * can happen next. A frozen server is one that makes no moves. Source: PROTOCOL.md §1.
 */
import type { ServerName } from '../../../base/index.ts';
import {
  emptyContent,
  noStamp,
  pairId,
  storeId,
  type ArbitrationRecord,
  type BlockContent,
  type ClaimId,
  type Epoch,
  type Hello,
  type Hold,
  type InSync,
  type PairId,
  type ReplicationSession,
  type ShareView,
  type StateReport,
  type StoreId,
  type StoreView,
  type Version,
  type WritePurpose,
  type WriteStep,
} from '../../../core/pair/index.ts';
import type { MachineNumber } from './machines.ts';
import type { Bounds } from '../settings.ts';

/** A copy of a block. `torn`: its checksum does not match. Null: never written. */
export type Copy = BlockContent | 'torn' | null;
export type Block = readonly [Copy, Copy];
/**
 * A copy that was reported as failed, but can still arrive as long as its file is the current block. `both`: a
 * write at a witness, which can arrive until the next hold is given.
 */
export type LatePut = Readonly<{ copy: 1 | 2 | 'both'; content: BlockContent }>;

/**
 * What a server has left when it stopped. `version`: the record for which it counts; null if that clause is
 * left out.
 */
export type StopNote = Readonly<{ version: Version | null; journal: string }>;

export type Share = Readonly<{
  primary: Block;
  secondary: Block;
  notes: Readonly<Record<ServerName, StopNote | null>>;
  late: Readonly<Record<ServerName, LatePut | null>>;
  /** The block file still belongs to a keeper that has gone. The next one starts with a new file (Keeper). */
  isPrevious: Readonly<Record<ServerName, boolean>>;
  /** The lock holders, as the file server sees them. There are two if locks don't exclude, or by rule Relief. */
  holders: readonly ServerName[];
  /** For a holder that has a relief file instead of `lock.lck`: its epoch. Holds don't move here. */
  reliefs: Readonly<Record<ServerName, Epoch | null>>;
  /** The file server keeps the lock of a machine that has failed. */
  isKept: boolean;
  /** The last record of a witness that was emptied or damaged, until the next is written. Only invariants read it. */
  forgotten: ArbitrationRecord | null;
}>;

export type Frame = Readonly<
  | { type: 'hello'; hello: Hello }
  | { type: 'state'; report: StateReport }
  | { type: 'cannotClaim' }
  | { type: 'handover'; report: StateReport }
  | { type: 'switchoverWanted' }
  | { type: 'session'; session: ReplicationSession; record: ArbitrationRecord }
  | { type: 'join'; session: ReplicationSession; store: StoreView; applied: number }
  /**
   * `shared`, `before`: a journal up to a certain point. It stands for the number and the running checksum
   * there.
   */
  | { type: 'delta'; session: ReplicationSession; shared: string; copyOf?: 'whole' | 'damaged' }
  /** Rule Repair. The heartbeats of real servers carry these two. */
  | { type: 'damaged'; session: ReplicationSession }
  | { type: 'foundWhole'; session: ReplicationSession }
  | { type: 'entries'; session: ReplicationSession; before: string; entries: string; committed: number }
  | { type: 'committed'; session: ReplicationSession; committed: number }
  | { type: 'durable'; session: ReplicationSession; seq: number }
  | { type: 'proofWanted'; session: ReplicationSession }
  | { type: 'proof'; session: ReplicationSession; store: StoreView; share: ShareView }
  | { type: 'named'; session: ReplicationSession; record: ArbitrationRecord }
>;

/**
 * Numbers of the frames, oldest first, by the server that will receive them. `isConnected`: false if the channel
 * is cut, which an end may not know yet.
 */
export type Channel = Readonly<{
  isConnected: boolean;
  to: Readonly<Record<ServerName, readonly number[]>>;
  /** Frames that have outlived their connection, if the clause against this is left out. */
  late: Readonly<Record<ServerName, readonly number[]>>;
}>;

/** What survives a crash. `journal`: the entries as text, see journal.ts. */
export type Store = Readonly<{
  storeId: StoreId;
  pairId: PairId | null;
  recordSeen: ArbitrationRecord | null;
  /** For rule Clear. */
  clearedOf?: PairId;
  /** For rule Repair. */
  isDamaged?: true;
  journal: string;
  /** Number of synced entries. After a crash, the journal can have more, but never fewer. */
  durable: number;
  /** Number of entries in the state. The last checkpoint can be older, but nothing depends on it. */
  applied: number;
}>;

/** `isLast`: false if the same call was made again, so that the result of this one is not reported. */
export type Call = Readonly<
  | { type: 'read'; wants: 'hello' | 'look' | 'proof' }
  /**
   * `seen`: both blocks at the time of the call; null if they are read under the lock, as the clause
   * requires.
   */
  | { type: 'lock'; isLast: boolean; relief: Epoch | null; seen: Pick<Share, ServerName> | null }
  | {
      type: 'write';
      isLast: boolean;
      purpose: WritePurpose;
      step: WriteStep;
      /** The current copy is half written, so reads find it torn. */
      isHalfPut: boolean;
      /** The peer's block from the first read, for a write that omits a later one. */
      peerSeen: Block | null;
    }
  | { type: 'release' }
>;

/** The keeper with the broker's port to it. It executes one call after another. */
export type Keeper = Readonly<{
  /** The hold that the keeper believes it has. The file server may have taken the lock away. */
  hold: Hold | null;
  /** The broker knows that the lock is held, and does not know of a loss yet. */
  isReported: boolean;
  calls: readonly Call[];
  /**
   * Both blocks before the lock was taken, if the clause that they must be read under the lock is left out.
   */
  seen: Pick<Share, ServerName> | null;
}>;

/** One end of the channel. */
export type Link = Readonly<{
  isUp: boolean;
  /** The share is being read for a hello, one at a time. `outdated`: for a connection that has ended. */
  greeting: 'none' | 'asked' | 'outdated';
  mine: Hello | null;
  theirs: Hello | null;
}>;
export const linkDown: Link = { isUp: false, greeting: 'none', mine: null, theirs: null };

/** Work that the driver has started and not finished. */
export type PendingWork = Readonly<{
  isRunning: boolean;
  /** A run only needs to differ from the previous one. */
  run: 0 | 1;
  probesGateway: boolean;
  rests: boolean;
  binds: boolean;
  drains: boolean;
  saves: readonly ArbitrationRecord[];
  opens: Readonly<{ epoch: Epoch; claimId: ClaimId; inSync: InSync }> | null;
}>;
export const noPendingWork: PendingWork = {
  isRunning: false,
  run: 0,
  probesGateway: false,
  rests: false,
  binds: false,
  drains: false,
  saves: [],
  opens: null,
};

/** The serving side of the journal. Source: `runtime/replication/claim-writer.ts`. */
export type Pipeline = Readonly<{
  claim: Readonly<{ epoch: Epoch; claimId: ClaimId }>;
  required: readonly StoreId[];
  /** What the joiner has confirmed in this session. */
  peer: Readonly<{ storeId: StoreId; seq: number }> | null;
  isDraining: boolean;
  /** The peer was too slow, and is still required (rule Progress). */
  isOverdue: boolean;
}>;

export type Sender = Readonly<{
  session: ReplicationSession;
  phase: 'offered' | 'streaming' | 'failed';
  sent: number;
  durable: number;
  committedSent: number;
  /** Reported when the joiner has this entry. */
  level: number | null;
  isNear: boolean;
  /** The peer's store, if the record already names it. */
  required: StoreId | null;
  proved: StoreId | null;
}>;

export type JoinerWork = Readonly<
  | { type: 'join' }
  | { type: 'delta'; shared: string; copyOf?: 'whole' | 'damaged' }
  | { type: 'append' }
  | { type: 'prove'; isReading: boolean }
  | { type: 'named'; record: ArbitrationRecord }
>;

export type Joiner = Readonly<{
  session: ReplicationSession;
  record: ArbitrationRecord;
  work: readonly JoinerWork[];
  received: readonly Readonly<{ before: string; entries: string }>[];
  committed: number;
  /** Its journal is part of the active server's. Before that, its end may be a tail. */
  isAligned: boolean;
}>;

export type Replication = Readonly<{
  pipeline: Pipeline | null;
  sender: Sender | null;
  joiner: Joiner | null;
}>;
export const replicationIdle: Replication = { pipeline: null, sender: null, joiner: null };

export type Server = Readonly<{
  machine: MachineNumber;
  store: Store;
  keeper: Keeper;
  link: Link;
  pending: PendingWork;
  replication: Replication;
}>;

/** What no server knows: what was acknowledged, what went wrong, and how often each event has happened. */
export type BoundCounters = Readonly<{
  /** Everything that an active server has ever considered committed, as a journal. */
  committed: string;
  /** Two servers have considered different entries committed at the same position. */
  isContradicted: boolean;
  /** A joiner would have been cut back to a point before its state. */
  isAppliedCut: boolean;
  happened: Bounds;
  /** For claimIds: the number of claims of each server that have accessed the share. */
  claimsOf: Readonly<Record<ServerName, number>>;
}>;

export type World = Readonly<Record<ServerName, Server>> &
  Readonly<{ share: Share; channel: Channel; counters: BoundCounters }>;

export const initialOf = (server: ServerName): string => (server === 'primary' ? 'p' : 's');

/** Returns a virgin store. `generation`: how often its directory was replaced. */
export const newStore = (server: ServerName, generation: number): Store => ({
  storeId: storeId(`${initialOf(server)}-store${generation === 0 ? '' : generation + 1}`),
  pairId: null,
  recordSeen: null,
  journal: '',
  durable: 0,
  applied: 0,
});

/** Returns what an operator's command leaves in place of `old`. */
export const clearedStore = (
  server: ServerName,
  generation: number,
  { pairId: clearedOf }: Store,
): Store => ({
  ...newStore(server, generation),
  ...(clearedOf === null ? {} : { clearedOf }),
});

export const newKeeper: Keeper = { hold: null, isReported: false, calls: [], seen: null };

/** Returns a world with two servers that were never started, and a share that was never written. */
export function newWorld(machine: (server: ServerName) => MachineNumber, none: Bounds): World {
  const server = (name: ServerName): Server => ({
    machine: machine(name),
    store: newStore(name, 0),
    keeper: newKeeper,
    link: linkDown,
    pending: noPendingWork,
    replication: replicationIdle,
  });
  const block: Block = [emptyContent, emptyContent];
  const nothing = { primary: [], secondary: [] };
  return {
    primary: server('primary'),
    secondary: server('secondary'),
    share: {
      primary: block,
      secondary: block,
      notes: { primary: null, secondary: null },
      late: { primary: null, secondary: null },
      isPrevious: { primary: false, secondary: false },
      holders: [],
      reliefs: { primary: null, secondary: null },
      isKept: false,
      forgotten: null,
    },
    channel: { isConnected: false, to: nothing, late: nothing },
    counters: {
      committed: '',
      isContradicted: false,
      isAppliedCut: false,
      happened: none,
      claimsOf: { primary: 0, secondary: 0 },
    },
  };
}

/** Returns the report of a state, without details that affect no decision. */
export const reportOf = (
  present: StateReport['present'],
  serving: ReplicationSession | null,
  lockHeld: boolean,
  stamp: StateReport['stamp'],
): StateReport => ({
  previous: present,
  present,
  serving,
  stamp: present === 'WAITING' ? stamp : noStamp,
  lockHeld,
  why: '',
});

/** Returns the id of the pair that a claim founds. */
export const pairNamed = (claim: string): PairId => pairId(`pair of ${claim}`);
