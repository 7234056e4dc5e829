/**
 * A sample of the sweep over the files of the witness and the share, with real servers under traffic. Source:
 * PROTOCOL.md §2 Refill, Renew, None.
 *
 * @module-tag slow
 */
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { COPY_BYTES } from '../../src/core/pair/index.ts';
import { pairVerdict } from '../../src/core/verdict/index.ts';
import { pairDirectory } from '../../src/io/witness/directory.ts';
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { BLOCK_DAMAGE, damageFile, FILE_DAMAGE, type DamageKind } from '../support/damage/file-damage.ts';
import { FAILING_READS } from '../support/damage/read-errors.mjs';
import { forms } from '../support/forms.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';
import { PAIR } from '../support/processes/witness-process.ts';
import { WitnessedPair } from '../support/processes/witnessed-pair.ts';

const KINDS = [...BLOCK_DAMAGE, ...FILE_DAMAGE];
const TIMES = ['running', 'stopped'] as const;

/** Returns `count` combinations of a file and a kind of damage, or all that there are. */
function sampleOf<File>(
  files: readonly File[],
  count: number,
  random: SimRandom,
): (readonly [File, DamageKind])[] {
  const all = files.flatMap((file) => KINDS.map((kind) => [file, kind] as const));
  return Array.from(
    { length: Math.min(count, all.length) },
    () => all.splice(random.below(all.length), 1)[0],
  );
}

/** Damages the first block, which has the text. Its present content is the earlier content of later cases. */
function damagerWith(random: SimRandom): (file: string, kind: DamageKind) => Promise<void> {
  const versions = new Map<string, Buffer[]>();
  return async (file, kind) => {
    const history = [...(versions.get(file) ?? []), await readFile(file)];
    versions.set(file, history);
    await damageFile(file, { kind, block: 0 }, { random, history });
  };
}

const isProtected = (pair: PairUnderTest, what: string): Promise<true> =>
  pair.until(`PROTECTED after ${what}`, async () => {
    const [primary = null, secondary = null] = await Promise.all(SERVERS.map((name) => pair.status(name)));
    return pairVerdict({ primary, secondary }).word === 'PROTECTED' ? true : null;
  });

/** The standby goes first, so that the active server leaves a note. */
async function stopBoth(pair: PairUnderTest): Promise<void> {
  const { active, passive } = await pair.waitUntilProtected();
  for (const name of [passive, active]) {
    pair.server(name).kill('SIGTERM');
    await pair.server(name).ended;
    if (name === passive) await pair.waitForState(active, 'STANDALONE');
  }
}

for (const { count, tags } of forms(1, Infinity)) {
  const cases = count === Infinity ? 'each kind of' : 'some';

  test(
    `${cases} damage to a witness ends protected, with servers running and stopped`,
    { tags },
    async () => {
      const site = await WitnessedPair.start(25);
      const { pair, witness } = site;
      witness.environment = FAILING_READS;
      const random = new SimRandom(1);
      const damage = damagerWith(random);
      const home = pairDirectory(witness.directory, PAIR.name);
      const copies = [join(home, 'copy-1'), join(home, 'copy-2')];
      const files = [[join(witness.directory, 'id')], [join(home, 'pair.json')], copies.slice(0, 1)];
      for (const when of TIMES) {
        // Without a server that is active, two damaged copies need an operator.
        const both = when === 'running' ? sampleOf([copies], count, random) : [];
        for (const [some, kind] of [...both, ...sampleOf(files, count - both.length, random)]) {
          const expectSameStates = site.watchStates();
          if (when === 'stopped') await stopBoth(pair);
          await witness.end('SIGKILL');
          for (const file of some) await damage(file, kind);
          await witness.start();
          if (when === 'stopped') await pair.startBoth();
          await site.waitUntilProtected();
          if (when === 'running') expectSameStates();
        }
      }
      await expectTakeover(pair, site.traffic);
    },
  );

  test(`${cases} damage to a share ends protected, with servers running and stopped`, { tags }, async () => {
    const pair = await freshPair();
    for (const name of SERVERS) pair.hosts[name] = { ...pair.hosts[name], environment: FAILING_READS };
    await pair.startBoth();
    const traffic = await Traffic.start(pair, 25);
    const random = new SimRandom(1);
    const damage = damagerWith(random);
    for (const when of TIMES) {
      const files = ['lock file', 'active', 'passive', when === 'running' ? 'relief file' : 'note'] as const;
      for (const [which, kind] of sampleOf(files, count, random)) {
        const { active, passive } = await pair.waitUntilProtected();
        const end = {
          'lock file': '',
          active: `.${active}`,
          passive: `.${passive}`,
          note: `.${active}.stopped`,
          'relief file': `.after-${(await pair.status(active))?.epoch}`,
        }[which];
        const file = pair.lockFile + end;
        if (when === 'stopped') await stopBoth(pair);
        await pair.until(file, async () => existsSync(file) || null);
        // A relief file is empty until a takeover writes its mark there.
        if (which === 'relief file') await writeFile(file, await readFile(pair.lockFile));
        await damage(file, kind);
        if (when === 'stopped') await pair.startBoth();
        else if (which === 'active' || which === 'passive')
          await pair.until(`a renewal after ${kind}`, async () => {
            const bytes = await readFile(file).catch(() => Buffer.alloc(0));
            const [first, second] = [bytes.subarray(0, COPY_BYTES), bytes.subarray(COPY_BYTES)];
            const hasRecord = which === 'passive' || first.includes('"inSync"');
            return (second.length > 0 && first.equals(second) && hasRecord) || null;
          });
        await isProtected(pair, `${which}: ${kind}`);
        await traffic.waitForAcks(5);
      }
    }
    await expectTakeover(pair, traffic);
  });
}

async function expectTakeover(pair: PairUnderTest, traffic: Traffic): Promise<void> {
  const { active, passive } = await pair.waitUntilProtected();
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  await traffic.expectNothingLost();
}
