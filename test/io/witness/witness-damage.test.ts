/**
 * The sweep over the files of a real witness. Source: PROTOCOL.md §1, §2 Witness.
 *
 * @module-tag slow
 */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { epoch, seq, storeId } from '../../../src/core/pair/index.ts';
import { decodeWitnessCopy } from '../../../src/core/witness/index.ts';
import { requestWitnessInfo, witnessKey } from '../../../src/io/witness/index.ts';
import { FILE_DAMAGE } from '../../support/damage/file-damage.ts';
import { failReads } from '../../support/damage/read-errors.mjs';
import { FileVersions } from '../../support/damage/sweep.ts';
import { forms } from '../../support/forms.ts';
import { draftNamed } from '../../support/samples/records.ts';
import { scaledTimeout } from '../../support/timeout-scale.ts';
import { lockAndWrite } from '../arbitration/arbiter-contract.ts';
import { PAIR, WitnessFixture } from './witness-fixture.ts';

const STAMP = { epoch: epoch(4), seq: seq(105) };
const END = { last: STAMP, chain: 4711, entries: '', after: STAMP };
const ALONE = { ...draftNamed('claim-2'), inSync: { primary: storeId('store-p') } };
const ASKING = { timeoutMs: scaledTimeout(10_000), measures: false };

/** The primary went on alone and stopped. The witness is stopped too. */
async function usedWitness() {
  onTestFinished(await failReads());
  const fixture = await WitnessFixture.create();
  onTestFinished(() => fixture.close());
  const home = dirname(fixture.copyFile(1));
  const entries = [join(home, 'pair.json'), join(home, 'pair-copy.json')];
  const copies = [fixture.copyFile(1), fixture.copyFile(2)];
  const files = new FileVersions([join(fixture.directory, 'id'), ...entries, ...copies]);
  const { keeper } = await fixture.keeper('primary');
  await lockAndWrite(keeper);
  await files.note();
  await lockAndWrite(keeper, { draft: ALONE });
  keeper.committed(STAMP);
  await expect.poll(() => keeper.read()).toMatchObject({ reading: { mark: { stamp: STAMP } } });
  await keeper.close(END);
  await fixture.stop();
  await files.note();
  return { fixture, files, entries, copies };
}

const storedIn = async (file: string): Promise<unknown> => decodeWitnessCopy(await readFile(file)).stored;

for (const { count, tags } of forms(0.4, 3))
  test.each(['stopped', 'running'])(
    `damage to one file of a %s witness changes no answer, and is repaired, in ${count} rounds`,
    { tags },
    async (when) => {
      const { fixture, files, entries, copies } = await usedWitness();
      const [stored, entry] = [await storedIn(fixture.copyFile(1)), await readFile(entries[0], 'utf8')];
      expect(stored).toMatchObject({ record: ALONE, mark: { stamp: STAMP }, left: END });
      const expectAnswer = async (name: string): Promise<void> =>
        expect(await requestWitnessInfo(fixture.access, ASKING), name).toMatchObject({
          pair: { reading: { record: stored.record, mark: stored.mark } },
        });
      for (const { name, apply } of files.cases(count)) {
        await files.restore();
        if (when === 'running') await fixture.start();
        await apply();
        if (when === 'running') await expectAnswer(name);
        await fixture.restart();
        await expectAnswer(name);
        await fixture.stop();
        for (const file of copies) expect(await storedIn(file), name).toEqual(stored);
        for (const file of entries) expect(await readFile(file, 'utf8'), name).toBe(entry);
      }
    },
  );

test('the same damage to both copies is found, or leaves an earlier record or none', async () => {
  const { fixture, files, copies } = await usedWitness();
  const cases = files
    .cases(1)
    .filter(({ damage }) => damage.block === 0 || FILE_DAMAGE.includes(damage.kind));
  const found: Record<string, unknown> = {};
  for (const kind of new Set(cases.map(({ damage }) => damage.kind))) {
    const both = cases.filter(({ file, damage }) => copies.includes(file) && damage.kind === kind);
    await files.restore();
    for (const { apply } of both) await apply();
    await fixture.start();
    const { reading } = (await requestWitnessInfo(fixture.access, ASKING)).pair;
    found[kind] = reading.kind === 'record' ? reading.record.claimId : reading.kind;
    await fixture.stop();
  }
  expect(found).toEqual({
    'wrong bit': 'damaged',
    zeros: 'damaged',
    'earlier content': 'claim-1',
    'other block': 'damaged',
    'read error': 'damaged',
    truncated: 'damaged',
    deleted: 'none',
  });
});

test('a key that an older release has written replaces the copy of the previous one', async () => {
  const { fixture, entries } = await usedWitness();
  const key = witnessKey('a-new-secret');
  await writeFile(entries[0], JSON.stringify({ name: PAIR.name, key, added: 'earlier' }));
  await fixture.start();
  await fixture.restart(() => rm(entries[0]));
  expect((await requestWitnessInfo({ ...fixture.access, key }, ASKING)).kind).toBe('answered');
  expect((await requestWitnessInfo(fixture.access, ASKING)).kind).not.toBe('answered');
});
