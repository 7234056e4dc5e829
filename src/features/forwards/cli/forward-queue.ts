/** Adds the commands `skip`, `aside` and `end`, for the messages of a forward. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { countText, countWithNoun, dateText } from '../../../base/index.ts';
import { readFromActive } from '../../../cli/access/active-server.ts';
import { serversOf } from '../../../cli/access/servers.ts';
import { CliError, cliErrors } from '../../../cli/errors.ts';
import { exitCode } from '../../../cli/exit-codes.ts';
import { conditionsOf, hasConditions, type ConditionFlags } from '../../../cli/messages/condition-flags.ts';
import { withCommonChoice } from '../../../cli/queues/message-choice.ts';
import { AS_TASK, atLeast, reportStop, runCommand } from '../../../cli/messages/message-task.ts';
import { confirm, YES, type QueueFlags } from '../../../cli/queues/queue-requests.ts';
import type { Servers } from '../../../cli/running-pair.ts';
import { ownServerCommand, type BodyOf, type ResponseOf } from '../../../cli/target-options.ts';
import { jsonText } from '../../../cli/terminal/json-text.ts';
import { reportHeldMessages, reportMissingNumbers } from '../../../cli/terminal/message-numbers.ts';
import { quoteClientId } from '../../../cli/terminal/quote-client-id.ts';
import { parseSince } from '../../../cli/terminal/since.ts';
import { deadLetterLine, type ForwardRow } from './forward-lines.ts';

type Request = BodyOf<'POST /forward-queue'>;
type Report = Extract<ResponseOf<'POST /forward-queue'>, { kind: 'done' }>;
type ChoiceFlags = QueueFlags & ConditionFlags & Readonly<{ from?: number; count?: number }>;
type SkipFlags = ChoiceFlags & Readonly<{ before?: number; all: boolean }>;
type AsideFlags = ChoiceFlags & Readonly<{ again: boolean; remove: boolean; json: boolean }>;

const DONE = { skip: 'set aside', retry: 'queued again', remove: 'removed', end: 'removed with the queue' };

export function addQueueCommands(group: Command): void {
  withCommonChoice(
    ownServerCommand(group, 'skip <name>', 'set queued messages aside, so that the others are sent first'),
    { roundsCount: true, removes: true },
  )
    .addOption(
      new Option('--before <time>', 'only messages that arrived before this time, for example 2026-12-18')
        .argParser(parseBefore)
        .conflicts('olderThan'),
    )
    .option('--all', 'all messages', false)
    .option(...YES)
    .action(skip);
  withCommonChoice(
    ownServerCommand(
      group,
      'aside <name>',
      'list messages that the other system has refused, with the reasons',
    ),
    { removes: true },
  )
    .option('--again', 'send them again: all, or the chosen ones', false)
    .option('--remove', 'remove them: all, or the chosen ones', false)
    .option('--json', 'print JSON', false)
    .option(...YES)
    .action(manageSetAside);
  ownServerCommand(group, 'end <name>', 'remove all messages of a forward that is no longer in the profile')
    .option(...YES)
    .action(end);
}

/** For queues, this flag takes the number of a message. As a future year, that would choose all messages. */
function parseBefore(typed: string): number {
  const isYear = Number(typed) >= 2000 && Number(typed) <= new Date().getFullYear();
  if (/^\s*\d+\s*$/.test(typed) && !isYear)
    throw new InvalidArgumentError(
      'Here it takes a time, such as 2026-12-18 or 2h. To choose by numbers, name them: 7-12.',
    );
  return parseSince(typed);
}

async function skip(
  name: string,
  numbers: number[],
  { before, all, ...given }: SkipFlags,
  command: Command,
): Promise<void> {
  const flags = { ...(all && { from: 0 }), ...given, ...(before !== undefined && { olderThan: before }) };
  const { olderThan, count, ...others } = flags;
  if (!all && !hasConditions(flags) && (numbers[0] ?? count) === undefined)
    command.error(
      'error: choose messages by their numbers, or with --id, --selector, --text, --anywhere, --older-than, --newer-than, --before, --count or --all',
    );
  const servers = await serversOf(flags.on, flags);
  const { waiting } = await rowOf(servers, name);
  const ask = (which: string): Promise<void> =>
    confirm(
      flags,
      `${name} has ${messagesText(waiting)} queued. This sets ${which} aside. \`lockstep forward aside ${name} --again\` sends them later.`,
      'setting them aside',
    );
  if (numbers.length > 0 || hasChoice(others) || (olderThan !== undefined && count !== undefined))
    return changeChosen(servers, { type: 'skip', name, ...choiceOf(numbers, flags) }, (matches) =>
      ask(`${countText(matches)} of them`),
    );
  // Only an age or only a count needs no search.
  const many = Math.min(count ?? 0, waiting);
  await ask(
    olderThan === undefined
      ? `the oldest ${many === 1 ? 'one' : countText(many)}`
      : `those from before ${dateText(olderThan)}`,
  );
  await change(
    servers,
    { type: 'skip', name, oldest: olderThan === undefined ? { count: count ?? 0 } : { before: olderThan } },
    waiting,
  );
}

