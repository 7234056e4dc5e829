/**
 * Lists of the possible moves of a server, by number. They are calculated once for each combination of server,
 * frame, counters and, if it is read, share. In most worlds, only the combination of the two servers' parts is new.
 */
import { required } from '../../../base/index.ts';
import type { Model, ServerInputs } from '../moves/move-builder.ts';
import { movesOf, type Group, type Need, type ServerMove } from '../moves/index.ts';
import type { ChannelChange } from '../world/channel.ts';
import { Interner } from '../world/interner.ts';
import type { ShareChange } from '../world/share.ts';
import type { Server } from '../world/world.ts';
import type { WorldParts } from './world-parts.ts';
import { Tuples } from './tuples.ts';

export const IS_FAULT = 1;

/** The move would make a queue too long. */
export const IS_TOO_LONG = 2;
const NEEDS_SHIFT = 2;
const NEEDS: readonly Need[] = ['nothing', 'lockHeld', 'formerFile'];
export const needOf = (flags: number): number => flags >>> NEEDS_SHIFT;

/** The fields of a move. */
const FLAGS = 0;
export const OWN = 1;
export const COUNTERS_AFTER = 2;
export const CHANNEL_CHANGE = 3;
export const SHARE_CHANGE = 4;
export const FIELDS = 5;

/** Maximum number of lists. After that, all are deleted and calculated again when needed. */
const LISTS_MAX = 6_000_000;
const CALLS_MAX = 6;
const SAVES_MAX = 3;
const WORK_MAX = 6;

const GROUPS: readonly Group[] = ['own', 'looks', 'hears', 'losesChannel', 'losesLock', 'timers', 'races'];

/** The server and the group of moves: twice the index of the group, plus one for the secondary. */
export const kindOf = (group: Group, isPrimary: boolean): number =>
  GROUPS.indexOf(group) * 2 + (isPrimary ? 0 : 1);
export const isPrimaryKind = (kind: number): boolean => kind % 2 === 0;
export const KINDS = GROUPS.length * 2;

/** Everything that a list of moves depends on. */
export type Key = Readonly<{
  kind: number;
  own: number;
  /** Numbers start at 1; 0 for none. */
  frame: number;
  lateFrame: number;
  counters: number;
  /** Numbers start at 1; 0 if the share is not read. */
  share: number;
}>;

export class MoveLists {
  readonly channelChanges = new Interner<readonly ChannelChange[]>();
  readonly shareChanges = new Interner<readonly ShareChange[]>();
  /** All fields of all moves in all lists, one list after another. */
  fields = new Uint32Array(1 << 14);
  readonly #parts: WorldParts;
  readonly #model: Model;
  #keys = new Tuples(6);
  #starts: number[] = [0];

  constructor(parts: WorldParts, model: Model) {
    this.#parts = parts;
    this.#model = model;
    // Number 0 is "no change".
    this.channelChanges.numberOf([]);
    this.shareChanges.numberOf([]);
  }

  get count(): number {
    return this.#keys.count;
  }

  /** Returns the list for this key, and calculates it if it is new. */
  listOf({ kind, own, frame, lateFrame, counters, share }: Key): number {
    const { next } = this.#keys;
    next[0] = kind;
    next[1] = own;
    next[2] = frame;
    next[3] = lateFrame;
    next[4] = counters;
    next[5] = share;
    const before = this.#keys.count;
    const list = this.#keys.add();
    if (list === before) this.#keep(this.movesOf({ kind, own, frame, lateFrame, counters, share }));
    return list;
  }

  start(list: number): number {
    return this.#starts[list] ?? 0;
  }

  end(list: number): number {
    return this.#starts[list + 1] ?? 0;
  }

  /** Call this only between two worlds, because list numbers must stay valid while a world is processed. */
  forgetIfMany(): void {
    if (this.#keys.count < LISTS_MAX) return;
    this.#keys = new Tuples(6);
    this.#starts = [0];
  }

  /** Calculates the moves of a list again, with their names. */
  movesOf({ kind, own, frame, lateFrame, counters, share }: Key): readonly ServerMove[] {
    const { frames } = this.#model;
    const { shares, counterSets } = this.#parts;
    const inputs: ServerInputs = {
      me: isPrimaryKind(kind) ? 'primary' : 'secondary',
      own: this.#parts.server(own),
      counters: counterSets.at(counters),
      frame: frame === 0 ? null : frames.at(frame - 1),
      lateFrame: lateFrame === 0 ? null : frames.at(lateFrame - 1),
      share: share === 0 ? null : shares.at(share - 1),
    };
    return movesOf(required(GROUPS[kind >>> 1], 'a group'), inputs, this.#model);
  }

  #keep(moves: readonly ServerMove[]): void {
    let at = this.#starts.at(-1) ?? 0;
    const end = at + moves.length * FIELDS;
    if (end > this.fields.length) {
      const longer = new Uint32Array(Math.max(end, this.fields.length * 2));
      longer.set(this.fields);
      this.fields = longer;
    }
    for (const { isFault, needs, after } of moves) {
      const own: Server = { ...after.own };
      const flags = (isFault ? IS_FAULT : 0) | (isTooLong(own) ? IS_TOO_LONG : 0);
      this.fields[at + FLAGS] = flags | (NEEDS.indexOf(needs) << NEEDS_SHIFT);
      this.fields[at + OWN] = this.#parts.serverNumber(own);
      this.fields[at + COUNTERS_AFTER] = this.#parts.counterSets.numberOf(after.counters);
      this.fields[at + CHANNEL_CHANGE] = this.channelChanges.numberOf(after.channelChanges);
      this.fields[at + SHARE_CHANGE] = this.shareChanges.numberOf(after.shareChanges);
      at += FIELDS;
    }
    this.#starts.push(end);
  }
}

const isTooLong = ({ keeper, pending, replication: { joiner } }: Server): boolean =>
  keeper.calls.length > CALLS_MAX ||
  pending.saves.length > SAVES_MAX ||
  (joiner !== null && (joiner.work.length > WORK_MAX || joiner.received.length > WORK_MAX));
