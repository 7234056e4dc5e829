/** Writes a consistent copy of the pair's data to one file, without interrupting clients. */
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { Command } from 'commander';
import { AdminError, isServing, damageOf, InterruptedRequestError } from '../../admin/index.ts';
import { writeWithIncrementalSync } from '../../io/system/index.ts';
import { BACKUP_START, readMachineFiles, withMachineFiles, type MachineFiles } from '../../rescue/index.ts';
import {
  bytesText,
  dateText,
  minuteText,
  otherServer,
  errorCode,
  type ServerName,
} from '../../base/index.ts';
import { serversOf, type ReachedPair } from '../access/servers.ts';
import { untilTakeover } from '../access/takeover-watch.ts';
import { collectMachineFiles } from './collect-files.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { refuseForeign } from '../terminal/output-file.ts';
import { ownServerCommand, type TargetOptions, type ServerClient } from '../target-options.ts';
import { renameDurably, platform, requireFeature } from '../../io/platform/index.ts';

const WITHOUT_PROFILES = 'It has no profiles or certificates. To add them, use --with-profiles.';

type BackupOptions = TargetOptions &
  Readonly<{ on: ServerName; output?: string; withProfiles: boolean; ownMachine: boolean }>;

export function addBackupCommand(program: Command): void {
  ownServerCommand(
    program,
    'backup',
    'back up messages, users and rules to one file, without interrupting clients',
  )
    .option('--output <file>', 'backup file; default: <pair>-<time>[-with-profiles].backup in this directory')
    .option(
      '--with-profiles',
      'add the profiles, certificates and event log, for `lockstep rebuild`; the file then contains secrets',
      false,
    )
    .option(
      '--own-machine',
      'with --with-profiles: succeed even if only this machine can be rebuilt from it',
      false,
    )
    .action(async (options: BackupOptions, command: Command) => {
      if (options.withProfiles) requireFeature('serverFiles', 'backup --with-profiles');
      const servers = await serversOf(options.on, options);
      const { profile, pairName } = servers;
      if (options.withProfiles && profile === null)
        command.error("error: --with-profiles works only on a server's machine");
      const name = `${pairName}-${compactTime(Date.now())}${options.withProfiles ? '-with-profiles' : ''}`;
      const file = options.output ?? `${name}.backup`;
      // The file gets its name only when it is complete.
      const temporary = `${file}.new`;
      for (const path of [file, temporary]) await refuseForeign(path, BACKUP_START);
      const machines = options.withProfiles && profile ? await collectMachineFiles(profile, options) : null;
      try {
        const { server, isCurrent } = await fromWholeStore(servers, async (client) => {
          const bytes = await client.backup();
          // A new file gets the right permissions.
          await platform.remove(temporary, { force: true });
          await writeWithIncrementalSync(
            temporary,
            machines === null ? bytes : withMachineFiles(bytes, machines.files),
          );
        });
        const { origin } = (await readMachineFiles(temporary)).head;
        if (!isCurrent) {
          // An earlier backup may have more.
          const kept = existsSync(file) ? `${file}.${compactTime(Date.now())}.behind` : file;
          await renameDurably(temporary, kept);
          throw new CliError(
            'LS_CLI_BACKUP_BEHIND',
            cliErrors.LS_CLI_BACKUP_BEHIND(server, kept),
            exitCode('refused'),
          );
        }
        await renameDurably(temporary, file);
        const { size } = await stat(file);
        console.log(
          `${file}: ${bytesText(size)}, as of ${dateText(Date.now())} (entry ${origin.last.seq}), from the ${server}. It contains all messages, users and rules, so protect it like the servers.`,
        );
        console.log(machines === null ? WITHOUT_PROFILES : secretsText(machines.files));
        for (const { text, hinders } of machines?.notes ?? []) {
          console.error(text);
          if (hinders.some((one) => one === options.on || !options.ownMachine))
            process.exitCode = exitCode('refused');
        }
      } catch (failure) {
        await platform.remove(temporary, { force: true });
        if (!(failure instanceof Error) || failure instanceof AdminError || !('errno' in failure))
          throw failure;
        throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(file, failure.message), exitCode('refused'));
      }
    });
}

function secretsText({ machines }: MachineFiles): string {
  const paths = Object.values(machines).flatMap(({ files }) => files.map(({ path }) => `  ${path}`));
  return [
    "It contains secrets, unencrypted: the pair's secret, and the keys and passwords in these files. Anyone who can read it can control the pair.",
    ...[...new Set(paths)].sort(),
  ].join('\n');
}

/** `isCurrent`: the server has everything that was acknowledged. */
type Source = Readonly<{ server: ServerName; client: ServerClient; isCurrent: boolean }>;

/** Runs `download` with one server, and with the other if the first breaks off. Returns the one that has finished. */
async function fromWholeStore(
  servers: ReachedPair,
  download: (client: ServerClient) => Promise<void>,
): Promise<Source> {
  const failures: string[] = [];
  for (const source of await backupSources(servers)) {
    const { server, client } = source;
    try {
      await untilTakeover(servers, client, download(client));
      for (const failure of failures) console.error(`${failure}. The backup is from the ${server}.`);
      return source;
    } catch (failure) {
      const damage = damageOf(await client.status().catch(() => null));
      const isInterrupted = errorCode(failure) === 'ECONNRESET' || failure instanceof InterruptedRequestError;
      if (!isInterrupted && !(failure instanceof AdminError && damage)) throw failure;
      failures.push(
        damage === undefined
          ? `The backup from the ${server} was interrupted`
          : `The ${server} can't supply a backup, because ${damage}`,
      );
    }
  }
  throw new CliError('LS_CLI_BACKUP', cliErrors.LS_CLI_BACKUP(failures), exitCode('refused'));
}

/** Prefers the standby, which has no clients. A server that is still catching up does not have everything. */
async function backupSources({ own, peer, server }: ReachedPair): Promise<Source[]> {
  const [mine, other] = await Promise.all([own.status(), peer.status().catch(() => null)]);
  const both = [
    { server, client: own, status: mine },
    { server: otherServer(server), client: peer, status: other },
  ];
  const sources = [
    ...both.filter(({ status }) => status?.state === 'PASSIVE'),
    ...both.filter(({ status }) => status !== null && isServing(status)),
  ];
  return sources.length > 0
    ? sources.map((one) => ({ ...one, isCurrent: true }))
    : [{ server, client: own, isCurrent: false }];
}

/** For example `20261218-0758`. */
const compactTime = (at: number): string => minuteText(at).replaceAll(/[-:]/g, '').replace(' ', '-');
