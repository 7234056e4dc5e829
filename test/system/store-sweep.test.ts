/**
 * Damages each block of the stores of a real pair in turn, and lets the real code open and check them.
 * Source: PROTOCOL.md §2 Repair.
 *
 * @module-tag slow
 */
import { existsSync } from 'node:fs';
import { cp, rm } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { errorText, SERVERS } from '../../src/base/index.ts';
import { Broker } from '../../src/core/broker/index.ts';
import { KINDS } from '../../src/core/broker/checkpoint/keys.ts';
import { FORMATS } from '../../src/core/pair/index.ts';
import { openStoreRoot } from '../../src/io/store/index.ts';
import { SystemClock, SystemRandom } from '../../src/io/system/index.ts';
import { Replica } from '../../src/runtime/replication/replica.ts';
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { damageFile, damageOf, type FileDamage } from '../support/damage/file-damage.ts';
import { failReads } from '../support/damage/read-errors.mjs';
import { SamplePair } from '../support/damage/sample-pair.ts';
import { blocksOfStore, UNUSED, type StoreBlocks } from '../support/damage/store-blocks.ts';
import { forms } from '../support/forms.ts';

const UNUSED_SAMPLE = 4;
const QUIET = { write: () => undefined };

type Case = FileDamage & Readonly<{ of: StoreBlocks; when: 'closed' | 'open'; wasSameLeaf?: true }>;
type Content = Awaited<ReturnType<typeof contentOf>>;

const openReplica = (root: string): Promise<Replica> =>
  Replica.open({
    root: openStoreRoot(root, {
      random: new SystemRandom(),
      log: QUIET,
      journal: { segmentSize: 2 ** 20, retain: 2 ** 20 },
      program: { program: 'sweep', knows: FORMATS },
    }),
    broker: new Broker(),
    log: QUIET,
    clock: new SystemClock(),
    events: { applied: () => undefined, diskFailed: (why) => expect.fail(`the server would end: ${why}`) },
  });

/** Applies the whole journal first, as a claim does. */
async function contentOf(replica: Replica) {
  replica.commitThrough(replica.lastSeq);
  await replica.applied();
  const { identity, uses, journal } = replica.store;
  return {
    identity,
    uses,
    epochs: journal.epochs,
    end: [journal.last.seq, journal.lastChain],
    state: replica.broker.digest(),
  };
}

/** Returns the damage that the check has found. */
async function check({ store, integrity }: Replica): Promise<string[]> {
  const found: string[] = [];
  for await (const { damage } of store.check())
    for (const one of damage) {
      integrity.add(one);
      found.push(one.why);
    }
  return found;
}

/** Returns what the store code makes of the damage. Throws if it is wrong in silence, or needs a person. */
async function outcomeOf(replica: Replica, original: Content): Promise<string> {
  const { integrity, store } = replica;
  const found = await check(replica);
  if (integrity.isDamaged) return 'found, needs a copy';
  const content = await contentOf(replica);
  if (integrity.isDamaged) return 'found, needs a copy';
  if (found.length > 0) {
    await store.state.checkpoint(replica.broker.changes(), replica.appliedSeq);
    await store.repairInPlace(replica.appliedSeq);
    const left = await check(replica);
    expect(left, `damage after the repair: ${left.join('; ')}`).toEqual([]);
  }
  if (isDeepStrictEqual(content, original))
    return integrity.hasDamageOutsideState ? 'found, repaired in place' : 'no effect';
  // Only the other server can know that entries were lost from the end. It tells by the mark and the stamps.
  expect(content.end[0], 'the end of a journal with other content').toBeLessThan(original.end[0]);
  expect([content.identity, content.uses]).toEqual([original.identity, original.uses]);
  return 'an earlier state';
}

