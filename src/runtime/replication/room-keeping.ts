/**
 * The policy for low disk space, here or on the peer. Publishers wait while a server that must store their messages
 * has no space. If only the peer is short of space for a long time, it is treated as lost, and the record names it
 * again only when it has space. Until then it keeps catching up, because subscribers' progress frees space there
 * too. Source: PROTOCOL.md §2 Shrink, Grow; core/pair/needs.ts.
 */
import type { Clock, Log } from '../../base/index.ts';
import type { Sight } from '../../core/pair/index.ts';
import type { Room } from '../../ports/index.ts';
import { RoomWatch, type RoomBounds } from './room-watch.ts';
import type { Replica } from './replica.ts';

/** How long publishers wait if only the peer is short of space. */
const PATIENCE_MS = 60_000;

/** Connects the monitoring of disk space to the rest of the server. */
export type RoomHooks = Readonly<{
  bounds: RoomBounds;
  /** Receives the result of each check of this server's disk. */
  noted: (sight: Sight) => void;
  /** True if the peer reports that it is short of space; false also if it reports nothing. */
  isPeerShort: () => boolean;
  /** Interval at which this server reports its unmet needs to the peer. */
  beatMs: number;
}>;

export type RoomKeepingParts = Readonly<{
  replica: Replica;
  clock: Clock;
  log: Log;
  hooks: RoomHooks;
  /** True if acknowledgements also wait for the peer's disk. */
  needsPeer: () => boolean;
  /** Size of the entries that are accepted but not yet committed. */
  coming: () => number;
  /** Bytes that are only in memory, or are being written to the state files. */
  unsaved: () => number;
  /** Makes the store keep only what it needs, until `hasRoom` is called. Resolves when it has freed the rest. */
  spares: () => Promise<void>;
  hasRoom: () => void;
  strikeOff: (why: string) => void;
  /** Called after every check, because waiting work may be able to resume. */
  looked: () => void;
}>;

export class RoomKeeping {
  readonly #parts: RoomKeepingParts;
  readonly #watch: RoomWatch;
  /**
   * Since when only the peer has been short of space. This also counts while the peer is active, so that this
   * server need not wait again after a takeover.
   */
  #peerShortSince: number | null = null;
  /** Since when this server has been short of space, as logged; null if it is not. */
  #shortSince: number | null = null;

  constructor(parts: RoomKeepingParts) {
    const { replica, clock, hooks, unsaved, spares } = parts;
    this.#parts = parts;
    this.#watch = new RoomWatch({
      clock,
      bounds: hooks.bounds,
      room: () => replica.store.room(),
      unsaved,
      yields: spares,
      looked: (sight) => this.#looked(sight),
    });
  }

  begin(): void {
    this.#watch.begin();
  }

  end(): void {
    this.#watch.end();
  }

  taken(bytes: number): void {
    this.#watch.taken(bytes);
  }

  get disk(): Room | null {
    return this.#watch.disk;
  }

  /** True if messages that would have to be stored are not accepted. */
  get isLacking(): boolean {
    return this.#watch.isShort || this.#isHeldByPeer;
  }

  /** True if space may be short, and the next check will show whether it is. */
  get isInDoubt(): boolean {
    return this.#watch.isInDoubt(this.#parts.coming());
  }

  /** True if only the peer is short of space. Naming it in the record would only delay this server's publishers. */
  get isPeerAloneShort(): boolean {
    return !this.#watch.isShort && this.#parts.hooks.isPeerShort();
  }

  get #isHeldByPeer(): boolean {
    return this.#parts.needsPeer() && this.#parts.hooks.isPeerShort();
  }

  #looked(sight: Sight): void {
    const { hooks, hasRoom, looked } = this.#parts;
    hooks.noted(sight);
    if (!this.#watch.isShort) hasRoom();
    this.#say(sight);
    this.#judgePeer();
    looked();
  }

  /** If this is false, `told` resolves immediately. */
  get mayDelay(): boolean {
    return this.isInDoubt || this.#shortSince !== null;
  }

  /**
   * For the follower. Resolves when the peer has had time to learn of a shortage here, and so sends no more than
   * fits.
   */
  async told(): Promise<void> {
    const { clock, hooks } = this.#parts;
    const passed = (ms: number): Promise<void> => new Promise((resolve) => clock.after(ms, resolve));
    // The peer would mistake a longer silence for a hanging disk.
    if (this.isInDoubt) await Promise.race([this.#watch.settled(), passed(hooks.beatMs)]);
    if (this.#shortSince === null) return;
    const left = this.#shortSince + 2 * hooks.beatMs - clock.now();
    if (left > 0) await passed(left);
  }

  #judgePeer(): void {
    const { clock, strikeOff } = this.#parts;
    if (!this.isPeerAloneShort) {
      this.#peerShortSince = null;
      return;
    }
    this.#peerShortSince ??= clock.now();
    if (!this.#isHeldByPeer || clock.now() - this.#peerShortSince < PATIENCE_MS) return;
    this.#peerShortSince = null;
    strikeOff(`the disk of its store has been short of space for ${PATIENCE_MS / 1_000} s`);
  }

  /** Logs one line when a shortage starts and one when it ends. */
  #say({ why, remedy }: Sight): void {
    const { log, clock } = this.#parts;
    const isShort = this.#watch.isShort;
    if (isShort === (this.#shortSince !== null)) return;
    this.#shortSince = isShort ? clock.now() : null;
    if (isShort)
      log.say({
        level: 'warn',
        code: 'LS_ROOM_SHORT',
        text: `No space left for further messages: ${why}. Publishers must wait, but subscribers are still served. To do: ${remedy}`,
      });
    else
      log.say({ level: 'info', text: 'The disk of the store has space again, so publishers can continue' });
  }
}
