/**
 * Changes stored bytes of a protected pair under traffic, and waits for the repair. No other fault happens meanwhile,
 * because one that takes the whole store away would need an operator. Source: PROTOCOL.md §2 Repair.
 */
import { required, SERVERS } from '../../../base/index.ts';
import { isMessageKey } from '../../../core/broker/index.ts';
import { reportsDamage } from '../../../core/pair/index.ts';
import type { SimMachine } from '../pair/sim-machine.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { Recovery } from './recovery.ts';
import type { RunClients } from './run-clients.ts';
import type { RunMonitor } from './run-monitor.ts';

/** Long enough for a checkpoint, so that a backlog is in the stores. */
const AWAY_MS = 4_000;
const SETTLED_MS = 8_000;

type RotDeps = Readonly<{
  pair: SimPair;
  clients: RunClients;
  monitor: RunMonitor;
  recovery: Recovery;
  random: SimRandom;
}>;

export async function runRotPhase({ pair, clients, monitor, recovery, random }: RotDeps): Promise<void> {
  const machines = SERVERS.map((name) => pair.machines[name]);
  const isWhole = (): boolean =>
    pair.active !== null &&
    pair.witness?.hasForgotten !== true &&
    machines.every(({ disk, server }) => !disk.hasRot && server?.pair.health.lacks.length === 0);
  let since = Infinity;
  await recovery.wait('before the rot', () => {
    since = isWhole() ? Math.min(since, pair.clock.now()) : Infinity;
    return pair.clock.now() - since >= SETTLED_MS;
  });
  for (const consumer of clients.consumers) consumer.stop();
  if (!(await monitor.run(AWAY_MS))) return;
  const machine = random.oneOf(machines);
  if (pair.active !== null) {
    // With damage in a state, the operator's choice between two damaged stores can cost messages.
    const isInBoth = random.chance(0.15);
    monitor.trace.addToStory(`fault: rot (${isInBoth ? 'both journals' : machine.name})`);
    if (isInBoth) for (const { disk } of machines) disk.corruptJournal();
    else for (let count = random.oneOf([1, 1, 5]); count > 0; count -= 1) rot(machine, random);
    if (!isInBoth && random.chance(0.25)) {
      machine.crash();
      machine.start();
    }
    for (const { server } of machines) if (random.chance(0.5)) server?.repair.check.start();
  }
  await monitor.run(random.unit() * AWAY_MS);
  for (const consumer of clients.consumers) consumer.start();
  await recovery.wait('after the rot', () => {
    // If both stores are damaged, an operator chooses that of the active server.
    const server = pair.active;
    if (server && reportsDamage(server.pair.peerLacks ?? []) && server.repair.whyNotGiveUp() === null)
      void server.repair.giveUp();
    return isWhole();
  });
}

function rot({ disk }: SimMachine, random: SimRandom): void {
  const { state } = disk.contentOf(required(disk.current, 'the present store'));
  const onlyMessages = random.chance(0.7);
  const pairs = state.pairs().filter(({ key }) => !onlyMessages || isMessageKey(key));
  if (pairs.length === 0 || random.chance(0.1)) disk.corruptJournal();
  else state.rotten.add(random.oneOf(pairs).key.toString('hex'));
}
