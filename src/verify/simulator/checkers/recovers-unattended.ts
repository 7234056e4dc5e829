/**
 * Checks that no passing fault ends a server. `runs/recovery.ts`
 * then checks that the pair is whole in time. Source: PROTOCOL.md §2 Stall, §6.
 */
import { DISK_FAILURES } from '../disk/failures.ts';
import { EXIT_CODES } from '../pair/sim-machine.ts';
import type { Checker, CheckerView } from './checker.ts';

/** These need an operator. A disk that the pair itself has filled is not among them. */
const { usedUp: _, ...DISK_ERRORS } = DISK_FAILURES;

export function recoversUnattended({ pair }: CheckerView): Checker {
  return {
    guarantee: 'when a fault has passed, the pair is protected again without an operator',
    onExit: (server, why) => {
      const { exitCode } = pair.machines[server];
      const hasDiskFailed =
        exitCode === EXIT_CODES.stopped && Object.values(DISK_ERRORS).some((error) => why.includes(error));
      return exitCode === EXIT_CODES.again || hasDiskFailed
        ? null
        : `the ${server} has exited with code ${String(exitCode)}: ${why}`;
    },
  };
}
