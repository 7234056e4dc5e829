/**
 * Checks that damage costs no message while one store is whole. If both are damaged, the simulated operator gives up
 * none either. The other checkers find a message that is lost without being given up. Rule Repair.
 */
import { lossesText } from '../../../core/verdict/index.ts';
import type { Checker } from './checker.ts';

export function wholeStoreSuffices(): Checker {
  return {
    guarantee: 'no message is given up while one store is whole',
    onCommit: ({ me, repair }) => {
      const lost = repair.losses.unconfirmed;
      return lost.length === 0 ? null : `the ${me} has given up ${lossesText(lost)}`;
    },
  };
}
