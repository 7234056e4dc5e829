/** How the receiver treats a line that is so full that the servers' answers come late. Source: docs/internals/archive.md. */
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Receiver } from '../../src/archive/receiver.ts';
import { ArchiveFixture, SEGMENT_BYTES } from './archive-fixture.ts';

const PIECES = 4;
/** Longer than the receiver's interval for looking at its transfers. */
const PIECE_MS = 120;

/** The server answers until its download starts. Each piece then takes `pieceSeconds` on the receiver's clock. */
async function behindFullLine(fixture: ArchiveFixture, bytes: Buffer, pieceSeconds: number) {
  let now = 0;
  const { last, epochs } = fixture.position;
  const journal = { pairId: 'p', firstSeq: 1, appliedSeq: last.seq, epochs };
  const answer = { askedAt: now, offer: { role: 'active', at: 2_000, journal } };
  async function* pieces(signal: AbortSignal): AsyncGenerator<Buffer> {
    link.last = 'it is not responding';
    const size = Math.ceil(bytes.length / PIECES);
    for (let at = 0; at < bytes.length; at += size) {
      now += pieceSeconds * 1_000;
      await sleep(PIECE_MS, undefined, { signal });
      yield bytes.subarray(at, at + size);
    }
  }
  const link = {
    ...{ last: answer as object | string, isAvoided: false, avoid: () => undefined },
    exchange: () => Promise.resolve(answer),
    download: (_: unknown, signal: AbortSignal) => Promise.resolve(pieces(signal)),
  };
  const receiver = await Receiver.open(
    {
      ...{ directory: fixture.directory, segmentBytes: SEGMENT_BYTES, links: [link], report: () => ({}) },
      ...{ signal: new AbortController().signal, log: { write: () => undefined } },
      clock: { now: () => now, wall: () => 2_000 },
    },
    [await fixture.timeline()],
  );
  onTestFinished(() => receiver.writer.close());
  return receiver;
}

test.each([
  { pieceSeconds: 2, last: 2 },
  { pieceSeconds: 6, last: 1 },
])('without answers, a stream lasts while it brings bytes: %o', async ({ pieceSeconds, last }) => {
  const fixture = await ArchiveFixture.create();
  const receiver = await behindFullLine(fixture, Buffer.from(fixture.commit(1_500).bytes), pieceSeconds);
  await receiver.step();
  expect(receiver.writer.position.last.seq).toBe(last);
});

test('without answers, a base backup continues while it brings bytes', async () => {
  const fixture = await ArchiveFixture.create();
  const [{ path }] = (await fixture.timeline()).bases;
  const receiver = await behindFullLine(fixture, await readFile(path), 2);
  expect(await receiver.fetchBase('next-base')).toMatchObject({ origin: { last: { seq: 1 } } });
});
