/**
 * Rule Write on real files without any lock: two writers compete for every version.
 * test/core/pair/write.test.ts explores every order of accesses, and this test uses a real kernel. Source:
 * PROTOCOL.md §2 Write; REASONS.md A5.
 *
 * @module-tag slow
 */
import { stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { hold, version, type Version } from '../../../src/core/pair/index.ts';
import { readShare, versionOf } from '../../../src/core/pair/record.ts';
import { ShareFiles } from '../../../src/io/arbitration/share-files.ts';
import { runWrite, type WriteFiles } from '../../../src/io/arbitration/write-run.ts';
import { draftNamed } from '../../support/samples/records.ts';
import { ShareFixture } from './share-fixture.ts';

const ROUNDS = 150;

/**
 * Files with pauses before some accesses, longer than a whole write of the other server, so that the two
 * collide at every step.
 */
function hesitant(files: ShareFiles): WriteFiles {
  const hesitate = (): Promise<void> => pause(Math.random() < 0.2 ? Math.random() * 30 : 0);
  return {
    blocks: () => hesitate().then(() => files.blocks()),
    block: (server) => hesitate().then(() => files.block(server)),
    mark: () => files.mark(),
    moveAside: (blocks) => files.moveAside(blocks),
    openOwnBlock: async () => {
      const block = await files.openOwnBlock();
      return {
        put: (copy, content) => hesitate().then(() => block.put(copy, content)),
        close: () => block.close(),
      };
    },
  };
}

test('two writers that race on real files without any lock never both get written over one version (§2 Write)', async () => {
  const fixture = await ShareFixture.create();
  onTestFinished(() => fixture.close());
  const files: Record<ServerName, ShareFiles> = {
    primary: new ShareFiles('primary', fixture.lockFile),
    secondary: new ShareFiles('secondary', fixture.lockFile),
  };
  for (const server of ['primary', 'secondary'] as const) await files[server].renewOwnBlock();
  const written: { replaced: Version; became: Version }[] = [];
  const ends = { written: 0, movedOn: 0, unresolved: 0 };
  const write = async (server: ServerName, replaces: Version): Promise<void> => {
    const start = {
      server,
      hold: hold(1),
      replaces,
      draft: draftNamed(server),
      above: version(0),
      repairs: false,
    };
    const outcome = await runWrite({
      start,
      files: hesitant(files[server]),
      hold: () => hold(1),
      isStopped: () => false,
    });
    ends[outcome.kind] += 1;
    if (outcome.kind === 'written') written.push({ replaced: replaces, became: outcome.record.version });
  };

  for (let round = 0; round < ROUNDS; round += 1) {
    const blocks = await files.primary.blocks();
    const reading = readShare(blocks.primary, blocks.secondary, null);
    const present = versionOf(reading.kind === 'record' ? reading.record : null);
    await Promise.all([write('primary', present), write('secondary', present)]);
  }

  for (const one of written)
    for (const other of written) expect(other.became > one.replaced && other.became < one.became).toBe(false);
  // Both the collisions and the progress must be real.
  expect(ends.written).toBeGreaterThan(0);
  expect(ends.movedOn + ends.unresolved).toBeGreaterThan(0);
});

test('a replaced machine leaves the block to its replacement, whenever either starts (§2 Replace)', async () => {
  const fixture = await ShareFixture.create();
  onTestFinished(() => fixture.close());
  const machine = (generation: number): ShareFiles => new ShareFiles('primary', fixture.lockFile, generation);
  const block = async (): Promise<number> => (await stat(`${fixture.lockFile}.primary`)).ino;
  for (let generation = 0; generation < 20; generation += 1) {
    const [old, fresh] = [machine(generation), machine(generation + 1)];
    const racing = old.renewOwnBlock().catch(() => undefined);
    await fresh.renewOwnBlock();
    const own = await block();
    await racing;
    await expect(machine(generation).renewOwnBlock()).rejects.toMatchObject({ code: 'LS_LOCK_OLD_MACHINE' });
    expect(await block()).toBe(own);
  }
  await new ShareFiles('secondary', fixture.lockFile).renewOwnBlock();
});
