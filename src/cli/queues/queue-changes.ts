/** Adds the commands that change queues: `create`, `set`, `pause`, `resume`, `purge` and `delete`. */
import type { Command } from 'commander';
import { deadLetterQueueOf, sourceQueueOf, shellQuote, matchesPattern } from '../../base/index.ts';
import {
  countText,
  countWithNoun,
  FILTER_LIST_ADVICE,
  mapQueueSettings,
  type QueueSettingKey,
} from '../../base/index.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { atLeast, reportStop, runTask } from '../messages/message-task.ts';
import { ownServerCommand } from '../target-options.ts';
import { quoteClientId, stripUnprintable } from '../terminal/quote-client-id.ts';
import {
  confirm,
  confirmDrops,
  fetchQueue,
  fetchQueues,
  rowIn,
  sendCommand,
  YES,
  listedName,
  type QueueFlags,
} from './queue-requests.ts';
import { addSettingFlags, collectSettingKeys } from './queue-settings.ts';

/** The server parses the values, as it does those of a profile. */
type SettingsFlags = QueueFlags &
  Readonly<Partial<Record<QueueSettingKey, string | boolean>>> &
  Readonly<{ from?: readonly string[] | false; reset?: readonly QueueSettingKey[] }>;

const FROM_ADVICE = "For several, repeat the flag: --from 'plant/#' --from 'hall/#'";

export function addDefineCommands(group: Command): void {
  const create = ownServerCommand(group, 'create <name>', 'create a queue, without a restart');
  withSettings(create, true).action((name: string, flags: SettingsFlags) => define('create', name, flags));
  withSettings(ownServerCommand(group, 'set <name>', 'change a queue that is not in the profile'), false)
    .option('--no-from', 'collect no topics any more')
    .option(
      '--reset <setting>',
      'let it follow queueSettings or the default again; repeatable',
      collectSettingKeys,
    )
    .action((name: string, flags: SettingsFlags, command: Command) => {
      if (flags.reset === undefined && Object.values(settingsIn(flags)).every((value) => value === undefined))
        command.error('error: add what to change, for example --size-max 2GiB');
      return define('set', name, flags);
    });
}

function withSettings(command: Command, isNew: boolean): Command {
  command.option(
    '--from <filter>',
    `topics whose messages also go to the queue; repeatable${isNew ? '' : ', and replaces the present ones'}`,
    (filter: string, before: readonly string[] | false | undefined) => [...(before || []), filter],
  );
  addSettingFlags(command, isNew);
  return command.option(...YES);
}

const settingsIn = (flags: SettingsFlags) => ({
  from: flags.from === false ? [] : flags.from,
  ...mapQueueSettings((key) => flags[key]),
});

async function define(type: 'create' | 'set', name: string, flags: SettingsFlags): Promise<void> {
  if (type === 'set' && rowIn(await fetchQueue(flags, name), name) === null) return;
  const [settings, { reset, deadLetterQueue }] = [settingsIn(flags), flags];
  const warnings =
    typeof deadLetterQueue === 'string' ? await deadLetterWarnings(name, deadLetterQueue, flags) : [];
  await confirmDrops(flags, { type, name, settings, reset });
  const report = await sendCommand(flags, { type, name, settings, reset });
  if (report === null) return;
  const kept = report.messages === 0 ? '' : `, which keeps its ${countWithNoun(report.messages, 'message')}`;
  console.log(
    type === 'set'
      ? `changed ${quoteClientId(name)}`
      : `created ${quoteClientId(name)}${kept}; clients use the topic ${shellQuote(`$queue/${stripUnprintable(name)}`)}`,
  );
  printWarnings([...(report.warnings ?? []), ...warnings]);
}

/** Warns if the setting will turn queues with messages into dead-letter queues. `value` may be a pattern. */
async function deadLetterWarnings(name: string, value: string, flags: QueueFlags): Promise<string[]> {
  const { queues } = await fetchQueues(flags, null, { search: value });
  const [first, ...others] = queues.filter(
    (row) => matchesPattern(row.name, value) && row.messages > 0 && row.deadLetterQueue !== row.name,
  );
  if (first === undefined) return [];
  const messages = countWithNoun(first.messages, 'message counts', 'messages count');
  const more =
    others.length === 0 ? '' : ` The same goes for ${countWithNoun(others.length, 'other queue')}.`;
  return [
    `${quoteClientId(first.name)} is now a dead-letter queue, so its ${messages} as dead.${more} To undo that, run lockstep queue set ${shellQuote(stripUnprintable(name))} --reset deadLetterQueue`,
  ];
}

