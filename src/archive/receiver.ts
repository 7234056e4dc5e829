/** Follows the pair: keeps the newest timeline going, starts a new one if it must, and knows how complete it is. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dateText, errorText, unreachable, type Clock, type Log } from '../base/index.ts';
import { authorityOf, nextStep, type Offering, type Step } from '../core/archive/index.ts';
import { higherOf } from '../core/pair/index.ts';
import { platform } from '../io/platform/index.ts';
import { writeWithIncrementalSync } from '../io/system/index.ts';
import type { ArchiveReport } from '../reports/index.ts';
import { checkBackup, readBackupHead, type BackupHead } from '../rescue/index.ts';
import { readTimelines, requireSpace, UNFINISHED, type Timeline } from './directory.ts';
import { storeEntries } from './entry-stream.ts';
import { archiveError } from './errors.ts';
import type { Answer, ServerLink } from './server-link.ts';
import { MismatchError, TimelineWriter, type NewBase } from './timeline-writer.ts';

const WATCH_MS = 100;
/** An older answer says nothing about the server. */
const FRESH_MS = 3_000;
/** A stream is dead if it brings nothing for this long, although its server has more. */
const STALLED_MS = 5_000;
/** Later answers are left out while this many wait for their entries, so the lag is only overstated. */
const WAITING_ANSWERS_MAX = 600;

const WHY_GAP = {
  none: 'its last timeline is damaged',
  tooOld: 'the servers no longer had the next entries',
  forked: 'the pair has continued with another history, as after a restore or force-active',
} as const;

type Server = Offering & Readonly<{ link: ServerLink }>;

/** `watched` returns the same bytes, and notes when they arrive. */
type Transfer = Readonly<{
  signal: AbortSignal;
  stop: () => void;
  watched: (bytes: AsyncIterable<Buffer>) => AsyncIterable<Buffer>;
}>;

/** `completeAt`: it has everything that was acknowledged until then. */
type FetchedBase = NewBase & Readonly<{ head: BackupHead; completeAt: number }>;

export type ReceiverDeps = Readonly<{
  directory: string;
  segmentBytes: number;
  links: readonly ServerLink[];
  report: () => ArchiveReport;
  signal: AbortSignal;
  clock: Clock;
  log: Log;
}>;

export class Receiver {
  /** Null if there is no timeline to continue. */
  writer: TimelineWriter | null;
  /** Why the last attempt to store something has failed; null if it has not. */
  failure: string | null = null;
  readonly #deps: ReceiverDeps;
  #pairId: string | null;
  /** The answers of the active server whose entries have not arrived yet. */
  #waiting: Answer[] = [];
  /** The archive has all that was acknowledged until then, on this process's clock. */
  #completeAt: number;

  private constructor(deps: ReceiverDeps, writer: TimelineWriter | null, pairId: string | null) {
    const { clock } = deps;
    this.#deps = deps;
    this.writer = writer;
    this.#pairId = pairId;
    this.#completeAt = clock.now() - Math.max(0, clock.wall() - (writer?.facts.complete.at ?? Infinity));
  }

  static async open(deps: ReceiverDeps, timelines: readonly Timeline[]): Promise<Receiver> {
    const newest = timelines.at(-1);
    const writer = newest === undefined ? null : await TimelineWriter.open(newest, deps.segmentBytes);
    for (const { path } of timelines.flatMap(({ bases }) => bases).reverse()) {
      const head = await readBackupHead(path).catch(() => null);
      if (head !== null) return new Receiver(deps, writer, head.pairId);
    }
    return new Receiver(deps, writer, null);
  }

  get lagMs(): number {
    return Math.round(this.#deps.clock.now() - this.#completeAt);
  }

  /** True if the last answer of a server has come from another pair than the directory's. */
  get seesOtherPair(): boolean {
    return this.#deps.links.some(({ last }) => {
      const pairId = typeof last === 'string' ? undefined : last?.offer.journal?.pairId;
      return pairId !== undefined && pairId !== (this.#pairId ?? pairId);
    });
  }

