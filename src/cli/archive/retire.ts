/** Orders the first site's servers to retire, or ends that. The running archive tells them. */
import { randomUUID } from 'node:crypto';
import {
  archiveError,
  changePromotion,
  followArchive,
  liveProgress,
  obedienceOf,
  requireArchive,
  type ArchiveProgress,
  type Promotion,
} from '../../archive/index.ts';
import { asSentence } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import { confirmSecondSiteIsOff, requirePhrase } from '../terminal/confirm.ts';
import { showWaits } from './progress.ts';

export type RetireOptions = Readonly<{ directory: string; confirm?: string }>;
type Order = Extract<Promotion, { retirement: string }>;

const SERVES = 'the second site serves';

export async function retire({ directory, confirm }: RetireOptions): Promise<void> {
  await requireArchive(directory);
  const order = await changePromotion(directory, async (present, save) => {
    if (present === null || !('position' in present))
      throw archiveError('LS_ARCHIVE_NOT_PROMOTED', directory);
    const prompt = `This stops the first site from serving, now or as soon as the archive reaches it.\nIf clients are served at the second site, type: ${SERVES}\n> `;
    await requirePhrase(SERVES, prompt, confirm);
    // A server does not take an order again that an operator has ended there.
    const servers = (await liveProgress(directory))?.servers ?? [];
    const isEnded = servers.some(({ answer }) => answer?.retirement?.state === 'ended');
    const retirement = present.state === 'confirmed' && !isEnded ? present.retirement : randomUUID();
    const next = { ...present, state: 'confirmed', retirement } as const;
    await save(next);
    return next;
  });
  await showOutcome(directory, order, 'Keep the archive running: it retires each server that it reaches.');
}

export async function unretire({ directory, confirm }: RetireOptions): Promise<void> {
  await requireArchive(directory);
  const order = await changePromotion(directory, async (present, save) => {
    if (present === null) throw archiveError('LS_ARCHIVE_NOT_PROMOTED', directory);
    if (present.state === 'cancelled') return present;
    await confirmSecondSiteIsOff(confirm);
    const { at, why, pairId } = present;
    const retirement = 'retirement' in present ? present.retirement : randomUUID();
    const next = { state: 'cancelled', at, why, pairId, retirement } as const;
    await save(next);
    return next;
  });
  console.log("The promotion is cancelled. Delete its backup file, and clear the second site's servers.");
  await showOutcome(
    directory,
    order,
    'The archive tells each server that it reaches. Without it, run lockstep unretire at the first site.',
  );
}

/** The order is stored, so a server that is away is no failure. */
async function showOutcome(directory: string, order: Order, ifAway: string): Promise<void> {
  if ((await liveProgress(directory)) === null) {
    console.error(`The archive is not running, so no server knows of this yet. Start it. ${ifAway}`);
    return void (process.exitCode = exitCode('silent'));
  }
  const check = ({ servers }: ArchiveProgress) => {
    const all = servers.map((server) => obedienceOf(server, order));
    return all.find(({ is }) => is === 'pending')?.text ?? all;
  };
  const all = await followArchive(directory, check, showWaits());
  for (const { text } of all) console.log(asSentence(text));
  if (all.some(({ is }) => is === 'silent')) console.log(ifAway);
  if (all.some(({ is }) => is === 'refused')) process.exitCode = exitCode('refused');
}
