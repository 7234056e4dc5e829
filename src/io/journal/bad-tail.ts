/**
 * The note that a start has cut a bad tail off the journal. It is the name of an empty file, so a full disk has space
 * for it, and no bit in it can change. Source: PROTOCOL.md §2 Tail; REASONS.md A15.
 */
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { seq, type Seq } from '../../core/pair/index.ts';
import { fsyncDirectory, platform, PRIVATE_FILE } from '../platform/index.ts';

const NAME = /^bad-tail-after-(\d{1,15})$/;

/** Durable when it fulfils. */
export async function noteBadTail(directory: string, after: Seq): Promise<void> {
  await writeFile(join(directory, `bad-tail-after-${after}`), '', { mode: PRIVATE_FILE, flush: true });
  await fsyncDirectory(directory);
}

/** Returns the last entry before the earliest tail that was cut; null if there is no note. */
export async function badTailIn(directory: string): Promise<Seq | null> {
  const numbers = (await readdir(directory)).flatMap((name) => NAME.exec(name)?.[1] ?? []).map(Number);
  return numbers.length === 0 ? null : seq(Math.min(...numbers));
}

export async function removeBadTails(directory: string): Promise<void> {
  for (const name of await readdir(directory))
    if (NAME.test(name)) await platform.remove(join(directory, name), { force: true });
}
