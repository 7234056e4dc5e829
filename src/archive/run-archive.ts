/** Runs an archive in its directory: each job in a loop of its own, so that none waits for another. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesText, durationText, errorCode, errorText, type Log } from '../base/index.ts';
import { makePrivateDirectory, restrictToOwner, writeFileDurably, platform } from '../io/platform/index.ts';
import { ServerLock } from '../io/store/index.ts';
import { SystemClock } from '../io/system/index.ts';
import type { ArchiveReport } from '../reports/index.ts';
import { diskOf, FORMAT, FORMAT_FILE, hasArchive, readTimelines, UNFINISHED } from './directory.ts';
import { ArchiveError, archiveError } from './errors.ts';
import { readPromotion, type Promotion } from './promotion.ts';
import { Receiver } from './receiver.ts';
import { ServerLink, type ArchiveAccess } from './server-link.ts';
import { readProgress, reportOf, writeProgress } from './status.ts';
import { setProperties } from './trace/coverage.ts';
import { Upkeep } from './upkeep.ts';

const INTERVAL_MS = { exchange: 1_000, receive: 100, confirm: 500, upkeep: 2_000, failure: 2_000 } as const;
const SEGMENT_BYTES = { min: 64 * 1024, max: 64 * 1024 * 1024, partOfAll: 1 / 40 } as const;
/** `lockstep archive status` takes the lock for a moment, to test it. */
const LOCK_ATTEMPTS = 5;

export type ArchiveSettings = Readonly<{
  directory: string;
  access: ArchiveAccess;
  keepMs: number;
  /** Null: half of the disk. */
  sizeMax: number | null;
  /** The properties by which a trace finds messages. */
  properties?: readonly string[];
  signal: AbortSignal;
  log: Log;
}>;

/** Fulfils when `signal` has stopped it. Rejects only if it can't start. */
export async function runArchive(settings: ArchiveSettings): Promise<void> {
  const { directory } = settings;
  try {
    const lock = await openDirectory(directory);
    await follow(settings).finally(() => lock.release());
  } catch (error) {
    if (!(error instanceof Error && 'errno' in error)) throw error;
    throw archiveError('LS_ARCHIVE_DIRECTORY', directory, errorText(error));
  }
}

async function openDirectory(directory: string): Promise<ServerLock> {
  await makePrivateDirectory(directory);
  const isNew = !(await hasArchive(directory));
  const isOwn = (name: string): boolean =>
    /^(\d{6}|lost\+found|promotion|server\.lock|status\.json)$/.test(name) ||
    name === FORMAT_FILE + UNFINISHED;
  if (isNew && !(await readdir(directory)).every(isOwn))
    throw archiveError('LS_ARCHIVE_DIRECTORY', directory, 'it contains other files');
  const lock = await lockOf(directory);
  await restrictToOwner(directory);
  if (isNew) await writeFileDurably(join(directory, FORMAT_FILE), `${FORMAT}\n`);
  const isLeft = (path: string): boolean => /^(\d{6}[/\\])?[\w.-]+\.new(-\w{6})?$/.test(path);
  for (const path of (await readdir(directory, { recursive: true })).filter(isLeft))
    await platform.remove(join(directory, path), { recursive: true, force: true });
  return lock;
}

async function lockOf(directory: string): Promise<ServerLock> {
  for (let attempt = 1; ; attempt += 1)
    try {
      return await ServerLock.take(directory);
    } catch (error) {
      if (errorCode(error) !== 'LS_STORE_BUSY') throw error;
      if (attempt === LOCK_ATTEMPTS) throw archiveError('LS_ARCHIVE_BUSY', directory);
      await sleep(INTERVAL_MS.receive);
    }
}

