/**
 * Committed entries are applied in order, and only a limited part of them in one turn. Source:
 * src/runtime/replication/replica.ts; PROTOCOL.md §1 (state).
 */
import { expect, test, vi } from 'vitest';
import { Broker } from '../../../src/core/broker/index.ts';
import { seq } from '../../../src/core/pair/index.ts';
import { Replica } from '../../../src/runtime/replication/replica.ts';
import { SimStoreRoot } from '../../../src/verify/simulator/disk/sim-store.ts';
import { LogList, simDisk } from '../../io/journal/disk-fixture.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';
import { realClock } from '../../io/arbitration/share-fixture.ts';
import { bodyOf, publish } from '../../support/memory/broker-harness.ts';

test('after a pause very much may be committed at once: each turn applies a few entries, and none is left out', async () => {
  const turns: (() => void)[] = [];
  const applied: number[] = [];
  const replica = await Replica.open({
    root: new SimStoreRoot(simDisk()),
    broker: new Broker(),
    log: new LogList(),
    clock: { ...realClock, soon: (act) => void turns.push(act) },
    events: {
      applied: (entry) => void applied.push(entry.seq),
      diskFailed: (why) => expect.unreachable(why),
    },
  });
  const entries = new SampleEntries();
  entries.claim(1);
  const body = bodyOf(...Array.from({ length: 1_000 }, () => publish('x', 'm')));
  for (let n = 0; n < 29; n += 1) entries.batch(body);
  await replica.append(entries.all, bytesOf(entries.all));
  replica.commitThrough(seq(30));
  const all = replica.applied();
  const most: number[] = [applied.length];
  while (applied.length < 30) {
    const before = applied.length;
    expect(turns.length).toBe(1);
    turns.shift()?.();
    await new Promise((resolve) => setImmediate(resolve));
    most.push(applied.length - before);
  }
  await all;
  expect(applied).toEqual(entries.all.map((entry) => entry.seq));
  expect(Math.max(...most)).toBeLessThanOrEqual(6);
});

test('a start says how much memory a large entry needs, before it applies that entry', async () => {
  const [root, log, broker] = [new SimStoreRoot(simDisk()), new LogList(), new Broker()];
  const warnedBefore: number[] = [];
  const events = {
    applied: () => void warnedBefore.push(log.lines.length),
    diskFailed: (why: unknown) => expect.unreachable(String(why)),
  };
  const entries = new SampleEntries();
  entries.claim(1);
  for (const text of ['small', 'large']) entries.batch(bodyOf(publish('x', text)));
  const earlier = await Replica.open({ root, broker: new Broker(), log, clock: realClock, events });
  await earlier.append(entries.all, bytesOf(entries.all));
  await earlier.close();
  vi.spyOn(broker, 'copiesOfCommits').mockImplementation((body) => (body.includes('large') ? 3e6 : 5e5));
  const replica = await Replica.open({ root, broker, log, clock: realClock, events });
  replica.commitThrough(seq(3));
  await replica.applied();
  expect(warnedBefore).toEqual([0, 0, 1]);
  expect(log.lines[0]).toMatchObject({
    code: 'LS_STORE_LARGE_ENTRY',
    text: expect.stringMatching(/^Entry 3 .* 3,000,000 copies .* needs (\d+) MiB .*old-space-size=\1$/),
  });
});
