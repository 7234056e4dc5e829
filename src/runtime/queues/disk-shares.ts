/**
 * Gives each durable queue its share of the disk: a multiple of the space that is left for all of them. So the fullest reach
 * their limit first, and there is space left for the others. The state may take a little less than half of the smaller disk,
 * because a full synchronisation writes a second copy beside it. Source: docs/operate/recovery.md, "A backlog is full".
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import { SHARE_FACTOR, type Broker } from '../../core/broker/index.ts';
import type { ReplicatedMetadata } from '../metadata/index.ts';

/** The state, its copy, which may be a tenth larger, and the minimum shares. Queues with consumers may take a little more. */
const COPIES = { all: 2.25, withConsumers: 2.15 } as const;
/** The part of the disk that such a queue gets even when the others have used up their shares. */
const CONSUMER_PART = 1 / 100;
/** If other files have taken the space, all queues together still get this part of what is free. */
const MINIMUM_PART = 1 / 64;
/** Capacities that differ by less than this part count as the same, so that the note is rarely written. */
const TOLERANCE = 0.05;

/** Has the capacities of both disks while they differ, for a server that starts without the other one. */
const NOTE = 'disk capacities';

type Capacities = Partial<Record<ServerName, number>>;

/** `capacity`: the space that the state and its copy could take. `used`: the size of the state. */
type StateSpace = Readonly<{ capacity: number; used: number }>;

/** `isShort`: its disk is full. */
type PeerDisk = Readonly<{ capacity: number; isInSync: boolean; isShort: boolean }>;

export type DiskSharesDeps = Readonly<{
  me: ServerName;
  broker: Pick<Broker, 'space'>;
  metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
  /** Returns null if the system does not report it. */
  own: () => StateSpace | null;
  /** Returns null while the other server does not report it. */
  peer: () => PeerDisk | null;
}>;

const differ = (a = Infinity, b = Infinity): boolean => Math.min(a, b) < (1 - TOLERANCE) * Math.max(a, b);

export class DiskShares {
  readonly #deps: DiskSharesDeps;
  /** The last report that counts; null if there was none since this process started. */
  #peerCapacity: number | null = null;
  /** The highest report of a disk that was not full. */
  #peerPeak: number | null = null;
  #noted: Capacities = {};

  constructor(deps: DiskSharesDeps) {
    this.#deps = deps;
  }

  /** The server whose disk decides. */
  get limitedBy(): ServerName {
    const { me, own } = this.#deps;
    const capacity = own()?.capacity ?? Infinity;
    return this.#ofPeer < capacity && differ(this.#ofPeer, capacity) ? otherServer(me) : me;
  }

  /** Returns how much of its excess a queue must lose, because its share then grows. */
  partOfExcess(excess: number): number {
    return excess / (1 + SHARE_FACTOR);
  }

  /** Call this on both servers, whenever the state or a disk may have changed. */
  update(): void {
    const { broker, own, peer } = this.#deps;
    const [space, report] = [own(), peer()];
    if (report !== null) this.#onReport(report);
    if (space === null) return;
    const { capacity, used } = space;
    const smaller = Math.min(capacity, this.#ofPeer);
    const shareWith = (copies: number): number => SHARE_FACTOR * (smaller / copies - used);
    const minimum = (MINIMUM_PART * (capacity - used)) / Math.max(1, broker.space.holderCount);
    broker.space.share = Math.max(shareWith(COPIES.all), minimum, 0);
    broker.space.consumerShare = Math.min(CONSUMER_PART * smaller, shareWith(COPIES.withConsumers));
  }

  /** Call this when this server has become active. */
  readNote(): void {
    this.#noted = JSON.parse(this.#deps.metadata.read(NOTE) ?? '{}') as Capacities; // From `writeNote`.
    this.update();
  }

  /** Call this regularly while this server is active. */
  writeNote(): void {
    const { me, own, metadata } = this.#deps;
    const [peer, mine, theirs] = [otherServer(me), own()?.capacity, this.#ofPeer];
    const isNeeded = mine !== undefined && theirs < Infinity && differ(mine, theirs);
    const next: Capacities = isNeeded ? { [me]: Math.floor(mine), [peer]: Math.floor(theirs) } : {};
    if (!differ(next[me], this.#noted[me]) && !differ(next[peer], this.#noted[peer])) return;
    this.#noted = next;
    metadata.write(NOTE, isNeeded ? JSON.stringify(next) : '', null, () => undefined);
  }

  #onReport({ capacity, isInSync, isShort }: PeerDisk): void {
    // The pair continues without a server whose disk is full, and keeps the state small enough for what it had before.
    if (isShort) return void (this.#peerCapacity = this.#peerPeak);
    this.#peerPeak = Math.max(this.#peerPeak ?? 0, capacity);
    // One that is joining may have two copies at the moment.
    this.#peerCapacity = isInSync ? capacity : Math.max(this.#ofPeer, capacity);
  }

  get #ofPeer(): number {
    return this.#peerCapacity ?? this.#noted[otherServer(this.#deps.me)] ?? Infinity;
  }
}
