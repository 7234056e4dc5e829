/** Lists the queues that clients share, sends dead letters back to them, and removes queues that no profile names. */
import type { Command } from 'commander';
import { bytesText, countWithNoun, type ServerName } from '../../base/index.ts';
import { isQueueReportFull, queueText } from '../../core/verdict/index.ts';
import { sendToActive, readFromActive, printRefusal } from '../access/active-server.ts';
import { exitCode } from '../exit-codes.ts';
import { deadLetterLine } from '../../features/forwards/cli/forward-lines.ts';
import {
  ownServerCommand,
  profileOf,
  type ResponseOf,
  type BodyOf,
  type TargetOptions,
} from '../target-options.ts';
import { requireConfirmation } from '../terminal/confirm.ts';
import { quoteClientId, stripUnprintable } from '../terminal/quote-client-id.ts';
import { jsonText } from '../terminal/json-text.ts';

type On = TargetOptions & Readonly<{ on: ServerName }>;
type Json = On & Readonly<{ json: boolean }>;
type Page = ResponseOf<'GET /declared-queues'>;
type Row = Page['queues'][number];
type Details = NonNullable<Page['details']>;

export function addQueueCommand(program: Command): void {
  const group = program.command('queue').description('manage queues, whose messages clients share');
  ownServerCommand(group, 'list', 'list the queues with their messages, readers and dead letters')
    .option('--json', 'print JSON', false)
    .action(async ({ on, json, ...options }: Json) => {
      const page = await fetchQueues(on, options);
      if (json) return console.log(jsonText(page));
      if (page.queues.length === 0)
        console.log('there are no queues; docs/QUEUES.md shows how to declare one');
      const width = Math.max(...page.queues.map(({ name }) => quoteClientId(name).length));
      for (const row of page.queues)
        console.log(`${quoteClientId(row.name).padEnd(width)}  ${rowText(row, page.whyNot)}`);
    });
  ownServerCommand(group, 'show <name>', 'show a queue, its readers, and its dead letters with their reasons')
    .option('--json', 'print JSON', false)
    .action(async (name: string, { on, json, ...options }: Json) => {
      const page = await fetchQueues(on, options, name);
      const row = rowIn(page, name);
      if (json) return console.log(jsonText(row === null ? null : { ...row, details: page.details }));
      if (row === null) return;
      console.log(`${quoteClientId(name)}  ${rowText(row, page.whyNot)}`);
      for (const line of page.details ? detailLines(page.details, row) : []) console.log(line);
    });
  ownServerCommand(group, 'return <name>', 'send the dead letters of a queue back to it').action(
    async (name: string, { on, ...options }: On) => {
      const report = await sendCommand(on, options, { type: 'return', name });
      if (report === null) return;
      console.log(`${countWithNoun(report.messages, 'dead letter')} returned to ${quoteClientId(name)}`);
      if (!report.isFull) return;
      console.error('The queue is full, so the other dead letters stay. Run this command again later.');
      process.exitCode = exitCode('refused');
    },
  );
  ownServerCommand(group, 'end <name>', 'remove a queue that is no longer in the profile, with its messages')
    .option('--yes', 'do it without asking', false)
    .action(async (name: string, { on, yes, ...options }: On & Readonly<{ yes: boolean }>) => {
      const row = rowIn(await fetchQueues(on, options), name);
      if (row === null) return;
      // Without messages, nothing is lost. The server refuses to remove a queue of the profile.
      if (row.state === 'leftOver' && row.messages + row.deadLetters > 0)
        await requireConfirmation(
          `This deletes the queue ${quoteClientId(name)} with ${countWithNoun(row.messages, 'message')} and ${countWithNoun(row.deadLetters, 'dead letter')}.`,
          'deleting it',
          { flag: '--yes', isConfirmed: yes },
        );
      const report = await sendCommand(on, options, { type: 'end', name });
      if (report !== null)
        console.log(`removed ${quoteClientId(name)} with ${countWithNoun(report.messages, 'message')}`);
    });
}

const fetchQueues = async (
  on: ServerName,
  options: TargetOptions,
  name: string | null = null,
): Promise<Page> =>
  readFromActive(await profileOf(on, options, 'look'), (client) => client.get('/declared-queues', { name }));

/** Returns null if there is no such queue, after printing that. */
function rowIn({ queues }: Page, name: string): Row | null {
  const row = queues.find((one) => one.name === name);
  if (row !== undefined) return row;
  console.error(`there is no queue ${quoteClientId(name)}; \`lockstep queue list\` shows all queues`);
  process.exitCode = exitCode('refused');
  return null;
}

/** Returns null if the command failed, after printing the reason. */
async function sendCommand(
  on: ServerName,
  options: TargetOptions,
  body: BodyOf<'POST /declared-queues'>,
): Promise<Extract<ResponseOf<'POST /declared-queues'>, { kind: 'done' }> | null> {
  const report = await sendToActive(await profileOf(on, options, 'look'), (client) =>
    client.post('/declared-queues', body),
  );
  if (report.kind === 'done') return report;
  printRefusal(report);
  return null;
}

/** Older releases give the reason only once for all queues. */
const rowText = (row: Row, whyNot: string | null): string =>
  stripUnprintable(queueText(row.state === 'waits' && whyNot !== null ? { ...row, whyNot } : row));

/** For example `2 queues with 12 messages and 1 dead letter; 1 full`. */
export function queuesText(rows: readonly Row[]): string {
  const sum = (of: 'messages' | 'deadLetters'): number => rows.reduce((all, row) => all + row[of], 0);
  const full = rows.filter(isQueueReportFull).length;
  const letters = sum('deadLetters') === 0 ? '' : ` and ${countWithNoun(sum('deadLetters'), 'dead letter')}`;
  return `${countWithNoun(rows.length, 'queue')} with ${countWithNoun(sum('messages'), 'message')}${letters}${full === 0 ? '' : `; ${full} full`}`;
}

function detailLines(details: Details, { deadLetters }: Row): string[] {
  const { from, messagesMax, sizeMax, whenFull, failuresMax, readers } = details;
  const more = deadLetters - details.deadLetters.length;
  return [
    ...from.map((filter) => `topics       ${quoteClientId(filter)}`),
    `limits       ${countWithNoun(messagesMax, 'message')}, ${bytesText(sizeMax)}; when full: ${whenFull}`,
    `failures     ${failuresMax === 0 ? 'unlimited' : `${failuresMax}, then a message becomes a dead letter`}`,
    ...readers.map(
      ({ clientId, isConnected }) =>
        `reader       ${quoteClientId(clientId)}${isConnected ? '' : ', not connected'}`,
    ),
    ...details.deadLetters.map((letter) => `dead letter  ${deadLetterLine(letter)}`),
    ...(more > 0 ? [`             and ${countWithNoun(more, 'newer dead letter')}`] : []),
  ];
}
