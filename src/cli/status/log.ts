/** Shows the event log of both servers. */
import type { Command } from 'commander';
import { eventLine, describeEvent, type PairEvent } from '../../core/events/index.ts';
import { withLocalHints } from '../../io/system/index.ts';
import { dateText, type ServerName } from '../../base/index.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { readMergedEvents } from './merged-events.ts';
import { escapeUnprintableJson } from '../terminal/json-text.ts';
import { parseSince } from '../terminal/since.ts';
import { ownServerCommand, type TargetOptions } from '../target-options.ts';

type LogOptions = TargetOptions & Readonly<{ on: ServerName; since: number; orders: boolean; json: boolean }>;

export function addLogCommand(program: Command): void {
  ownServerCommand(program, 'log', 'show what has happened to the pair, from the event logs of both servers')
    .option('--since <time>', 'start of the period, for example 30m, 24h, 7d or 2026-12-18', parseSince, 0)
    .option('--orders', "show only operators' commands", false)
    .option('--json', 'print one JSON object per line', false)
    .action(async ({ on, since, orders, json, ...options }: LogOptions) => {
      const { events, missing } = await readMergedEvents(await serversOf(on, options), options);
      const selected = events.filter(({ at, type }) => at >= since && (!orders || type === 'order'));
      process.stdout.write(
        selected
          .map((event) => (json ? escapeUnprintableJson(eventLine(event)) : `${eventLogLine(event)}\n`))
          .join(''),
      );
      for (const text of missing) console.error(`lockstep: ${text}`);
      if (missing.length === 2) process.exitCode = exitCode('silent');
    });
}

function eventLogLine(event: PairEvent): string {
  const text = withLocalHints(describeEvent(event)).replaceAll(/\s+/g, ' ');
  return `${dateText(event.at)}  ${event.server.padEnd(9)}  ${text}`;
}
