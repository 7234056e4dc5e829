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
import { version } from '../../profile/index.ts';
import { withBackupFile } from './backup-file.ts';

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
  const {
    timeline: written,
    head,
    lastAt,
  } = await withBackupFile(output, async ({ file, progress }) => {
    const target = await findTarget(await readTimelines(directory), { before, timeline }, progress);
    return { ...target, ...(await writeBackupAt(target, { file, program: version, progress })) };
  });
  const entry = `entry ${head.origin.last.seq} of timeline ${written.number}`;
  console.log(`${output}: ${bytesText((await stat(output)).size)}, as of ${zonedText(head.at)}.`);
  console.log(`It ends with ${entry}${lastAt === null ? '' : `, from ${zonedText(lastAt)}`}.`);
  console.log('It contains all messages, users and rules, so protect it like the servers.');
}
