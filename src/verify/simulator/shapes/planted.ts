/** Planted bugs for the runs with generated shapes, each with a run that catches it. */
import type { Plant } from '../pair/plant.ts';
import type { WorkloadName } from './workloads.ts';

/** `breaks`: matches the guarantee. */
type ShapePlant = Readonly<{ workload: WorkloadName; seed: number; breaks: RegExp; plant: Plant }>;

const BOUNDED_WORK = /bounded amount of work/;

export const SHAPE_PLANTS: Readonly<Record<string, ShapePlant>> = {
  'dispatch ignores the budget': {
    workload: 'commit',
    seed: 3,
    breaks: BOUNDED_WORK,
    plant: {
      opened: ({ broker: { groupDispatch } }) => {
        const dispatch = groupDispatch.dispatch.bind(groupDispatch);
        groupDispatch.dispatch = (now) => dispatch(now);
      },
    },
  },
  'entries grow without a limit': {
    workload: 'fan-out',
    seed: 3,
    breaks: BOUNDED_WORK,
    plant: { opened: ({ broker }) => void (broker.costOf = () => 0) },
  },
};
