/**
 * The command `forward`: manages forwards, which send messages to other systems. Pauses and messages that were set
 * aside survive a takeover.
 */
import { Option, type Command } from 'commander';
import { countText, countWithNoun, dateText, type ServerName } from '../../../base/index.ts';
import {
  sendToActive,
  readFromBoth,
  readFromActive,
  printRefusal,
} from '../../../cli/access/active-server.ts';
import { serversOf } from '../../../cli/access/servers.ts';
import { exitCode } from '../../../cli/exit-codes.ts';
import { browse, withBrowseFlags, fetchMessages, type BrowseFlags } from '../../../cli/messages/browse.ts';
import { CliError, cliErrors } from '../../../cli/errors.ts';
import {
  hasConditions,
  parseAge,
  withConditions,
  type ConditionFlags,
} from '../../../cli/messages/condition-flags.ts';
import {
  ownServerCommand,
  savedProfileOf,
  type ResponseOf,
  type BodyOf,
  type TargetOptions,
} from '../../../cli/target-options.ts';
import { requireConfirmation } from '../../../cli/terminal/confirm.ts';
import { quoteClientId, stripUnprintable } from '../../../cli/terminal/quote-client-id.ts';
import { jsonText } from '../../../cli/terminal/json-text.ts';
import {
  collectMessageNumbers,
  reportHeldMessages,
  reportMissingNumbers,
  NUMBERS_MAX,
} from '../../../cli/terminal/message-numbers.ts';
import { parseSince } from '../../../cli/terminal/since.ts';
import { deadLetterLine, forwardLines, type ForwardRow } from './forward-lines.ts';

type On = TargetOptions & Readonly<{ on: ServerName }>;
type Json = On & Readonly<{ json: boolean }>;
type Confirmable = On & Readonly<{ yes: boolean }>;

const YES = ['--yes', 'do it without asking', false] as const;
/** Timeout for a command that moves messages: a fixed part, and a part for each message. */
const [MOVE_MS, MOVE_MS_EACH] = [120_000, 1] as const;

export function addForwardCommand(program: Command): void {
  const group = program
    .command('forward')
    .description('manage forwards, which send messages to other systems');
  ownServerCommand(group, 'list', 'list the forwards with their queues')
    .option('--json', 'print JSON', false)
    .action(async ({ on, json, ...options }: Json) => {
      const listings = await readFromBoth(on, options, (client) => client.get('/forwards'));
      if (json) return console.log(jsonText(listings));
      for (const line of forwardLines(listings, Date.now())) console.log(line);
    });
  ownServerCommand(
    group,
    'try <name>',
    'connect from both servers, check the login and the permissions, and send nothing',
  ).action(async (name: string, { on, ...options }: On) => {
    const reports = await readFromBoth(on, options, (client) =>
      client.post('/forwards', { type: 'try', name }),
    );
    for (const [server, report] of Object.entries(reports))
      for (const line of tryLines(report)) console.log(stripUnprintable(`${server}: ${line}`));
    const isWorking = Object.values(reports).every(
      (report) => report?.kind === 'done' && report.trouble === null,
    );
    if (!isWorking) process.exitCode = exitCode('refused');
  });
  for (const [type, done, meaning] of [
    [
      'pause',
      'is paused; its messages are kept',
      'stop sending and keep the messages, even after a takeover',
    ],
    ['resume', 'is no longer paused', 'send again after a pause'],
  ] as const)
    ownServerCommand(group, `${type} <name>`, meaning)
      .option('--why <text>', 'reason to record', 'requested by an operator')
      .action(async (name: string, { on, why, ...options }: On & Readonly<{ why: string }>) => {
        const report = await sendToActive(await serversOf(on, options), (client) =>
          client.post('/forwards', { type, name, why }),
        );
        if (report.kind === 'done') console.log(`${name} ${done}`);
        else printRefusal(report);
      });
  withBrowseFlags(
    ownServerCommand(group, 'browse <name>', 'show the queued messages of a forward, and leave them there'),
  )
    .option('--dead-letters, --aside', 'show the messages that were set aside instead', false)
    .action((name: string, flags: On & BrowseFlags & Readonly<{ aside: boolean }>) =>
      browse(flags.on, { source: flags.aside ? 'forwardDeadLetters' : 'forward', name }, flags),
    );
  addQueueCommands(group);
  ownServerCommand(
    group,
    'sql <name>',
    'print the SQL statements that create the tables of a forward to a database',
  ).action(async (name: string, { on, ...options }: On) => {
    const { forwards } = await savedProfileOf(on, options);
    const forward = Object.hasOwn(forwards, name) ? forwards[name] : undefined;
    if (forward === undefined || forward.sql.table === '')
      throw new CliError(
        'LS_CLI_FORWARD',
        cliErrors.LS_CLI_FORWARD(quoteClientId(name), 'forward to a database called'),
        exitCode('refused'),
      );
    const { sqlSchemaFor } = await import('./sql-schema.ts');
    process.stdout.write(sqlSchemaFor(forward));
  });
}

