/**
 * The commands that the container image runs: its health check, the preparation of a start, and the files for
 * a first pair. Source: docs/setup/containers.md.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Argument, type Command } from 'commander';
import { projectDirectory, version } from '../../profile/index.ts';
import { withProfiles, type TargetOptions } from '../target-options.ts';

export function addContainerCommand(program: Command): void {
  const group = program.command('container').description('commands of the container image');
  group
    .command('compose')
    .description('print a Compose file for a pair with a witness on one machine')
    .action(async () => {
      const text = await readFile(join(projectDirectory, 'docs/containers/compose.yaml'), 'utf8');
      process.stdout.write(text.replace(/(?<=localhost\/lockstep:)\S+/, version));
    });
  group
    .command('secrets')
    .description("print a new secret for a pair and its witness's key, as lines of an environment file")
    .action(async () => console.log((await import('../../setup/index.ts')).newSecrets().join('\n')));
  group
    .command('prepare')
    .description('check the volumes and apply the environment, before a server or a witness starts')
    .addArgument(new Argument('<role>').choices(['server', 'witness']))
    .action(async (role: string) => {
      const { prepareServer, prepareWitness } = await import('./prepare.ts');
      await (role === 'server' ? prepareServer() : prepareWitness());
    });
  withProfiles(group.command('health'))
    .description("exit with 0 if this container's server or witness is running and responding")
    .action(async (options: TargetOptions) => (await import('./health.ts')).checkHealth(options));
}
