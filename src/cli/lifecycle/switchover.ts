/** Switches over: the active server drains its clients, and the other one becomes active. */
import type { Command } from 'commander';
import { isServing } from '../../admin/index.ts';
import type { ServerName } from '../../base/index.ts';
import { serversOf } from '../access/servers.ts';
import { cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { pairStatus } from '../status/status.ts';
import { serverCommand, parseServerName, type TargetOptions } from '../target-options.ts';

type SwitchoverOptions = TargetOptions & Readonly<{ why: string; to?: ServerName; anyway: boolean }>;

export function addSwitchoverCommand(program: Command): void {
  serverCommand(program, 'switchover', 'make the other server active; run it for either server')
    .option('--why <text>', 'reason to log on both servers', 'requested by an operator')
    .option('--to <server>', 'server to make active; does nothing if it already is', parseServerName)
    .option('--anyway', 'switch over even if clients could not use the other server', false)
    .action(async (server: ServerName, options: SwitchoverOptions) => {
      const { own, peer } = await serversOf(server, options);
      const isTargetActive = async (): Promise<boolean> => {
        const status = options.to === undefined ? null : (await pairStatus(server, own, peer))[options.to];
        return status !== null && isServing(status);
      };
      if (await isTargetActive()) {
        console.log(`${options.to} is already active`);
        return;
      }
      const report = await own.post('/switchover', {
        why: options.why,
        ...(options.anyway ? { anyway: true } : {}),
        ...(options.to === undefined ? {} : { to: options.to }),
      });
      if (report.kind === 'done') {
        console.log(`${report.nowServing} is now active; clients waited ${report.clientsWaitedMs} ms`);
        if (report.stuckServices === undefined) return;
        console.error(cliErrors.LS_CLI_SERVICES_STUCK(report.stuckServices));
        process.exitCode = exitCode('refused');
      } else if (await isTargetActive()) {
        // Another operator has requested the same switchover.
        console.log(`${options.to} is now active`);
      } else {
        console.error(
          `the switchover ${report.kind === 'refused' ? 'was refused' : 'failed'}: ${report.why} [${report.code}]`,
        );
        process.exitCode = exitCode('refused');
      }
    });
}
