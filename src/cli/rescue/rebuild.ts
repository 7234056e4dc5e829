/** Sets up a machine from the profiles and certificates in a backup, after both machines of a pair were lost. */
import { readFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import {
  addInstanceToHints,
  dateText,
  decodeText,
  encodeTextLike,
  errorCode,
  errorText,
  otherServer,
  shellQuote,
  type ServerName,
} from '../../base/index.ts';
import { applyChanges, InvalidProfileError } from '../../profile/index.ts';
import { readMachineFiles, type MachineFiles, type SavedFile } from '../../rescue/index.ts';
import { writeNewFiles, type PairDirectories } from '../../setup/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { listInstances } from '../server-env.ts';
import { parseServerName } from '../target-options.ts';
import { platform, requireFeature } from '../../io/platform/index.ts';

type RebuildOptions = Readonly<{ directory?: string; home?: string; replace: boolean }>;
type NewFile = Readonly<{ path: string; text: Buffer; mode: number }>;

export function addRebuildCommand(program: Command): void {
  program
    .command('rebuild')
    .description('set up this machine from a backup with profiles, if both machines are lost')
    .argument('<name>', 'the server that this machine becomes: primary or secondary', parseServerName)
    .argument('<file>', 'file written by `lockstep backup --with-profiles`')
    .option('--directory <path>', 'directory for the profiles and certificates; default: the original one')
    .option('--home <path>', 'directory for the data; default: the original one')
    .option('--replace', 'rename existing files that differ, and write those of the backup', false)
    .action(rebuild);
}

const refusal = (why: string): CliError =>
  new CliError('LS_CLI_REBUILD', cliErrors.LS_CLI_REBUILD(why), exitCode('refused'));

async function rebuild(server: ServerName, backup: string, options: RebuildOptions): Promise<void> {
  requireFeature('serverFiles', 'rebuild');
  const { head, saved } = await readMachineFiles(backup);
  const machine = saved?.machines[server];
  if (saved === null || machine === undefined)
    throw refusal(
      `${backup} has no profile of the ${server}${saved === null ? ', because it was made without --with-profiles' : ''}. Use another backup, or set up a new pair with lockstep init and run lockstep restore there`,
    );
  const directory = resolve(options.directory ?? saved.directory);
  const home = resolve(options.home ?? moved(saved.home, [[saved.directory, directory]]));
  const move = (path: string): string =>
    moved(path, [
      [saved.directory, directory],
      [saved.home, home],
    ]);
  const files = machine.files.map((file) => ({
    path: move(file.path),
    text: contentOf(file, { server, directory, home }, move),
    mode: file.isPublic ? 0o644 : 0o600,
  }));
  const lines = await write(files, { directory, home }, options.replace);
  const hasEnv = files.some(({ path }) => path === join(directory, 'server.env'));
  const instance = listInstances().find((one) => one.directory === directory)?.instance;
  const kind = saved.kind === 'peer' ? '' : ` --kind ${saved.kind}`;
  const profile = hasEnv && instance !== undefined ? kind : ` --profile ${shellQuote(directory)}${kind}`;
  const steps = [
    ...machine.missing.map((path) => `Provide ${move(path)}, which is not in the backup.`),
    ...(profile === kind
      ? []
      : [`For the server and every command: export LOCKSTEP_HOME=${shellQuote(home)}`]),
    lockStep(saved, move, profile),
    `Rebuild the other machine: lockstep rebuild ${otherServer(server)} ${shellQuote(basename(backup))}`,
    `Start no server yet. On one of the machines, restore the messages and follow the steps that it prints. Here:\n   lockstep restore ${server} ${shellQuote(backup)}${profile}`,
  ];
  console.log(
    [
      `This machine is the ${server} of ${head.pair}, as of ${dateText(head.at)}. It needs the address in its profile.`,
      ...lines,
      '',
      ...steps.map((step, n) => addInstanceToHints(instance ?? undefined, `${n + 1}. ${step}`)),
    ].join('\n'),
  );
}

const lockStep = ({ lockFile }: MachineFiles, move: (path: string) => string, profile: string): string =>
  lockFile === null
    ? `If the witness was lost too, set it up again with the file from: lockstep witness file${profile}`
    : `Mount the share, so that ${dirname(move(lockFile))} exists.`;

/** Returns the path after these directories have moved. The innermost one counts. */
function moved(path: string, moves: readonly (readonly [from: string, to: string])[]): string {
  const [move] = moves
    .filter(([from]) => `${path}/`.startsWith(`${from}/`))
    .sort(([a], [b]) => b.length - a.length);
  return move === undefined ? path : `${move[1]}${path.slice(move[0].length)}`;
}

function contentOf(
  { path, content, paths }: SavedFile,
  { server, directory, home }: PairDirectories & Readonly<{ server: ServerName }>,
  move: (path: string) => string,
): Buffer {
  const bytes = Buffer.from(content, 'base64');
  if (move(path) === join(directory, 'server.env')) {
    const values: Readonly<Record<string, string>> = {
      SERVER: server,
      PROFILE: `"${directory}"`,
      HOME: `"${home}"`,
    };
    const line = /^[ \t]*LOCKSTEP_(SERVER|PROFILE|HOME)[ \t]*=.*$/gm;
    return Buffer.from(
      decodeText(bytes).replaceAll(line, (_, name: string) => `LOCKSTEP_${name}=${values[name]}`),
    );
  }
  const changes = paths.flatMap(({ key, value }) =>
    move(value) === value ? [] : [{ key, value: move(value) }],
  );
  if (changes.length === 0) return bytes;
  const text = applyChanges(path, decodeText(bytes), changes);
  if (typeof text === 'string') return Buffer.from(encodeTextLike(bytes, text) ?? text);
  throw new InvalidProfileError([text]);
}

/**
 * Writes all missing files or none, and returns a line for each file. Existing files outside `directory` always stay,
 * because they belong to the system or to a server that has run here.
 */
async function write(
  files: readonly NewFile[],
  directories: PairDirectories,
  replaces: boolean,
): Promise<string[]> {
  const isOurs = (path: string): boolean =>
    path.startsWith(`${directories.directory}/`) && basename(path) !== 'pair-events.log';
  const found = await Promise.all(
    files.map(async (file) => ({ ...file, before: await existing(file.path) })),
  );
  const differing = found.filter(({ path, text, before }) => before?.equals(text) === false && isOurs(path));
  if (differing.length > 0 && !replaces)
    throw refusal(
      `these files exist with other contents: ${differing.map(({ path }) => path).join(', ')}. If no server uses them, add --replace, which keeps them under another name`,
    );
  const missing = found.filter((file) => file.before === null || differing.includes(file));
  const suffix = `.before-${Date.now()}`;
  const renamed: string[] = [];
  try {
    for (const { path } of differing) {
      await platform.rename(path, path + suffix).catch((error: unknown) => {
        throw refusal(`${path} can't be renamed (${errorText(error)})`);
      });
      renamed.push(path);
    }
    await writeNewFiles(missing, directories);
  } catch (error) {
    for (const path of renamed) await platform.rename(path + suffix, path);
    throw error;
  }
  return found.map((file) => {
    const note = differing.includes(file) ? `; the previous one is ${basename(file.path)}${suffix}` : '';
    return `  ${missing.includes(file) ? 'wrote' : 'kept '} ${file.path}${note}`;
  });
}

const existing = (path: string): Promise<Buffer | null> =>
  readFile(path).catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return null;
    throw refusal(`${path} can't be read (${errorText(error)}). Run the command as root`);
  });
