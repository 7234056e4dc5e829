/**
 * The parts of worlds, by number, with the data that every step of the search needs. So a world consists of
 * five numbers, and most steps read nothing else.
 */
import { SERVERS, type ServerName } from '../../../base/index.ts';
import type { Model } from '../moves/move-builder.ts';
import { Interner } from '../world/interner.ts';
import { highestOn, versionsIn, type Renamer, type VersionSet } from '../world/versions.ts';
import type { Channel, PendingWork, BoundCounters, Server, Share, World } from '../world/world.ts';
import { Tuples } from './tuples.ts';

/** The numbers of a world's parts, in this order. */
export const SHARE = 0;
export const CHANNEL = 1;
export const COUNTERS = 2;
export const PRIMARY = 3;
export const SECONDARY = 4;
export const WIDTH = 5;

type Columns<Name extends string> = Readonly<Record<Name, number[]>>;

type PerServer = Readonly<Record<ServerName, number[]>>;

const perServer = (): PerServer => ({ primary: [], secondary: [] });
const bit = (is: boolean): number => (is ? 1 : 0);

export class WorldParts {
  readonly #model: Model;
  readonly ofShare: Columns<'versions' | 'highest' | 'late'> &
    Readonly<{ isHeld: PerServer; isPrevious: PerServer }> = {
    versions: [],
    highest: [],
    /** Bit 0: a late copy for the primary's block. Bit 1: one for the secondary's. */
    late: [],
    isHeld: perServer(),
    isPrevious: perServer(),
  };
  readonly ofChannel: Columns<'versions' | 'isWhole'> & Readonly<{ frame: PerServer; lateFrame: PerServer }> =
    {
      versions: [],
      isWhole: [],
      /** The next frame for a server, starting at 1; 0 for none. */
      frame: perServer(),
      lateFrame: perServer(),
    };
  readonly ofServer: Columns<'versions' | 'isRunning' | 'isUp' | 'looks' | 'holds'> = {
    versions: [],
    isRunning: [],
    isUp: [],
    /** The keeper's next step reads the share. */
    looks: [],
    /** The keeper believes that it has the lock. */
    holds: [],
  };
  readonly shares = new Interner<Share>((share) => {
    const { ofShare } = this;
    ofShare.versions.push(versionsIn(share));
    ofShare.highest.push(highestOn(share));
    ofShare.late.push(bit(share.late.primary !== null) + 2 * bit(share.late.secondary !== null));
    for (const me of SERVERS) {
      ofShare.isHeld[me].push(bit(share.holders.includes(me)));
      ofShare.isPrevious[me].push(bit(share.isPrevious[me]));
    }
  });
  readonly channels = new Interner<Channel>((channel) => {
    const { ofChannel } = this;
    ofChannel.isWhole.push(bit(channel.isConnected));
    let versions: VersionSet = 0;
    for (const me of SERVERS) {
      for (const frame of [...channel.to[me], ...channel.late[me]])
        versions |= versionsIn(this.#model.frames.at(frame));
      ofChannel.frame[me].push((channel.to[me][0] ?? -1) + 1);
      ofChannel.lateFrame[me].push((channel.late[me][0] ?? -1) + 1);
    }
    ofChannel.versions.push(versions);
  });
  readonly counterSets = new Interner<BoundCounters>();
  readonly #stores = new Interner<Server['store']>();
  readonly #keepers = new Interner<Server['keeper']>();
  readonly #links = new Interner<Server['link']>();
  readonly #pendingWork = new Interner<PendingWork>();
  readonly #replications = new Interner<Server['replication']>();
  readonly #servers = new Tuples(6);
  readonly #readsShare: (keeper: Server['keeper']) => boolean;

  constructor(model: Model, readsShare: (keeper: Server['keeper']) => boolean) {
    this.#model = model;
    this.#readsShare = readsShare;
  }

  get servers(): number {
    return this.#servers.count;
  }

  serverNumber(server: Server): number {
    const { next } = this.#servers;
    next[0] = server.machine;
    next[1] = this.#stores.numberOf(server.store);
    next[2] = this.#keepers.numberOf(server.keeper);
    next[3] = this.#links.numberOf(server.link);
    next[4] = this.#pendingWork.numberOf(server.pending);
    next[5] = this.#replications.numberOf(server.replication);
    const before = this.#servers.count;
    const number = this.#servers.add();
    if (number === before) this.#noteServer(server);
    return number;
  }

  server(number: number): Server {
    const part = (n: number): number => this.#servers.part(number, n);
    return {
      machine: part(0),
      store: this.#stores.at(part(1)),
      keeper: this.#keepers.at(part(2)),
      link: this.#links.at(part(3)),
      pending: this.#pendingWork.at(part(4)),
      replication: this.#replications.at(part(5)),
    };
  }

  #noteServer(server: Server): void {
    const { machine, store, keeper, link, pending, replication } = server;
    let versions = versionsIn(this.#model.machines.memory(machine));
    for (const part of [store, keeper, link, pending, replication]) versions |= versionsIn(part);
    this.ofServer.versions.push(versions);
    this.ofServer.isRunning.push(bit(pending.isRunning));
    this.ofServer.isUp.push(bit(link.isUp));
    this.ofServer.holds.push(bit(keeper.hold !== null));
    this.ofServer.looks.push(bit(this.#readsShare(keeper)));
  }

  world(row: readonly number[]): World {
    const [share = 0, channel = 0, counters = 0, primary = 0, secondary = 0] = row;
    return {
      share: this.shares.at(share),
      channel: this.channels.at(channel),
      counters: this.counterSets.at(counters),
      primary: this.server(primary),
      secondary: this.server(secondary),
    };
  }

  rowOf(world: World): readonly number[] {
    return [
      this.shares.numberOf(world.share),
      this.channels.numberOf(world.channel),
      this.counterSets.numberOf(world.counters),
      this.serverNumber(world.primary),
      this.serverNumber(world.secondary),
    ];
  }

  /** Returns a part of a world with other numbers for its versions. `kind`: its position in the tuple. */
  renamed(kind: number, part: number, renamer: Renamer): number {
    const rename = <T>(value: T): T => renamer.of(value);
    if (kind === SHARE) return this.shares.numberOf(rename(this.shares.at(part)));
    if (kind === CHANNEL) {
      const { frames } = this.#model;
      const channel = this.channels.at(part);
      const renameAll = (numbers: readonly number[]): readonly number[] =>
        numbers.map((number) => frames.numberOf(rename(frames.at(number))));
      const both = (of: Channel['to']): Channel['to'] => ({
        primary: renameAll(of.primary),
        secondary: renameAll(of.secondary),
      });
      return this.channels.numberOf({ ...channel, to: both(channel.to), late: both(channel.late) });
    }
    const { machine, ...parts } = this.server(part);
    return this.serverNumber({ machine: this.#model.machines.renamed(machine, rename), ...rename(parts) });
  }
}
