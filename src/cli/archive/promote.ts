/** Writes the backup with which a second site takes over. Source: docs/operate/second-site.md. */
import { randomUUID } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import {
  archiveError,
  changePromotion,
  checkMove,
  endOfMove,
  findTarget,
  followArchive,
  liveProgress,
  lookAtServers,
  readProgress,
  readTimelines,
  requireArchive,
  requireSpace,
  writeBackupAt,
  type Before,
  type Promotion,
  type PromotedPosition,
  type SavePromotion,
  type Target,
  type WrittenBackup,
} from '../../archive/index.ts';
import { bytesText, required, zonedText } from '../../base/index.ts';
import { SystemRandom } from '../../io/system/index.ts';
import { version } from '../../profile/index.ts';
import { readBackupHead } from '../../rescue/index.ts';
import { requirePhrase } from '../terminal/confirm.ts';
import { withBackupFile, type BackupFile } from './backup-file.ts';
import { showWaits } from './progress.ts';
import { branchLines, lossLines, nextSteps, sightingLines } from './promotion-text.ts';

export type PromoteOptions = Readonly<{
  directory: string;
  output: string;
  why: string;
  planned: boolean;
  rehearse: boolean;
  anyway: boolean;
  before?: Before;
  confirm?: string;
}>;

type Job = PromoteOptions & BackupFile;

/** The state and the backup, each of which may have grown since the last base backup. */
const SPACE_IN_BASES = 3;

const say = (lines: readonly string[]): void => lines.forEach((line) => console.log(line));

export async function promote(options: PromoteOptions): Promise<void> {
  const { directory, output, rehearse } = options;
  await requireArchive(directory);
  const run = (work: (job: Job) => Promise<PromotedPosition>) =>
    withBackupFile(output, (to) => work({ ...options, ...to }));
  const { seq, at, isPlanned } = await (rehearse
    ? run(rehearsal)
    : changePromotion(directory, (present, save) =>
        run((job) => {
          if (present !== null && 'position' in present) return repeat(job, present);
          return (options.planned ? move : takeOver)(job, present, save);
        }),
      ));
  console.log(`\n${output}: ${bytesText((await stat(output)).size)}, as of ${zonedText(at)} (entry ${seq}).`);
  console.log('It contains all messages, users and rules, so protect it like the servers.');
  say(nextSteps(rehearse ? 'rehearsal' : isPlanned ? 'move' : 'takeover'));
}

/** The number of an entry means the one in the pair's last history. */
async function targetOf({ directory, before = null, progress }: Job): Promise<Target> {
  const timelines = await readTimelines(directory);
  const timeline = before !== null && 'entry' in before ? timelines.at(-1)?.number : undefined;
  return findTarget(timelines, { before, timeline }, progress);
}

async function write(
  { file, progress, planned }: Job,
  target: Target,
  pairId: string = new SystemRandom().id(),
): Promise<WrittenBackup & Readonly<{ position: PromotedPosition }>> {
  const written = await writeBackupAt(target, { file, program: version, progress, promotedAs: pairId });
  const { timeline, through: seq } = target;
  const position = { timeline: timeline.number, seq, at: written.head.at, pairId, isPlanned: planned };
  return { ...written, position };
}

async function showLoss(
  { directory }: Job,
  target: Target,
  { head, branches }: WrittenBackup,
): Promise<void> {
  say(await lossLines(target, head.at, (await readProgress(directory))?.heardAt ?? null));
  say(branchLines(branches));
}

async function showMove({ directory }: Job): Promise<void> {
  const progress = await liveProgress(directory);
  if (progress === null) throw archiveError('LS_ARCHIVE_NOT_RUNNING', directory);
  for (const warning of checkMove(progress)) console.log(`Warning: ${warning}.`);
}

async function rehearsal(job: Job): Promise<PromotedPosition> {
  if (job.planned) await showMove(job);
  const target = await targetOf(job);
  const written = await write(job, target);
  if (job.planned) console.log('Both servers could be retired now.');
  else await showLoss(job, target, written);
  return written.position;
}

