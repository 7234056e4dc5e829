/** Faults that are commands of an operator, who can run them at any time. */
import type { Strike } from './fault.ts';

export const switchover: Strike = ({ machine }) => machine.server?.pair.askSwitchover('an operator');

/** Stops a server cleanly. Its process is started again like any other that has ended. */
export const restart: Strike = ({ machine }) => machine.stop('an operator');
