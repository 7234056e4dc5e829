/**
 * Keeps a cut tail, the entries that rule Tail cuts off, in a file that operators can list. The file is a segment of
 * its own, readable like any other. Its note is in a second file, whose name ends in `.seg.txt`.
 * Source: PROTOCOL.md §2 Tail; REASONS.md C6.
 */
import { access, link, open, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Seq } from '../../core/pair/index.ts';
import type { JournalPosition } from '../../core/replication/index.ts';
import {
  renameDurably,
  fsyncDirectory,
  makePrivateDirectory,
  platform,
  writeAll,
  writeFileDurably,
} from '../platform/index.ts';
import { encodeSegmentHeader, newTerminator } from './segment-header.ts';

/**
 * Writes the entries that follow `start` to `<directory>/<epoch>-<firstSeq>-<lastSeq>.seg`, and returns the
 * path. Durable when it fulfils. `epoch` is that of the first entry.
 */
export async function saveCutTail(
  directory: string,
  start: JournalPosition,
  tail: Readonly<{ epoch: number; lastSeq: Seq; parts: AsyncIterable<Buffer>; note?: string | undefined }>,
): Promise<string> {
  await makePrivateDirectory(directory);
  await fsyncDirectory(dirname(directory));
  const path = await freeName(directory, `${tail.epoch}-${start.last.seq + 1}-${tail.lastSeq}`);
  const handle = await open(`${path}.new`, 'w', 0o600);
  try {
    let at = 0;
    for await (const part of withHeader(start, tail.parts)) {
      await writeAll(handle, [part], at);
      at += part.length;
    }
    await handle.sync();
  } catch (error) {
    await platform.remove(`${path}.new`, { force: true });
    throw error;
  } finally {
    await handle.close();
  }
  if (tail.note !== undefined) await writeFileDurably(`${path}.txt`, `${tail.note}\n`);
  await renameDurably(`${path}.new`, path);
  return path;
}

/**
 * Passes the cut tails on when another store replaces this one. Both stores have the files when it fulfils,
 * so that a crash at any moment loses none.
 */
export async function linkCutTails(from: string, to: string): Promise<void> {
  const names = await readdir(from).catch(() => []);
  if (names.length === 0) return;
  await makePrivateDirectory(to);
  for (const name of names) await link(join(from, name), join(to, name));
  await fsyncDirectory(to);
  await fsyncDirectory(dirname(to));
}

async function* withHeader(start: JournalPosition, parts: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  yield encodeSegmentHeader({ start, terminator: newTerminator() });
  yield* parts;
}

/** Two different histories may have cut tails with the same numbers. */
async function freeName(directory: string, name: string): Promise<string> {
  for (let more = 1; ; more += 1) {
    const path = join(directory, more === 1 ? `${name}.seg` : `${name}.${more}.seg`);
    const isTaken = await access(path).then(
      () => true,
      () => false,
    );
    if (!isTaken) return path;
  }
}
