/** Makes a server reload its certificates. Existing connections are not affected. */
import type { Command } from 'commander';
import type { ServerName } from '../../base/index.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { serverCommand, type TargetOptions } from '../target-options.ts';

export function addReloadCommand(program: Command): void {
  serverCommand(
    program,
    'reload',
    'reload the certificates; run it for both servers. For settings, use apply',
  )
    .option('--why <text>', 'reason to log', 'requested by an operator')
    .action(async (server: ServerName, options: TargetOptions & { why: string }) => {
      const { own } = await serversOf(server, options);
      const report = await own.post('/reload', { why: options.why });
      if (report.kind === 'done') {
        console.log(`${server} has reloaded its certificates; new connections use them`);
      } else {
        console.error(`${server} continues with its previous certificates: ${report.why} [${report.code}]`);
        process.exitCode = exitCode('refused');
      }
    });
}
