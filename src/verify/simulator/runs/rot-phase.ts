/**
 * Changes stored bytes of a protected pair under traffic, and waits for the repair. The server with the whole store
 * may fail meanwhile, and return. Source: PROTOCOL.md §2 Repair.
 */
import { otherServer, required, SERVERS } from '../../../base/index.ts';
import { isMessageKey } from '../../../core/broker/index.ts';
import { LEASE_MS_MAX } from '../faults/machine.ts';
import type { SimMachine } from '../pair/sim-machine.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { Recovery } from './recovery.ts';
import type { RunClients } from './run-clients.ts';
import type { RunMonitor } from './run-monitor.ts';

/** Long enough for a checkpoint, so that a backlog is in the stores. */
const AWAY_MS = 4_000;
const SETTLED_MS = 8_000;

export type PhaseDeps = Readonly<{
  pair: SimPair;
  clients: RunClients;
  monitor: RunMonitor;
  recovery: Recovery;
  random: SimRandom;
}>;

/** Returns false if the run must end here, because no store in the record is whole and an operator would have to give up data. */
export async function runRotPhase({ pair, clients, monitor, recovery, random }: PhaseDeps): Promise<boolean> {
  const machines = SERVERS.map((name) => pair.machines[name]);
  await recovery.wait(
    'before the rot',
    lasts(pair, () => isWhole(pair)),
  );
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
  const other = pair.machines[otherServer(machine.name)];
  const failure = !isInBoth && random.chance(0.5) ? failLater(other, { pair, monitor, random }) : null;
  const needsOperator = (): boolean =>
    (isInBoth || (failure !== null && !isInRecord(pair, other))) &&
    pair.active?.replication.replica.integrity.isDamaged !== false &&
    machines.some(callsOperator);
  await monitor.run(random.unit() * AWAY_MS);
  for (const consumer of clients.consumers) consumer.start();
  if (failure !== null) await monitor.runUntil(() => pair.clock.now() > failure.endsAt, 4 * AWAY_MS);
  let calledAt = Infinity;
  await recovery.wait('after the rot', () => {
    calledAt = needsOperator() ? Math.min(calledAt, pair.clock.now()) : Infinity;
    if (pair.clock.now() - calledAt < SETTLED_MS) return isWhole(pair);
    const repair = pair.active?.repair;
    if (repair?.damaged === null) return false;
    if (repair?.whyNotGiveUp() !== null || repair.damaged.length > 0) return true;
    calledAt = Infinity;
    void repair.giveUp();
    return false;
  });
  if (isWhole(pair)) return true;
  monitor.trace.addToStory('the pair has called its operator');
  for (const [n, { name, disk }] of machines.entries())
    if (isInBoth && disk.current !== stores[n])
      monitor.reportViolation('two damaged stores are both kept', `the store of the ${name} was replaced`);
  return false;
}

export const isWhole = (pair: SimPair): boolean =>
  pair.active !== null &&
  pair.witness?.hasForgotten !== true &&
  [pair.primary, pair.secondary].every(
    ({ disk, server }) => !disk.hasRot && server?.pair.health.lacks.length === 0,
  );

/** Returns a condition that is true once `condition` has been true for a while. */
export function lasts({ clock }: SimPair, condition: () => boolean): () => boolean {
  let since = Infinity;
  return () => {
    since = condition() ? Math.min(since, clock.now()) : Infinity;
    return clock.now() - since >= SETTLED_MS;
  };
}

/** Kills the server or cuts its power, mostly early, when the damage is being found or repaired. */
export function failLater(
  machine: SimMachine,
  { pair: { clock }, monitor, random }: Pick<PhaseDeps, 'pair' | 'monitor' | 'random'>,
): Readonly<{ endsAt: number }> {
  const afterMs = random.unit() ** 3 * AWAY_MS;
  const backAfterMs = afterMs + random.unit() * 2 * AWAY_MS;
  const leaseMs = random.chance(0.5) ? random.unit() * LEASE_MS_MAX : null;
  clock.after(afterMs, () => {
    monitor.trace.addToStory(`fault: the ${machine.name} ${leaseMs === null ? 'is killed' : 'loses power'}`);
    if (leaseMs === null) machine.crash();
    else machine.powerLoss(leaseMs);
  });
  clock.after(backAfterMs, () => machine.start());
  return { endsAt: clock.now() + backAfterMs };
}

function isInRecord(pair: SimPair, { name, disk }: SimMachine): boolean {
  const reading = pair.lockBackend.reading();
  return reading.kind === 'record' && reading.record.inSync[name] === disk.current;
}

export const callsOperator = ({ server }: SimMachine): boolean =>
  server?.pair.health.at('integrity')?.remedy.includes('EMERGENCY.md') === true;

function rot({ disk }: SimMachine, random: SimRandom): void {
  const { state } = disk.contentOf(required(disk.current, 'the present store'));
  const onlyMessages = random.chance(0.7);
  const pairs = state.pairs().filter(({ key }) => !onlyMessages || isMessageKey(key));
  const draw = random.unit();
  if (pairs.length === 0 || draw < 0.1) disk.corruptJournal();
  else if (draw < 0.2) state.brokenRange = random.oneOf(pairs).key.readUInt8(0);
  else state.rotten.add(random.oneOf(pairs).key.toString('hex'));
}
