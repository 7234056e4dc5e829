/** Sends a promoted site the messages that only the first site had. */
import {
  hasEndOfFirstSite,
  readProgress,
  readPromotedPosition,
  readTimelines,
  requireArchive,
  withLostMessages,
} from '../../archive/index.ts';
import { countWithNoun, zonedText } from '../../base/index.ts';
import { readFromActive } from '../access/active-server.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { republishSalvaged } from '../rescue/salvage-send.ts';
import { showProgress } from './progress.ts';
import { reachPair, type ReplayOptions } from './replay.ts';
import { withScratch } from './scratch.ts';

export async function replayLost(queue: string | undefined, options: ReplayOptions): Promise<void> {
  const { directory, yes = false } = options;
  if (queue !== undefined)
    throw new CliError(
      'LS_CLI_REPLAY',
      cliErrors.LS_CLI_REPLAY('--lost takes all queues, so name none'),
      exitCode('usage'),
    );
  await requireArchive(directory);
  const { seq, pairId, isPlanned } = await readPromotedPosition(directory);
  // Before the entries are read, because more may arrive meanwhile.
  const progress = await readProgress(directory);
  const isFinal = isPlanned || (progress !== null && hasEndOfFirstSite(progress));
  const servers = await reachPair(options);
  if ((await readFromActive(servers, (client) => client.get('/salvage', { claimId: '' }))).pairId !== pairId)
    throw new CliError(
      'LS_CLI_REPLAY_SITE',
      cliErrors.LS_CLI_REPLAY_SITE(servers.own.address),
      exitCode('refused'),
    );
  await withScratch(directory, async (scratch) =>
    withLostMessages(
      await readTimelines(directory),
      { after: seq, scratch, progress: showProgress() },
      async (lost) => {
        const { lastSeq, at, branches, read } = lost;
        console.log(
          `The second site started with entry ${seq}. The archive has the first site's entries through ${lastSeq}${at === null ? '' : `, from ${zonedText(at)}`}.`,
        );
        if (branches > 0)
          console.log(
            `${countWithNoun(branches, 'XA branch was', 'XA branches were')} prepared only at the first site. Their messages are left out, so compare with the transaction managers.`,
          );
        const request = { read, below: null, withFailed: false, withInDoubt: false, isConfirmed: yes };
        if (!(await republishSalvaged(servers, request))) process.exitCode = exitCode('refused');
      },
    ),
  );
  if (isFinal) return;
  console.error(
    "warning: more may be missing, because the archive does not have the end of the first site's journal yet. Keep that site's stores, and repeat this command when lockstep archive status shows both servers as retired",
  );
  process.exitCode = exitCode('refused');
}
