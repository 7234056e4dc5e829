/**
 * The command `forward`: manages forwards, which send messages to other systems. Pauses and messages that were set
 * aside survive a takeover.
 */
import type { Command } from 'commander';
import type { ServerName } from '../../../base/index.ts';
import { sendToActive, readFromBoth, printRefusal } from '../../../cli/access/active-server.ts';
import { serversOf } from '../../../cli/access/servers.ts';
import { exitCode } from '../../../cli/exit-codes.ts';
import { browse, withBrowseFlags, type BrowseFlags } from '../../../cli/messages/browse.ts';
import { CliError, cliErrors } from '../../../cli/errors.ts';
import {
  ownServerCommand,
  savedProfileOf,
  type ResponseOf,
  type TargetOptions,
} from '../../../cli/target-options.ts';
import { quoteClientId, stripUnprintable } from '../../../cli/terminal/quote-client-id.ts';
import { jsonText } from '../../../cli/terminal/json-text.ts';
import { forwardLines } from './forward-lines.ts';
import { addQueueCommands } from './forward-queue.ts';

type On = TargetOptions & Readonly<{ on: ServerName }>;
type Json = On & Readonly<{ json: boolean }>;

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
      (report) => report?.kind === 'done' && report.trouble === null && report.isUnproven !== true,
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

/** Null: that server is not responding. */
function tryLines(report: ResponseOf<'POST /forwards'> | null): string[] {
  if (report === null) return ['not responding'];
  if (report.kind !== 'done') return [report.why];
  const notes =
    report.isApplied === false ? ['these settings are not applied yet; `lockstep apply` does that'] : [];
  if (report.trouble === null)
    return [
      report.isUnproven ? 'connects, but is not shown to work' : 'works',
      ...(report.warnings ?? []).map((text) => `warning: ${text}`),
      ...notes,
    ];
  const { why, todo } = report.trouble;
  return [todo === '' ? why : `${why}. Do now: ${todo}`, ...notes];
}
