/** Limits for the contents of a repository. */
import { bytesText } from '../../../base/index.ts';
import { isDirectoryPath } from '../core/index.ts';

const FILES_MAX = 100_000;
const GIB = 1024 ** 3;
const BYTES_MAX = 10 * GIB;
export const FILE_BYTES_MAX = 2 * GIB;

/**
 * Throws if there is too much, with a remedy. `files`: by path, from a list or from a scan, so that this is
 * known before the files are read.
 */
export function enforceRepositoryLimits(files: ReadonlyMap<string, Readonly<{ size: number }>>): void {
  let [count, bytes, largest] = [0, 0, { path: '', size: 0 }];
  for (const [path, { size }] of files) {
    if (!isDirectoryPath(path)) count += 1;
    bytes += size;
    if (size > largest.size) largest = { path, size };
  }
  if (count > FILES_MAX)
    throw new Error(
      `it has ${count} files, but the limit is ${FILES_MAX}; remove some, or add them to \`ignore\``,
    );
  if (largest.size > FILE_BYTES_MAX)
    throw new Error(
      `${largest.path} is ${bytesText(largest.size)}, but the limit for a file is ${bytesText(FILE_BYTES_MAX)}; remove it, or add it to \`ignore\``,
    );
  if (bytes > BYTES_MAX)
    throw new Error(
      `it contains ${bytesText(bytes)}, but the limit is ${bytesText(BYTES_MAX)}; remove some files`,
    );
}