function addQueueCommands(group: Command): void {
  ownServerCommand(
    group,
    'skip <name>',
    'set the oldest queued messages aside, so that newer ones are sent first',
  )
    .addOption(
      new Option('--older-than <time>', 'messages that are older, for example 2h')
        .argParser(parseAge)
        .conflicts('before'),
    )
    .option('--before <time>', 'messages that arrived before this time, for example 2026-12-18', parseSince)
    .option('--count <number>', 'this many', Number)
    .option(...YES)
    .action(
      async (
        name: string,
        {
          on,
          yes,
          olderThan,
          before = olderThan,
          count,
          ...options
        }: Confirmable & Readonly<{ olderThan?: number; before?: number; count?: number }>,
        command: Command,
      ) => {
        if ((before === undefined) === (count === undefined) || !(count === undefined || count >= 1))
          return command.error(
            'error: add either --older-than or --before with a time or --count with a number',
          );
        const { waiting } = await rowOf(name, on, options);
        const many = Math.min(count ?? 0, waiting);
        const which =
          before === undefined
            ? `the oldest ${many === 1 ? 'one' : countText(many)}`
            : `those from before ${dateText(before)}`;
        await requireConfirmation(
          `${name} has ${messagesText(waiting)} queued. This sets ${which} aside. \`lockstep forward aside ${name} --again\` sends them later.`,
          'setting them aside',
          { flag: '--yes', isConfirmed: yes },
        );
        const oldest = before === undefined ? { count: Math.floor(count ?? 0) } : { before };
        await sendQueueCommand(on, options, { type: 'skip', name, oldest }, waiting);
      },
    );
  withConditions(
    ownServerCommand(
      group,
      'aside <name>',
      'list messages that the other system has refused, with the reasons',
    ),
  )
    .argument(
      '[numbers...]',
      'for --again and --remove: only these, as browse --aside shows them',
      collectMessageNumbers,
    )
    .option('--again', 'send them again', false)
    .option('--remove', 'remove them', false)
    .option('--json', 'print JSON', false)
    .option(...YES)
    .action(manageSetAside);
  ownServerCommand(group, 'end <name>', 'remove all messages of a forward that is no longer in the profile')
    .option(...YES)
    .action(async (name: string, { on, yes, ...options }: Confirmable) => {
      const { waiting, aside, drops } = await rowOf(name, on, options);
      // Older releases keep them.
      const more = aside === 0 || drops === undefined ? '' : `, and ${messagesText(aside)} set aside`;
      await requireConfirmation(
        `This removes the queue of ${name} with ${messagesText(waiting)}${more}.`,
        'removing it',
        {
          flag: '--yes',
          isConfirmed: yes,
        },
      );
      await sendQueueCommand(on, options, { type: 'end', name }, waiting + aside);
    });
}

type AsideFlags = Json & Confirmable & ConditionFlags & Readonly<{ again: boolean; remove: boolean }>;

