/**
 * Old segments are used again with their previous contents. Source: segment-header.ts (terminator), scan.ts;
 * PROTOCOL.md §2 Ack, Tail.
 *
 * @module-tag slow
 */
import { cp, mkdir, open, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { seq } from '../../../src/core/pair/index.ts';
import { journalStart, type Entry } from '../../../src/core/replication/index.ts';
import { createJournal, segmentName, type JournalPaths } from '../../../src/io/journal/index.ts';
import { proofOfCommit } from '../../../src/io/journal/scan.ts';
import { TERMINATOR_BYTES } from '../../../src/io/journal/segment-header.ts';
import { Segment } from '../../../src/io/journal/segment.ts';
import type { Journal } from '../../../src/ports/index.ts';
import { freshDirectory } from './disk-fixture.ts';
import { everything, expectBytes } from './journal-contract.ts';
import { freshLocation, opened, SEGMENT, segmentsIn } from './journal-fixture.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';

const inode = async (place: JournalPaths, name: string): Promise<number> =>
  (await stat(join(place.directory, name))).ino;

/** Returns a journal whose last segment uses the file of its first. */
class ReuseFixture {
  readonly place: JournalPaths;
  readonly journal: Journal;
  readonly sample = new SampleEntries();
  readonly #body: () => Buffer;

  private constructor(place: JournalPaths, journal: Journal, body: () => Buffer) {
    this.place = place;
    this.journal = journal;
    this.#body = body;
  }

  /** `body`: for each message. */
  static async begin(body: () => Buffer): Promise<ReuseFixture> {
    const place = await freshLocation();
    const journal = await createJournal(place, journalStart);
    onTestFinished(() => journal.close());
    const fixture = new ReuseFixture(place, journal, body);
    await journal.append(fixture.sample.claim(1).bytes);
    while ((await segmentsIn(place)).length < 3) await fixture.append();
    const first = await inode(place, (await segmentsIn(place))[0] ?? '');
    await journal.trim(journal.last.seq);
    while ((await inode(place, (await fixture.file()).name)) !== first) await fixture.append();
    return fixture;
  }

  async append(): Promise<Entry> {
    const entry = this.sample.committed(this.sample.position.last.seq).batch(this.#body());
    await this.journal.append(entry.bytes);
    return entry;
  }

  /** The last one. */
  async file(): Promise<Readonly<{ name: string; path: string; bytes: Buffer }>> {
    const name = (await segmentsIn(this.place)).at(-1) ?? '';
    const path = join(this.place.directory, name);
    return { name, path, bytes: await readFile(path) };
  }

  /** Returns what another process would find if its last file looked like this. */
  async found(
    last: Buffer | null = null,
  ): Promise<{ place: JournalPaths; journal: Journal; isTorn: boolean }> {
    const place = await freshLocation();
    await cp(this.place.directory, place.directory, { recursive: true });
    if (last !== null) await writeFile(join(place.directory, (await this.file()).name), last);
    return { place, ...(await opened(place)) };
  }

  /** Returns everything that the journal still contains. */
  held(): Entry[] {
    return this.sample.all.filter((entry) => entry.seq >= this.journal.firstSeq);
  }
}

const pattern = (): Buffer => Buffer.from(Array.from({ length: 700 }, (_, at) => (at * 37) % 251));

test('a full file that is let go of becomes a segment to come, as it is', async () => {
  const fixture = await ReuseFixture.begin(pattern);
  const { bytes } = await fixture.file();
  expect(bytes.length).toBe(SEGMENT);
  // The old contents are still there, because the file was not filled with zeros.
  expect(bytes.includes(pattern(), SEGMENT / 2)).toBe(true);
  expectBytes(await everything(fixture.journal), bytesOf(fixture.held()));
});

/** Entries that could follow here or later, all marked as committed, although none of them ever was. */
function forged(): Buffer {
  const sample = new SampleEntries();
  sample.claim(1);
  sample.committed(1000).batches(200, 0);
  return bytesOf(sample.all.filter(({ seq: number }) => number > 40 && number % 10 === 0));
}

test('nothing of what stood in the file is read, nor taken for a proof that more was committed, wherever the segment ends (Tail)', async () => {
  const payload = forged();
  const fixture = await ReuseFixture.begin(() => payload);
  const { name } = await fixture.file();
  let ends = 0;
  for (; (await fixture.file()).name === name; ends += 1) {
    const { journal, isTorn } = await fixture.found();
    expect({ isTorn, last: journal.last.seq }).toEqual({
      isTorn: false,
      last: fixture.sample.position.last.seq,
    });
    expectBytes(await everything(journal), bytesOf(fixture.held()));
    await journal.close();
    await fixture.append();
  }
  expect(ends).toBeGreaterThan(10);
});

test('a write torn at any byte is cut or whole, whether its beginning or its end is missing, and the journal goes on (Tail)', async () => {
  const fixture = await ReuseFixture.begin(pattern);
  await fixture.append();
  const before = await fixture.file();
  const entry = await fixture.append();
  const after = await fixture.file();
  expect(after.name).toBe(before.name);
  const at = after.bytes.indexOf(entry.bytes);
  const size = entry.bytes.length;
  for (let kept = 1; kept < size + TERMINATOR_BYTES; kept += kept < 50 || kept > size - 40 ? 1 : 31) {
    // The terminator is random. Beside a byte that the write leaves as it was, the tear could be on either side of it.
    if ([at + kept - 1, at + kept].some((byte) => before.bytes[byte] === after.bytes[byte])) continue;
    const endless = Buffer.concat([after.bytes.subarray(0, at + kept), before.bytes.subarray(at + kept)]);
    const headless = Buffer.concat([before.bytes.subarray(0, at + kept), after.bytes.subarray(at + kept)]);
    // If only the end of the terminator was written, the entry does not exist.
    for (const [bytes, isWhole, wasTorn] of [
      [endless, kept >= size, true],
      [headless, false, kept <= size],
    ] as const) {
      const { place, journal, isTorn } = await fixture.found(bytes);
      expect({ isTorn, last: journal.last.seq }).toEqual({
        isTorn: wasTorn,
        last: entry.seq - (isWhole ? 0 : 1),
      });
      if (!isWhole) await journal.append(entry.bytes);
      await journal.close();
      const again = await opened(place);
      expect(again.isTorn).toBe(false);
      expectBytes(await everything(again.journal), bytesOf(fixture.held()));
      await again.journal.close();
      await rm(place.directory, { recursive: true });
    }
  }
});

test('a write that the disk lost, while it has the next one, is damage: the next one says that it was committed (Tail)', async () => {
  const fixture = await ReuseFixture.begin(pattern);
  const before = await fixture.file();
  const lost = await fixture.append();
  await fixture.append();
  const after = await fixture.file();
  expect(after.name).toBe(before.name);
  const at = after.bytes.indexOf(lost.bytes);
  for (const size of [lost.bytes.length, TERMINATOR_BYTES, 512]) {
    const bytes = Buffer.from(after.bytes);
    before.bytes.copy(bytes, at, at, at + size);
    await expect(fixture.found(bytes)).rejects.toThrow(`shows that entry ${lost.seq} was committed`);
  }
});

test('a read that is under way when the file becomes another segment gives nothing', async () => {
  const directory = await freshDirectory();
  const segment = await Segment.create(directory, journalStart, null);
  const entry = new SampleEntries().claim(1);
  await segment.write(entry.bytes, false);
  segment.recordEntry(entry);
  expect((await segment.read(seq(1), 100))?.bytes.equals(entry.bytes)).toBe(true);
  const reading = segment.read(seq(1), 100);
  const file = await segment.release();
  expect(await reading).toBeNull();
  expect(await segment.read(seq(1), 100)).toBeNull();
  await file.handle.close();
  await (await open(file.path)).close();
});

test('a segment that was begun and not written to is empty, whatever stood in its file', async () => {
  const place = await freshLocation();
  await mkdir(place.directory);
  const sample = new SampleEntries();
  const entries = [sample.claim(1), ...sample.batches(5)];
  const former = await Segment.create(place.directory, journalStart, null);
  await former.write(bytesOf(entries), false);
  const next = await Segment.create(place.directory, sample.position, await former.release());
  await next.close();
  const { journal, isTorn } = await opened(place);
  expect({ isTorn, first: journal.firstSeq, last: journal.last.seq }).toEqual({
    isTorn: false,
    first: 7,
    last: 6,
  });
});

test.each(['a cut', 'a torn tail'])(
  'behind %s the end is marked at once: zeros of a write that was torn next are no clean end, and its terminator is gone (Tail)',
  async (why) => {
    const place = await freshLocation();
    const journal = await createJournal(place, journalStart);
    const sample = new SampleEntries();
    await journal.append(sample.claim(1).bytes);
    const { position } = sample;
    const [claim] = sample.all;
    const path = join(place.directory, segmentName(1));
    await journal.append(sample.batch(pattern()).bytes);
    if (why === 'a cut') await journal.cut(seq(1));
    else {
      await journal.close();
      const bytes = await readFile(path);
      bytes.writeUInt8(bytes.readUInt8(4500) ^ 1, 4500);
      await writeFile(path, bytes);
    }
    // Opening the journal would mark the end as well. A cut leaves it as it is.
    const shorter = why === 'a cut' ? journal : (await opened(place)).journal;
    expect(shorter.last.seq).toBe(1);
    const before = await readFile(path);
    await shorter.append(new SampleEntries(position).batch(Buffer.alloc(9000)).bytes);
    await shorter.close();
    const after = await readFile(path);
    // The disk has only the last sectors of this write.
    const torn = Buffer.alloc(after.length);
    before.copy(torn);
    const sector = 512 * Math.floor((4096 + (claim?.bytes.length ?? 0) + 9040) / 512);
    after.copy(torn, sector, sector);
    await writeFile(path, torn);
    const again = await opened(place);
    expect({ isTorn: again.isTorn, last: again.journal.last.seq }).toEqual({ isTorn: true, last: 1 });
    const next = new SampleEntries(position);
    await again.journal.append(next.batch('short').bytes);
    await again.journal.append(next.batch(Buffer.alloc(SEGMENT - 4200, 8)).bytes);
    expect(await segmentsIn(place)).toHaveLength(2);
    await again.journal.close();
    const last = await opened(place);
    expect({ isTorn: last.isTorn, last: last.journal.last.seq }).toEqual({ isTorn: false, last: 3 });
  },
);

test('what lies within a whole entry proves nothing, and what only looks like entries is not gone through for hours (Tail)', () => {
  const sample = new SampleEntries();
  sample.claim(1);
  const whole = sample.batch(forged());
  expect(proofOfCommit(Buffer.concat([Buffer.alloc(4000, 1), whole.bytes]), seq(60))).toBeNull();
  const halfOverwritten = Buffer.concat([Buffer.alloc(4000, 1), whole.bytes.subarray(60)]);
  expect(proofOfCommit(halfOverwritten, seq(60))).toMatchObject({ committed: 1000 });
  const heads = Buffer.alloc(1024 * 1024);
  for (let at = 100; at + 40 < heads.length; at += 40) {
    heads.writeUInt32LE(heads.length - at - 40, at + 8);
    heads.writeUInt32LE(0x4c534a02, at + 12);
  }
  expect(proofOfCommit(heads, seq(60))).toBe('unclear');
});
