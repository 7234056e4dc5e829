/** The command `move`: takes the messages of a running ActiveMQ over, or gives them back. Source: docs/setup/from-activemq.md. */
import { InvalidArgumentError, type Command } from 'commander';
import { countWithNoun, type ServerName } from '../../base/index.ts';
import { serversOf } from '../access/servers.ts';
import { ownServerCommand, type TargetOptions } from '../target-options.ts';
import { parseDuration } from '../terminal/duration.ts';
import { MoveError, moveErrors, stopped } from './errors.ts';
import { JavaMover } from './java-mover.ts';
import { readMoveFile, receiptsIssue } from './move-file.ts';
import { MoveRun } from './move-run.ts';
import { DEFAULT_RECEIPTS } from './own-queues.ts';
import { PairQueues } from './pair-queues.ts';
import { moveToActiveMq } from './to-activemq.ts';
import { MoveToPair } from './to-pair.ts';

type MoveFlags = TargetOptions &
  Readonly<{
    on: ServerName;
    dryRun: boolean;
    back: boolean;
    unchecked: boolean;
    timeout: number;
    receipts?: string;
    activemqHome?: string;
  }>;

/** Java takes its timeouts as an int. */
const [TIMEOUT_MS_MIN, TIMEOUT_MS_MAX] = [1_000, 2 ** 31 - 1] as const;

export function addMoveCommand(program: Command): void {
  const group = program.command('move').description('move the messages of another broker here, or back');
  ownServerCommand(group, 'activemq', 'move the messages of a running ActiveMQ to the pair, or back')
    .argument('<file>', 'YAML with the URLs and logins of both brokers')
    .option('--dry-run', 'check and count the messages, and move none', false)
    .option('--back', "move the pair's queues to ActiveMQ instead", false)
    .option('--unchecked', "succeed even if ActiveMQ's own counts are not available", false)
    .option(
      '--receipts <queue>',
      `unused queue for the mover's receipts; default: that of the file, or ${DEFAULT_RECEIPTS}`,
      parseReceipts,
    )
    .option('--timeout <time>', 'maximum wait for a broker or a full queue', parseDuration, 60_000)
    .option(
      '--activemq-home <directory>',
      "where ActiveMQ's lib is; default: ACTIVEMQ_HOME, or Debian's jars",
    )
    .action(move);
}

function parseReceipts(name: string): string {
  const issue = receiptsIssue(name);
  if (issue !== null) throw new InvalidArgumentError(`It ${issue}.`);
  return name;
}

async function move(path: string, flags: MoveFlags): Promise<void> {
  const { back: isBack, dryRun: isDryRun, activemqHome } = flags;
  const timeoutMs = Math.min(Math.max(Math.ceil(flags.timeout), TIMEOUT_MS_MIN), TIMEOUT_MS_MAX);
  const file = await readMoveFile(path);
  const receipts = flags.receipts ?? file.receipts ?? DEFAULT_RECEIPTS;
  const terms = { isBack, isDryRun, mayBeUnchecked: flags.unchecked, timeoutMs, receipts, activemqHome };
  const pair = new PairQueues(await serversOf(flags.on, flags), timeoutMs);
  await pair.all();
  const mover = new JavaMover(file, terms);
  const run = new MoveRun(mover, pair, file, terms);
  if (!isDryRun)
    process.once('SIGINT', () => {
      console.error(
        'Interrupted. Some messages may be in both brokers, so run the command again before you start the programs.',
      );
      process.kill(process.pid, 'SIGINT');
    });
  let isChecked = true;
  try {
    await run.own.requireUsable();
    const why = await mover.run(['open']);
    if (why !== null) throw stopped(why);
    if (!(await pair.all()).some(({ name }) => name === receipts))
      throw stopped('lockstep.url leads to another pair than this command. Correct it in the file');
    if (!isDryRun) await run.own.record();
    if (isBack) await moveToActiveMq(run);
    else isChecked = await new MoveToPair(run).move();
  } finally {
    await mover.close();
  }
  const isComplete = run.report();
  const total = `${countWithNoun(run.total, 'message')} to ${isBack ? 'ActiveMQ' : 'the pair'}`;
  const sentences = [
    isDryRun
      ? `A move would take ${isChecked ? '' : 'at least '}${total}. Nothing was moved.`
      : `Moved ${total}.`,
  ];
  if (!isChecked) sentences.push("This was not compared with ActiveMQ's own counts.");
  else if (isComplete && !isDryRun)
    sentences.push(
      `The counts agree, and nothing stays behind in ${file.queues === undefined ? 'queues or subscriptions' : 'the chosen queues'}.`,
    );
  console.log(sentences.join(' '));
  if (!isComplete) throw new MoveError('LS_MOVE_LEFT', moveErrors.LS_MOVE_LEFT(isDryRun));
}
