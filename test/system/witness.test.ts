/**
 * A pair without a share goes through the failures of its servers and of its witness, under traffic. Source:
 * PROTOCOL.md §2 Keeper, None, Force, Stop.
 *
 * @module-tag slow
 */
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WitnessedPair } from '../support/processes/witnessed-pair.ts';

test('with a witness, the standby replaces a killed server, a dead machine and a frozen server', async () => {
  const site = await WitnessedPair.start();
  const { pair, witness, traffic } = site;
  await pair
    .server(site.active)
    .line(new RegExp(`Successfully acquired lock on: witness 127.0.0.1:${witness.port}`));

  await site.failOver();

  // A dead machine closes no connection: the lock is only freed when the hold expires.
  const dead = site.active;
  const keeper = await pair.server(dead).keeperPid();
  if (keeper === null) throw new Error('no keeper');
  let isKeeperFrozen = true;
  const endKeeper = (): void => {
    if (isKeeperFrozen) process.kill(keeper, 'SIGKILL');
    isKeeperFrozen = false;
  };
  onTestFinished(endKeeper);
  process.kill(keeper, 'SIGSTOP');
  pair.server(dead).kill('SIGSTOP');
  await pair.server(site.passive).line(/switched to STANDALONE/, pair.server(site.passive).lines.length);
  endKeeper();
  await site.kill(dead);
  await traffic.waitForAcks(20);
  pair.start(dead);
  await site.waitUntilProtected();
  expect(site.passive).toBe(dead);

  // The keeper of a frozen server is awake, and must not keep the hold alive.
  const frozen = pair.server(site.active);
  frozen.kill('SIGSTOP');
  await pair.waitForState(site.passive, 'STANDALONE');
  const before = frozen.lines.length;
  site.isWaking = true;
  frozen.kill('SIGCONT');
  await site.waitUntilProtected();
  expect(frozen.states(before)).toEqual(['WAITING', 'PASSIVE_SYNC', 'PASSIVE']);

  await site.expectNothingLost();
});

test(
  'a pair goes on while its witness is restarted, away, replaced by an empty one, or put back from a backup',
  { tags: ['long'] },
  async () => {
    const site = await WitnessedPair.start();
    const { pair, witness } = site;
    const backup = join(pair.home, 'backup');
    await cp(join(witness.directory, 'pairs'), backup, { recursive: true });

    let isUndisturbed = site.watchStates();
    await witness.end('SIGTERM');
    await witness.start();
    await site.waitUntilProtected();
    await site.runWithoutWitness(500);
    await witness.end('SIGKILL');
    await witness.startEmpty();
    await site.waitUntilProtected();
    isUndisturbed();
    // The record that was written again is valid for a takeover.
    await site.failOver();

    isUndisturbed = site.watchStates();
    await witness.end('SIGKILL');
    await rm(join(witness.directory, 'pairs'), { recursive: true });
    await cp(backup, join(witness.directory, 'pairs'), { recursive: true });
    await witness.start();
    await site.waitUntilProtected();
    isUndisturbed();
    await site.failOver();

    await site.expectNothingLost();
  },
);

test(
  'without its witness a standby takes nothing over, with an empty one it needs force-active, and after a clean stop it starts alone',
  { tags: ['long'] },
  async () => {
    // Few messages, because after the outage the client sends its queued messages one at a time.
    const site = await WitnessedPair.start(25);
    const { pair, witness, traffic, active, passive } = site;
    const survivor = pair.server(passive);
    const before = survivor.lines.length;

    await witness.end('SIGKILL');
    await site.expectStatusWarning();
    await site.kill(active);
    const why = ['--why', 'the witness has lost its disk'];
    expect(await pair.run('force-active', passive, why, `${active} is off\n`)).toMatchObject({ code: 5 });
    await witness.startEmpty();
    await survivor.line(/switched to WAITING .*no record at the witness/, before);
    expect(survivor.states(before)).toEqual(['WAITING']);

    expect(
      await pair.run('force-active', passive, why, `${active} is off\n`),
      pair.transcript(),
    ).toMatchObject({
      code: 0,
      output: expect.stringContaining(`${passive} is now active (forced`),
    });
    await traffic.waitForAcks(20);
    pair.start(active);
    await site.waitUntilProtected();
    expect(site.active).toBe(passive);
    await site.expectNothingLost();

    // Rule Stop: the last server that stops leaves its note at the witness, which lets the other one start alone.
    // The note never has entries of clients, so the standby must store the subscriber's disconnection
    // before it stops. A later message is acknowledged only after that. The publishers have no durable
    // sessions, so their disconnection writes nothing.
    await traffic.subscriber.end();
    await pair.until('the disconnection of the subscriber', async () =>
      (await pair.status(site.active))?.clients === traffic.publishers.length ? true : null,
    );
    for (const publisher of traffic.publishers) {
      await publisher.finish();
      await publisher.end();
    }

    for (const name of [site.passive, site.active]) {
      if (name === site.active) await pair.waitForState(name, 'STANDALONE');
      pair.server(name).kill('SIGTERM');
      await pair.server(name).ended;
    }
    await witness.end('SIGKILL');
    await witness.start();

    pair.start(site.passive);
    await pair.waitForState(site.passive, 'STANDALONE');
  },
);
