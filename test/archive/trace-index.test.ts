/**
 * The files of the index: their format, their repair, their end, and traces across timelines. Source: docs/internals/archive.md.
 *
 * @module-tag slow
 */
import { readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readTimelines, sizeOf, verifyTimeline } from '../../src/archive/index.ts';
import { nextDeletion } from '../../src/archive/retention.ts';
import { withRestoredState } from '../../src/archive/restored-state.ts';
import { setProperties } from '../../src/archive/trace/coverage.ts';
import { encodeIndex, IndexReader } from '../../src/archive/trace/index-file.ts';
import { IndexWriter } from '../../src/archive/trace/index-writer.ts';
import { ACCEPTED } from '../../src/core/amqp/index.ts';
import { IndexPart, rowFrom } from '../../src/core/trace/index.ts';
import { textMessage } from '../support/memory/amqp-pair.ts';
import { ArchiveFixture } from './archive-fixture.ts';
import { eventLines, TracedPair } from './traced-pair.ts';

const order = (id: string) =>
  textMessage('x'.repeat(1_000), { message_id: id, application_properties: { orderId: `no. ${id}` } });

/** Its messages fill several segments. */
async function withOrders(count = 12): Promise<TracedPair> {
  const traced = await TracedPair.start();
  for (let n = 0; n < count; n += 1) await traced.pair.fill('orders', order(`m${n}`));
  await traced.catchUp();
  return traced;
}

async function consumeFirst({ pair }: TracedPair): Promise<void> {
  const client = await pair.connect({ containerId: 'billing' });
  await client.consume('orders');
  client.dispose(0, ACCEPTED);
  await client.answers();
}

async function verified(archive: ArchiveFixture) {
  const results = [];
  for await (const result of verifyTimeline(archive.directory, await archive.timeline()))
    results.push(result);
  return results;
}

const typesOf = ({ messages }) =>
  messages.map(({ events }) =>
    events.map(({ type, isAbandoned }) => (isAbandoned ? `(${type})` : type)).join(' '),
  );

test('a file returns exactly the rows of each key, in their order, also across blocks', async () => {
  const path = join((await ArchiveFixture.create()).directory, 'index');
  const key = fc.tuple(fc.constantFrom(1, 2, 2 ** 45), fc.nat(2), fc.integer({ min: -1, max: 2 }));
  const property = fc.property(
    fc.array(key, { maxLength: 3_000, size: 'max' }),
    key,
    async (keys, wanted) => {
      const part = new IndexPart();
      const starts = part.lengths;
      for (const [n, one] of keys.entries())
        part.add('places', one, 'released', null, `text ${n}`, [n, 0, -1]);
      await writeFile(path, encodeIndex({ facts: {}, starts, tables: part.tables, texts: part.texts }));
      const reader = new IndexReader(path);
      expect(
        reader.find('places', wanted).map((cells) => rowFrom(cells, (n) => reader.text(n)).text),
      ).toEqual(keys.flatMap((one, n) => (String(one) === String(wanted) ? `text ${n}` : [])));
    },
  );
  await fc.assert(property, { numRuns: 30 });
});

test('each file is written again if it is missing, cut or damaged', async () => {
  const traced = await withOrders(5);
  const all = async () => eventLines(await traced.search({ conditions: { text: 'x' } }));
  const whole = await all();
  const { indexes } = await traced.archive.timeline();
  expect([whole.length, indexes.length > 2]).toEqual([15, true]);
  for (const { path, bytes } of indexes) {
    const good = await readFile(path);
    const flipped = (at: number) =>
      writeFile(
        path,
        good.map((byte, n) => (n === at ? byte ^ 1 : byte)),
      );
    for (const damage of [() => rm(path), () => truncate(path, 5), () => flipped(bytes - 20)]) {
      await damage();
      expect(await all()).toEqual(whole);
      expect(await readFile(path)).toEqual(good);
    }
    await flipped(3);
    const results = await verified(traced.archive);
    expect(results.at(-1).failure).toContain(path);
    expect(await all()).toEqual(whole);
  }
});