async function follow(settings: ArchiveSettings): Promise<void> {
  const { directory, access, keepMs, sizeMax, properties = [], signal, log } = settings;
  const clock = new SystemClock();
  const limits = { keepMs, sizeMax: sizeMax ?? (await diskOf(directory)).size / 2 };
  const { min, max, partOfAll } = SEGMENT_BYTES;
  const segmentBytes = Math.max(min, Math.min(max, limits.sizeMax * partOfAll));
  const links = access.servers.map((server) => new ServerLink(access, server, { clock, log }));
  const common = { directory, signal, clock, log };
  /** The jobs that have failed last time, each with the reason. */
  const failures = new Map<string, string>();
  const stopped = (): string | null => receiver.failure ?? [...failures.values()][0] ?? null;
  /** Undefined while its file can't be read. */
  let promotion: Promotion | null | undefined = await readPromotion(directory).catch(() => undefined);
  const earlier = await readProgress(directory);
  let heardAt = earlier?.heardAt ?? null;
  const report = (): ArchiveReport =>
    reportOf(upkeep.timelines, {
      entry: receiver.writer?.position.last.seq ?? 0,
      lagMs: receiver.lagMs,
      stopped: stopped(),
      promotion,
    });
  if (await setProperties(directory, properties))
    log.write({ level: 'info', text: 'The index is written again, because it needs a further property' });
  const timelines = await readTimelines(directory);
  const receiver: Receiver = await Receiver.open({ ...common, segmentBytes, links, report }, timelines);
  const upkeep: Upkeep = new Upkeep({ ...common, limits, receiver }, timelines);
  log.write({
    level: 'info',
    text: `Archive ${access.archive} follows ${access.pair}. It keeps ${durationText(keepMs)} and at most ${bytesText(limits.sizeMax)} in ${directory}`,
  });

  const logFailure = (error: unknown, previous: string | null | undefined): string => {
    const text = errorText(error);
    const code = error instanceof ArchiveError ? error.code : 'LS_ARCHIVE_FAILED';
    // The numbers in a text may change with each attempt.
    if (text.replaceAll(/\d/g, '') !== previous?.replaceAll(/\d/g, ''))
      log.write({ level: 'error', code, text });
    return text;
  };
  const repeat = async (name: string, ms: number, job: () => Promise<unknown>): Promise<void> => {
    while (!signal.aborted) {
      try {
        await job();
        failures.delete(name);
      } catch (error) {
        // oxlint-disable-next-line typescript/no-unnecessary-condition -- It changes during the job.
        if (signal.aborted) return;
        if (name === 'receive') receiver.failure = logFailure(error, receiver.failure);
        else failures.set(name, logFailure(error, failures.get(name)));
        await sleep(INTERVAL_MS.failure, undefined, { signal }).catch(() => undefined);
      }
      await sleep(ms, undefined, { signal }).catch(() => undefined);
    }
  };
  const publish = (): Promise<void> =>
    writeProgress(directory, {
      ...{ at: clock.wall(), pair: access.pair, archive: access.archive },
      ...{ lagMs: receiver.lagMs, stopped: stopped() },
      ...{ entry: receiver.writer?.position.last.seq ?? 0, heardAt },
      servers: links.map((link) => link.progress),
      unreachable: links.flatMap(({ last }) => (typeof last === 'string' ? [last] : [])),
      // A start with the wrong file must not change what the directory says about its own pair.
      ...(earlier !== null &&
        receiver.seesOtherPair && { pair: earlier.pair, archive: earlier.archive, servers: earlier.servers }),
    });
  const exchange = async (link: ServerLink): Promise<void> => {
    const { offer } = (await receiver.exchange(link)) ?? {};
    if (offer?.role === 'active' && !receiver.seesOtherPair) heardAt = offer.at;
  };
  const followPromotion = async (): Promise<void> => {
    promotion = await readPromotion(directory).catch((error: unknown) => {
      promotion = undefined;
      throw error;
    });
  };
  /** What only the first site had must stay, with a base backup before it. */
  const deleteOld = async (): Promise<void> => {
    if (promotion === null || promotion?.state === 'cancelled') await upkeep.deleteOld();
    else upkeep.timelines = await readTimelines(directory);
  };
  signal.addEventListener('abort', () => links.forEach((link) => link.close()));
  // The reader ends last, so that it gets all entries.
  const written = new AbortController();
  const indexing = repeat('index', INTERVAL_MS.confirm, () => upkeep.indexNew(written.signal));
  await Promise.all([
    ...links.map((link) => repeat(link.address, INTERVAL_MS.exchange, () => exchange(link))),
    repeat('promotion', INTERVAL_MS.confirm, followPromotion),
    repeat('receive', INTERVAL_MS.receive, () => receiver.step()),
    repeat('confirm', INTERVAL_MS.confirm, () => receiver.confirm().finally(publish)),
    repeat('delete', INTERVAL_MS.upkeep, deleteOld),
    repeat('base', INTERVAL_MS.upkeep, () => upkeep.renewBase()),
  ]);
  try {
    await receiver.writer?.close();
  } finally {
    written.abort();
    await indexing;
  }
}
