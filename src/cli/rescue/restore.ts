/**
 * Replaces a server's store by a backup, to recover from mistakes that were replicated. Both servers must be
 * stopped. An operator must then force a server to be active, because no record names the restored store.
 * Source: PROTOCOL.md §2 Claim, Force; §6.
 */
import { lchown, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { homeDirectory, type Profile, version } from '../../profile/index.ts';
import { restoreBackup } from '../../rescue/index.ts';
import { dateText, otherServer, type ServerName } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { clientsOf, serverCommand, profileOf, type TargetOptions } from '../target-options.ts';
import { ownsItsData } from '../server-env.ts';
import { refuseCopy } from '../copied-profile.ts';

type RestoreOptions = TargetOptions & Readonly<{ replace: boolean }>;

export function addRestoreCommand(program: Command): void {
  serverCommand(program, 'restore', "replace this machine's store by a backup; both servers must be stopped")
    .argument('<file>', 'file written by `lockstep backup`')
    .option('--replace', 'set the existing store aside; required if it has messages', false)
    .action(async (server: ServerName, file: string, { replace, ...options }: RestoreOptions) => {
      const profile = refuseCopy(await profileOf(server, options, 'look'), 'restore');
      await refuseRunning(profile);
      const { at, pair, origin, isKept } = await restoreBackup({
        file,
        root: profile.store.path,
        replaces: replace,
        journal: profile.journal,
        program: version,
        log: { write: ({ text }) => console.log(text) },
      });
      await chownToServerUser(profile.store.path);
      const other = otherServer(server);
      console.log(
        `Restored the backup of ${pair} from ${dateText(at)} to the ${server} (entry ${origin.last.seq}).`,
      );
      if (isKept) console.log('The previous store is set aside: lockstep salvage list');
      console.log(
        [
          '',
          `The ${server} is not active yet. Keep the ${other} stopped: if it starts before step 2, the pair may continue with its data.`,
          `  1. Start the ${server}.`,
          `  2. lockstep force-active ${server} --why "restored the backup of ${dateText(at)}"`,
          `  3. Start the ${other}. It copies everything from the ${server}, and sets its own store aside.`,
          '  4. lockstep quarantine end. Until then, the pair accepts no clients and acts on no other system.',
        ].join('\n'),
      );
    });
}

/** Gives files written by root to the user that runs the server, who could not read them otherwise. */
async function chownToServerUser(root: string): Promise<void> {
  const home = homeDirectory(process.env);
  if (ownsItsData(process.env, home)) return;
  const { uid, gid } = await stat(home);
  for (const name of ['', ...(await readdir(root, { recursive: true }))])
    await lchown(join(root, name), uid, gid);
}

/**
 * Refuses to restore while a server is running. A frozen one is not responding, but is found by its locks: on the
 * store of this machine, or on the share when a server is forced to be active.
 */
async function refuseRunning(profile: Profile): Promise<void> {
  const { own, peer } = clientsOf(profile);
  const [mine, other] = await Promise.all([own.status(), peer.status()]);
  const running = mine !== null ? profile.server : other !== null ? otherServer(profile.server) : null;
  if (running !== null)
    throw new CliError('LS_CLI_RUNS', cliErrors.LS_CLI_RUNS(running), exitCode('refused'));
}
