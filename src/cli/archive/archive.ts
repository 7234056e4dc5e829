/** The commands for an archive. Each loads its code only when it runs. Source: docs/operate/archive.md. */
import { resolve } from 'node:path';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { parseQuantity, SIZE_UNITS } from '../../base/index.ts';
import { platform } from '../../io/platform/index.ts';
import { withConditions } from '../messages/condition-flags.ts';
import { parseCount } from '../queues/message-choice.ts';
import { parseServerName, withProfile, type TargetOptions } from '../target-options.ts';
import { parseCertainTimeSpan } from '../terminal/duration.ts';
import { payloadFormatOption } from '../terminal/message-lines.ts';
import type { BackupOptions } from './backup.ts';
import { parseBefore, parseMoment } from './moment.ts';
import type { PromoteOptions } from './promote.ts';
import type { RetireOptions } from './retire.ts';
import type { ReplayOptions } from './replay.ts';
import type { ServeOptions } from './serve-archive.ts';
import type { TraceOptions } from './trace.ts';

const KEEP_MS = 14 * 86_400_000;
const REASON_MAX = 200;
const SIZE_MIN = 1024 * 1024;
const [TRACED_USUAL, PROPERTIES_MAX] = [20, 3] as const;

type DirectoryOption = Readonly<{ directory: string }>;

export function addArchiveCommand(program: Command): void {
  const group = program
    .command('archive')
    .description('run and use an archive, from which the pair can be restored to any moment');
  withDirectory(group.command('status', { isDefault: true }))
    .description('show what the archive on this machine covers; exit with 0 only if it is current and whole')
    .option('--json', 'print everything as one JSON object', false)
    .action(async (options: DirectoryOption & { json: boolean }) =>
      (await import('./show-status.ts')).showStatus(options),
    );
  withDirectory(group.command('serve'))
    .description('run the archive in the foreground')
    .argument('<file>', 'file written by `lockstep archive file`')
    .addOption(
      new Option('--keep <time>', 'how far back a restore must be possible')
        .env('LOCKSTEP_ARCHIVE_KEEP')
        .argParser(parseCertainTimeSpan)
        .default(KEEP_MS, '14d'),
    )
    .addOption(
      new Option('--size-max <size>', 'delete earlier to stay below this size; default: half of the disk')
        .env('LOCKSTEP_ARCHIVE_SIZE_MAX')
        .argParser(parseSize),
    )
    .addOption(
      new Option(
        '--trace-properties <names>',
        'up to three properties by which a trace finds messages, such as orderId,customer',
      )
        .env('LOCKSTEP_ARCHIVE_TRACE_PROPERTIES')
        .argParser(parseProperties),
    )
    .action(async (file: string, options: ServeOptions) =>
      process.exit(await (await import('./serve-archive.ts')).serveArchive(file, options)),
    );
  withDirectory(group.command('backup'))
    .description('write the state at any moment as a backup, for `lockstep restore`')
    .option(
      '--before <moment>',
      'a time such as "2027-01-05 14:03" or 14:03, or the number of an entry; default: take everything',
      parseBefore,
    )
    .option('--timeline <number>', 'use only this timeline, if an entry is in several', parseTimeline)
    .requiredOption('--output <file>', 'backup file')
    .action(async (options: BackupOptions) => (await import('./backup.ts')).writeBackup(options));
  withConditions(withDirectory(group.command('trace')))
    .description('show what became of a message: its sender, its queues, each delivery, and how it ended')
    .argument('[id]', 'a message ID, a correlation ID, or the value of an indexed property', parseId)
    .option(
      '--since <time>',
      'only messages that were sent from this time on, such as "2027-01-05 09:00" or 09:00',
      parseMoment,
    )
    .option('--until <time>', 'only messages that were sent before this time', parseMoment)
    .option('--count <number>', 'show at most this many messages', parseCount, TRACED_USUAL)
    .option('--body', 'also show the bodies', false)
    .addOption(payloadFormatOption())
    .option('--json', 'print JSON, with bodies in base64', false)
    .action(async (id: string | undefined, options: TraceOptions, command: Command) =>
      (await import('./trace.ts')).showTrace(id, options, (why) => command.error(`error: ${why}`)),
    );
  addSecondSiteCommands(group);
  addReplay(group);
  withDirectory(group.command('verify'))
    .description('read the whole archive, and test a restore from each base backup to the next')
    .action(async (options: DirectoryOption) => (await import('./verify.ts')).verifyArchive(options));
  withProfile(group.command('file'))
    .description('on a server: write the file with which an archive connects to the pair')
    .argument('<name>', 'name of the archive in the profile')
    .argument('[file]', 'where to write it; - prints it', 'for-archive.yaml')
    .action(async (name: string, file: string, options: TargetOptions) => {
      const server = process.env['LOCKSTEP_SERVER'] === 'secondary' ? 'secondary' : 'primary';
      await (await import('./access-file.ts')).writeAccessFile(name, file, server, options);
    });
}

