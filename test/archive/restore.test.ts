/**
 * A restore ends exactly at its target or is refused, whatever has happened to clocks and files. Source: docs/operate/archive.md.
 *
 * @module-tag slow
 */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findTarget, readTimelines, verifyTimeline } from '../../src/archive/index.ts';
import { isBaseDue } from '../../src/archive/retention.ts';
import { MismatchError, TimelineWriter } from '../../src/archive/timeline-writer.ts';
import { zonedText } from '../../src/base/index.ts';
import { ArchiveFixture, SEGMENT_BYTES } from './archive-fixture.ts';

const refusal = (code: string, text = '') => ({
  code: `LS_ARCHIVE_${code}`,
  message: expect.stringContaining(text),
});
const every = (from: number, count: number): number[] =>
  Array.from({ length: count }, (_, n) => from + 100 * n);

async function failuresOf(archive: ArchiveFixture): Promise<(string | null)[]> {
  const failures = [];
  for await (const { failure } of verifyTimeline(archive.directory, await archive.timeline()))
    failures.push(failure);
  return failures;
}

async function flip(path: string, at: number): Promise<void> {
  const bytes = await readFile(path);
  bytes[at] ^= 1;
  await writeFile(path, bytes);
}

test('takes the entries before a time or a number, and names the nearest ones for a target that it does not cover', async () => {
  const archive = await ArchiveFixture.create();
  await archive.add(...every(2_000, 10));
  await archive.addBase(2_950);
  await archive.add(...every(3_000, 10));
  archive.commit(4_500);
  await archive.startTimeline(2, 5_000);
  await archive.add(6_000, 6_100);
  const times = {
    1_000: 1,
    2_000: 1,
    2_001: 2,
    2_949: 11,
    2_950: 11,
    3_001: 12,
    3_900: 20,
    5_000: 22,
    6_001: 23,
  };
  for (const [time, last] of Object.entries(times))
    expect(await archive.restore({ time: Number(time) }), time).toBe(last);
  for (const entry of [2, 12, 22, 23, 25]) expect(await archive.restore({ entry })).toBe(entry - 1);
  expect(await archive.restore(null)).toBe(24);

  const nearest = { 999: [1_000], 4_500: [3_900, 5_000], 6_101: [6_100] };
  for (const [time, possible] of Object.entries(nearest))
    await expect(archive.restore({ time: Number(time) })).rejects.toMatchObject(
      refusal('NOT_COVERED', `possible: ${possible.map(zonedText).join(', or ')}`),
    );
  for (const entry of [1, 26])
    await expect(archive.restore({ entry })).rejects.toMatchObject(
      refusal('NOT_COVERED', '2 to 22, and 23 to 25'),
    );
});

test('asks for an entry where a clock went back, or entries have no time', async () => {
  const archive = await ArchiveFixture.create();
  await archive.add(2_000, 3_000, 2_500, 3_500, null, null, 4_000);
  await expect(archive.restore({ time: 2_700 })).rejects.toMatchObject(refusal('AMBIGUOUS', 'from 3 to 5'));
  await expect(archive.restore({ time: 3_700 })).rejects.toMatchObject(refusal('AMBIGUOUS', 'from 6 to 8'));
  expect([await archive.restore({ time: 2_200 }), await archive.restore({ time: 3_200 })]).toEqual([2, 4]);
});

test.each(['entry', 'header', 'missing'])(
  'a damaged segment (%s) fails the check, and costs only the time until the next base backup',
  async (kind) => {
    const archive = await ArchiveFixture.create();
    await archive.add(...every(2_000, 20));
    await archive.addBase(3_950);
    await archive.add(4_000, 4_100);
    expect(await failuresOf(archive)).toEqual([null, null, null]);
    const { path, firstSeq } = (await archive.timeline()).segments[2];
    await (kind === 'missing' ? rm(path) : flip(path, kind === 'header' ? 30 : 4_096 + 50));
    expect(await failuresOf(archive)).toEqual([
      null,
      expect.stringContaining(`entry ${firstSeq} is missing`),
      null,
    ]);
    expect(await archive.restore({ entry: firstSeq })).toBe(firstSeq - 1);
    expect(await archive.restore({ time: 2_050 })).toBe(2);
    for (const before of [{ entry: firstSeq + 1 }, { time: 3_850 }])
      await expect(archive.restore(before)).rejects.toMatchObject(refusal('DAMAGED'));
    expect(await archive.restore({ time: 4_050 })).toBe(22);
  },
);