/** A second site may already serve from the first file. Another position would make its lost messages wrong. */
async function repeat(job: Job, { at, position }: Extract<Promotion, { position: unknown }>) {
  const timelines = await readTimelines(job.directory);
  const wanted = { before: { entry: position.seq + 1 }, timeline: position.timeline };
  console.log(
    `This archive was promoted at ${zonedText(at)}, so this writes the same backup again. For a new promotion, run lockstep archive unretire first.`,
  );
  const target = { ...(await findTarget(timelines, wanted)), at: position.at };
  say(branchLines((await write(job, target, position.pairId)).branches));
  const newest = await findTarget(timelines, { before: null });
  if (newest.timeline.number !== position.timeline || newest.through > position.seq)
    console.log(
      'The archive has later entries, which this backup is missing: lockstep archive replay --lost',
    );
  return position;
}

async function takeOver(job: Job, present: Promotion | null, save: SavePromotion): Promise<PromotedPosition> {
  const { directory, why, anyway, confirm } = job;
  const servers = await lookAtServers(directory);
  const serving = servers.find(({ is }) => is === 'active' || is === 'unknown');
  say(sightingLines(servers));
  if (serving !== undefined && !anyway) throw archiveError('LS_ARCHIVE_RESPONDS', serving.address);
  const target = await targetOf(job);
  const written = await write(job, target);
  const { position, head, formerPairId: pairId } = written;
  await showLoss(job, target, written);
  const phrase = `${head.pair} is off`;
  const prompt = `\nIf the first site is only cut off, it keeps serving, and so will the second. If it is off, or you accept that, type: ${phrase}\n> `;
  await job.unlessInterrupted(requirePhrase(phrase, prompt, confirm));
  const common = { at: Date.now(), why, pairId, position };
  // An operator has already ordered the retirement.
  await save(
    present?.state === 'moving'
      ? { state: 'confirmed', ...common, retirement: present.retirement }
      : { state: 'promoted', ...common },
  );
  return position;
}

async function move(job: Job, present: Promotion | null, save: SavePromotion): Promise<PromotedPosition> {
  const { directory } = job;
  const moving = present?.state === 'moving' ? present : await beginMove(job, save);
  const waitForEnd = () =>
    job.unlessInterrupted(followArchive(directory, (now) => endOfMove(now, moving.retirement), showWaits()));
  try {
    const end = await waitForEnd();
    const { timeline, at } = await targetOf(job);
    const { head, position, branches } = await write(job, { timeline, through: end.seq, at });
    // An operator may have ended the retirement meanwhile.
    if (head.origin.chain !== end.chain || (await waitForEnd()).chain !== end.chain)
      throw archiveError(
        'LS_ARCHIVE_FIRST_SITE',
        `its journal does not end with the archive's entry ${end.seq}`,
      );
    await save({ ...moving, state: 'confirmed', position });
    console.log('Both servers are retired, and the archive has their last entry. Nothing is missing.');
    say(branchLines(branches));
    return position;
  } catch (error) {
    console.error(
      'The move is not finished, and the first site may be retired. Repeat this command, or go back with lockstep archive unretire.',
    );
    throw error;
  }
}

async function beginMove(job: Job, save: SavePromotion): Promise<Extract<Promotion, { state: 'moving' }>> {
  await showMove(job);
  const base = required((await targetOf(job)).timeline.bases.at(-1), 'a base backup');
  await requireSpace(dirname(job.file), SPACE_IN_BASES * base.bytes);
  const { pair, pairId } = await readBackupHead(base.path);
  const phrase = `move ${pair}`;
  const prompt = `This retires both servers of ${pair}. No client is served until the second site is started. To continue, type: ${phrase}\n> `;
  await job.unlessInterrupted(requirePhrase(phrase, prompt, job.confirm));
  const moving = { state: 'moving', at: Date.now(), why: job.why, pairId, retirement: randomUUID() } as const;
  await save(moving);
  return moving;
}