function addSecondSiteCommands(group: Command): void {
  const confirmed = (name: string): Command =>
    withDirectory(group.command(name)).option(
      '--confirm <words>',
      'confirmation that a person would type, for scripts',
    );
  confirmed('promote')
    .description('write the backup with which a second site takes over, as a new pair')
    .requiredOption('--output <file>', 'backup file')
    .requiredOption('--why <text>', "reason, for the first site's status and events", parseReason)
    .option(
      '--planned',
      'first retire both servers and fetch their last entry, so that nothing is lost',
      false,
    )
    .option('--rehearse', 'only write the file; the archive and the first site stay as they are', false)
    .addOption(
      new Option('--anyway', 'promote even if the first site responds').default(false).conflicts('planned'),
    )
    .addOption(
      new Option(
        '--before <moment>',
        'leave out everything from this time or entry on, such as damaged entries',
      )
        .argParser(parseBefore)
        .conflicts('planned'),
    )
    .action(async (options: PromoteOptions) => (await import('./promote.ts')).promote(options));
  confirmed('retire')
    .description('after a promotion: confirm that the second site serves, and retire the first')
    .action(async (options: RetireOptions) => (await import('./retire.ts')).retire(options));
  confirmed('unretire')
    .description('cancel a promotion, and let the first site serve again')
    .action(async (options: RetireOptions) => (await import('./retire.ts')).unretire(options));
}

function parseReason(typed: string): string {
  const why = typed.trim().replaceAll(/\s+/g, ' ');
  if (why === '' || why.length > REASON_MAX)
    throw new InvalidArgumentError(`Give a reason of at most ${REASON_MAX} characters.`);
  return why;
}

function addReplay(group: Command): void {
  const choices = ['since', 'until', 'purgedAt', 'timeline', 'to', 'output', 'newIds', 'sameIds', 'again'];
  const conditions = ['id', 'selector', 'text', 'anywhere', 'olderThan', 'newerThan'];
  withConditions(withProfile(withDirectory(group.command('replay'))))
    .description('put messages that were consumed or purged back into a queue; it only adds')
    .argument('[queue]', 'the queue that they were in')
    .option('--since <moment>', 'only messages that entered at or after this time or entry', parseBefore)
    .option('--until <moment>', 'only messages that entered before this time or entry', parseBefore)
    .addOption(
      new Option(
        '--purged-at <entries>',
        'the messages of one purge, removal or deletion: its entry, or its range such as 252-254',
      )
        .argParser(parseEntries)
        .conflicts(['since', 'until']),
    )
    .addOption(
      new Option('--lost', 'after a promotion: send the second site what only the first one had').conflicts([
        ...choices,
        ...conditions,
      ]),
    )
    .option('--timeline <number>', 'use only this timeline', parseTimeline)
    .option('--to <queue>', 'add them to this queue instead')
    .addOption(
      new Option('--output <file>', 'only write them to a file, for `lockstep queue import`').conflicts('to'),
    )
    .addOption(new Option('--new-ids', 'give JMS and AMQP messages new message IDs').conflicts('sameIds'))
    .option('--same-ids', "keep the message IDs, also those of ActiveMQ's client")
    .option('--again', 'also add the messages that the same replay has added before')
    .option('--yes', 'add them without asking')
    .option('--on <server>', 'whose profile to read, if this machine has one', parseServerName)
    .action(async (queue: string | undefined, options: ReplayOptions) =>
      options.lost === true
        ? (await import('./replay-lost.ts')).replayLost(queue, options)
        : (await import('./replay.ts')).replayMessages(queue, options),
    );
}

function parseEntries(typed: string): Readonly<{ first: number; last: number }> {
  const [, first, last = first] = /^\s*(\d{1,15})(?:\s*[-–]\s*(\d{1,15}))?\s*$/.exec(typed) ?? [];
  if (first === undefined || Number(last) < Number(first))
    throw new InvalidArgumentError(
      'Use the number of an entry, or two as in 90211-90215. lockstep log --orders shows them.',
    );
  return { first: Number(first), last: Number(last) };
}

const withDirectory = (command: Command): Command =>
  command.addOption(
    new Option('--directory <path>', 'directory of the archive')
      .env('LOCKSTEP_ARCHIVE_DIRECTORY')
      .argParser((typed) => resolve(typed))
      .default(`${platform.directories(process.env).machine.state}-archive`),
  );

function parseSize(typed: string): number {
  const [bytes, ...others] = /[a-z]/i.test(typed) ? parseQuantity(typed, SIZE_UNITS, 1) : [];
  if (bytes === undefined || others.length > 0 || bytes < SIZE_MIN)
    throw new InvalidArgumentError('Use a size of at least 1 MiB, such as 500GiB.');
  return bytes;
}

function parseTimeline(typed: string): number {
  if (!/^\d+$/.test(typed.trim()))
    throw new InvalidArgumentError('Use a number from lockstep archive status.');
  return Number(typed);
}

function parseId(typed: string): string {
  if (typed.trim() === '') throw new InvalidArgumentError('It must not be empty.');
  return typed;
}

/** The flag may be repeated. */
function parseProperties(typed: string, before: readonly string[] | undefined): readonly string[] {
  const names = [...new Set([...(before ?? []), ...typed.split(/[\s,;]+/).filter((name) => name !== '')])];
  if (names.length > PROPERTIES_MAX)
    throw new InvalidArgumentError(`Name at most ${PROPERTIES_MAX} properties.`);
  return names;
}
