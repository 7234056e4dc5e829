/** The record of a promotion, its backup, and when a planned move has ended. Source: docs/operate/second-site.md. */
import { chown, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  changePromotion,
  checkMove,
  endOfMove,
  messageRate,
  readPromotedPosition,
  readPromotion,
} from '../../src/archive/index.ts';
import { readMarker, writeMarker } from '../../src/server/retirement/marker.ts';
import { ArchiveFixture } from './archive-fixture.ts';

test('one command changes the promotion at a time, and damage is never taken for no promotion', async () => {
  const { directory } = await ArchiveFixture.create();
  await expect(readPromotedPosition(directory)).rejects.toMatchObject({ code: 'LS_ARCHIVE_NOT_PROMOTED' });
  const position = { timeline: 1, seq: 7, at: 1, pairId: 'q', isPlanned: false };
  await changePromotion(directory, async (_, save) => {
    await expect(changePromotion(directory, async () => 1)).rejects.toMatchObject({
      code: 'LS_ARCHIVE_PROMOTING',
    });
    await save({ state: 'promoted', at: 1, why: 'fire', pairId: 'p', position });
  });
  expect(await readPromotedPosition(directory)).toEqual(position);
  await writeFile(join(directory, 'promotion/promotion.json'), '{"state":');
  await expect(readPromotion(directory)).rejects.toMatchObject({ code: 'LS_ARCHIVE_PROMOTION_FILE' });
});

test.runIf(process.getuid?.() === 0)("what root writes belongs to the archive's user", async () => {
  const { directory } = await ArchiveFixture.create();
  await chown(directory, 4_711, 4_711);
  await changePromotion(directory, (_, save) =>
    save({ state: 'moving', at: 1, why: 'a move', pairId: 'p', retirement: 'a' }),
  );
  for (const name of ['.', 'promotion.json', 'server.lock'])
    expect((await stat(join(directory, 'promotion', name))).uid).toBe(4_711);
});

test('a marker counts only for its pair, and a damaged one retires the server', async () => {
  const { directory } = await ArchiveFixture.create();
  const orders = [{ id: 'a', pairId: 'p', at: 1, by: 'the archive north', why: 'fire' }];
  await writeMarker(directory, { pairId: 'p', orders, ended: [] });
  expect(['p', 'q', null].map((pair) => readMarker(directory, pair, 0).orders)).toEqual([orders, [], []]);
  await writeFile(join(directory, 'retired.json'), '');
  expect(readMarker(directory, 'p', 0).orders).toMatchObject([{ why: expect.stringContaining('damaged') }]);
});

test('the rate is that of the minute before the target', async () => {
  const fixture = await ArchiveFixture.create();
  const times = (from: number, count: number, ms: number) =>
    Array.from({ length: count }, (_, n) => from + n * ms);
  await fixture.add(...times(2_000, 50, 10), ...times(100_500, 120, 500), ...times(160_001, 50, 1));
  const timeline = await fixture.timeline();
  expect(timeline.segments.length).toBeGreaterThan(2);
  expect(await messageRate({ timeline, through: 171, at: null }, 160_000)).toBe(2);
});

describe('a planned move', () => {
  const server = (retirement: object | null, order = 'this') => ({
    address: 'a:1',
    answer: retirement && {
      ...{ isActive: false, order },
      retirement: { state: 'none', whyNot: null, warnings: [], end: null, ...retirement },
    },
  });
  const retired = (epoch: number, seq: number, isFinal = true, order = 'this') =>
    server({ state: 'retired', end: { epoch, seq, chain: seq, isFinal } }, order);
  const progress = (servers: object[], entry = 9) => ({ servers, entry, stopped: null, lagMs: 0 });

  test.each([
    ['with the longer journal', [retired(1, 8), retired(1, 9)], { seq: 9 }],
    ['of the later claim', [retired(1, 12, false), retired(2, 9)], { seq: 9 }],
  ])('ends %s', (_, servers, end) => expect(endOfMove(progress(servers), 'this')).toMatchObject(end));

  test.each([
    [[retired(1, 9), server({})], 'not retired yet'],
    [[retired(1, 9), retired(1, 9, true, 'earlier')], 'not retired yet'],
    [[retired(1, 9), server(null)], 'does not answer'],
    [[retired(1, 9), retired(1, 10)], 'entry 9 of 10'],
    [[retired(1, 9), retired(1, 10, false)], 'neither server is known'],
  ])('waits: %#', (servers, why) => expect(endOfMove(progress(servers), 'this')).toContain(why));

  test('fails if an operator has ended the retirement', () =>
    expect(() => endOfMove(progress([retired(1, 9), server({ state: 'ended' })]), 'this')).toThrow(
      'has ended',
    ));

  test.each([
    [progress([server({}), server(null)]), 'does not answer'],
    [progress([server({}), server({ whyNot: 'of its profile' })]), 'of its profile'],
    [{ ...progress([server({}), server({})]), stopped: 'a full disk' }, 'a full disk'],
  ])('does not start: %#', (now, why) => expect(() => checkMove(now)).toThrow(why));
});
