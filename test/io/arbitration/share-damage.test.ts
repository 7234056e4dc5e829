/**
 * The sweep over the files of a share, with the real code that reads and writes them. Source: PROTOCOL.md §1, §2 Renew.
 *
 * @module-tag slow
 */
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { assert, expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import {
  COPY_BYTES,
  emptyContent,
  epoch,
  hold,
  seq,
  storeId,
  version,
  type ShareReading,
} from '../../../src/core/pair/index.ts';
import { ShareBackend } from '../../../src/io/arbitration/share-backend.ts';
import { failReads, UNREADABLE } from '../../support/damage/read-errors.mjs';
import { FileVersions } from '../../support/damage/sweep.ts';
import { forms } from '../../support/forms.ts';
import { draftNamed } from '../../support/samples/records.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';
import { presentVersion, request } from './arbiter-contract.ts';

const HOLD = hold(1);
const STAMP = { epoch: epoch(4), seq: seq(105) };
const END = { last: STAMP, chain: 4711, entries: '', after: STAMP };
const ALONE = { ...draftNamed('claim-2'), inSync: { primary: storeId('store-p') } };

function backend(server: ServerName, lockFile: string): ShareBackend {
  const ignore = (): void => undefined;
  const callbacks = { lose: ignore, warn: ignore, reportLatency: ignore, moved: ignore };
  return new ShareBackend(server, lockFile, {
    ...callbacks,
    hold: () => HOLD,
    isStopped: () => false,
    committed: () => STAMP,
  });
}

/** Runs `use` as a new keeper of this server that has the lock. */
async function locked<T>(
  server: ServerName,
  lockFile: string,
  use: (keeper: ShareBackend, reading: ShareReading) => Promise<T>,
): Promise<T> {
  const keeper = backend(server, lockFile);
  await keeper.prepare();
  const attempt = await keeper.tryLock();
  assert(attempt.kind === 'held');
  return use(keeper, attempt.reading).finally(() => keeper.unlock());
}

/** The secondary was active, then the primary, which went on alone and stopped. */
async function usedShare() {
  onTestFinished(await failReads());
  const directory = join(await scratchDirectory('share'), 'mount');
  await mkdir(directory);
  const lockFile = join(directory, 'lock.lck');
  const files = new FileVersions(
    ['', '.primary', '.secondary', '.after-3', '.primary.stopped'].map((end) => lockFile + end),
  );
  for (const [server, draft] of [
    ['secondary', { ...draftNamed('claim-1'), holder: 'secondary' }],
    ['primary', ALONE],
    ['primary', ALONE],
  ] as const)
    await locked(server, lockFile, async (keeper) => {
      await keeper.write(request(HOLD, presentVersion(await keeper.reading()), { draft }));
      await keeper.probe(STAMP);
      await keeper.writeStopNote(END);
      await files.note();
    });
  await writeFile(`${lockFile}.after-3`, await readFile(lockFile));
  await files.note();
  const record = { ...ALONE, version: version(5) };
  const known = { content: { announced: record.version, record }, hold: HOLD };
  return { directory, lockFile, files, record, known };
}

for (const { count, tags } of forms(0.4, 3)) {
  test(
    `damage while the servers are stopped is found, or changes nothing, in ${count} rounds`,
    { tags },
    async () => {
      const { lockFile, files, record } = await usedShare();
      const whole = await locked('secondary', lockFile, async (_, reading) => reading);
      expect(whole).toMatchObject({ record, mark: { stamp: STAMP }, left: END });
      for (const { file, damage, name, apply } of files.cases(count)) {
        await files.restore();
        await apply();
        await backend('primary', lockFile).prepare();
        const found = await locked('secondary', lockFile, async (_, reading) => reading);
        const isBlockGone = damage.kind === 'deleted' || (damage.kind === 'truncated' && damage.block < 2);
        // An earlier record is judged with the pair (rule None). The mark keeps the other store from claiming by it.
        if (file === `${lockFile}.primary` && isBlockGone)
          expect(found, name).toMatchObject({ record: { version: 2 }, mark: { stamp: STAMP } });
        else expect(found, name).toMatchObject({ record, isSettled: true });
        if (file !== lockFile || found.mark !== null) expect(found.mark?.stamp, name).toEqual(STAMP);
        if (found.left !== undefined) expect(found.left, name).toEqual(END);
        expect(found.isMarkUnreadable === true, name).toBe(
          [lockFile, `${lockFile}.after-3`].includes(file) && damage.kind === 'read error',
        );
      }
    },
  );

  test(
    `damage while the servers run is gone after their next look, in ${count} rounds`,
    { tags },
    async () => {
      const { lockFile, files, record, known } = await usedShare();
      for (const { file, damage, name, apply } of files.cases(count)) {
        await files.restore();
        const standby = backend('secondary', lockFile);
        await standby.prepare();
        await locked('primary', lockFile, async (keeper) => {
          await apply();
          const probe = keeper.probe(STAMP);
          if (file === lockFile && damage.kind === 'deleted')
            return expect(probe).rejects.toThrow('was deleted');
          await probe;
          await standby.checkHealth(undefined, { content: emptyContent, hold: null });
          expect(await keeper.checkHealth(undefined, known), name).toMatchObject({
            reading: { record, isSettled: true, mark: { stamp: STAMP } },
            unwritable: null,
          });
          for (const block of ['primary', 'secondary']) {
            const bytes = await readFile(`${lockFile}.${block}`);
            expect(bytes.subarray(0, COPY_BYTES).equals(bytes.subarray(COPY_BYTES)), name).toBe(true);
          }
        });
      }
    },
  );
}

test.each([
  ['other bytes', Buffer.alloc(2 * COPY_BYTES, '?')],
  ['zeros', Buffer.alloc(2 * COPY_BYTES)],
  ['bad sectors', Buffer.alloc(2 * COPY_BYTES, UNREADABLE)],
])('a block of %s is renewed by a new keeper of its server, and by nobody else', async (_, bytes) => {
  const { lockFile, record, known } = await usedShare();
  await writeFile(`${lockFile}.primary`, bytes);
  const keeper = backend('primary', lockFile);
  await keeper.prepare().catch(() => undefined);
  expect(await backend('secondary', lockFile).renew({ content: emptyContent, hold: null })).toBe(false);
  expect(await keeper.renew({ ...known, hold: null })).toBe(true);
  expect(await keeper.reading()).toMatchObject({ record, isSettled: true });
});

test('no record is written into an empty directory, or under another hold (R3)', async () => {
  const { directory, lockFile, known } = await usedShare();
  await locked('primary', lockFile, async (keeper) => {
    await rm(`${lockFile}.primary`);
    expect((await keeper.checkHealth(undefined, { ...known, hold: hold(2) })).reading).toMatchObject({
      record: { version: 2 },
    });
    await rename(directory, `${directory}-unmounted`);
    await mkdir(directory);
    expect((await keeper.checkHealth(undefined, known)).reading.kind).toBe('none');
  });
});