  /** Reports to this server, and learns what it has. */
  async exchange(link: ServerLink): Promise<Answer | null> {
    const answer = await link.exchange(this.#deps.report());
    if (answer?.offer.role === 'active' && this.#waiting.length < WAITING_ANSWERS_MAX)
      this.#waiting.push(answer);
    return answer;
  }

  /** Takes one step, which lasts as long as its stream. */
  async step(): Promise<void> {
    const step = this.#nextStep();
    switch (step.kind) {
      case 'wait':
        return;
      case 'otherPair':
        throw archiveError('LS_ARCHIVE_OTHER_PAIR', this.#deps.directory);
      case 'start':
        return this.#startTimeline(WHY_GAP[step.cause]);
      case 'receive':
        return this.#receive(step.from);
      default:
        return unreachable(step);
    }
  }

  /** Records until when the timeline has everything. */
  async confirm(): Promise<void> {
    const { writer } = this;
    if (writer === null) return void (this.#waiting = []);
    const { last, epochs } = writer.position;
    const isReached = ({ offer }: Answer): boolean => (offer.journal?.appliedSeq ?? 0) <= last.seq;
    const reached = this.#waiting.findLast(
      (one) => isReached(one) && one.offer.journal?.epochs.at(-1)?.claimId === epochs.at(-1)?.claimId,
    );
    this.#waiting = this.#waiting.filter((one) => !isReached(one));
    if (!reached?.offer.journal) return;
    const { at, formats, journal } = reached.offer;
    await writer.update({
      complete: { seq: journal.appliedSeq, at },
      formats: higherOf(writer.facts.formats, formats),
    });
    this.#completeAt = reached.askedAt;
    if (!this.#waiting.some(({ askedAt }) => askedAt > reached.askedAt)) this.failure = null;
  }

  /** Prefers the standby. Returns null if no server of this pair is active or retired, or none has sent a whole backup. */
  async fetchBase(name: string): Promise<FetchedBase | null> {
    const { directory, log } = this.#deps;
    const servers = this.#servers();
    const active = authorityOf(servers);
    const journal = active?.offer.journal;
    if (!journal || journal.pairId !== (this.#pairId ?? journal.pairId)) return null;
    const path = join(directory, name + UNFINISHED);
    for (const { link } of [...servers.filter(({ offer }) => offer.role === 'standby'), active])
      try {
        const isAlive = (silentMs: number): boolean => typeof link.last !== 'string' || silentMs < STALLED_MS;
        return await this.#transfer(isAlive, async ({ signal, watched }) => {
          const bytes = watched(await link.download('backup', signal));
          // The copy is taken by now, and the active server's clock dates the entries.
          const at = (await this.exchange(active.link))?.offer.at;
          if (at === undefined) throw new Error('the active server is not responding');
          await writeWithIncrementalSync(path, withSpace(directory, bytes));
          const head = await checkBackup(path);
          // A retired server also offers entries that it has not applied. They follow in the stream.
          const isShort = active.offer.role === 'active' && head.origin.last.seq < journal.appliedSeq;
          if (head.pairId !== journal.pairId || isShort)
            throw new Error('it has less than the active server');
          return { path, origin: head.origin, at, head, completeAt: active.offer.at };
        });
      } catch (error) {
        await platform.remove(path, { force: true });
        if (isOwnFailure(error) || this.#deps.signal.aborted) throw error;
        const text = `The base backup from ${link.address} has failed: ${errorText(error)}. The archive tries again`;
        log.write({ level: 'warn', code: 'LS_ARCHIVE_CONNECTION', text });
      }
    await sleep(STALLED_MS, undefined, { signal: this.#deps.signal });
    return null;
  }

  #servers(): Server[] {
    const { links, clock } = this.#deps;
    return links.flatMap((link) => {
      const { last, isAvoided } = link;
      const isFresh = last !== null && typeof last !== 'string' && clock.now() - last.askedAt < FRESH_MS;
      return isFresh ? [{ link, offer: last.offer, isAvoided }] : [];
    });
  }

  #nextStep(): Step<Server> {
    const held = { pairId: this.#pairId, position: this.writer?.position ?? null };
    const step = nextStep(held, this.#servers());
    // A server that has not answered yet may still have the entries.
    const isEarly = step.kind === 'start' && this.#deps.links.some(({ last }) => last === null);
    return isEarly ? { kind: 'wait' } : step;
  }

  async #receive({ link, offer }: Server): Promise<void> {
    const { writer } = this;
    const { clock } = this.#deps;
    if (writer === null) return;
    const after = writer.position.last.seq;
    let currentAt = clock.now();
    const isUseful = (silentMs: number): boolean => {
      const step = this.#nextStep();
      if (step.kind === 'start' || step.kind === 'otherPair') return false;
      // On a full line, the answers wait behind the stream. Ending it for that would discard each long entry.
      if (!this.#servers().some((server) => server.link === link))
        return silentMs < (step.kind === 'wait' ? STALLED_MS : FRESH_MS);
      if (step.kind === 'wait' || step.from.link !== link) return false;
      if ((step.from.offer.journal?.appliedSeq ?? 0) <= writer.position.last.seq) currentAt = clock.now();
      return Math.min(silentMs, clock.now() - currentAt) < STALLED_MS;
    };
    try {
      await this.#transfer(isUseful, async ({ signal, stop, watched }) => {
        const bytes = await link.download({ after }, signal).catch(() => null);
        if (bytes === null) return;
        await storeEntries(
          watched(bytes),
          async (entries) => {
            if (entries.length > 0) await writer.append(entries);
            this.failure = null;
          },
          stop,
        );
      });
    } catch (error) {
      if (!(error instanceof MismatchError)) throw error;
      if (offer.role === 'active') return await this.#startTimeline(WHY_GAP.forked);
    }
    if (writer.position.last.seq === after) link.avoid();
  }

  async #startTimeline(why: string): Promise<void> {
    const { directory, segmentBytes, log } = this.#deps;
    const base = await this.fetchBase('first-base');
    if (base === null) return;
    await this.writer?.close();
    const previous = (await readTimelines(directory)).at(-1);
    const gap = previous === undefined ? null : { from: previous.facts.complete.at, to: base.at, why };
    const { seq } = base.origin.last;
    const complete = { seq, at: base.completeAt };
    const facts = { gap, complete, formats: base.head.uses, shortenedAt: null };
    const number = (previous?.number ?? 0) + 1;
    this.writer = await TimelineWriter.create(directory, { number, facts }, base, segmentBytes);
    this.#pairId = base.head.pairId;
    // The new history may never reach their entries.
    this.#waiting = [];
    this.failure = null;
    log.write({ level: 'info', text: `Timeline ${number} starts with a base backup as of entry ${seq}` });
    if (gap === null) return;
    const text = `The archive has a gap from ${dateText(gap.from)} to ${dateText(gap.to)}, because ${why}`;
    log.write({ level: 'warn', code: 'LS_ARCHIVE_GAP', text });
  }

  /** Aborts the work as soon as it is no longer wanted, and whatever it has left open afterwards. `silentMs`: since its last bytes. */
  async #transfer<T>(
    isWanted: (silentMs: number) => boolean,
    work: (transfer: Transfer) => Promise<T>,
  ): Promise<T> {
    const { clock, signal } = this.#deps;
    const controller = new AbortController();
    const stop = (): void => controller.abort();
    let bytesAt = clock.now();
    async function* watched(bytes: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
      for await (const chunk of bytes) {
        bytesAt = clock.now();
        yield chunk;
      }
    }
    const timer = setInterval(() => (isWanted(clock.now() - bytesAt) && !signal.aborted) || stop(), WATCH_MS);
    try {
      return await work({ signal: controller.signal, stop, watched });
    } finally {
      clearInterval(timer);
      stop();
    }
  }
}

/** True if the archive's own disk is the cause. */
const isOwnFailure = (error: unknown): boolean =>
  error instanceof Error &&
  (error.name === 'ArchiveError' || /^E(NOSPC|DQUOT|IO|ROFS|ACCES)\b/.test(error.message));

const SPACE_CHECK_BYTES = 1024 * 1024;

async function* withSpace(directory: string, bytes: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let checked = 0;
  for await (const chunk of bytes) {
    if (checked < chunk.length) await requireSpace(directory, (checked = SPACE_CHECK_BYTES));
    checked -= chunk.length;
    yield chunk;
  }
}
