/** A backup can't hold the journal for ever. Source: docs/operate/daily.md. */
import { expect, test, vi } from 'vitest';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';

async function withOpenCopy() {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'a');
  const { replication } = pair.server;
  const unpin = vi.spyOn(replication.replica, 'unpin');
  const opening = replication.copy();
  await pair.run(3_000);
  const chunks = (await opening).chunks[Symbol.asyncIterator]();
  await chunks.next();
  return { pair, chunks, isPinned: () => unpin.mock.calls.length === 0 };
}

test('a backup whose reader takes nothing for a minute is ended', async () => {
  const { pair, chunks, isPinned } = await withOpenCopy();
  await pair.run(55_000);
  expect(isPinned()).toBe(true);
  await pair.run(6_000);
  expect([isPinned(), pair.codes]).toEqual([false, expect.arrayContaining(['primary: LS_BACKUP_ENDED'])]);
  await Promise.all([expect(chunks.next()).rejects.toThrow(/taken nothing/), pair.run(10)]);
});

test('a backup is ended when the disk runs short', async () => {
  const { pair, isPinned } = await withOpenCopy();
  pair.server.replication.pipeline.isDiskFull = () => true;
  await pair.run(1_000);
  expect(isPinned()).toBe(false);
});