test('damage after the last base backup fails its check, and makes the next one due', async () => {
  const archive = await ArchiveFixture.create();
  await archive.add(...every(2_000, 20));
  const isDue = async () => isBaseDue(await archive.timeline(), { keepMs: 1e9, sizeMax: 1e9 });
  expect([await failuresOf(archive), await isDue()]).toEqual([[null, null], false]);
  await flip((await archive.timeline()).segments[1].path, 4_096 + 50);
  const [, failure] = await failuresOf(archive);
  expect(failure).toContain('is missing');
  expect([(await archive.timeline()).bases[0].check.failure, await isDue()]).toEqual([failure, true]);
});

test('an entry that two timelines have needs the number of one', async () => {
  const archive = await ArchiveFixture.create();
  await archive.add(...every(2_000, 5));
  archive.fork(2);
  await archive.startTimeline(2, 3_000);
  await archive.add(...every(4_000, 5));
  const timelines = await readTimelines(archive.directory);
  const find = async (entry: number, timeline?: number) =>
    (await findTarget(timelines, { before: { entry }, timeline })).timeline.number;
  await expect(find(5)).rejects.toMatchObject(refusal('TIMELINES', 'timelines 1 and 2'));
  expect([await find(5, 1), await find(5, 2), await find(3), await find(8)]).toEqual([1, 2, 1, 2]);
});

test('a damaged base backup fails the check, and a restore uses the one before it', async () => {
  const archive = await ArchiveFixture.create();
  await archive.add(2_000, 2_100);
  await archive.addBase(2_200);
  await archive.add(2_300, 2_400);
  const { path, bytes } = (await archive.timeline()).bases[1];
  for (const at of [bytes - 20, 40]) {
    await flip(path, at);
    expect((await failuresOf(archive))[1]).toContain('not a complete backup');
    expect([await archive.restore(null), await archive.restore({ time: 2_350 })]).toEqual([5, 4]);
  }
});

test('the check finds a state that does not follow from the entries', async () => {
  const archive = await ArchiveFixture.create();
  await archive.add(2_000, 2_100);
  await archive.addBase(2_200, 3);
  expect(await failuresOf(archive)).toEqual([
    null,
    expect.stringContaining("don't give the same state"),
    null,
  ]);
  expect((await archive.timeline()).bases[1].check.failure).not.toBeNull();
});

test('damage at the end is no shorter backup, and a start fetches those entries again', async () => {
  const archive = await ArchiveFixture.create();
  await archive.add(2_000, 2_100, 2_200);
  await archive.writer.close();
  await flip((await archive.timeline()).segments[0].path, 4_096 + archive.entries[1].bytes.length + 50);
  await expect(archive.restore(null)).rejects.toMatchObject(refusal('DAMAGED'));
  archive.writer = await TimelineWriter.open(await archive.timeline(), SEGMENT_BYTES);
  expect([archive.writer.position.last.seq, archive.writer.facts.complete]).toEqual([2, { seq: 1, at: 999 }]);
  await expect(archive.writer.append(archive.entries.slice(3))).rejects.toThrow(MismatchError);
  await archive.writer.append(archive.entries.slice(2));
  expect(await archive.restore(null)).toBe(4);
});

test('continues after a write that was cut at any byte, and without its small files', async () => {
  const archive = await ArchiveFixture.create();
  await archive.writer.append([archive.commit(2_000), archive.commit(2_100)]);
  await archive.writer.close();
  const timeline = await archive.timeline();
  const [{ path }] = timeline.segments;
  const whole = await readFile(path);
  const size = archive.entries[1].bytes.length;
  for (let written = 0; written <= 2 * size; written += 1) {
    await writeFile(path, whole.subarray(0, 4_096 + written));
    const { position } = await TimelineWriter.open(timeline, SEGMENT_BYTES);
    expect(position.last.seq).toBe(1 + Math.floor(written / size));
  }
  await writeFile(join(timeline.path, 'timeline.json'), '{"ga');
  expect([await archive.restore(null), await archive.restore({ time: 2_050 })]).toEqual([3, 2]);
});
