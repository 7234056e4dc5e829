/** The forwarding port of a server that has no forwards. */
import type { Forwarding } from '../../../features/forwards/ports.ts';

const nothing = (): never => {
  throw new Error('this server has no forwards');
};

export const NO_FORWARDING: Forwarding = {
  dial: nothing,
  credentials: nothing,
  batchDestination: nothing,
};
