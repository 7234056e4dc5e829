/** Planted bugs for the runs with generated shapes, each with a run that catches it. */
import type { Connection } from '../../../runtime/connections/index.ts';
import type { Plant } from '../pair/plant.ts';
import type { WorkloadName } from './workloads.ts';

/** `breaks`: matches the guarantee. */
type ShapePlant = Readonly<{ workload: WorkloadName; seed: number; breaks: RegExp; plant: Plant }>;

const BOUNDED_WORK = /bounded amount of work/;
const PROGRESS = /makes progress/;

/** Changes each connection whenever an entry is applied. */
const afterEachEntry = (change: (connection: Connection) => void): Plant => ({
  opened: ({ connections }) => {
    const applied = connections.applied.bind(connections);
    connections.applied = () => {
      for (const connection of connections.connected()) change(connection);
      applied();
    };
  },
});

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
  'a full backlog stops the reading': {
    workload: 'full-backlog',
    seed: 3,
    breaks: PROGRESS,
    plant: afterEachEntry((connection) => {
      const usual = Object.getPrototypeOf(connection) as Connection;
      const get = (): boolean => connection.isBacklogged || Reflect.get(usual, 'mustWait', connection);
      Object.defineProperty(connection, 'mustWait', { get, configurable: true });
    }),
  },
  'load restarts the keep-alive': {
    workload: 'silent-clients',
    seed: 3,
    breaks: PROGRESS,
    plant: afterEachEntry((connection) => connection.setKeepAliveTimeout(1_500)),
  },
  'free credit is not offered again': {
    workload: 'presettled-overflow',
    seed: 3,
    breaks: PROGRESS,
    plant: { opened: ({ broker }) => void (broker.groupDispatch.offer = () => undefined) },
  },
  'entries grow without a limit': {
    workload: 'fan-out',
    seed: 3,
    breaks: BOUNDED_WORK,
    plant: { opened: ({ broker }) => void (broker.costOf = () => 0) },
  },
};
