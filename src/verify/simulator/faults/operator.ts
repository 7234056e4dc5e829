/** Faults that are commands of an operator, who can run them at any time. */
import type { FaultAction } from './fault.ts';

export const switchover: FaultAction = ({ machine }) => machine.server?.pair.requestSwitchover('an operator');

/** Stops a server cleanly. Its process is started again like any other that has ended. */
export const restart: FaultAction = ({ machine }) => machine.stop('an operator');