test('names the entries that a damaged segment keeps from being indexed', async () => {
  const traced = await withOrders();
  await truncate((await traced.archive.timeline()).segments.at(-2).path, 200);
  expect(await traced.search('m0')).toMatchObject({
    messages: [{}],
    notIndexed: [{ kind: 'entries', why: expect.stringContaining('is damaged') }],
  });
});

test('early files stay few, and none remains beside the file that has replaced it', async () => {
  const fixture = await ArchiveFixture.create();
  const start = await fixture.timeline();
  const request = { timeline: start, base: start.bases[0], through: 1, scratch: fixture.directory };
  await withRestoredState(request, async ({ broker, advance }) => {
    const writer = new IndexWriter(start.path, broker, []);
    for (let n = 0; n < 60; n += 1) {
      await fixture.add(2_000 + n);
      await advance(await fixture.timeline(), Infinity, writer.before);
      await writer.flush();
      const { indexes, segments } = await fixture.timeline();
      expect(indexes.length).toBeLessThanOrEqual(segments.length + 5);
      expect(indexes.map(({ first }) => first)).toEqual([
        2,
        ...indexes.slice(0, -1).map(({ last }) => last + 1),
      ]);
      expect(indexes.at(-1).last).toBe(n + 2);
    }
  });
});

test('a new property is indexed for older messages too', async () => {
  const traced = await withOrders(2);
  expect((await traced.search('no. m1')).messages).toEqual([]);
  expect(await setProperties(traced.archive.directory, ['orderId'])).toBe(true);
  expect((await traced.search('no. m1')).messages).toMatchObject([{ properties: { orderId: 'no. m1' } }]);
  expect(await setProperties(traced.archive.directory, ['orderId'])).toBe(false);
});

test('the index counts, and goes with its segments; a message that is still queued is then found in the base backup', async () => {
  const traced = await withOrders();
  const { archive } = traced;
  const withoutIndex = sizeOf(await readTimelines(archive.directory));
  await traced.search('m0');
  expect(sizeOf(await readTimelines(archive.directory))).toBeGreaterThan(withoutIndex);
  await archive.addBase(5_000);
  await consumeFirst(traced);
  expect(typesOf(await traced.report('m0'))).toEqual(['sent queued delivered acknowledged']);
  await verified(archive);
  const { paths } = nextDeletion(
    await readTimelines(archive.directory),
    { keepMs: 0, sizeMax: Infinity },
    6_000,
  );
  for (const path of paths) await rm(path);
  const { path, bases } = await archive.timeline();
  for (const name of await readdir(path)) expect(Number.parseInt(name, 10) < bases[0].seq, name).toBe(false);
  expect(typesOf(await traced.search('m0'))).toEqual(['found delivered acknowledged']);
});

test('has a trace for each timeline, and names the gap', async () => {
  const traced = await withOrders(2);
  await traced.pair.fill('orders', order('unseen'));
  traced.archive.skip(traced.unarchived.splice(0));
  await traced.archive.startTimeline(2, 5_000);
  await consumeFirst(traced);
  const report = await traced.report('m0');
  expect(typesOf(report)).toEqual(['sent queued waiting', 'found delivered acknowledged']);
  expect(report.gaps).toHaveLength(1);
  expect(typesOf(await traced.search('unseen'))).toEqual(['found delivered waiting']);
});

test('marks what a restore has undone', async () => {
  const traced = await withOrders(1);
  const last = traced.archive.entries.length;
  await consumeFirst(traced);
  await traced.catchUp();
  traced.archive.fork(last);
  await traced.archive.startTimeline(2, 5_000);
  expect(typesOf(await traced.search('m0'))).toEqual([
    'sent queued (delivered) (acknowledged)',
    'found waiting',
  ]);
});
