/** A small JSON file beside the stores, for what a server must still know about operators after a restart. */
import { readFileSync } from 'node:fs';
import type * as z from 'zod';
import { writeDurably } from '../../io/side-process/index.ts';

/** `initial`: null if the file is missing or damaged. `save` ignores errors, because the disk has its own alerts. */
export type KeptFile<T> = Readonly<{ initial: T | null; save: (value: T) => Promise<void> }>;

export function openKeptFile<T>(path: string, schema: z.ZodType<T>): KeptFile<T> {
  let last = Promise.resolve();
  return {
    initial: read(path, schema),
    save: (value) =>
      (last = last.then(() => writeDurably(path, JSON.stringify(value))).catch(() => undefined)),
  };
}

function read<T>(path: string, schema: z.ZodType<T>): T | null {
  try {
    return schema.safeParse(JSON.parse(readFileSync(path, 'utf8'))).data ?? null;
  } catch {
    return null;
  }
}
