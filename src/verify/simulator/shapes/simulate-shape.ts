/** Runs a workload on a simulated pair without faults, with a shape from a seed. */
import { nothingPlanted, type Plant } from '../pair/plant.ts';
import { defaultAmqp, defaultMqtt, SimPair } from '../pair/sim-pair.ts';
import { SimRandom } from '../time/sim-random.ts';
import { boundedMemory } from './bounded-memory.ts';
import { boundedTurns } from './bounded-turns.ts';
import { connectionProgress } from './connection-progress.ts';
import { drawShape, TURN_SCALE, type Shape } from './shape.ts';
import { ShapeRun, ShapeViolation, type ShapeChecker } from './shape-run.ts';
import { WORKLOADS, type WorkloadName } from './workloads.ts';

const CHECKERS: readonly ((run: ShapeRun) => ShapeChecker)[] = [
  boundedMemory,
  boundedTurns,
  connectionProgress,
];

const JOURNAL = { segmentSize: 64 * 1024, retain: 256 * 1024 };

export type ShapeResult = Readonly<{
  shape: Shape;
  broken: Readonly<{ promise: string; what: string }> | null;
}>;

export async function simulateShape(
  workload: WorkloadName,
  seed: number,
  plant = nothingPlanted,
): Promise<ShapeResult> {
  const shape = drawShape(seed, new SimRandom(seed));
  const opened: Plant['opened'] = (server) => {
    server.turns.scale = TURN_SCALE;
    plant.opened?.(server);
  };
  const mqtt = { ...defaultMqtt, inFlightMax: 10_000 };
  const pair = new SimPair({ seed, mqtt, amqp: defaultAmqp, journal: JOURNAL, plant: { ...plant, opened } });
  const run = new ShapeRun(pair, shape);
  run.checkers.push(...CHECKERS.map((create) => create(run)));
  try {
    pair.primary.start();
    pair.secondary.start();
    await run.until('the pair serves clients', () => pair.primary.port.isOpen && pair.active !== null);
    await WORKLOADS[workload](run);
    const standby = pair.secondary.server?.broker;
    await run.until(
      'both servers have the same state',
      () => standby?.appliedSeq === run.active.broker.appliedSeq,
    );
    run.check('onEnd');
    if (pair.active !== run.active || standby?.digest() !== run.active.broker.digest())
      throw new ShapeViolation('No load disturbs the pair.', `it is ${pair.states}, or its states differ`);
    return { shape, broken: null };
  } catch (failure) {
    if (!(failure instanceof ShapeViolation)) throw failure;
    return { shape, broken: { promise: failure.guarantee, what: failure.message } };
  }
}
