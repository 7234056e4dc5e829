/** Prints the token for monitors. It only allows reading metrics and status. */
import type { Command } from 'commander';
import { readOnlyToken } from '../../admin/index.ts';
import type { ServerName } from '../../base/index.ts';
import { serverCommand, profileOf, type TargetOptions } from '../target-options.ts';

export function addTokenCommand(program: Command): void {
  serverCommand(
    program,
    'token',
    'print a token that lets a monitor read the metrics and status of both servers',
  ).action(async (server: ServerName, options: TargetOptions) => {
    const { pair } = await profileOf(server, options, 'look');
    console.log(readOnlyToken(pair.secret));
  });
}
