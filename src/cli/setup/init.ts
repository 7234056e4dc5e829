/**
 * Sets up a pair on two machines, with a share or a witness. Asks for missing answers, and writes the files of this
 * machine and one to copy to the other.
 */
import { join, resolve } from 'node:path';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { errorText } from '../../base/index.ts';
import {
  answersFor,
  checkCarried,
  checkFloatingFree,
  checkPorts,
  carriedFrom,
  carriedText,
  filesFor,
  FLAGS,
  freeOffset,
  listeningAt,
  newPair,
  otherOf,
  PORT_OFFSET_MAX,
  questions,
  setupFaults,
  SetupFault,
  thisMachine,
  WITNESS_FILE,
  witnessFile,
  writeNew,
  type Answers,
  type Flag,
} from '../../setup/index.ts';
import { textIn } from '../../profile/index.ts';
import { Beside } from './beside.ts';
import { afterInit, afterJoining } from './init-hints.ts';
import { atTerminal } from './questioner.ts';
import { howToStart, newPlace } from '../this-machine.ts';

type InitOptions = Readonly<
  Partial<Record<Flag, string>> & { from?: string; directory?: string; portOffset?: number }
>;

export function addInit(program: Command): void {
  const command = program
    .command('init')
    .description('set up a pair on two machines with a share or a witness; with a new --name, add a pair');
  for (const flag of FLAGS)
    command.option(`--${flag} <answer>`, questions.find((question) => question.flag === flag)?.text);
  command
    .option('--from <file>', 'on the second machine: use the file that the first one wrote, without asking')
    .addOption(
      new Option(
        '--port-offset <number>',
        'number to add to each default port; default: 0 for the first pair, then 10, 20 and so on',
      )
        .argParser(offsetFrom)
        .conflicts('from'),
    )
    .option(
      '--directory <path>',
      'directory for the files; default: /etc/lockstep, or ~/.config/lockstep if you are not root',
    )
    .action(async ({ from, directory, ...given }: InitOptions) => {
      const usual = newPlace(process.env);
      const beside = await Beside.at({ ...usual, directory: resolve(directory ?? usual.directory) });
      await (from === undefined ? begin(given, beside) : take(from, beside));
      // A call that hangs on the share must not keep the process running.
      process.exit();
    });
}

function offsetFrom(typed: string): number {
  if (!/^\+?\d+$/.test(typed.trim()) || Number(typed) > PORT_OFFSET_MAX)
    throw new InvalidArgumentError(`Use a number from 0 to ${PORT_OFFSET_MAX}, for example 10.`);
  return Number(typed);
}

async function begin({ portOffset, ...given }: InitOptions, beside: Beside): Promise<void> {
  beside.checkName(given.name);
  // Reports an unreadable profile before the first question.
  beside.outlines();
  const alike = await beside.alike();
  const person = process.stdin.isTTY ? atTerminal(thisMachine.addresses) : null;
  const answers = await answersFor({ given, machine: thisMachine, person, alike }).finally(() =>
    person?.leave(),
  );
  await beside.exclusively((now) => create(answers, portOffset, now));
}

async function create(answers: Answers, portOffset: number | undefined, beside: Beside): Promise<void> {
  const server = answers.on === 'secondary' ? 'secondary' : 'primary';
  const other = otherOf(server);
  const place = beside.placeFor(answers.name);
  const pairs = beside.outlines();
  checkFloatingFree(answers, pairs);
  const neighbours = { pairs, isListening: listeningAt(answers[server]) };
  const offset = portOffset ?? (pairs.length === 0 ? 0 : await freeOffset(neighbours));
  await checkPorts({ offset, hasTls: answers.tls === 'yes', isCarried: false }, neighbours);
  const pair = newPair(answers, offset);
  const carried = join(place.directory, `for-${other}.yaml`);
  const key = pair.authority?.key;
  await writeNew(
    [
      { path: carried, text: carriedText(pair.for[other]), mode: 0o600 },
      ...(answers.witness === undefined
        ? []
        : [
            witnessFile(join(place.directory, WITNESS_FILE), {
              name: answers.name,
              secret: pair.for[server].secret,
            }),
          ]),
      ...(key === undefined ? [] : [{ path: join(place.directory, 'ca.key'), text: key, mode: 0o600 }]),
      ...filesFor(pair.for[server], place),
    ],
    place,
  );
  console.log(afterInit(pair.for[server], place, carried, howToStart(beside.first.directory)).join('\n'));
}

async function take(file: string, beside: Beside): Promise<void> {
  const text = await textIn(file).catch((error: unknown) => {
    const why = `can't be read (${errorText(error)})`;
    throw new SetupFault('LS_SETUP_FILE', setupFaults.LS_SETUP_FILE(file, why));
  });
  const ground = carriedFrom(file, text);
  const { server, answers, portOffset: offset = 0, tls } = ground;
  beside.checkName(answers.name);
  const floating = await checkCarried(ground, thisMachine);
  await beside.exclusively(async (now) => {
    const place = now.placeFor(answers.name);
    checkFloatingFree(answers, now.outlines());
    const neighbours = { pairs: now.outlines(), isListening: listeningAt(answers[server]) };
    await checkPorts({ offset, hasTls: tls !== null, isCarried: true }, neighbours);
    await writeNew(filesFor(ground, place, floating), place);
    console.log(
      afterJoining(ground, place, { carried: file, floating }, howToStart(now.first.directory)).join('\n'),
    );
  });
}
