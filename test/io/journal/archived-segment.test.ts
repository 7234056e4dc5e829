/** Reading a damaged segment for salvage. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { journalStart } from '../../../src/core/replication/index.ts';
import { readArchivedSegment, segmentName } from '../../../src/io/journal/index.ts';
import { encodeSegmentHeader, newTerminator } from '../../../src/io/journal/segment-header.ts';
import { salvageMessages } from '../../../src/rescue/index.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

const [SIZE, SEQ] = [8, 24] as const;

test.each<[string, Record<number, number>, number[], number]>([
  ['nothing', {}, [1, 2, 3, 4, 5, 6], 0],
  ['a claim and a later entry', { 1: SEQ, 4: SEQ }, [2, 3, 5, 6], 2],
  ['an entry whose message looks like the next one', { 2: SEQ }, [1, 3, 4, 5, 6], 1],
  ['the size of that entry', { 2: SIZE }, [1, 3, 4, 5, 6], 1],
  ['the last entry', { 6: SEQ }, [1, 2, 3, 4, 5], 1],
  ['the header', { 0: SEQ }, [1, 2, 3, 4, 5, 6], 1],
])(
  'with damage in %s, the other entries are read, and the gaps are counted',
  async (_, damage, read, gaps) => {
    const [real, forged] = [new SampleEntries(), new SampleEntries()];
    forged.claim(1);
    real.claim(1);
    real.batch(bytesOf(forged.batches(2).slice(1)));
    real.batches(4, 0);
    const terminator = newTerminator();
    const parts = [
      encodeSegmentHeader({ start: journalStart, terminator }),
      ...real.all.map(({ bytes }) => bytes),
      terminator,
    ];
    const directory = await scratchDirectory('archived');
    const path = join(directory, segmentName(1));
    await writeFile(
      path,
      parts.map((part, n) => part.map((byte, at) => (damage[n] === at ? byte ^ 1 : byte))),
    );
    const chains: number[] = [];
    await readArchivedSegment(
      path,
      async (entries) => void chains.push(...entries.map(({ chain }) => chain)),
    );
    expect(chains).toEqual(read.map((seq) => real.all[seq - 1]?.chain));
    const { unreadable } = await salvageMessages(
      { kind: 'journal', path: directory },
      directory,
      async () => undefined,
    );
    // Entry 2 has no valid operations.
    expect(unreadable).toBe(gaps + Number(read.includes(2)));
  },
);
