/** Waits for a state of the pair, for scripts such as upgrades. After a timeout, the exit code is that of `status`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, type Command } from 'commander';
import { acceptsClients } from '../../admin/index.ts';
import type { ServerName } from '../../base/index.ts';
import { verdict } from '../../core/verdict/index.ts';
import { statusServersOf } from '../access/servers.ts';
import { parseDuration } from '../terminal/duration.ts';
import { exitCode } from '../exit-codes.ts';
import { exitReasonOf, pairStatus } from '../status/status.ts';
import type { PairStatus } from '../status/status-screen.ts';
import { ownServerCommand, type TargetOptions } from '../target-options.ts';
import type { ServerStatus } from '../../reports/index.ts';

const POLL_MS = 200;

type WaitCondition = 'protected' | 'serving';
type WaitOptions = TargetOptions & Readonly<{ on: ServerName; for: number }>;

export function addWaitCommand(program: Command): void {
  ownServerCommand(program, 'wait', 'wait until the pair is protected, or until a server is active')
    .addArgument(new Argument('<what>', 'state to wait for').choices(['protected', 'serving']))
    .option('--for <time>', 'maximum wait, for example 60s or 5m', parseDuration, 60_000)
    .action(async (what: WaitCondition, options: WaitOptions) => {
      const { own, peer } = await statusServersOf(options.on, options);
      const deadline = performance.now() + options.for;
      while (true) {
        const pair = await pairStatus(options.on, own, peer);
        const hasTimedOut = performance.now() >= deadline;
        if (!isConditionMet(what, pair) && !hasTimedOut) {
          await sleep(POLL_MS);
          continue;
        }
        const { primary, secondary } = pair;
        console.log(
          `primary: ${verdict(primary, secondary).text}\nsecondary: ${verdict(secondary, primary).text}`,
        );
        process.exitCode = exitCode(isConditionMet(what, pair) ? 'done' : exitReasonOf(pair));
        return;
      }
    });
}

const isActive = (status: ServerStatus | null): boolean => status !== null && acceptsClients(status);

const isConditionMet = (what: WaitCondition, pair: PairStatus): boolean =>
  what === 'protected' ? exitReasonOf(pair) === 'done' : isActive(pair.primary) || isActive(pair.secondary);
