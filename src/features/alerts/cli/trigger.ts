/** The command `trigger`: lists triggers with their latest alerts, sends tests, and mutes them. */
import type { Command } from 'commander';
import { serversOf } from '../../../cli/access/servers.ts';
import { MUTE_MS_MAX } from '../core/index.ts';
import { sendToActive, readFromBoth, printRefusal } from '../../../cli/access/active-server.ts';
import { dateText, type ServerName } from '../../../base/index.ts';
import { parseTimeSpan } from '../../../cli/terminal/duration.ts';
import { exitCode } from '../../../cli/exit-codes.ts';
import { jsonText } from '../../../cli/terminal/json-text.ts';
import { ownServerCommand, type TargetOptions, type BodyOf } from '../../../cli/target-options.ts';
import { triggerLines } from './trigger-lines.ts';

type On = TargetOptions & Readonly<{ on: ServerName }>;
type CommandOptions = On & Readonly<{ why: string }>;

export function addTriggerCommand(program: Command): void {
  const group = program.command('trigger').description('manage triggers, which send alerts to operators');
  ownServerCommand(group, 'list', 'list the triggers with their recipients and latest alerts')
    .option('--json', 'print JSON', false)
    .action(async ({ on, json, ...options }: On & Readonly<{ json: boolean }>) => {
      const listings = await readFromBoth(on, options, (client) => client.get('/triggers'));
      if (json) return console.log(jsonText(listings));
      for (const line of triggerLines(listings)) console.log(line);
    });
  ownServerCommand(
    group,
    'test <name>',
    'send a test from this server to all recipients of a trigger',
  ).action(async (name: string, { on, ...options }: On) => {
    const { own } = await serversOf(on, options);
    const report = await own.post('/trigger-test', { name });
    if (report.kind !== 'done') {
      console.error(`lockstep: ${report.why} [${report.code}]`);
      process.exitCode = exitCode('refused');
      return;
    }
    for (const { way, why } of report.ways)
      console.log(`${way}: ${why === null ? 'sent' : `not sent: ${why}`}`);
    if (report.ways.some(({ why }) => why !== null)) process.exitCode = exitCode('refused');
  });
  const why = ['--why <text>', 'reason to record', 'requested by an operator'] as const;
  ownServerCommand(
    group,
    'mute <name> <time...>',
    'mute a trigger, for example for 2h or 30m; one week at most',
  )
    .option(...why)
    .action(async (name: string, args: readonly string[], options: CommandOptions, command: Command) => {
      const forMs = muteSpan(args.join(' '));
      if (forMs === null) return command.error('error: use a duration such as 2h or 30m, one week at most');
      await sendCommand(options, { type: 'mute', name, forMs, why: options.why });
    });
  ownServerCommand(
    group,
    'unmute <name>',
    'unmute a trigger; it immediately reports problems that still exist',
  )
    .option(...why)
    .action(async (name: string, options: CommandOptions) => {
      await sendCommand(options, { type: 'unmute', name, why: options.why });
    });
}

/** Returns null if it is not a duration, or too long. */
function muteSpan(text: string): number | null {
  try {
    const ms = parseTimeSpan(text);
    return ms <= MUTE_MS_MAX ? ms : null;
  } catch {
    return null;
  }
}

type TriggerCommand = BodyOf<'POST /triggers'>;

async function sendCommand({ on, ...options }: CommandOptions, request: TriggerCommand): Promise<void> {
  const report = await sendToActive(await serversOf(on, options), (client) =>
    client.post('/triggers', request),
  );
  if (report.kind !== 'done') printRefusal(report);
  else if (report.until !== null)
    console.log(
      `${request.name} is muted until ${dateText(report.until)}; it then reports problems that still exist`,
    );
  else console.log(report.wasSo ? `${request.name} was not muted` : `${request.name} is no longer muted`);
}
