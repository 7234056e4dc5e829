/** Adds the commands `move`, `copy` and `remove`, for single messages of a queue. */
import type { Command } from 'commander';
import { countWithNoun, isDeadLetterQueue } from '../../base/index.ts';
import { serversOf } from '../access/servers.ts';
import { nullIfUnavailable } from '../access/active-server.ts';
import { exitCode } from '../exit-codes.ts';
import { hasConditions } from '../messages/condition-flags.ts';
import { reportStop, runTask, atLeast, type Progress } from '../messages/message-task.ts';
import { ownServerCommand } from '../target-options.ts';
import { reportHeldMessages } from '../terminal/message-numbers.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { choiceOf, chosenText, reportMissing, withChoice, type ChoiceFlags } from './message-choice.ts';
import { confirm, confirmRepeats, fetchQueue, rowIn, YES, type QueueFlags } from './queue-requests.ts';

type ChangeFlags = ChoiceFlags & Readonly<{ to?: string; all: boolean }>;

const CHANGES = {
  move: {
    usage: 'move <name>',
    help: 'move messages to another queue',
    does: 'moves',
    did: 'moved',
    what: 'the move',
  },
  copy: {
    usage: 'copy <name>',
    help: 'copy messages to a queue',
    does: 'copies',
    did: 'copied',
    what: 'the copy',
  },
  delete: {
    usage: 'remove <name>',
    help: 'delete chosen messages of a queue',
    does: 'deletes',
    did: 'deleted',
    what: 'the deletion',
  },
} as const;

export function addMessageCommands(group: Command): void {
  for (const type of ['move', 'copy', 'delete'] as const) {
    const command = ownServerCommand(group, CHANGES[type].usage, CHANGES[type].help);
    if (type !== 'delete')
      command.requiredOption('--to <queue>', 'the queue that gets them, or DLQ.<queue> for its dead letters');
    withChoice(command, { removes: type !== 'copy' })
      .option('--all', 'all messages', false)
      .option(...YES)
      .action((name: string, numbers: number[], flags: ChangeFlags) => {
        if (!flags.all && !hasConditions(flags) && (numbers[0] ?? flags.count) === undefined)
          command.error(
            'error: choose messages by their numbers, or with --id, --selector, --text, --anywhere, --older-than, --newer-than, --count or --all',
          );
        return changeMessages(type, name, numbers, flags);
      });
  }
}

/** `does`: null if the command asks only after a warning. */
export async function changeMessages(
  type: keyof typeof CHANGES,
  name: string,
  numbers: number[],
  flags: ChangeFlags,
  { does, did, what }: Readonly<{ does: string | null; did: string; what: string }> = CHANGES[type],
): Promise<void> {
  const { to = '' } = flags;
  const [servers, choice] = [await serversOf(flags.on, flags), choiceOf(name, numbers, flags)];
  const row = type === 'delete' || isDeadLetterQueue(to) ? undefined : rowIn(await fetchQueue(flags, to), to);
  if (row === null) return;
  const isReturn = type === 'move' && name === to && row?.deadLetterQueue === to;
  const counted = await runTask(servers, { type: 'count', ...choice });
  if (counted === null) return;
  if (counted.stopped !== undefined) return reportStop(counted, `Nothing was ${did}.`);
  const text = (count: number): string =>
    `${chosenText(count, flags)} of ${quoteClientId(name)}${type === 'delete' ? '' : ` to ${isReturn ? 'their queues' : quoteClientId(to)}`}`;
  if (counted.messages === 0) {
    console.log(
      `nothing was ${did}, because none of ${chosenText(counted.search?.checked ?? 0, flags)} matches`,
    );
    if (flags.id !== undefined) process.exitCode = exitCode('refused');
    return reportMissing(counted, name, flags);
  }
  const warning = type === 'delete' || isDeadLetterQueue(to) ? undefined : counted.repeatWarning;
  if (does === null) await confirmRepeats(flags, warning, what);
  else {
    if (warning !== undefined) console.error(`warning: ${warning}`);
    await confirm(flags, `This ${does} ${text(counted.messages)}.`, what);
  }
  // Only the messages that were counted.
  const agreed = { ...choice, all: flags.all, before: counted.next, queueId: counted.search?.queueId };
  const last = await runTask(servers, type === 'delete' ? { type, ...agreed } : { type, to, ...agreed });
  if (last === null) return;
  console.log(`${did} ${atLeast(last)}${text(last.messages)}`);
  const gone = counted.messages - last.messages - (last.held ?? 0) - (last.unreturned ?? 0);
  if (gone > 0 && last.stopped === undefined)
    console.log(`${chosenText(gone, flags)} had left the queue in the meantime`);
  reportMissing(last, name, flags);
  await reportHolders(last, choice.name, flags);
  // The takeover came after the last message. A script that tried again would take too many.
  if (last.stopped?.code === 'LS_CLI_TAKEOVER' && last.messages >= counted.messages) return;
  const rest = [
    ...(type === 'copy' ? [` --from ${last.next}`] : []),
    // A lower count would take too many if the server has done more than it has reported.
    ...(flags.count === undefined ? [] : [` --before ${counted.next}`]),
  ].join('');
  reportStop(last, `For the rest, run the command again${rest === '' ? '' : ` with${rest}`}.`);
}

/** Reports the messages that stay, and names the commands that free held ones. Without the pause, a consumer that reconnects would get them again. */
export async function reportHolders(
  report: Pick<Progress, 'held' | 'heldNumbers' | 'unreturned'>,
  name: string,
  flags: QueueFlags,
): Promise<void> {
  if (report.unreturned) {
    console.error(
      `left ${countWithNoun(report.unreturned, 'message')} that a client sent here, or whose queue is another one, gone or not yours. Create that queue, or use \`lockstep queue move\``,
    );
    process.exitCode = exitCode('refused');
  }
  if (!report.held) return;
  const page = await nullIfUnavailable(() => fetchQueue(flags, name));
  const holders = page?.clients?.consumers.filter(({ unacknowledged }) => unacknowledged > 0) ?? [];
  const forwards = holders.flatMap(({ forward }) => forward ?? []);
  const clients = holders.filter(({ forward }) => forward === undefined);
  const steps = [
    `lockstep queue pause ${quoteClientId(name)}`,
    ...forwards.map((forward) => `lockstep forward pause ${forward}`),
    ...clients.map(
      ({ clientId, protocol }) =>
        `lockstep clients disconnect ${quoteClientId(clientId)}${protocol === 'mqtt' ? '' : ' --amqp'}`,
    ),
    '(this command again)',
    ...forwards.map((forward) => `lockstep forward resume ${forward}`),
    `lockstep queue resume ${quoteClientId(name)}`,
  ];
  const advice = [
    ...(holders.length === 0 ? [] : [['To get at them, run:', ...new Set(steps)].join('\n  ')]),
    ...(page?.queues.some((row) => row.name === name && row.inDoubt) === true
      ? ['Those in doubt stay until their XA branch has ended: see `lockstep transaction list`']
      : []),
  ];
  reportHeldMessages(report, advice.length === 0 ? undefined : advice.join('\n'));
}