async function manageSetAside(
  name: string,
  typed: number[],
  flags: AsideFlags,
  command: Command,
): Promise<void> {
  const { on, again, remove, json, yes } = flags;
  if ((typed.length > 0 || hasConditions(flags)) && again === remove)
    command.error(
      'error: with numbers or conditions, add either --again or --remove. To see the messages, use browse --aside',
    );
  const { aside: all } = await rowOf(name, on, flags);
  const numbers = hasConditions(flags) ? await matchingNumbers(name, typed, flags) : typed;
  if (numbers === null) return;
  const [count, which] = numbers.length > 0 ? [new Set(numbers).size, { numbers }] : [all, {}];
  if (again) return sendQueueCommand(on, flags, { type: 'retry', name, ...which }, count);
  if (count === 0 && !json) return console.log('nothing is set aside');
  if (remove) {
    await requireConfirmation(`This removes ${messagesText(count)} set aside for ${name}.`, 'removing them', {
      flag: '--yes',
      isConfirmed: yes,
    });
    return sendQueueCommand(on, flags, { type: 'remove', name, ...which }, count);
  }
  const { aside = [] } = await readFromActive(await serversOf(on, flags), (client) =>
    client.get('/forwards', { aside: name }),
  );
  if (json) return console.log(jsonText(aside));
  for (const message of aside) console.log(deadLetterLine(message));
  if (count > aside.length) console.log(`These are the oldest of ${countText(count)}.`);
}

/** Returns null if there are none, after printing why. */
async function matchingNumbers(
  name: string,
  typed: readonly number[],
  flags: AsideFlags,
): Promise<number[] | null> {
  const page = await fetchMessages(
    await serversOf(flags.on, flags),
    { source: 'forwardDeadLetters', name },
    { ...flags, count: Infinity },
  );
  if (page === null) return null;
  const numbers = page.messages
    .map(({ number }) => number)
    .filter((number) => typed.length === 0 || typed.includes(number));
  if (numbers.length === 0) console.log(`none of ${messagesText(page.total)} matches`);
  return numbers.length === 0 ? null : numbers;
}

/** Returns the forward as the active server sees it. Rejects if there is none of this name. */
async function rowOf(name: string, on: ServerName, options: TargetOptions): Promise<ForwardRow> {
  const { forwards } = await readFromActive(await serversOf(on, options), (client) =>
    client.get('/forwards'),
  );
  const row = forwards.find((one) => one.name === name);
  if (row !== undefined) return row;
  throw new CliError('LS_CLI_FORWARD', cliErrors.LS_CLI_FORWARD(quoteClientId(name)), exitCode('refused'));
}

const DONE = { skip: 'set aside', retry: 'queued again', remove: 'removed', end: 'removed with the queue' };

/** `count`: the number of messages that the command may have to move. */
async function sendQueueCommand(
  on: ServerName,
  options: TargetOptions,
  request: BodyOf<'POST /forward-queue'>,
  count: number,
): Promise<void> {
  if ('numbers' in request && request.numbers !== undefined && request.numbers.length > NUMBERS_MAX) {
    for (let at = 0; at < request.numbers.length && !process.exitCode; at += NUMBERS_MAX)
      await sendQueueCommand(
        on,
        options,
        { ...request, numbers: request.numbers.slice(at, at + NUMBERS_MAX) },
        NUMBERS_MAX,
      );
    return;
  }
  const report = await sendToActive(await serversOf(on, options), (client) =>
    client.post('/forward-queue', request, { timeoutMs: MOVE_MS + count * MOVE_MS_EACH }),
  );
  if (report.kind !== 'done') return printRefusal(report);
  const { messages, aside = 0, isFull = false } = report;
  const including = aside === 0 ? '' : `, including ${messagesText(aside)} set aside`;
  console.log(
    `${messagesText(messages)} ${messages === 1 ? 'was' : 'were'} ${DONE[request.type]}${including}`,
  );
  reportMissingNumbers(report.missing, `lockstep forward browse ${request.name} --aside`);
  reportHeldMessages(report);
  if (!isFull) return;
  console.error(
    request.type === 'skip'
      ? `There is no space to set more aside, so the other messages stay queued. To make space, run \`lockstep forward aside ${request.name}\` with --again or --remove.`
      : 'The queue is full, so the other messages stay set aside. Run this command again later.',
  );
  process.exitCode = exitCode('refused');
}

const messagesText = (count: number): string => countWithNoun(count, 'message');

/** Null: that server is not responding. */
function tryLines(report: ResponseOf<'POST /forwards'> | null): string[] {
  if (report === null) return ['not responding'];
  if (report.kind !== 'done') return [report.why];
  const notes =
    report.isApplied === false ? ['these settings are not applied yet; `lockstep apply` does that'] : [];
  if (report.trouble === null)
    return ['works', ...(report.warnings ?? []).map((text) => `warning: ${text}`), ...notes];
  const { why, todo } = report.trouble;
  return [todo === '' ? why : `${why}. Do now: ${todo}`, ...notes];
}