async function manageSetAside(
  name: string,
  numbers: number[],
  flags: AsideFlags,
  command: Command,
): Promise<void> {
  const { again, remove, json } = flags;
  if ((numbers.length > 0 || hasChoice(flags)) && again === remove)
    command.error(
      'error: with numbers or conditions, add either --again or --remove. To see the messages, use browse --aside',
    );
  const servers = await serversOf(flags.on, flags);
  const { aside: all } = await rowOf(servers, name);
  const request = { type: again ? 'retry' : 'remove', name, ...choiceOf(numbers, flags) } as const;
  const ask = async (count: number): Promise<void> => {
    if (!again)
      await confirm(flags, `This removes ${messagesText(count)} set aside for ${name}.`, 'removing them');
  };
  if (hasChoice(flags)) return changeChosen(servers, request, ask);
  const count = numbers.length > 0 ? new Set(numbers).size : all;
  if (count === 0 && !json && !again) return console.log('nothing is set aside');
  if (again || remove) {
    await ask(count);
    return change(servers, request, count);
  }
  const { aside = [] } = await readFromActive(servers, (client) => client.get('/forwards', { aside: name }));
  if (json) return console.log(jsonText(aside));
  for (const message of aside) console.log(deadLetterLine(message));
  if (count > aside.length) console.log(`These are the oldest of ${countText(count)}.`);
}

async function end(name: string, flags: QueueFlags): Promise<void> {
  const servers = await serversOf(flags.on, flags);
  const { waiting, aside } = await rowOf(servers, name);
  const more = aside === 0 ? '' : `, and ${messagesText(aside)} set aside`;
  await confirm(
    flags,
    `This removes the queue of ${name} with ${messagesText(waiting)}${more}.`,
    'removing it',
  );
  await change(servers, { type: 'end', name }, waiting + aside);
}

const hasChoice = (flags: ChoiceFlags): boolean =>
  hasConditions(flags) || (flags.from ?? flags.count) !== undefined;

const choiceOf = (numbers: number[], flags: ChoiceFlags) => ({
  numbers: numbers.length === 0 ? undefined : numbers,
  ...conditionsOf(flags),
  from: flags.from,
  count: flags.count,
});

/** Counts the messages that match, asks, and changes only those that were counted. */
async function changeChosen(
  servers: Servers,
  request: Exclude<Request, { type: 'end' }>,
  ask: (matches: number) => Promise<void>,
): Promise<void> {
  const counted = await send(servers, { ...request, dryRun: true });
  if (counted === null) return;
  if (counted.stopped !== undefined) return reportStop(counted, `Nothing was ${DONE[request.type]}.`);
  if (counted.messages === 0) {
    console.log(`nothing was ${DONE[request.type]}, because no message matches`);
    if (request.id !== undefined) process.exitCode = exitCode('refused');
    return reportMissingNumbers(counted.missing, browseCommand(request));
  }
  await ask(counted.messages);
  await change(servers, { ...request, before: counted.next, queueId: counted.queueId }, counted.messages);
}

const send = (servers: Servers, request: Request) =>
  runCommand<Report>(servers, (client) => client.post('/forward-queue', request, { query: AS_TASK }), {
    isAtomic: request.type === 'end',
  });

async function change(servers: Servers, request: Request, count: number): Promise<void> {
  const report = await send(servers, request);
  if (report === null) return;
  const { messages, aside = 0, isFull = false } = report;
  const including = aside === 0 ? '' : `, including ${messagesText(aside)} set aside`;
  console.log(
    `${atLeast(report)}${messagesText(messages)} ${messages === 1 ? 'was' : 'were'} ${DONE[request.type]}${including}`,
  );
  reportMissingNumbers(report.missing, browseCommand(request));
  reportHeldMessages(report);
  reportStop(
    report,
    atLeast(report) === ''
      ? restAdvice(request, messages, count)
      : '`lockstep forward list` shows what is left.',
  );
  if (!isFull) return;
  console.error(
    request.type === 'skip'
      ? `There is no space to set more aside, so the other messages stay queued. To make space, run \`lockstep forward aside ${request.name}\` with --again or --remove.`
      : 'The queue is full, so the other messages stay set aside. Run this command again later.',
  );
  process.exitCode = exitCode('refused');
}

/** With the same count, the command would take too many. */
function restAdvice(request: Request, done: number, chosen: number): string | undefined {
  const choice = ('oldest' in request && request.oldest) || request;
  if (!('count' in choice) || choice.count === undefined) return undefined;
  const rest = Math.min(choice.count, chosen) - done;
  return rest <= 0 ? '' : `For the rest, run the command again with --count ${rest}.`;
}

/** Returns the forward as the active server sees it. Rejects if there is none of this name. */
async function rowOf(servers: Servers, name: string): Promise<ForwardRow> {
  const { forwards } = await readFromActive(servers, (client) => client.get('/forwards'));
  const row = forwards.find((one) => one.name === name);
  if (row !== undefined) return row;
  throw new CliError('LS_CLI_FORWARD', cliErrors.LS_CLI_FORWARD(quoteClientId(name)), exitCode('refused'));
}

const browseCommand = ({ type, name }: Request): string =>
  `lockstep forward browse ${name}${type === 'skip' ? '' : ' --aside'}`;

const messagesText = (count: number): string => countWithNoun(count, 'message');
