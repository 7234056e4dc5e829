/** What an operator has decided about a second site. Commands write it, and the running archive tells the servers. */
import { lchown, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { errorCode, errorText, nullIfMissing } from '../base/index.ts';
import { makePrivateDirectory, renameDurably } from '../io/platform/index.ts';
import { ServerLock } from '../io/store/index.ts';
import { timestamp } from '../reports/index.ts';
import { UNFINISHED, writeJson } from './directory.ts';
import { archiveError } from './errors.ts';

const [PROMOTION, FILE] = ['promotion', 'promotion.json'];

/** The second site has started with the entries through `seq` of this timeline, as the pair `pairId`. */
const positionSchema = z.object({
  timeline: z.int(),
  seq: z.int(),
  at: timestamp,
  pairId: z.string(),
  isPlanned: z.boolean(),
});
export type PromotedPosition = Readonly<z.infer<typeof positionSchema>>;

/** `pairId`: the first site's. `retirement`: tells this order from earlier ones, which a server may have ended. */
const common = { at: timestamp, why: z.string(), pairId: z.string() };
const promotionSchema = z.discriminatedUnion('state', [
  /** A planned move waits for the servers' last entry. */
  z.object({ state: z.literal('moving'), ...common, retirement: z.string() }),
  /** The first site is left alone until an operator confirms that the second one serves. */
  z.object({ state: z.literal('promoted'), ...common, position: positionSchema }),
  z.object({ state: z.literal('confirmed'), ...common, position: positionSchema, retirement: z.string() }),
  z.object({ state: z.literal('cancelled'), ...common, retirement: z.string() }),
]);
export type Promotion = Readonly<z.infer<typeof promotionSchema>>;

/** Returns null if there has been none. Damage rejects, because the first site must not be told that there is none. */
export async function readPromotion(directory: string): Promise<Promotion | null> {
  const path = join(directory, PROMOTION, FILE);
  try {
    const text = await readFile(path, 'utf8').catch(nullIfMissing);
    return text === null ? null : promotionSchema.parse(JSON.parse(text));
  } catch (error) {
    const why = error instanceof Error && 'errno' in error ? errorText(error) : 'it is damaged';
    throw archiveError('LS_ARCHIVE_PROMOTION_FILE', path, why);
  }
}

/** Rejects unless a second site was promoted. All later entries, also of later timelines, are missing there. */
export async function readPromotedPosition(directory: string): Promise<PromotedPosition> {
  const promotion = await readPromotion(directory);
  if (promotion === null || !('position' in promotion))
    throw archiveError('LS_ARCHIVE_NOT_PROMOTED', directory);
  return promotion.position;
}

export type SavePromotion = (next: Promotion) => Promise<void>;

/** One command changes the promotion at a time. */
export async function changePromotion<T>(
  directory: string,
  change: (present: Promotion | null, save: SavePromotion) => Promise<T>,
): Promise<T> {
  const path = join(directory, PROMOTION);
  const refuse = (error: unknown): never => {
    if (errorCode(error) === 'LS_STORE_BUSY') throw archiveError('LS_ARCHIVE_PROMOTING', directory);
    throw archiveError('LS_ARCHIVE_PROMOTION_FILE', join(path, FILE), errorText(error));
  };
  const { uid, gid } = await stat(directory);
  // Root runs the command, and the archive's user reads the result.
  const handOver = (file: string) => (process.getuid?.() === 0 ? lchown(file, uid, gid) : undefined);
  const save = async (next: Promotion): Promise<void> => {
    const draft = join(path, `draft${UNFINISHED}`);
    await writeJson(draft, next);
    await handOver(draft);
    await renameDurably(draft, join(path, FILE));
  };
  const lock = await makePrivateDirectory(path)
    .then(() => handOver(path))
    .then(() => ServerLock.take(path))
    .catch(refuse);
  try {
    await handOver(join(path, 'server.lock'));
    return await change(await readPromotion(directory), (next) => save(next).catch(refuse));
  } finally {
    await lock.release();
  }
}
