/**
 * Changes stored bytes of a protected pair under traffic, and waits for the repair. No other fault happens meanwhile,
 * because one that takes the whole store away would need an operator. Source: PROTOCOL.md §2 Repair.
 */
import { required, SERVERS } from '../../../base/index.ts';
import { isMessageKey } from '../../../core/broker/index.ts';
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

/** Returns false if the run must end here, because both stores are damaged and an operator would have to give up data. */
export async function runRotPhase({ pair, clients, monitor, recovery, random }: RotDeps): Promise<boolean> {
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
  if (!(await monitor.run(AWAY_MS))) return false;
  const stores = machines.map(({ disk }) => disk.current);
  const machine = random.oneOf(machines);
  const isInBoth = random.chance(0.3);
  if (pair.active !== null) {
    monitor.trace.addToStory(`fault: rot (${isInBoth ? 'both' : machine.name})`);
    for (const one of isInBoth ? machines : [machine])
      for (let count = random.oneOf([1, 1, 5]); count > 0; count -= 1) rot(one, random);
    if (!isInBoth && random.chance(0.25)) {
      machine.crash();
      machine.start();
    }
    for (const { server } of machines) if (random.chance(0.5)) server?.repair.check.start();
  }
  await monitor.run(random.unit() * AWAY_MS);
  for (const consumer of clients.consumers) consumer.start();
  let calledAt = Infinity;
  await recovery.wait('after the rot', () => {
    calledAt = isInBoth && machines.some(callsOperator) ? Math.min(calledAt, pair.clock.now()) : Infinity;
    if (pair.clock.now() - calledAt < SETTLED_MS) return isWhole();
    const repair = pair.active?.repair;
    if (repair?.damaged === null) return false;
    if (repair?.whyNotGiveUp() !== null || repair.damaged.length > 0) return true;
    calledAt = Infinity;
    void repair.giveUp();
    return false;
  });
  if (isWhole()) return true;
  monitor.trace.addToStory('the pair has called its operator');
  for (const [n, { name, disk }] of machines.entries())
    if (disk.current !== stores[n])
      monitor.reportViolation('two damaged stores are both kept', `the store of the ${name} was replaced`);
  return false;
}

const callsOperator = ({ server }: SimMachine): boolean =>
  server?.pair.health.at('integrity')?.remedy.includes('EMERGENCY.md') === true;

function rot({ disk }: SimMachine, random: SimRandom): void {
  const { state } = disk.contentOf(required(disk.current, 'the present store'));
  const onlyMessages = random.chance(0.7);
  const pairs = state.pairs().filter(({ key }) => !onlyMessages || isMessageKey(key));
  if (pairs.length === 0 || random.chance(0.1)) disk.corruptJournal();
  else state.rotten.add(random.oneOf(pairs).key.toString('hex'));
}
