/**
 * Whole conversations of many fuzzing clients with an active server, while bystanders publish and subscribe.
 * `FuzzServer` and `ResponseChecker` describe the findings. After each season, all clients leave, and nothing of them may
 * remain. Season n uses seed + n, so it can be repeated alone.
 */
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { corpusFrom, type Corpus } from '../core/mqtt/mutations.ts';
import { ResponseChecker } from './response-checker.ts';
import type { MemoryWire } from './memory-wire.ts';
import { emptyTotals, FuzzClient, type FuzzTotals } from './fuzz-client.ts';
import { FuzzServer } from './fuzz-server.ts';

/** Number of corrupt packets in a season. */
export const SEASON_PACKETS = 5_000;
const TALKERS_MAX = 24;
const MOVES = 1_000;

export type ConversationTotals = FuzzTotals & {
  seasons: number;
  /** Number of messages that bystanders received. */
  bystanding: number;
  /** The server's warnings, by code. Most are only logged now and then. */
  warnings: ReadonlyMap<string, number>;
  findings: string[];
};

type Guest = Readonly<{ talker: FuzzClient; wire: MemoryWire }>;

/** `packets`: minimum number of corrupt packets. `progress`: called after each season. */
export async function fuzzConversations(
  seed: number,
  packets: number,
  progress: (tally: ConversationTotals) => void = () => undefined,
): Promise<ConversationTotals> {
  const world = await FuzzServer.create();
  const tally: ConversationTotals = {
    ...emptyTotals(),
    seasons: 0,
    bystanding: 0,
    warnings: world.warnings,
    findings: [],
  };
  while (tally.mutated < packets && tally.findings.length === 0) {
    const season = seed + tally.seasons;
    const end = Math.min(packets, tally.mutated + SEASON_PACKETS);
    try {
      await new Season(season, await corpusFrom(season), world, tally).run(end);
    } catch (failure) {
      const what = failure instanceof Error ? (failure.stack ?? failure.message) : String(failure);
      tally.findings.push(`season ${season}, after ${tally.mutated} spoilt packets: ${what}`);
    }
    tally.seasons += 1;
    tally.bystanding = world.bystanders.taken;
    progress(tally);
  }
  return tally;
}

class Season {
  readonly #random: SimRandom;
  readonly #corpus: Corpus;
  readonly #world: FuzzServer;
  readonly #tally: ConversationTotals;
  #guests: Guest[] = [];

  constructor(seed: number, corpus: Corpus, world: FuzzServer, tally: ConversationTotals) {
    this.#random = new SimRandom(seed);
    this.#corpus = corpus;
    this.#world = world;
    this.#tally = tally;
  }

  /** Continues until this many corrupt packets were sent in total. */
  async run(end: number): Promise<void> {
    while (this.#tally.mutated < end) await this.#round();
    for (const { wire } of this.#guests) wire.reset();
    await this.#world.clean(this.#wires);
    this.#hear();
  }

  get #wires(): readonly MemoryWire[] {
    return this.#guests.map(({ wire }) => wire);
  }

  async #round(): Promise<void> {
    const world = this.#world;
    if (this.#random.chance(0.3)) world.bystanders.move();
    world.bystanders.publish();
    for (let n = 0; n < MOVES; n += 1) this.#move();
    if (this.#random.chance(0.3)) await world.advance(this.#random.oneOf([1, 900, 2_000, 16_000, 70_000]));
    await world.settle(this.#wires);
    this.#hear();
    this.#guests = this.#guests.filter(({ wire }) => !wire.isGone);
  }

  #move(): void {
    const random = this.#random;
    const world = this.#world;
    const draw = random.below(100);
    if (this.#guests.length === 0 || (draw < 15 && this.#guests.length < TALKERS_MAX)) return this.#invite();
    const guest = random.oneOf(this.#guests);
    if (draw < 55) {
      if (guest.wire.isOpen) guest.talker.act();
      if (random.chance(0.6)) guest.wire.deliver();
    } else if (draw < 80) guest.wire.deliver();
    else if (draw < 90) world.commit();
    else if (draw < 94) this.#hear();
    else if (draw < 97) guest.wire.readBytes(random.below(9_000));
    else if (draw === 97) world.bystanders.deliver();
    else if (draw === 98) world.bystanders.receive();
    else if (random.chance(0.5)) world.hold();
    else world.release();
  }

  #invite(): void {
    const wire = this.#world.dial();
    wire.isDeaf = this.#random.chance(0.15);
    const checker = new ResponseChecker(this.#world.packetSizeMax, this.#world.topics);
    const talker = new FuzzClient({
      random: this.#random,
      wire,
      checker,
      corpus: this.#corpus,
      tally: this.#tally,
    });
    this.#guests.push({ talker, wire });
  }

  #hear(): void {
    for (const { talker, wire } of this.#guests) {
      for (const bytes of wire.takeReceived()) talker.receive(bytes);
      if (wire.isGone) talker.ended();
    }
  }
}