function casesOf(all: readonly StoreBlocks[], random: SimRandom): Case[] {
  const cases = all.flatMap((of) => {
    const blocks = of.kind.endsWith(UNUSED)
      ? [...new Set(Array.from({ length: UNUSED_SAMPLE }, () => random.oneOf(of.blocks)))]
      : of.blocks;
    // LMDB trusts its lock file while it is open, so damage there can end the process. The trials with servers cover that.
    const times = of.kind === 'lock.mdb' ? (['closed'] as const) : (['closed', 'open'] as const);
    return times.flatMap((when) => damageOf(blocks, random).map((damage) => ({ ...damage, of, when })));
  });
  const lostLeaves = cases.filter(({ kind, of }) => kind === 'earlier content' && of.kind.endsWith('leaf'));
  return [...cases, ...lostLeaves.map((one) => ({ ...one, wasSameLeaf: true }) as const)];
}

/** Takes as many of each kind of block. A leaf with the same keys is the hardest to find, so it takes all of those. */
function seededPart(cases: readonly Case[], count: number, random: SimRandom): Case[] {
  const kinds = [...new Set(cases.map(({ of }) => of.kind))];
  return [
    ...kinds.flatMap((kind) => {
      const some = cases.filter(({ of }) => of.kind === kind);
      return Array.from({ length: count }, () => random.oneOf(some));
    }),
    ...cases.filter(({ wasSameLeaf }) => wasSameLeaf),
  ];
}

for (const { count, tags } of forms(1, Infinity))
  test(
    `damage to ${count === Infinity ? 'each block' : 'some blocks'} of a store is found, or changes nothing`,
    { tags },
    async () => {
      const random = new SimRandom(97);
      const sample = await SamplePair.start(random);
      const { pair } = sample;
      await sample.holdMessage();
      for (let round = 0; round < 6; round += 1) await sample.publish(15);
      await sample.publish(10, false);
      // One journal has entries that its state doesn't have yet, and the other has none.
      const { active, passive } = await pair.waitUntilProtected();
      for (const [name, signal] of [
        [passive, 'SIGKILL'],
        [active, 'SIGTERM'],
      ] as const) {
        pair.server(name).kill(signal);
        await pair.server(name).ended;
      }
      onTestFinished(await failReads());
      const totals: Record<string, number> = {};
      const failures: string[] = [];
      const root = join(pair.home, 'damaged');
      for (const sound of SERVERS.map((name) => pair.storePath(name))) {
        const fresh = async (): Promise<void> => {
          await rm(root, { recursive: true, force: true });
          await cp(sound, root, { recursive: true });
        };
        await fresh();
        const first = await openReplica(root);
        const kinds = new Set(Array.from(first.store.state.range(Buffer.of(0), null), ({ key }) => key[0]));
        // A queue is `ended` only between two checkpoints.
        expect(Object.keys(KINDS).filter((name) => !kinds.has(KINDS[name]))).toEqual(['ended']);
        const original = await contentOf(first);
        expect(await outcomeOf(first, original)).toBe('no effect');
        await first.close();
        const all = casesOf(await blocksOfStore(sound), random);
        for (const one of count === Infinity ? all : seededPart(all, count, random)) {
          const { path, kind } = one.of;
          const file = join(root, relative(sound, path));
          const history = await sample.historyOf(path, one.wasSameLeaf === true);
          const damage = () => damageFile(file, one, { random, history });
          let replica: Replica | undefined;
          try {
            await fresh();
            if (one.when === 'closed') await damage();
            replica = await openReplica(root);
            // Opening removes some files.
            if (one.when === 'open' && existsSync(file)) await damage();
            const outcome = await outcomeOf(replica, original);
            totals[outcome] = (totals[outcome] ?? 0) + 1;
          } catch (error) {
            failures.push(`${kind}, block ${one.block}, ${one.kind}, ${one.when}: ${errorText(error)}`);
          } finally {
            await replica?.close();
          }
        }
      }
      // For the page of guarantees.
      if (count === Infinity) console.log(totals);
      expect(failures).toEqual([]);
      expect(Object.keys(totals).length).toBeGreaterThanOrEqual(3);
    },
  );
