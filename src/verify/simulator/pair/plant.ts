/**
 * A planted bug: it replaces parts of one simulated server with faulty ones. This is only possible where
 * `sim-machine.ts` and `sim-share.ts` build a server. The shipped server has no switch for it. The plants are
 * in `planted/`.
 */
import type { PairFact, PairSnapshot, PairStep, TimerFact } from '../../../core/pair/index.ts';
import type { Forwards } from '../../../features/forwards/options.ts';
import type { Arbiter, Channel, StoreRoot, waitForResources } from '../../../ports/index.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import type { KeeperHooks, SimShare } from '../share/sim-share.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { WitnessHooks } from '../witness/sim-witness.ts';
import type { SimHost } from './host.ts';

/** The step of the state machine: takes a fact and returns effects. */
export type PairStepFunction = (snapshot: PairSnapshot, fact: PairFact | TimerFact) => PairStep;

/**
 * The replacements for the parts of one server. Each function is called once for every run of the process.
 */
export type Plant = Readonly<{
  root?: (root: StoreRoot, host: SimHost) => StoreRoot;
  arbiter?: (arbiter: Arbiter, host: SimHost, share: SimShare) => Arbiter;
  channel?: (channel: Channel, host: SimHost) => Channel;
  step?: (step: PairStepFunction, host: SimHost) => PairStepFunction;
  forwarding?: (forwarding: Forwarding) => Forwarding;
  forwards?: (forwards: Forwards) => Forwards;
  /** Changes the parts of a server that has been opened and not yet started. */
  opened?: (server: ServerCore) => void;
  /** The same for the servers of a pair that a forward sends to. */
  openedAtDestination?: (server: ServerCore) => void;
  waitForResources?: typeof waitForResources;
  share?: KeeperHooks;
  witness?: WitnessHooks;
}>;

export const nothingPlanted: Plant = {};
