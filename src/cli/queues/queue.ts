/** The command `queue`: lists and browses the queues that clients share, and returns or deletes their dead letters. */
import { Option, type Command } from 'commander';
import { deadLetterQueueOf, sourceQueueOf, countWithNoun } from '../../base/index.ts';
import {
  isQueueFound,
  isQueueReportFull,
  QUEUE_SORTS,
  queueOriginText,
  queueText,
  sortQueues,
  type QueueSort,
} from '../../core/verdict/index.ts';
import { exitCode } from '../exit-codes.ts';
import { deadLetterLine } from '../../features/forwards/cli/forward-lines.ts';
import { browse, withBrowseFlags, type BrowseFlags } from '../messages/browse.ts';
import { hasConditions } from '../messages/condition-flags.ts';
import { atLeast, reportStop } from '../messages/message-task.ts';
import { ownServerCommand } from '../target-options.ts';
import { reportMissingNumbers } from '../terminal/message-numbers.ts';
import { quoteClientId, stripUnprintable } from '../terminal/quote-client-id.ts';
import { jsonText } from '../terminal/json-text.ts';
import { declarationLines } from './exchange-lines.ts';
import { withChoice, type ChoiceFlags } from './message-choice.ts';
import { addDefineCommands, addDeleteCommands, addPauseCommands } from './queue-changes.ts';
import { addFileCommands } from './queue-files.ts';
import { addFindCommand } from './queue-find.ts';
import { addMessageCommands, changeMessages, reportHolders } from './queue-messages.ts';
import {
  confirmRepeats,
  fetchQueue,
  fetchQueues,
  rowIn,
  sendCommand,
  YES,
  listedName,
  warningFor,
  type QueueFlags,
  type QueueRow as Row,
  type QueuesPage,
} from './queue-requests.ts';
import { settingLines } from './queue-settings.ts';
import { clientLines, flowLines, queueTable } from './queue-screen.ts';

type Json = QueueFlags & Readonly<{ json: boolean }>;
type ListFlags = Json & Readonly<{ filter?: string; stalled: boolean; sort: QueueSort; shared: boolean }>;
type Details = NonNullable<QueuesPage['details']>;

export function addQueueCommand(program: Command): void {
  const group = program
    .command('queue')
    .description('create, browse and purge queues, whose messages clients share');
  ownServerCommand(group, 'list', 'list the queues with their numbers, and why they are not moving')
    .argument('[text]', 'only queues with this text in their name, or a pattern such as "ORDERS.*"')
    .option('--filter <text>', 'the same')
    .option('--stalled', 'only queues that are not moving', false)
    .addOption(
      new Option('--sort <by>', 'order, with the highest number first').choices(QUEUE_SORTS).default('name'),
    )
    .option('--shared', "add MQTT's durable shared subscriptions", false)
    .option('--json', 'print JSON', false)
    .action((text: string | undefined, flags: ListFlags) => listQueues(text ?? flags.filter ?? '', flags));
  ownServerCommand(
    group,
    'show <name>',
    'show why a queue is not moving, and its numbers, settings, clients and dead letters',
  )
    .option('--json', 'print JSON', false)
    .action(showQueue);
  addDefineCommands(group);
  addPauseCommands(group);
  withBrowseFlags(
    ownServerCommand(group, 'browse <name>', 'show the messages of a queue, and leave them there'),
  )
    .option('--dead-letters', 'show its dead letters instead', false)
    .action((name: string, flags: QueueFlags & BrowseFlags & Readonly<{ deadLetters: boolean }>) =>
      browse(
        flags.on,
        flags.deadLetters ? { source: 'deadLetters', name: sourceQueueOf(name) } : { source: 'queue', name },
        flags,
      ),
    );
  withChoice(
    ownServerCommand(
      group,
      'return <name>',
      'send the dead letters of a queue back to it: all, or the chosen ones',
    ),
    { removes: true },
  )
    .option(...YES)
    .action(returnDeadLetters);
  addFindCommand(group);
  addMessageCommands(group);
  addFileCommands(group);
  addDeleteCommands(group);
}

