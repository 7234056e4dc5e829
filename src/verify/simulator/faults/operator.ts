/** Faults that are commands of an operator, who can run them at any time. */
import type { FaultAction } from './fault.ts';

export const switchover: FaultAction = ({ machine }) => machine.server?.pair.requestSwitchover('an operator');

/** Like `lockstep restart`, which needs a server that responds. */
export const restart: FaultAction = ({ machine }) => {
  if (machine.server !== null) machine.stop('an operator', 'again');
};
