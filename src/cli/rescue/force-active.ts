/**
 * Makes a server active although the record does not allow it. Shows what each store has and what would be
 * missing. The operator must confirm that the other server is switched off. Source: PROTOCOL.md §2 Force, §6.
 */
import type { Command } from 'commander';
import { otherServer, required, type ServerName } from '../../base/index.ts';
import { forceLoss, hasForeignRecord, obstacleOf, verdict } from '../../core/verdict/index.ts';
import { serversOf, type ReachedPair } from '../access/servers.ts';
import { CliError, cliErrors } from '../errors.ts';
import { nullIfUnavailable } from '../access/active-server.ts';
import { branchLines } from '../queues/transaction.ts';
import { exitCode } from '../exit-codes.ts';
import { forcePrompt, forceScreen, lastInSyncAt } from './force-screen.ts';
import { offerQuarantineEnd } from './quarantine.ts';
import { readMergedEvents } from '../status/merged-events.ts';
import { pairStatus } from '../status/status.ts';
import type { PairStatus } from '../status/status-screen.ts';
import { serverCommand, type TargetOptions } from '../target-options.ts';
import { requirePhrase } from '../terminal/confirm.ts';

type ForceOptions = TargetOptions & Readonly<{ why: string; confirm?: string; endQuarantine?: boolean }>;

export function addForceActiveCommand(program: Command): void {
  serverCommand(
    program,
    'force-active',
    'make a server active even if acknowledged messages are missing (last resort)',
  )
    .requiredOption('--why <text>', 'reason to keep in the record')
    .option('--confirm <words>', 'confirmation that a person would type, for scripts')
    .option('--end-quarantine', 'after a restore: also end the quarantine, without asking', false)
    .action(async (server: ServerName, options: ForceOptions) => {
      const servers = await serversOf(server, options);
      const { own, peer } = servers;
      const pair = await pairStatus(server, own, peer);
      const other = otherServer(server);
      const mine = pair[server];
      if (mine === null)
        throw new CliError('LS_CLI_FORCE', cliErrors.LS_CLI_FORCE(server, other), exitCode('silent'));
      console.log(`The ${server} is ${verdict(mine, pair[other]).text}.`);
      console.log(`The ${other} is ${verdict(pair[other], mine).text}.\n`);
      if (hasForeignRecord(mine))
        console.log(
          `Warning: this would overwrite the record of another pair, and stop that pair. ${obstacleOf(mine).todo}\n`,
        );
      await confirmPeerIsOff(servers, pair, options);
      const report = await own.post('/force-active', { why: options.why });
      if (report.kind === 'done') {
        console.log(`${report.nowServing} is now active (forced, epoch ${report.epoch})`);
        if (mine.restoredBackupAt !== undefined)
          console.log(`The backup is restored. Now start the ${other}.`);
        console.log(
          `If the ${other} comes back, it sets aside what is missing here. To see it, run lockstep salvage list on its machine.`,
        );
        const page = await nullIfUnavailable(() => own.get('/transactions', {}));
        if (page !== null && page.matches > 0)
          console.log(
            [
              '',
              'These XA branches may have had their outcome in the history that is missing. Compare them with their transaction managers:',
              ...branchLines(page),
            ].join('\n'),
          );
        if (mine.quarantine !== undefined) await offerQuarantineEnd(servers, options.endQuarantine === true);
      } else {
        console.error(
          `force-active ${report.kind === 'refused' ? 'was refused' : 'failed'}: ${report.why} (see docs/EMERGENCY.md) [${report.code}]`,
        );
        process.exitCode = exitCode('refused');
      }
    });
}

/** Shows what only the other server may have. Rejects unless the operator confirms that it is off. */
export async function confirmPeerIsOff(
  servers: ReachedPair,
  pair: PairStatus,
  options: ForceOptions,
): Promise<void> {
  const { server } = servers;
  const other = otherServer(server);
  const { events } = await readMergedEvents(servers, options);
  console.log(
    forceScreen(forceLoss(required(pair[server], 'its status'), pair[other]), lastInSyncAt(events, server)),
  );
  const phrase = `${other} is off`;
  await requirePhrase(phrase, forcePrompt(server, phrase), options.confirm);
}