async function returnDeadLetters(typed: string, numbers: number[], flags: ChoiceFlags): Promise<void> {
  const { queues } = await fetchQueue(flags, typed);
  const isNamed = queues.some((row) => row.name === typed && row.deadLetterQueue === typed);
  const name = isNamed ? typed : sourceQueueOf(typed);
  if (hasConditions(flags) || (flags.from ?? flags.before ?? flags.count) !== undefined)
    return changeMessages(
      'move',
      name,
      numbers,
      { ...flags, deadLetters: true, to: name, all: true },
      { does: null, did: 'returned', what: 'the return' },
    );
  const body = { type: 'return' as const, name, ...(numbers.length > 0 && { numbers }) };
  await confirmRepeats(flags, await warningFor(flags, body), 'the return');
  const report = await sendCommand(flags, body);
  if (report === null) return;
  console.log(
    `${atLeast(report)}${countWithNoun(report.messages, 'dead letter')} returned to ${isNamed ? 'their queues' : quoteClientId(name)}`,
  );
  reportStop(report);
  reportMissingNumbers(report.missing, browseCommand(name));
  await reportHolders(report, deadLetterQueueOf(name), flags);
  if (!report.isFull) return;
  const full = report.fullQueues?.map((one) => quoteClientId(one)).join(', ');
  console.error(
    full === undefined
      ? `${isNamed ? 'One of them' : 'The queue'} is full, so the other dead letters stay. Run this command again later.`
      : `The dead letters of these queues stay, because they are full: ${full}. Run this command again later.`,
  );
  process.exitCode = exitCode('refused');
}

const browseCommand = (name: string): string => `lockstep queue browse ${quoteClientId(name)} --dead-letters`;

async function listQueues(search: string, flags: ListFlags): Promise<void> {
  const page = await fetchQueues(flags, null, flags.shared ? { shared: 'yes' } : {});
  const now = page.pairTime;
  warnOfStandby(page, flags);
  if (flags.stalled && !page.isServing) {
    console.error('--stalled has no effect, because it needs an active server');
    process.exitCode = exitCode('refused');
  }
  const found = page.queues.filter(
    ({ name, stall }) => isQueueFound(name, search) && !(flags.stalled && stall === null),
  );
  const queues = sortQueues(found, flags.sort, now);
  if (flags.json) console.log(jsonText({ ...page, queues, matches: queues.length }));
  else if (page.queues.length === 0)
    console.log('there are no queues; `lockstep queue create <name>` creates one');
  else if (queues.length === 0) console.log(`none of ${countWithNoun(page.queues.length, 'queue')} matches`);
  else for (const line of queueTable(queues, now, page.isServing)) console.log(line);
}

async function showQueue(name: string, flags: Json): Promise<void> {
  const page = await fetchQueues(flags, name, { only: 'yes', shared: 'yes' });
  if (listedName(page, name) !== name) return showQueue(sourceQueueOf(name), flags);
  const { details, clients, pairTime: now } = page;
  const row = rowIn(page, name);
  if (flags.json) return console.log(jsonText(row === null ? null : { ...row, details, clients }));
  if (row === null) return;
  warnOfStandby(page, flags);
  const readers = details?.readers.filter(({ isConnected }) => !isConnected) ?? [];
  const lines = [
    `${quoteClientId(name)}  ${stripUnprintable(queueText({ ...row, stall: null }, page.isServing))}`,
    ...flowLines(row, now),
    ...(clients ? clientLines(clients, now) : []),
    ...(details ? detailLines({ ...details, readers }, row) : []),
  ];
  for (const line of lines) console.log(line);
}

function warnOfStandby({ isServing }: QueuesPage, { json }: Json): void {
  if (!isServing && !json)
    console.error('warning: no active server was reached, so consumers, rates and reasons are unknown');
}

/** For example `2 queues with 12 messages and 1 dead letter; 1 full`. */
export function queuesText(rows: readonly Row[]): string {
  const sum = (of: 'messages' | 'deadLetters'): number => rows.reduce((all, row) => all + row[of], 0);
  const full = rows.filter(isQueueReportFull).length;
  const letters = sum('deadLetters') === 0 ? '' : ` and ${countWithNoun(sum('deadLetters'), 'dead letter')}`;
  return `${countWithNoun(rows.length, 'queue')} with ${countWithNoun(sum('messages'), 'message')}${letters}${full === 0 ? '' : `; ${full} full`}`;
}

function detailLines(details: Details, { deadLetters, origin, name }: Row): string[] {
  const { from, readers } = details;
  const more = deadLetters - details.deadLetters.length;
  return [
    `origin       ${queueOriginText({ name, origin }) ?? 'the profile'}`,
    ...from.map((filter) => `topics       ${quoteClientId(filter)}`),
    ...declarationLines(details),
    ...settingLines(details),
    ...readers.map(({ clientId }) => `consumer     ${quoteClientId(clientId)}, not connected`),
    ...details.deadLetters.map((letter) => `dead letter  ${deadLetterLine(letter)}`),
    ...(more > 0 ? [`             and ${countWithNoun(more, 'newer dead letter')}`] : []),
  ];
}
