/**
 * An archive that follows a simulated pair, with the servers' own streams and backups, and the archive's own choice of
 * its next step. Now and then it is away, as after a crash or with a full disk. Source: docs/internals/archive.md.
 */
import { required, SERVERS } from '../../../base/index.ts';
import { nextStep, type Offering } from '../../../core/archive/index.ts';
import { viewEntries } from '../../../core/replication/index.ts';
import { appliedEntries, offeredJournal } from '../../../runtime/replication/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { SimTimeline, type SimBase } from './sim-timeline.ts';

const STEP_MS = 500;
/** As in the receiver. */
const [FRESH_MS, STALLED_MS, AVOID_MS] = [3_000, 5_000, 3_000] as const;
const [BASE_EVERY_MS, AWAY_EVERY_MS, AWAY_MS_MAX] = [15_000, 40_000, 30_000] as const;

type Source = Offering & Readonly<{ server: ServerCore; askedAt: number }>;
type Transfer = { readonly server: ServerCore; activeAt: number; isOver: boolean };

export class SimArchive {
  timeline: SimTimeline | null = null;
  /** Why the archive is wrong; null if it is not known to be. */
  fault: string | null = null;
  /** It is away until then. */
  backAt = 0;
  readonly counts = { timelines: 0, comparisons: 0 };
  readonly #pair: SimPair;
  readonly #random: SimRandom;
  readonly #answers = new Map<string, Omit<Source, 'isAvoided'>>();
  readonly #avoidedUntil = new Map<string, number>();
  #stream: Transfer | null = null;
  #backup: Transfer | null = null;
  #nextBaseAt = 0;
  /** The base backup that the entries have not reached yet. */
  #unchecked: SimBase | null = null;
  #checkedSeq = 0;

  constructor(pair: SimPair, random: SimRandom) {
    this.#pair = pair;
    this.#random = random;
    this.#poll();
  }

  #poll(): void {
    const { clock } = this.#pair;
    clock.after(STEP_MS, () => this.#poll());
    if (clock.now() < this.backAt) return;
    if (!this.#random.chance(STEP_MS / AWAY_EVERY_MS)) return this.#step();
    this.backAt = clock.now() + this.#random.unit() ** 2 * AWAY_MS_MAX;
    this.#stream = this.#backup = null;
  }

  #step(): void {
    const [now, sources] = [this.#pair.clock.now(), this.#ask()];
    const { pairId = null, position = null } = this.timeline ?? {};
    const step = nextStep({ pairId, position }, sources);
    const stream = this.#stream;
    const hasMore =
      (step.kind === 'receive' ? (step.from.offer.journal?.appliedSeq ?? 0) : 0) > (position?.last.seq ?? 0);
    if (stream !== null && !hasMore) stream.activeAt = now;
    if (stream !== null && (stream.isOver || now - stream.activeAt >= STALLED_MS)) {
      this.#avoidedUntil.set(stream.server.me, now + AVOID_MS);
      return void (this.#stream = null);
    }
    if (this.#backup !== null && (this.#backup.isOver || now - this.#backup.activeAt >= STALLED_MS))
      this.#backup = null;
    if (step.kind !== 'receive' || step.from.server !== stream?.server) this.#stream = null;
    if (step.kind === 'otherPair' || (step.kind === 'start' && step.cause === 'forked'))
      this.fault ??= `it takes the pair's history for another one after entry ${position?.last.seq}`;
    if (step.kind === 'receive' && this.#stream === null) void this.#receive(step.from.server);
    const isBaseDue = step.kind === 'start' || (now >= this.#nextBaseAt && this.#unchecked === null);
    const givers = sources.filter(({ offer }) => offer.role !== 'none');
    if (isBaseDue && this.#backup === null && givers.length > 0)
      void this.#takeBase(this.#random.oneOf(givers).server, step.kind === 'start');
    this.#check();
  }

  /** A server that is frozen or gone keeps its last answer for a while. */
  #ask(): Source[] {
    const now = this.#pair.clock.now();
    for (const name of SERVERS) {
      const { server, isFrozen } = this.#pair.machines[name];
      if (server === null || isFrozen) continue;
      const { pair, replication } = server;
      const role = pair.takesClients ? 'active' : pair.state === 'PASSIVE' ? 'standby' : 'none';
      const { replica } = replication;
      const offer = { at: now, role, formats: replica.store.uses, journal: offeredJournal(replica) } as const;
      this.#answers.set(name, { server, offer, askedAt: now });
    }
    return [...this.#answers.values()]
      .filter(({ askedAt }) => now - askedAt < FRESH_MS)
      .map((answer) => ({ ...answer, isAvoided: now < (this.#avoidedUntil.get(answer.server.me) ?? 0) }));
  }

  #isRunning(server: ServerCore): boolean {
    return this.#pair.machines[server.me].server === server;
  }

  async #receive(server: ServerCore): Promise<void> {
    const [{ clock }, timeline] = [this.#pair, required(this.timeline, 'a timeline')];
    const stream: Transfer = (this.#stream = { server, activeAt: clock.now(), isOver: false });
    const isWanted = (): boolean => this.#stream === stream && this.#isRunning(server);
    try {
      for await (const bytes of appliedEntries(server.replication.replica, timeline.position.last.seq, {
        clock,
        isWanted,
      })) {
        if (!isWanted()) break;
        stream.activeAt = clock.now();
        for (const entry of required(viewEntries(Buffer.from(bytes)), 'whole entries')) {
          const why = timeline.append(entry);
          if (why !== null) this.fault ??= `the ${server.me} has sent entry ${entry.seq}, but ${why}`;
        }
      }
    } catch {
      // A disk that fails breaks the stream.
    }
    stream.isOver = true;
  }

  async #takeBase(server: ServerCore, startsTimeline: boolean): Promise<void> {
    if (!this.#isRunning(server) || this.#pair.machines[server.me].isFrozen) return;
    const backup: Transfer = (this.#backup = { server, activeAt: this.#pair.clock.now(), isOver: false });
    const base = await baseOf(server).catch(() => null);
    backup.isOver = true;
    if (base === null || this.#backup !== backup || !this.#isRunning(server)) return;
    this.#nextBaseAt = this.#pair.clock.now() + BASE_EVERY_MS;
    const { seq } = base.origin.last;
    if (!startsTimeline)
      return void (this.#unchecked = seq >= this.#checkedSeq && this.timeline !== null ? base : null);
    this.timeline = new SimTimeline(base, this.#pair.primary.disk);
    [this.#stream, this.#unchecked, this.#checkedSeq] = [null, null, seq];
    this.counts.timelines += 1;
  }

  #check(): void {
    const [{ timeline }, base] = [this, this.#unchecked];
    if (timeline === null || base === null || timeline.position.last.seq < base.origin.last.seq) return;
    [this.#unchecked, this.#checkedSeq] = [null, base.origin.last.seq];
    this.counts.comparisons += 1;
    if (timeline.digestAt(this.#checkedSeq) !== timeline.digestOf(base))
      this.fault ??= `its entries through ${this.#checkedSeq} give another state than the base backup`;
  }
}

async function baseOf({ replication }: ServerCore): Promise<SimBase> {
  const { pairId, origin, chunks, close } = await replication.copy();
  try {
    const all: Uint8Array[] = [];
    for await (const chunk of chunks) all.push(Buffer.from(chunk));
    return { pairId, origin, chunks: all };
  } finally {
    close();
  }
}