function printWarnings(warnings: readonly string[] = []): void {
  for (const warning of warnings)
    console.error(`warning: ${stripUnprintable(warning.replace(FILTER_LIST_ADVICE, FROM_ADVICE))}`);
}

export function addPauseCommands(group: Command): void {
  ownServerCommand(
    group,
    'pause <name>',
    'stop delivering from a queue; consumers stay connected, and producers go on',
  )
    .option(...YES)
    .action((name: string, flags: QueueFlags) => pause('pause', name, flags));
  ownServerCommand(group, 'resume <name>', 'deliver from a paused queue again').action(
    (name: string, flags: QueueFlags) => pause('resume', name, flags),
  );
}

async function pause(type: 'pause' | 'resume', name: string, flags: QueueFlags): Promise<void> {
  if (rowIn(await fetchQueue(flags, name), name) === null) return;
  await confirmDrops(flags, { type, name });
  const report = await sendCommand(flags, { type, name });
  if (report === null) return;
  const note = type === 'pause' ? '; consumers can still process those that they have received' : '';
  console.log(`${type}d ${quoteClientId(name)} with ${countWithNoun(report.messages, 'message')}${note}`);
  printWarnings(report.warnings);
}

export function addDeleteCommands(group: Command): void {
  ownServerCommand(group, 'purge <name>', 'delete all messages of a queue, and keep the queue')
    .option('--dead-letters', 'delete its dead letters instead', false)
    .option(...YES)
    .action(purge);
  ownServerCommand(group, 'delete <name>', 'delete a queue that is not in the profile, with its messages')
    .option(...YES)
    .action(remove);
}

async function purge(typed: string, flags: QueueFlags & Readonly<{ deadLetters: boolean }>): Promise<void> {
  const page = await fetchQueue(flags, typed);
  const name = flags.deadLetters ? sourceQueueOf(typed) : listedName(page, typed);
  const deadLetters = flags.deadLetters || name !== typed;
  const row = rowIn(name === typed ? page : await fetchQueue(flags, name), name);
  if (row === null) return;
  const noun = deadLetters ? 'dead letter' : 'message';
  const { deadLetterQueue = name } = row;
  const isShared = deadLetters && deadLetterQueue !== name;
  const countLetters = async (): Promise<number | undefined> =>
    (await runTask(await serversOf(flags.on, flags), { type: 'count', name: deadLetterQueueOf(name) }))
      ?.messages;
  const count = isShared ? await countLetters() : deadLetters ? row.deadLetters : row.messages;
  if (count === undefined) return;
  const question = `This deletes all ${noun}s of the queue ${quoteClientId(name)}. It has ${countText(count)} now.`;
  await confirm(flags, question, 'deleting them');
  const report = await sendCommand(flags, { type: 'purge', name, deadLetters });
  if (report === null) return;
  console.log(`purged ${atLeast(report)}${countWithNoun(report.messages, noun)} from ${quoteClientId(name)}`);
  if (report.undo !== undefined)
    console.log(
      `To undo this, run on the archive's machine, with --servers and your login:\n  ${stripUnprintable(report.undo)}`,
    );
  reportStop(report);
  // Those from before the queue had another dead-letter queue come first.
  const left = isShared ? ((await countLetters()) ?? 0) : 0;
  if (left === 0) return;
  console.error(
    `It has ${countWithNoun(left, 'more dead letter')} in ${quoteClientId(deadLetterQueue)}. To delete those, run this command again.`,
  );
  process.exitCode = exitCode('refused');
}

async function remove(name: string, flags: QueueFlags): Promise<void> {
  const page = await fetchQueue(flags, name);
  const bound = page.details?.bound?.total ?? 0;
  const bindings =
    bound === 0
      ? ''
      : ` It has ${countWithNoun(bound, 'binding')}, which a new queue of this name would not have.`;
  const row = rowIn(page, name);
  if (row === null) return;
  // The server refuses to remove a queue of the profile.
  const isRemovable = row.state === 'leftOver' || row.origin !== 'profile';
  if (isRemovable)
    await confirm(
      flags,
      `This deletes the queue ${quoteClientId(name)} with ${countWithNoun(row.deadLetterQueue === name ? 0 : row.messages, 'message')} and ${countWithNoun(row.deadLetterQueue === deadLetterQueueOf(name) ? 0 : row.deadLetters, 'dead letter')}. Messages that arrive meanwhile are deleted too.${bindings}`,
      'deleting it',
    );
  const report = await sendCommand(flags, { type: 'delete', name });
  if (report !== null)
    console.log(`deleted ${quoteClientId(name)} with ${countWithNoun(report.messages, 'message')}`);
}
