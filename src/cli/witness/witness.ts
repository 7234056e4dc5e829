/**
 * The commands for a witness. Each loads its code only when it runs, because a witness must be back quickly
 * after a restart. Source: docs/operate/replace.md.
 */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { WITNESS_PORT } from '../../profile/index.ts';
import { withProfiles, type TargetOptions } from '../target-options.ts';
import { prepareForService, witnessDirectory } from './directory.ts';
import type { DirectoryOption } from './pairs.ts';

const pairs = (): Promise<typeof import('./pairs.ts')> => import('./pairs.ts');
const service = (): Promise<typeof import('./service.ts')> => import('./service.ts');

export function addWitnessCommand(program: Command): void {
  const group = program
    .command('witness')
    .description('run and manage a witness, which keeps the lock for pairs without a share');
  withDirectory(group.command('list', { isDefault: true }))
    .description('show the pairs of the witness on this machine; exit with 6 if it is not running')
    .option('--json', 'print everything as one JSON object', false)
    .action(async (options: DirectoryOption & { json: boolean }) => (await pairs()).runWitnessList(options));
  withDirectory(group.command('add'))
    .description('add a pair to the witness on this machine')
    .argument('<file>', 'for-witness.yaml of the pair; - reads it from the standard input')
    .option('--replace-key', 'replace the key of a pair whose pair.secret has changed', false)
    .action(async (file: string, options: DirectoryOption & { replaceKey: boolean }) =>
      (await pairs()).runWitnessAdd(file, options),
    );
  withDirectory(group.command('remove'))
    .description('remove a pair and its record from the witness on this machine')
    .argument('<pair>', 'name of the pair')
    .option('--yes', 'do not ask', false)
    .action(async (name: string, options: DirectoryOption & { yes: boolean }) =>
      (await pairs()).runWitnessRemove(name, options),
    );
  addServeCommands(group);
  withProfiles(group.command('file'))
    .description('on a server: write the file that adds its pair to a witness')
    .argument('[file]', 'where to write it; - prints it', 'for-witness.yaml')
    .action(async (file: string, options: TargetOptions) => {
      const server = process.env['LOCKSTEP_SERVER'] === 'secondary' ? 'secondary' : 'primary';
      await (await pairs()).writeWitnessFile(file, server, { ...options, set: [] });
    });
}

function addServeCommands(group: Command): void {
  withListener(group.command('serve'))
    .description('run the witness in the foreground')
    .action(async (options: ListenerOptions) => {
      const settings = settingsOf(options);
      await prepareForService(settings.directory);
      const { serveWitness } = await import('./serve.ts');
      process.exit(await serveWitness(settings));
    });
  withListener(group.command('install'))
    .description('on Windows: install the witness as a service, and start it')
    .action(async (options: ListenerOptions) => (await service()).installService(settingsOf(options)));
  group
    .command('uninstall')
    .description('on Windows: stop and remove the service; its pairs stay')
    .action(async () => (await service()).uninstallService());
}

type ListenerOptions = DirectoryOption & Readonly<{ host?: string; port: number }>;

/** Without an address, Node listens on all of IPv6 and IPv4, or only on IPv4 if there is no IPv6. */
const settingsOf = ({ directory, host = '', port }: ListenerOptions): Required<ListenerOptions> => ({
  directory: witnessDirectory(directory),
  host: host.trim().replace(/^\[(.*)\]$/, '$1'),
  port,
});

const withListener = (command: Command): Command =>
  withDirectory(command)
    .addOption(
      new Option('--host <address>', 'address to listen on; default: all').env('LOCKSTEP_WITNESS_HOST'),
    )
    .addOption(
      new Option('--port <port>', 'port to listen on')
        .env('LOCKSTEP_WITNESS_PORT')
        .argParser(parsePort)
        .default(WITNESS_PORT),
    );

const withDirectory = (command: Command): Command =>
  command.addOption(
    new Option(
      '--directory <path>',
      'directory of the witness; default: /var/lib/lockstep-witness, or ~/.local/state/lockstep-witness if you are not root; on Windows: %ProgramData%\\Lockstep\\witness',
    ).env('LOCKSTEP_WITNESS_DIRECTORY'),
  );

function parsePort(typed: string): number {
  if (!/^\d+$/.test(typed.trim()) || Number(typed) > 65_535)
    throw new InvalidArgumentError('Use a port from 1 to 65535, or 0 for any free one.');
  return Number(typed);
}
