/**
 * On the survivor: shuts the lost machine out of the pair, and writes the file that sets up the new one. Source:
 * docs/operate/replace.md.
 */
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { InvalidArgumentError, Option, type Command } from 'commander';
import {
  decodeText,
  encodeTextLike,
  errorText,
  otherServer,
  SERVERS,
  type ServerName,
} from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import {
  generationFileOf,
  homeDirectory,
  InvalidProfileError,
  isFatalIssue,
  pairIssues,
  parseHost,
  withEditLock,
} from '../../profile/index.ts';
import { overwriteFiles, planReplacement, replacementFileText, sendKeyFile } from '../../setup/index.ts';
import { CliError, cliErrors, ServerRefusal } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import {
  clientsOf,
  parseServerName,
  profileFile,
  profileOf,
  withProfiles,
  type ServerClient,
  type TargetOptions,
} from '../target-options.ts';
import { refuseForeign } from '../terminal/output-file.ts';
import { refuseCopy } from '../copied-profile.ts';

type ReplaceOptions = TargetOptions & Readonly<{ address?: string; clientAddress?: string; file: boolean }>;

export function addReplaceCommand(program: Command): void {
  withProfiles(program.command('replace'))
    .description('on the active server: replace the lost machine of the other one')
    .argument('<lost>', 'the server that is lost: primary or secondary', parseServerName)
    .option(
      '--address <host>',
      "the new machine's address for the other server; default: the old one",
      hostFrom,
    )
    .option('--client-address <host>', "the new machine's address for clients, if they use another", hostFrom)
    .addOption(
      new Option(
        '--no-file',
        'only refuse the old machine; you provide the profile of the new one',
      ).conflicts(['address', 'clientAddress']),
    )
    .action((lost: ServerName, options: ReplaceOptions) => replace(lost, { ...options, set: [] }));
}

function hostFrom(typed: string): string {
  try {
    return parseHost(typed);
  } catch (error) {
    throw new InvalidArgumentError(errorText(error));
  }
}

const refusal = (why: string): CliError =>
  new CliError('LS_CLI_REPLACE', cliErrors.LS_CLI_REPLACE(why), exitCode('refused'));

async function replace(lost: ServerName, options: ReplaceOptions): Promise<void> {
  const survivor = otherServer(lost);
  if (process.env['LOCKSTEP_SERVER'] === lost)
    throw refusal(
      `this machine is the ${lost}. Name the server that is lost, and run the command on the other one`,
    );
  const profile = refuseCopy(await profileOf(survivor, options, 'look'), 'replace');
  const { own } = clientsOf(profile);
  await requireAlone(own, survivor);
  const fileOf = (server: ServerName): string => profileFile(server, options);
  if (!options.file) {
    const generation = await refuseOldMachine(own, lost);
    const file = generationFileOf(join(lost, basename(fileOf(lost))));
    const todo = `Set up the new machine with the profile of the ${lost} and an empty store. Before you start it, write the number ${generation} to ${file}, beside that profile.`;
    return console.log(`${refusedText(lost)}\n${todo}`);
  }
  if (!existsSync(fileOf(lost)))
    throw refusal(`${fileOf(lost)} is missing. Put the profile of the ${lost} there, or add --no-file`);
  const [directory, home] = [dirname(dirname(fileOf(lost))), homeDirectory(process.env)];
  const issues = (await pairIssues(fileOf, { home, purpose: 'look' })).filter(isFatalIssue);
  if (issues.length > 0) throw new InvalidProfileError(issues);
  const kind = options.kind === 'enterprise' ? 'enterprise' : 'peer';
  const plan = await planReplacement({ ...options, server: lost, kind, directory, home });
  const path = join(directory, `for-${lost}.yaml`);
  await refuseForeign(path, /^# For the /);
  // A directory that can't be written is found before anything has changed.
  await overwriteFiles([{ path, text: `# For the new ${lost}. Run lockstep replace again.\n`, mode: 0o600 }]);

  // The server reads the new address from its file.
  const undo: (() => Promise<unknown>)[] = [];
  try {
    for (const server of SERVERS) undo.push(await rewrite(fileOf(server), plan.replacement.profiles[server]));
    const generation = await refuseOldMachine(own, lost);
    const text = replacementFileText({ ...plan.replacement, generation }, profile.pair.name);
    await overwriteFiles([
      { path, text, mode: 0o600 },
      ...plan.copies,
      ...(plan.sendsKey ? [sendKeyFile(directory)] : []),
    ]);
  } catch (error) {
    for (const step of undo) await step();
    throw error;
  }
  const { host, clientHost } = plan.profiles[survivor].peer;
  const hasMoved = host !== profile.peer.host || clientHost !== profile.peer.clientHost;
  const lines = [
    refusedText(lost),
    ...plan.notes,
    '',
    `1. Copy ${path}`,
    `   to the new machine, ${host}. Install Lockstep there, and run:`,
    `     lockstep init --from ${basename(path)}`,
    "2. Delete the file on both machines, because it contains the pair's secret.",
    ...(hasMoved
      ? [
          '3. Give clients the new address. Once the pair is protected, run this here, so that',
          '   this server shows it to clients and browsers too:   lockstep apply --restart',
        ]
      : []),
  ];
  console.log(lines.join('\n'));
}

/** Returns the generation of the new machine. */
async function refuseOldMachine(own: ServerClient, lost: ServerName): Promise<number> {
  const result = await own.post('/replace', { why: `the ${lost} gets a new machine` });
  if (result.kind !== 'done') throw new ServerRefusal(result);
  return result.generation;
}

const refusedText = (lost: ServerName): string =>
  `The ${otherServer(lost)} stays active, and refuses the old machine of the ${lost} from now on.`;

/** The server checks this again when it gets the command. */
async function requireAlone(own: ServerClient, survivor: ServerName): Promise<void> {
  const [status, lost] = [await own.status(), otherServer(survivor)];
  if (status === null)
    throw refusal(`the ${survivor} is not responding. Start it, and run the command on its machine`);
  if (status.peer.state !== 'DEAD')
    throw refusal(`the ${lost} is connected. To move it to another machine, run lockstep stop there first`);
  if (!serves(status.state))
    throw refusal(`the ${survivor} is not active. Run lockstep to see why, and what to do`);
}

/** Keeps the owner, the permissions and the encoding. Returns a function that restores the file. */
async function rewrite(path: string, text: string): Promise<() => Promise<unknown>> {
  const before = await readFile(path);
  if (decodeText(before) === text) return () => Promise.resolve();
  const write = (bytes: Uint8Array | string): Promise<void> =>
    withEditLock(path, (file) => writeFile(file, bytes)).catch((error: unknown) => {
      throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(path, errorText(error)), exitCode('refused'));
    });
  await write(encodeTextLike(before, text) ?? text);
  return () => write(before);
}
