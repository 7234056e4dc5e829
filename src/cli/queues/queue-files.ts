/** Adds the commands `export` and `import`, which stream the messages of a queue to and from a file of JSON Lines. */
import { createReadStream } from 'node:fs';
import { lstat } from 'node:fs/promises';
import type { Command } from 'commander';
import { deadLetterQueueOf, sourceQueueOf, countWithNoun, errorCode, errorText } from '../../base/index.ts';
import type { Servers } from '../access/active-server.ts';
import { serversOf } from '../access/servers.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { reportStop, runTask, atLeast, type Progress, type TaskStart } from '../messages/message-task.ts';
import { ownServerCommand } from '../target-options.ts';
import { outputEnd } from '../terminal/output-end.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { createPrivateFile, renameDurably, platform } from '../../io/platform/index.ts';
import { jsonForOutput } from '../terminal/json-text.ts';
import { choiceOf, chosenText, reportMissing, withChoice, type ChoiceFlags } from './message-choice.ts';
import { type QueueFlags } from './queue-requests.ts';

type ExportFlags = ChoiceFlags & Readonly<{ file?: string }>;
type ImportFlags = QueueFlags & Readonly<{ again: boolean; expiry: boolean; deadLetters: boolean }>;
type Export<T = Progress> = (write: (text: string | Buffer) => Promise<void>) => Promise<T | null>;
type ImportStart = Extract<TaskStart, { type: 'import' }>;

/** Small enough for the time that a request may take on a slow line. */
const PIECE_BYTES = 256 * 1024;

export function addFileCommands(group: Command): void {
  withChoice(
    ownServerCommand(group, 'export <name>', 'write messages as JSON Lines, and leave them in the queue'),
  )
    .option('--file <file>', 'a new file for them; default: standard output')
    .action(exportMessages);
  ownServerCommand(group, 'import <name>', 'add the messages of an export to a queue, or continue to do so')
    .argument('<file>', 'JSON Lines, or - for standard input')
    .option('--again', 'also add the messages that an earlier import of this file has added', false)
    .option('--no-expiry', 'remove the expiry of the messages')
    .option('--dead-letters', 'add them to the dead letters of the queue instead', false)
    .action(importMessages);
}

async function exportMessages(name: string, numbers: number[], flags: ExportFlags): Promise<void> {
  const { file = '-' } = flags;
  const servers = await serversOf(flags.on, flags);
  const run: Export = (write) =>
    runTask(
      servers,
      { type: 'export', ...choiceOf(name, numbers, flags) },
      { onProgress: ({ text = '' }) => write(text) },
    );
  const last = await (file === '-' ? toStandardOutput(run) : toFile(file, run));
  if (last === null) return;
  // Output that nobody reads must not keep a cancelled command running.
  if (last.stopped !== undefined) setTimeout(() => process.exit(), 100).unref();
  const done = `exported ${chosenText(last.messages, flags)} of ${quoteClientId(name)}`;
  if (last.stopped !== undefined)
    reportStop(
      last,
      `${file === '-' ? 'The output is incomplete' : `${file} was not written`}. Run the command again.`,
    );
  else if (file === '-') console.error(done);
  else console.log(`${done} to ${file}`);
  reportMissing(last, name, flags);
}

function toStandardOutput(run: Export): Promise<Progress | null> {
  const write = (text: string | Buffer): Promise<void> =>
    new Promise(
      (resolve) =>
        void process.stdout.write(jsonForOutput(text.toString()), (error) => (error ? undefined : resolve())),
    );
  return Promise.race([outputEnd().then(() => null), run(write)]);
}

/** The file appears only when it is complete and on disk, because the operator may then purge the queue. */
export async function toFile<T extends Pick<Progress, 'stopped'>>(
  path: string,
  run: Export<T>,
): Promise<T | null> {
  const fail = (error: unknown): never => {
    const why = errorCode(error) === 'ENOENT' ? 'its directory does not exist' : errorText(error);
    throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(path, why), exitCode('refused'));
  };
  const found = await lstat(path).catch(() => null);
  if (found !== null && (!found.isFile() || found.size > 0))
    fail('it exists. Choose another name, or move it');
  const partial = `${path}.${process.pid}.partial`;
  const file = await createPrivateFile(partial).catch(fail);
  try {
    const last = await run((text) => file.appendFile(text).catch(fail));
    if (last !== null && last.stopped === undefined) {
      await file.sync().catch(fail);
      await renameDurably(partial, path).catch(fail);
    }
    return last;
  } finally {
    await file.close();
    await platform.remove(partial, { force: true });
  }
}

async function importMessages(name: string, path: string, flags: ImportFlags): Promise<void> {
  const servers = await serversOf(flags.on, flags);
  const input = path === '-' ? process.stdin : createReadStream(path, { highWaterMark: PIECE_BYTES });
  const pieces: AsyncIterator<Buffer, undefined> = input[Symbol.asyncIterator]();
  const nextPiece = async (): Promise<Buffer | undefined> => {
    try {
      return (await pieces.next()).value;
    } catch (error) {
      throw new CliError(
        'LS_CLI_IMPORT_FILE',
        cliErrors.LS_CLI_IMPORT_FILE(
          path,
          errorCode(error) === 'ENOENT' ? 'it does not exist' : errorText(error),
        ),
        exitCode('refused'),
      );
    }
  };
  const queue = flags.deadLetters ? deadLetterQueueOf(sourceQueueOf(name)) : name;
  const start = { type: 'import', name: queue, again: flags.again, removesExpiry: !flags.expiry } as const;
  await runImport(servers, start, nextPiece).finally(() => input.destroy());
}

/** Imports the pieces of a file, and prints the result. */
export async function runImport(
  servers: Servers,
  start: ImportStart,
  nextPiece: () => Promise<Buffer | undefined>,
): Promise<void> {
  // A file that can't be read starts no task.
  const first = await nextPiece();
  const read = async (offset: number) => {
    const piece = offset === 0 ? first : await nextPiece();
    return { offset, data: piece?.toString('base64') ?? '', isLast: piece === undefined };
  };
  const last = await runTask(servers, start, { read });
  if (last === null) return;
  const { messages, skipped = 0, expired = 0, stopped } = last;
  console.log(
    `imported ${atLeast(last)}${countWithNoun(messages, 'message')} into ${quoteClientId(start.name)}`,
  );
  if (stopped?.code === 'LS_IMPORT_POSITION') return reportStop(last, '');
  if (skipped > 0)
    console.log(
      `skipped ${countWithNoun(skipped, 'message')} that an earlier import has added${messages === 0 && stopped === undefined ? '; --again adds them once more' : ''}`,
    );
  if (expired > 0)
    console.error(
      `warning: ${countWithNoun(expired, 'message')} had already expired, and will reach no consumer. --no-expiry keeps such messages`,
    );
  reportStop(
    last,
    `To continue without duplicates, ${stopped?.code === 'LS_IMPORT_LINE' ? 'correct or remove that line, and ' : ''}run the command again${start.again === true && messages > 0 ? ' without --again' : ''}.`,
  );
}
