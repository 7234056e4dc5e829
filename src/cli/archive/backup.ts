/** Writes the state at any moment that the archive covers as an ordinary backup. */
import { stat } from 'node:fs/promises';
import {
  findTarget,
  readTimelines,
  requireArchive,
  writeBackupAt,
  type Before,
} from '../../archive/index.ts';
import { bytesText, zonedText } from '../../base/index.ts';
import { platform, renameDurably } from '../../io/platform/index.ts';
import { version } from '../../profile/index.ts';
import { BACKUP_START } from '../../rescue/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { refuseForeign } from '../terminal/output-file.ts';
import { onSignals, STOP_SIGNALS } from '../terminal/signals.ts';
import { showProgress } from './progress.ts';

export type BackupOptions = Readonly<{
  directory: string;
  output: string;
  before?: Before;
  timeline?: number;
}>;

export async function writeBackup({
  directory,
  output,
  before = null,
  timeline,
}: BackupOptions): Promise<void> {
  await requireArchive(directory);
  const temporary = `${output}.new`;
  for (const path of [output, temporary]) await refuseForeign(path, BACKUP_START);
  // The temporary files have all messages, so Ctrl-C must not leave them.
  const interrupt = new AbortController();
  onSignals(
    STOP_SIGNALS,
    () => interrupt.abort(),
    () => process.exit(exitCode('interrupted')),
  );
  const progress = showProgress(interrupt.signal);
  try {
    const target = await findTarget(await readTimelines(directory), { before, timeline }, progress);
    await platform.remove(temporary, { force: true });
    const { head, lastAt } = await writeBackupAt(target, { file: temporary, program: version, progress });
    await renameDurably(temporary, output);
    const entry = `entry ${head.origin.last.seq} of timeline ${target.timeline.number}`;
    console.log(`${output}: ${bytesText((await stat(output)).size)}, as of ${zonedText(head.at)}.`);
    console.log(`It ends with ${entry}${lastAt === null ? '' : `, from ${zonedText(lastAt)}`}.`);
    console.log('It contains all messages, users and rules, so protect it like the servers.');
  } catch (failure) {
    await platform.remove(temporary, { force: true });
    if (interrupt.signal.aborted) return void (process.exitCode = exitCode('interrupted'));
    if (!(failure instanceof Error && 'errno' in failure)) throw failure;
    throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(output, failure.message), exitCode('refused'));
  }
}
