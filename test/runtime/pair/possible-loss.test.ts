/** A possible loss is reported, and the status promises nothing that it does not know. Source: PROTOCOL.md §2 Tail. */
import { expect, test } from 'vitest';
import { required, SERVERS, type ServerName } from '../../../src/base/index.ts';
import { seq } from '../../../src/core/pair/index.ts';
import { pairVerdict } from '../../../src/core/verdict/index.ts';
import { LOCK_KINDS } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { simDisk } from '../../io/journal/disk-fixture.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';
import { active, passive } from '../../support/samples/server-status.ts';

const meansOf = ({ primary, secondary }: TestPair): string =>
  pairVerdict({
    primary: primary.server?.pair.status() ?? null,
    secondary: secondary.server?.pair.status() ?? null,
  }).means;

function journalOf(pair: TestPair, name: ServerName) {
  const { disk } = pair[name];
  return disk.contentOf(required(disk.current, 'a store')).journal;
}

/** Returns the last entry before the message. */
async function acknowledgeMessage(pair: TestPair): Promise<number> {
  const client = await pair.client().connect();
  await pair.run(1_000);
  const before = journalOf(pair, 'primary').lastSeq;
  expect(await client.hasAck(client.publish('last'), LONG_MS)).toBe(true);
  return before;
}

test("a server's bad tail is reported by the other one, even after a restart (A15)", async () => {
  const pair = await TestPair.startProtected();
  const before = await acknowledgeMessage(pair);
  for (const name of SERVERS) pair[name].crash();
  journalOf(pair, 'primary').cutBadTail(seq(before));
  pair.share.lockFile.bytes = Buffer.alloc(0);
  for (let run = 0; run < 2; run += 1) {
    pair.primary.crash();
    pair.primary.start();
    await pair.waitForStates('STANDALONE/-');
    expect(meansOf(pair)).toBe('Only the primary is active. If it fails, service stops.');
  }

  pair.secondary.start();
  await pair.waitForStates('ACTIVE/PASSIVE');
  expect(pair.lines.find(({ code }) => code === 'LS_TAIL_CUT')?.text).toMatch(
    /1 entry may have been acknowledged.*cut a bad end off its journal.*lockstep salvage/,
  );
  expect(journalOf(pair, 'primary').badTailAfter).toBeNull();
});

test.each(LOCK_KINDS)('with a %s, the status says so if both stores were reverted', async (lock) => {
  const pair = await TestPair.startProtected({ lock });
  const snapshots = SERVERS.map((name) => {
    const snapshot = simDisk();
    snapshot.cloneFrom(pair[name].disk);
    return [name, snapshot] as const;
  });
  await acknowledgeMessage(pair);
  await pair.run(5_000);
  for (const [name, snapshot] of snapshots) {
    pair[name].crash();
    pair[name].disk.cloneFrom(snapshot);
  }
  pair.primary.start();
  await pair.run(LONG_MS);
  expect(meansOf(pair)).toBe('No server is active.');
  pair.secondary.start();
  await pair.run(LONG_MS);
  expect(meansOf(pair)).toBe('No server is active. Acknowledged messages may be missing from both stores.');
});

test('messages are called safe during an outage if the record shows a store that has them all', async () => {
  const pair = await TestPair.startProtected();
  for (const name of SERVERS) pair[name].crash();
  pair.share.beginGrace(2 * LONG_MS, false);
  pair.primary.start();
  await pair.run(LONG_MS);
  expect(meansOf(pair)).toBe('No server is active. Acknowledged messages are safe.');
});

test('nothing is promised while messages are reported as missing', () => {
  const primary = { ...active, lock: { ...active.lock, isHeld: false } };
  const salvage = [{ id: 'm1', server: 'secondary', messages: 3, acknowledged: 0, isExact: true }] as const;
  expect(pairVerdict({ primary, secondary: passive }).means).toContain('nothing is lost');
  expect(pairVerdict({ primary, secondary: { ...passive, salvage } }).means).not.toContain('nothing is lost');
});
