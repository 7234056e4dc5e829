/**
 * Sets up a pair on two machines, with a share or a witness. Asks for missing answers, and writes the files of this
 * machine and one to copy to the other.
 */
import { join, resolve } from 'node:path';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { errorText, otherServer } from '../../base/index.ts';
import {
  collectAnswers,
  checkSeed,
  checkFloatingFree,
  checkPorts,
  parseReplacementFile,
  parseSeedFile,
  planNewMachine,
  profilesOfReplacement,
  sendKeyFile,
  seedFileText,
  filesFor,
  FLAGS,
  freeOffset,
  listeningAt,
  newPair,
  PORT_OFFSET_MAX,
  questions,
  setupErrors,
  SetupError,
  thisMachine,
  WITNESS_FILE,
  witnessFile,
  writeNewFiles,
  type Answers,
  type Flag,
  type Replacement,
  answersError,
} from '../../setup/index.ts';
import { readTextFile, isLoopbackHost } from '../../profile/index.ts';
import { certificateOptions, choicesOf, type CertificateOptions } from './certificate-options.ts';
import { InstancePlanner } from './instance-planner.ts';
import { stepsAfterInit, stepsAfterJoin, stepsAfterReplacement } from './init-hints.ts';
import { terminalPrompter } from './prompt.ts';
import { startCommand, defaultDirectories } from '../server-env.ts';
import { requireFeature } from '../../io/platform/index.ts';

type InitOptions = Readonly<
  Partial<Record<Flag, string>> & { from?: string; directory?: string; portOffset?: number }
> &
  CertificateOptions;

export function addInitCommand(program: Command): void {
  const command = program
    .command('init')
    .description('set up a pair on two machines with a share or a witness; with a new --name, add a pair');
  for (const flag of FLAGS)
    command.option(`--${flag} <answer>`, questions.find((question) => question.flag === flag)?.text);
  for (const option of certificateOptions()) command.addOption(option.conflicts('from'));
  command
    .option(
      '--from <file>',
      'on the second or a new machine: use the file that the other one wrote, without asking',
    )
    .addOption(
      new Option(
        '--port-offset <number>',
        'number to add to each default port; default: 0 for the first pair, then 10, 20 and so on',
      )
        .argParser(parsePortOffset)
        .conflicts('from'),
    )
    .option(
      '--directory <path>',
      'directory for the files; default: /etc/lockstep, or ~/.config/lockstep if you are not root',
    )
    .action(async ({ from, directory, ...given }: InitOptions) => {
      const defaults = defaultDirectories(process.env);
      const planner = await InstancePlanner.at({
        ...defaults,
        directory: resolve(directory ?? defaults.directory),
      });
      await (from === undefined ? initFirstMachine(given, planner) : initSecondMachine(from, planner));
      // A call that hangs on the share must not keep the process running.
      process.exit();
    });
}

function parsePortOffset(typed: string): number {
  if (!/^\+?\d+$/.test(typed.trim()) || Number(typed) > PORT_OFFSET_MAX)
    throw new InvalidArgumentError(`Use a number from 0 to ${PORT_OFFSET_MAX}, for example 10.`);
  return Number(typed);
}

async function initFirstMachine(given: InitOptions, planner: InstancePlanner): Promise<void> {
  planner.checkName(given.name);
  // Reports an unreadable profile before the first question.
  planner.summaries();
  const suggested = await planner.suggestedDefaults();
  const prompter = process.stdin.isTTY ? terminalPrompter(thisMachine.addresses) : null;
  const answers = await collectAnswers({ given, machine: thisMachine, prompter, suggested }).finally(() =>
    prompter?.close(),
  );
  if (answers.tls === 'no' && Object.keys(choicesOf(given)).length > 0)
    throw answersError([
      '--certificate-names, --key-type: without TLS, the pair has no certificates. Use --tls yes',
    ]);
  await planner.exclusively((now) => createPair(answers, given, now));
}

async function createPair(
  answers: Answers,
  { portOffset, ...given }: InitOptions,
  planner: InstancePlanner,
): Promise<void> {
  const server = answers.on === 'secondary' ? 'secondary' : 'primary';
  const other = otherServer(server);
  if (!isLoopbackHost(answers[other])) requireFeature('remotePeer', 'init');
  const newInstance = planner.instanceFor(answers.name);
  const pairs = planner.summaries();
  checkFloatingFree(answers, pairs);
  const neighbours = { pairs, isListening: listeningAt(answers[server]) };
  const offset = portOffset ?? (pairs.length === 0 ? 0 : await freeOffset(neighbours));
  await checkPorts({ offset, hasTls: answers.tls === 'yes', answers, isFromSeed: false }, neighbours);
  const pair = newPair(answers, offset, choicesOf(given));
  const seedFile = join(newInstance.directory, `for-${other}.yaml`);
  const key = pair.authority?.key;
  await writeNewFiles(
    [
      { path: seedFile, text: seedFileText(pair.for[other]), mode: 0o600 },
      ...(answers.witness === undefined
        ? []
        : [
            witnessFile(join(newInstance.directory, WITNESS_FILE), {
              name: answers.name,
              secret: pair.for[server].secret,
            }),
          ]),
      ...(key === undefined
        ? []
        : [
            { path: join(newInstance.directory, 'ca.key'), text: key, mode: 0o600 },
            sendKeyFile(newInstance.directory),
          ]),
      ...filesFor(pair.for[server], newInstance),
    ],
    newInstance,
  );
  console.log(
    stepsAfterInit(
      pair.for[server],
      newInstance,
      seedFile,
      startCommand(planner.first.directory, newInstance),
    ).join('\n'),
  );
}

async function initSecondMachine(file: string, planner: InstancePlanner): Promise<void> {
  const text = await readTextFile(file).catch((error: unknown) => {
    const why = `can't be read (${errorText(error)})`;
    throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(file, why));
  });
  const replacement = parseReplacementFile(file, text);
  if (replacement !== null) return initNewMachine(file, replacement, planner);
  const seed = parseSeedFile(file, text);
  const { server, answers, portOffset: offset = 0, tls } = seed;
  planner.checkName(answers.name);
  const floating = await checkSeed(seed, thisMachine);
  await planner.exclusively(async (now) => {
    const newInstance = now.instanceFor(answers.name);
    checkFloatingFree(answers, now.summaries());
    const neighbours = { pairs: now.summaries(), isListening: listeningAt(answers[server]) };
    await checkPorts({ offset, hasTls: tls !== null, answers, isFromSeed: true }, neighbours);
    await writeNewFiles(filesFor(seed, newInstance, floating), newInstance);
    console.log(
      stepsAfterJoin(
        seed,
        newInstance,
        { seedFile: file, floating },
        startCommand(now.first.directory, newInstance),
      ).join('\n'),
    );
  });
}

async function initNewMachine(
  file: string,
  replacement: Replacement,
  planner: InstancePlanner,
): Promise<void> {
  const profile = (await profilesOfReplacement(replacement))[replacement.server];
  await planner.exclusively(async (now) => {
    const newInstance = now.instanceFor(profile.pair.name);
    const { files, missing } = await planNewMachine(replacement, newInstance, thisMachine);
    await writeNewFiles(files, newInstance);
    const start = startCommand(now.first.directory, newInstance);
    console.log(stepsAfterReplacement(profile, newInstance, { file, missing }, start).join('\n'));
  });
}
