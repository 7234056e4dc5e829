/** The list of everything that a store has set aside (rule Tail). */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listSalvageItems } from '../../../src/cli/rescue/salvage-items.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

test('cut tails, stores kept aside and damaged journals are listed with size and reason; the store in use is not', async () => {
  const root = await scratchDirectory('tails');
  await mkdir(join(root, 'aa/cut'), { recursive: true });
  await mkdir(join(root, 'aa/journal'));
  await mkdir(join(root, 'aa/journal.damaged-1'));
  await mkdir(join(root, 'bb.aside-1/journal'), { recursive: true });
  await writeFile(join(root, 'current'), 'aa');
  await writeFile(join(root, 'aa/journal/1.seg'), 'in use');
  await writeFile(join(root, 'aa/cut/7-100-120.seg'), 'twelve bytes');
  await writeFile(join(root, 'aa/cut/8-1-2.seg.new'), 'half written');
  await writeFile(join(root, 'bb.aside-1/journal/1.seg'), 'x'.repeat(100));
  const kept = (await listSalvageItems(root)).map(({ kind, path, bytes, why }) => [
    kind,
    path.slice(root.length + 1),
    bytes,
    why,
  ]);
  expect(kept.sort()).toEqual([
    ['journal', 'aa/journal.damaged-1', 0, ''],
    ['store', 'bb.aside-1', 100, ''],
    ['tail', 'aa/cut/7-100-120.seg', 12, ''],
  ]);
  expect(await listSalvageItems(join(root, 'nowhere'))).toEqual([]);
});
