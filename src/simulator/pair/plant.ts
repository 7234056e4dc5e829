/**
 * A planted bug: it replaces parts of one simulated server with faulty ones. This is only possible where
 * `sim-machine.ts` and `sim-share.ts` build a server. The shipped server has no switch for it. The plants are
 * in `planted/`.
 */
import type { PairFact, PairSnapshot, PairStep, TimerFact } from '../../core/pair/index.ts';
import type { Forwards as ForwardOptions } from '../../core/forwards/options.ts';
import type { Arbiter, Channel, Forwarding, StoreRoot } from '../../ports/index.ts';
import type { KeeperActs, SimShare } from '../share/sim-share.ts';
import type { Server } from '../../runtime/server/index.ts';
import type { WitnessActs } from '../witness/sim-witness.ts';
import type { Host } from './host.ts';

/** The step of the state machine: takes a fact and returns effects. */
export type Step = (snapshot: PairSnapshot, fact: PairFact | TimerFact) => PairStep;

/**
 * The replacements for the parts of one server. Each function is called once for every run of the process.
 */
export type Plant = Readonly<{
  root?: (root: StoreRoot, host: Host) => StoreRoot;
  arbiter?: (arbiter: Arbiter, host: Host, share: SimShare) => Arbiter;
  channel?: (channel: Channel, host: Host) => Channel;
  step?: (step: Step, host: Host) => Step;
  forwarding?: (forwarding: Forwarding) => Forwarding;
  forwards?: (forwards: ForwardOptions) => ForwardOptions;
  /** Changes the parts of a server that has been opened and not yet started. */
  opened?: (server: Server) => void;
  share?: KeeperActs;
  witness?: WitnessActs;
}>;

export const nothingPlanted: Plant = {};
