/** Tests whether the disk of a store can be written now. Source: PROTOCOL.md §2 Stall. */
import { access, constants, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorCode } from '../../base/index.ts';
import { isDiskFullError, storageErrorReason } from '../journal/index.ts';
import { openDurable, platform, writeAll } from '../platform/index.ts';
import { StoreError, storeErrors } from './errors.ts';

const BLOCK = Buffer.alloc(4096, 'test\n');

/** As `Store.testWrite`. The file is beside `directory`, which a full synchronisation may remove at any time. */
export async function testWrite(directory: string): Promise<string | null> {
  const root = dirname(directory);
  let file: FileHandle | null = null;
  try {
    for (const path of [root, directory, join(directory, 'journal')]) await access(path, constants.W_OK);
    file = await openDurable(join(root, 'write.test'), constants.O_CREAT);
    await writeAll(file, [BLOCK], 0);
    return null;
  } catch (error) {
    const why = storageErrorReason(error);
    // Disk space and open files have their own checks.
    if (isDiskFullError(why) || /^E[MN]FILE$/.test(errorCode(error) ?? '') || platform.isInUse(error))
      return null;
    if (file === null) return `its store in ${root} can't be written (${why})`;
    throw new StoreError('LS_STORE_WRITE', storeErrors.LS_STORE_WRITE(root, why));
  } finally {
    await file?.close();
  }
}
