/** The ways in which a disk damages a file. Each changes the file in place, so a process that has it open meets the damage too. */
import { open, readFile, rm, truncate } from 'node:fs/promises';
import type { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { UNREADABLE } from './read-errors.mjs';

export const BLOCK_BYTES = 4096;
export const BLOCK_DAMAGE = ['wrong bit', 'zeros', 'earlier content', 'other block', 'read error'] as const;
export const FILE_DAMAGE = ['truncated', 'deleted'] as const;

export type DamageKind = (typeof BLOCK_DAMAGE)[number] | (typeof FILE_DAMAGE)[number];
/** A truncated file ends within `block`, or just before it. */
export type FileDamage = Readonly<{ kind: DamageKind; block: number }>;

export type DamageSources = Readonly<{
  random: SimRandom;
  /** Earlier versions of the file, oldest first. A block that never had other content counts as never written. */
  history?: readonly Buffer[];
}>;

export const blocksIn = (bytes: Buffer): number => Math.ceil(bytes.length / BLOCK_BYTES);

const blockOf = (bytes: Buffer, block: number): Buffer =>
  bytes.subarray(block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES);

/** Returns each kind of damage for each of these blocks, and then those of the whole file. */
export const damageOf = (blocks: readonly number[], random: SimRandom): FileDamage[] => [
  ...blocks.flatMap((block) => BLOCK_DAMAGE.map((kind) => ({ kind, block }))),
  ...FILE_DAMAGE.map((kind) => ({ kind, block: blocks.length === 0 ? 0 : random.oneOf(blocks) })),
];

/** A read error needs `failReads` in the process that reads: see read-errors.mjs. */
export async function damageFile(
  file: string,
  { kind, block }: FileDamage,
  sources: DamageSources,
): Promise<void> {
  if (kind === 'deleted') return rm(file);
  const bytes = await readFile(file);
  const { length } = blockOf(bytes, block);
  if (kind === 'truncated')
    return truncate(file, block * BLOCK_BYTES + (sources.random.chance(0.5) ? 0 : length >> 1));
  const content = Buffer.alloc(length);
  contentAfter(kind, bytes, block, sources).copy(content);
  const handle = await open(file, 'r+');
  await handle.write(content, 0, length, block * BLOCK_BYTES).finally(() => handle.close());
}

function contentAfter(
  kind: (typeof BLOCK_DAMAGE)[number],
  bytes: Buffer,
  block: number,
  { random, history = [] }: DamageSources,
): Buffer {
  const present = blockOf(bytes, block);
  const zeros = Buffer.alloc(BLOCK_BYTES);
  const differs = (other: Buffer): boolean => !other.equals(present);
  switch (kind) {
    case 'wrong bit':
      return withWrongBit(present, random);
    case 'zeros':
      return zeros;
    case 'earlier content':
      return history.map((earlier) => blockOf(earlier, block)).findLast(differs) ?? zeros;
    case 'other block': {
      const others = Array.from({ length: blocksIn(bytes) }, (_, n) => blockOf(bytes, n)).filter(differs);
      // A short file gets a block of some other file.
      return others.length > 0 ? random.oneOf(others) : Buffer.from(zeros.map(() => random.below(256)));
    }
    case 'read error':
      return Buffer.alloc(BLOCK_BYTES, UNREADABLE);
  }
}

/** Prefers bytes that are not zero, because most zeros are padding. */
function withWrongBit(present: Buffer, random: SimRandom): Buffer {
  const used = [...present.keys()].filter((at) => present[at] !== 0);
  const at = used.length > 0 && random.chance(0.8) ? random.oneOf(used) : random.below(present.length);
  const changed = Buffer.from(present);
  changed[at] ^= 1 << random.below(8);
  return changed;
}
