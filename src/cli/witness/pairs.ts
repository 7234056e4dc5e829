/** Lists, adds and removes the pairs of the witness on this machine, and writes the file of a pair. */
import { resolve } from 'node:path';
import { decodeText, errorText, TEXT_BYTES_MAX, type ServerName } from '../../base/index.ts';
import { addHostedPair, listHostedPairs, removeHostedPair } from '../../io/witness/index.ts';
import { isLoopbackHost, readTextFile } from '../../profile/index.ts';
import { setupErrors, SetupError, witnessFile, witnessPairIn, writePrivate } from '../../setup/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { profileOf, savedProfileOf, type TargetOptions } from '../target-options.ts';
import { loadServerEnv, listInstances } from '../server-env.ts';
import { requireConfirmation } from '../terminal/confirm.ts';
import { stripUnprintable } from '../terminal/quote-client-id.ts';
import { readPipedInput } from '../terminal/piped-input.ts';
import { jsonText } from '../terminal/json-text.ts';
import { refuseForeign } from '../terminal/output-file.ts';
import { witnessStartCommand, prepareForService, witnessDirectory } from './directory.ts';
import { pairLines, pairRow } from './pair-lines.ts';

export type DirectoryOption = Readonly<{ directory?: string }>;

export async function runWitnessList(options: DirectoryOption & Readonly<{ json: boolean }>): Promise<void> {
  const directory = witnessDirectory(options.directory);
  const { isRunning, pairs } = await listHostedPairs(directory);
  const rows = pairs.map(pairRow);
  process.exitCode = exitCode(isRunning ? 'done' : 'silent');
  if (options.json) return console.log(jsonText({ isRunning, directory, pairs: rows }));
  const none = `There are no pairs in ${directory}. Add one with: lockstep witness add for-witness.yaml`;
  console.log(rows.length === 0 ? none : pairLines(rows, Date.now()).join('\n'));
  if (!isRunning) console.log(notRunning(directory, options));
}

const notRunning = (directory: string, options: DirectoryOption): string =>
  `The witness is not running, or not responding. Start it with: ${witnessStartCommand(directory, options.directory)}`;

export async function runWitnessAdd(
  file: string,
  options: DirectoryOption & Readonly<{ replaceKey: boolean }>,
): Promise<void> {
  const directory = witnessDirectory(options.directory);
  const pair = witnessPairIn(file === '-' ? 'The input' : file, await textOf(file));
  await refuseOwnPair(pair.name);
  await prepareForService(directory);
  const outcome = await addHostedPair(directory, pair, { replacesKey: options.replaceKey });
  const message = {
    added: `Added the pair ${pair.name}.`,
    known: `The witness already has the pair ${pair.name}, with this key. Nothing was changed.`,
    rekeyed: `Replaced the key of the pair ${pair.name}. Its record stays.`,
  }[outcome];
  console.log(stripUnprintable(file === '-' ? message : `${message} You can delete ${file} now.`));
  const { isRunning } = await listHostedPairs(directory);
  console.log(isRunning ? 'The witness is running, and needs no restart.' : notRunning(directory, options));
}

async function textOf(file: string): Promise<string> {
  try {
    if (file !== '-') return await readTextFile(file);
    const bytes = await readPipedInput(TEXT_BYTES_MAX);
    if (bytes.length > TEXT_BYTES_MAX)
      throw new Error(`it has more than the maximum of ${TEXT_BYTES_MAX} bytes`);
    return decodeText(bytes);
  } catch (error) {
    const why = `can't be read (${errorText(error)})`;
    throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(file, why));
  }
}

/** A server's machine may be the witness of other pairs, and of a pair that runs on one machine for a test. */
async function refuseOwnPair(name: string): Promise<void> {
  const further = listInstances().find(({ instance }) => instance === name);
  const variables: NodeJS.ProcessEnv = further === undefined ? process.env : {};
  if (further !== undefined) loadServerEnv(variables, [further.file]);
  const { LOCKSTEP_SERVER: server, LOCKSTEP_PROFILE: profile } = variables;
  if ((server !== 'primary' && server !== 'secondary') || profile === undefined) return;
  const own = await profileOf(server, { profile, kind: 'peer', set: [] }, 'look').catch(() => null);
  if (own?.pair.name === name && !isLoopbackHost(own.peer.host))
    throw new CliError(
      'LS_CLI_WITNESS_HERE',
      cliErrors.LS_CLI_WITNESS_HERE(server, name),
      exitCode('refused'),
    );
}

export async function runWitnessRemove(
  name: string,
  options: DirectoryOption & Readonly<{ yes: boolean }>,
): Promise<void> {
  const directory = witnessDirectory(options.directory);
  const found = (await listHostedPairs(directory)).pairs.find((pair) => pair.name === name);
  if (found !== undefined) {
    const question = [
      ...pairLines([pairRow(found)], Date.now()),
      'This deletes the key and the record of the pair. If its servers still use this witness,',
      'neither can take over afterwards, and a server that is active alone stops.',
    ];
    await requireConfirmation(question.join('\n'), `the removal of ${stripUnprintable(name)}`, {
      flag: '--yes',
      isConfirmed: options.yes,
    });
  }
  if (!(await removeHostedPair(directory, name)))
    throw new CliError('LS_CLI_WITNESS_PAIR', cliErrors.LS_CLI_WITNESS_PAIR(name), exitCode('refused'));
  console.log(`Removed the pair ${stripUnprintable(name)}.`);
}

/** Works for a pair with a share too, so that its witness can be prepared before the pair moves. */
export async function writeWitnessFile(
  to: string,
  server: ServerName,
  options: TargetOptions,
): Promise<void> {
  const { pair } = await savedProfileOf(server, options);
  const file = witnessFile(resolve(to), pair);
  if (to === '-') return void process.stdout.write(file.text);
  await refuseForeign(file.path, /^# For the witness\./);
  await writePrivate(file);
  console.log(`Wrote ${file.path} for the pair ${pair.name}.`);
  console.log('Copy it to the witness, and run there as root: lockstep witness add <file>');
}
