/**
 * All worlds that were reached, as five numbers each, and the moves that follow from each. A server's move changes
 * that server and the counters, and applies numbered changes to the channel and the share. So only the combination
 * of these parts is new in each world.
 */
import { assert, required, SERVERS, unreachable, type ServerName } from '../../../base/index.ts';
import { sameSession, type ReplicationSession } from '../../../core/pair/index.ts';
import {
  connected,
  counted,
  isWithinBound,
  readsShare,
  type Group,
  type Model,
  type TraceStep,
} from '../moves/index.ts';
import { changedChannel } from '../world/channel.ts';
import { changedShare } from '../world/share.ts';
import { Renamer, renamingOf } from '../world/versions.ts';
import type { Channel, Frame, World } from '../world/world.ts';
import { ChangeCache } from './change-cache.ts';
import * as list from './move-lists.ts';
import { CHANNEL, COUNTERS, WorldParts, PRIMARY, SECONDARY, SHARE, WIDTH } from './world-parts.ts';
import { NONE, Tuples } from './tuples.ts';

const FRAMES_MAX = 8;
const EARLY_GROUPS: readonly Group[] = ['own', 'looks', 'hears', 'losesChannel', 'losesLock'];

/** Identifies the move that led to a world, so that its name can be found again. */
export type Origin = number;
const [CONNECT, CUT, LATE] = [list.KINDS, list.KINDS + 1, list.KINDS + 2];
const KINDS = list.KINDS + 3;

/** A move with its name. */
export type NamedMove = Readonly<{
  server: ServerName | null;
  what: string;
  isFault: boolean;
  steps: readonly TraceStep[];
}>;

/**
 * Called for every move from a world. The next world is then in `Worlds.next`, and `Worlds.add` looks it up.
 */
export type Visitor = (isFault: boolean, origin: Origin) => void;

export class Worlds {
  readonly parts: WorldParts;
  readonly #model: Model;
  readonly #rows = new Tuples(WIDTH);
  readonly #lists: list.MoveLists;
  readonly #channels: ChangeCache;
  readonly #shares: ChangeCache;
  readonly #renamings: Renamer[] = [];
  /**
   * By versions, and the highest one on the share. 0 if nothing is renumbered, otherwise the number of the
   * renumbering, starting at 1.
   */
  readonly #renamingBy = new Map<number, number>();
  readonly #renamed: readonly ChangeCache[];
  readonly #renames: boolean;
  readonly #connected: ChangeCache;
  readonly #countings: Readonly<Record<'timers' | 'cuts', ChangeCache>>;
  readonly #changeIds: Readonly<{ connected: number; cut: number; landed: readonly number[] }>;
  readonly #offers: (ReplicationSession | null)[] = [];
  readonly #alwaysReadsShare: boolean;
  #heldBack = 0;

