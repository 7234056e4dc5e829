/** The note in a store that an operator has cleared its server, and of which pair. Source: PROTOCOL.md §2 Clear. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pairId, type PairId } from '../../core/pair/index.ts';
import { writeFileDurably } from '../platform/index.ts';

export const writeCleared = (directory: string, pair: PairId): Promise<void> =>
  writeFileDurably(join(directory, 'cleared'), `${pair}\n`);

/** A damaged note names no pair that exists, so it has no effect. */
export const readCleared = (directory: string): Promise<PairId | undefined> =>
  readFile(join(directory, 'cleared'), 'utf8').then(
    (text) => pairId(text.trim()),
    () => undefined,
  );
