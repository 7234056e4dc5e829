/** `lockstep web`: prints a single-use sign-in link for the web console. */
import type { Command } from 'commander';
import type { ServerName } from '../../base/index.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { ownServerCommand, type TargetOptions } from '../target-options.ts';

export function addWebCommand(program: Command): void {
  ownServerCommand(program, 'web', 'print a link to the web console that signs you in').action(
    async ({ on, ...options }: TargetOptions & Readonly<{ on: ServerName }>) => {
      const { own } = await serversOf(on, options);
      const { url } = await own.post('/web-link', {});
      if (url !== null) return console.log(url);
      console.error(`lockstep: the ${on} has no web console, because web.port is 0`);
      process.exitCode = exitCode('refused');
    },
  );
}