  constructor(model: Model) {
    this.#model = model;
    this.parts = new WorldParts(model, readsShare);
    this.#lists = new list.MoveLists(this.parts, model);
    // The highest version falls when a witness is emptied.
    const { without, bounds } = model.settings;
    this.#renames = without.size === 0 && bounds.emptyings + bounds.witnessDamages === 0;
    this.#alwaysReadsShare = model.settings.without.has('readUnderLock');
    const { channels, shares } = this.parts;
    this.#channels = new ChangeCache((channel, changeId) => {
      const changed = this.#lists.channelChanges
        .at(changeId)
        .reduce<Channel>(
          (before, change) => changedChannel(before, change, model.frames),
          channels.at(channel),
        );
      return isTooLong(changed) ? NONE : channels.numberOf(changed);
    });
    this.#shares = new ChangeCache((share, changeId) =>
      shares.numberOf(this.#lists.shareChanges.at(changeId).reduce(changedShare, shares.at(share))),
    );
    this.#connected = new ChangeCache((own, me) =>
      this.#connectedEnd(own, me === 0 ? 'primary' : 'secondary'),
    );
    const counting = (what: 'timers' | 'cuts'): ChangeCache =>
      new ChangeCache((counters) =>
        this.parts.counterSets.numberOf(counted(this.parts.counterSets.at(counters), model.settings, what)),
      );
    this.#countings = { timers: counting('timers'), cuts: counting('cuts') };
    const { channelChanges, shareChanges } = this.#lists;
    this.#changeIds = {
      connected: channelChanges.numberOf([{ type: 'connected' }]),
      cut: channelChanges.numberOf([{ type: 'cut' }]),
      landed: SERVERS.map((server) => shareChanges.numberOf([{ type: 'lateLanded', server }])),
    };
    this.#renamed = Array.from(
      { length: WIDTH },
      (_, kind) =>
        new ChangeCache((part, renaming) =>
          this.parts.renamed(kind, part, required(this.#renamings[renaming - 1], 'a renaming')),
        ),
    );
  }

  get count(): number {
    return this.#rows.count;
  }

  /** Number of moves that were left out because a queue would have become too long. */
  get heldBack(): number {
    return this.#heldBack;
  }

  get sizes(): Readonly<{ bytes: number; servers: number; lists: number }> {
    return { bytes: this.#rows.bytes, servers: this.parts.servers, lists: this.#lists.count };
  }

  /** Returns the number of the world in `next`. A new world gets the previous value of `count`. */
  add(): number {
    return this.#rows.add();
  }

  put(world: World): number {
    const [share = 0, channel = 0, counters = 0, primary = 0, secondary = 0] = this.parts.rowOf(world);
    this.#writeNext(share, channel, counters, primary, secondary);
    return this.#rows.add();
  }

  part(number: number, n: number): number {
    return this.#rows.part(number, n);
  }

  world(number: number): World {
    return this.parts.world(Array.from({ length: WIDTH }, (_, n) => this.#rows.part(number, n)));
  }

  #connectedEnd(own: number, me: ServerName): number {
    const { counterSets } = this.parts;
    const nothing = { frame: null, lateFrame: null, share: null };
    const { own: after } = connected(
      { me, own: this.parts.server(own), counters: counterSets.at(this.#counters), ...nothing },
      this.#model,
    );
    return this.parts.serverNumber({ ...after });
  }

  // What follows ---------------------------------------------------------------------------------------------------

  /** Reports every move from a world, always in the same order. */
  expand(number: number, visit: Visitor): void {
    const lists = this.#lists;
    lists.forgetIfMany();
    this.#load(number);
    let isEarly = false;
    for (const isPrimary of [true, false]) {
      for (const group of EARLY_GROUPS)
        if (this.#isPossible(group, isPrimary) && this.#follow(list.kindOf(group, isPrimary), visit))
          isEarly = true;
    }
    if (this.#between(visit)) isEarly = true;
    for (const isPrimary of [true, false]) this.#follow(list.kindOf('races', isPrimary), visit);
    if (isEarly && !isWithinBound(this.parts.counterSets.at(this.#counters), this.#model.settings, 'timers'))
      return;
    this.#isTimerCounted = isEarly;
    for (const isPrimary of [true, false]) this.#follow(list.kindOf('timers', isPrimary), visit);
    this.#isTimerCounted = false;
  }

  #share = 0;
  #channel = 0;
  #counters = 0;
  #primary = 0;
  #secondary = 0;
  #isTimerCounted = false;

  #load(number: number): void {
    const rows = this.#rows;
    this.#share = rows.part(number, SHARE);
    this.#channel = rows.part(number, CHANNEL);
    this.#counters = rows.part(number, COUNTERS);
    this.#primary = rows.part(number, PRIMARY);
    this.#secondary = rows.part(number, SECONDARY);
  }

  #isPossible(group: Group, isPrimary: boolean): boolean {
    const me = isPrimary ? 'primary' : 'secondary';
    const own = isPrimary ? this.#primary : this.#secondary;
    const { ofServer, ofChannel, ofShare } = this.parts;
    switch (group) {
      case 'looks':
        return ofServer.looks[own] === 1;
      case 'hears':
        return ofChannel.frame[me][this.#channel] !== 0 || ofChannel.lateFrame[me][this.#channel] !== 0;
      case 'losesChannel':
        return ofServer.isUp[own] === 1 && ofChannel.isWhole[this.#channel] === 0;
      case 'losesLock':
        return ofServer.holds[own] === 1 && ofShare.isHeld[me][this.#share] === 0;
      case 'own':
      case 'timers':
      case 'races':
        return true;
      default:
        return unreachable(group);
    }
  }

  /** Returns what the moves of this kind depend on in this world. */
  #keyOf(kind: number): list.Key {
    const { frame, lateFrame } = this.parts.ofChannel;
    const isPrimary = list.isPrimaryKind(kind);
    const me = isPrimary ? 'primary' : 'secondary';
    const receivesFrame = kind === list.kindOf('hears', isPrimary);
    const needsShare = this.#alwaysReadsShare || kind === list.kindOf('looks', isPrimary);
    return {
      kind,
      own: isPrimary ? this.#primary : this.#secondary,
      frame: receivesFrame ? (frame[me][this.#channel] ?? 0) : 0,
      lateFrame: receivesFrame ? (lateFrame[me][this.#channel] ?? 0) : 0,
      counters: this.#counters,
      share: needsShare ? this.#share + 1 : 0,
    };
  }

  /** Reports the possible moves of one kind. Returns true if one of them is not a fault. */
  #follow(kind: number, visit: Visitor): boolean {
    const number = this.#lists.listOf(this.#keyOf(kind));
    const { fields } = this.#lists;
    const end = this.#lists.end(number);
    const start = this.#lists.start(number);
    const isPrimary = list.isPrimaryKind(kind);
    let isEarly = false;
    for (let at = start; at < end; at += list.FIELDS) {
      const flags = fields[at] ?? 0;
      if (!this.#hasNeed(list.needOf(flags), isPrimary)) continue;
      const isFault = (flags & list.IS_FAULT) !== 0;
      if (!isFault) isEarly = true;
      const channelChange = fields[at + list.CHANNEL_CHANGE] ?? 0;
      const shareChange = fields[at + list.SHARE_CHANGE] ?? 0;
      const channel = channelChange === 0 ? this.#channel : this.#channels.of(this.#channel, channelChange);
      if (channel === NONE || (flags & list.IS_TOO_LONG) !== 0) {
        this.#heldBack += 1;
        continue;
      }
      if (channelChange !== 0) this.#checkOffer(channelChange, isPrimary ? this.#secondary : this.#primary);
      const share = shareChange === 0 ? this.#share : this.#shares.of(this.#share, shareChange);
      const own = fields[at + list.OWN] ?? 0;
      let counters = fields[at + list.COUNTERS_AFTER] ?? 0;
      if (this.#isTimerCounted) counters = this.#counted(counters, 'timers');
      this.#writeNext(
        share,
        channel,
        counters,
        isPrimary ? own : this.#primary,
        isPrimary ? this.#secondary : own,
      );
      visit(isFault, ((at - start) / list.FIELDS) * KINDS + kind);
    }
    return isEarly;
  }

  #hasNeed(need: number, isPrimary: boolean): boolean {
    const { ofShare } = this.parts;
    const me = isPrimary ? 'primary' : 'secondary';
    switch (need) {
      case 0:
        return true;
      case 1:
        return ofShare.isHeld[me][this.#share] === 1;
      default:
        return ofShare.isPrevious[me][this.#share] === 1;
    }
  }

  /**
   * Reports that the channel opens or is cut, and that late copies arrive. Returns true if one of these moves
   * is not a fault.
   */
  #between(visit: Visitor): boolean {
    const { ofServer, ofShare, ofChannel, counterSets } = this.parts;
    let isEarly = false;
    const isUp = ofServer.isUp[this.#primary] === 1 || ofServer.isUp[this.#secondary] === 1;
    const areRunning = ofServer.isRunning[this.#primary] === 1 && ofServer.isRunning[this.#secondary] === 1;
    if (areRunning && !isUp) {
      const channel = this.#channels.of(this.#channel, this.#changeIds.connected);
      const [primary, secondary] = [
        this.#connected.of(this.#primary, 0),
        this.#connected.of(this.#secondary, 1),
      ];
      this.#writeNext(this.#share, channel, this.#counters, primary, secondary);
      visit(false, CONNECT);
      isEarly = true;
    }
    if (
      ofChannel.isWhole[this.#channel] === 1 &&
      isWithinBound(counterSets.at(this.#counters), this.#model.settings, 'cuts')
    ) {
      const channel = this.#channels.of(this.#channel, this.#changeIds.cut);
      this.#writeNext(
        this.#share,
        channel,
        this.#counted(this.#counters, 'cuts'),
        this.#primary,
        this.#secondary,
      );
      visit(true, CUT);
    }
    const late = ofShare.late[this.#share] ?? 0;
    for (const me of [0, 1]) {
      if ((late & (1 << me)) === 0) continue;
      const share = this.#shares.of(this.#share, required(this.#changeIds.landed[me], 'a deed'));
      this.#writeNext(share, this.#channel, this.#counters, this.#primary, this.#secondary);
      visit(false, me * KINDS + LATE);
      isEarly = true;
    }
    return isEarly;
  }

  /** Writes a world to `next`, with the lowest possible numbers for its versions. */
  #writeNext(share: number, channel: number, counters: number, primary: number, secondary: number): void {
    const { next } = this.#rows;
    const renaming = this.#renames ? this.#renamingFor(share, channel, primary, secondary) : 0;
    next[SHARE] = renaming === 0 ? share : this.#rename(SHARE, share, renaming);
    next[CHANNEL] = renaming === 0 ? channel : this.#rename(CHANNEL, channel, renaming);
    next[COUNTERS] = counters;
    next[PRIMARY] = renaming === 0 ? primary : this.#rename(PRIMARY, primary, renaming);
    next[SECONDARY] = renaming === 0 ? secondary : this.#rename(SECONDARY, secondary, renaming);
  }

  #renamingFor(share: number, channel: number, primary: number, secondary: number): number {
    const { ofShare, ofChannel, ofServer } = this.parts;
    const versions =
      (ofShare.versions[share] ?? 0) |
      (ofChannel.versions[channel] ?? 0) |
      (ofServer.versions[primary] ?? 0) |
      (ofServer.versions[secondary] ?? 0);
    const highest = ofShare.highest[share] ?? 0;
    const key = versions * 32 + highest;
    const known = this.#renamingBy.get(key);
    if (known !== undefined) return known;
    const names = renamingOf(versions, highest);
    if (names !== null) this.#renamings.push(new Renamer(names));
    const number = names === null ? 0 : this.#renamings.length;
    this.#renamingBy.set(key, number);
    return number;
  }

  #rename(kind: number, part: number, renaming: number): number {
    return required(this.#renamed[kind], 'a kind of part').of(part, renaming);
  }

  #counted(counters: number, what: 'timers' | 'cuts'): number {
    return this.#countings[what].of(counters, 0);
  }

  /**
   * Session numbers wrap around, so an offer must not have a number that any part still uses for another
   * session.
   */
  #checkOffer(changeId: number, peer: number): void {
    const offer = this.#offerIn(changeId);
    if (offer === null) return;
    const { machine, replication } = this.parts.server(peer);
    const { to } = this.parts.channels.at(this.#channel);
    const known = [
      this.#model.machines.memory(machine).offered?.session,
      replication.joiner?.session,
      ...[...to.primary, ...to.secondary].map((number) => sessionOf(this.#model.frames.at(number))),
    ];
    assert(
      !known.some((session) => sameSession(offer, session ?? null)),
      'session numbers wrap around too soon',
    );
  }

  #offerIn(changeId: number): ReplicationSession | null {
    const known = this.#offers[changeId];
    if (known !== undefined) return known;
    const sent = this.#lists.channelChanges
      .at(changeId)
      .flatMap((change) => (change.type === 'sent' ? [this.#model.frames.at(change.frame)] : []))
      .find((frame) => frame.type === 'session');
    const offer = sent?.type === 'session' ? sent.session : null;
    this.#offers[changeId] = offer;
    return offer;
  }

  // Names ----------------------------------------------------------------------------------------------------------

  /** Returns the move by which `expand` left a world. */
  explain(number: number, origin: Origin): NamedMove {
    this.#load(number);
    const kind = origin % KINDS;
    const n = Math.floor(origin / KINDS);
    if (kind === CONNECT) return { server: null, what: 'the channel comes up', isFault: false, steps: [] };
    if (kind === CUT) return { server: null, what: 'the channel is cut', isFault: true, steps: [] };
    if (kind === LATE) {
      const what = `a late copy lands in the block of the ${n === 0 ? 'primary' : 'secondary'}`;
      return { server: null, what, isFault: false, steps: [] };
    }
    const { what, isFault, after } = required(
      this.#lists.movesOf(this.#keyOf(kind))[n],
      'the move between two worlds',
    );
    return { server: list.isPrimaryKind(kind) ? 'primary' : 'secondary', what, isFault, steps: after.steps };
  }
}

const sessionOf = (frame: Frame): ReplicationSession | null => ('session' in frame ? frame.session : null);

const isTooLong = ({ to }: Channel): boolean =>
  to.primary.length > FRAMES_MAX || to.secondary.length > FRAMES_MAX;
