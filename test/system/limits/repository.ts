/** A file of the largest size in a repository, which is more than Node reads in one call. */
import { stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { FILE_BYTES_MAX } from '../../../src/features/repositories/runtime/limits.ts';
import { directoryOf, pairWithRepository, save } from '../../support/processes/repository-pair.ts';
import { scaledTimeout } from '../../support/timeout-scale.ts';

export async function copyLargestFile(): Promise<void> {
  const pair = await pairWithRepository();
  const [source, copy] = (['primary', 'secondary'] as const).map((name) =>
    join(directoryOf(pair, name), 'image'),
  );
  await save(pair, 'primary', 'image', 'start');
  await truncate(source, FILE_BYTES_MAX);
  expect((await pair.startBoth()).active).toBe('primary');
  const found = await pair.until('the copy', () => stat(copy).catch(() => null), scaledTimeout(300_000));
  expect(found.size).toBe(FILE_BYTES_MAX);
  await truncate(source, FILE_BYTES_MAX + 1);
  await pair.server('primary').line(/the limit for a file/);
}
