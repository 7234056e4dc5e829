/**
 * Writes an availability report for audits: how long the pair was in service and protected, and every
 * interruption, takeover, drill and command. Uses the event logs of both servers.
 */
import type { Command } from 'commander';
import type { ServerName } from '../../base/index.ts';
import { historyOf, type PairEvent } from '../../core/events/index.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { jsonText } from '../terminal/json-text.ts';
import { readMergedEvents, type MergedEvents } from './merged-events.ts';
import { parseSince } from '../terminal/since.ts';
import { writeOutput } from '../terminal/output-file.ts';
import { reportPage, type AvailabilityReport } from './report-page.ts';
import { ownServerCommand, type TargetOptions } from '../target-options.ts';

type ReportOptions = TargetOptions &
  Readonly<{ on: ServerName; since: number; output?: string; json: boolean }>;

/** Matches the start of a report as Markdown or JSON, including those of older releases. */
export const REPORT_START =
  /^(# .+(, \d{4}-\d\d-\d\d [\d:]{8} to \d{4}-|\n\n(Nobody has served in this time|According to the events, no server))|\{\s*"pair": .*,\s*"madeAt": ")/;

export function addReportCommand(program: Command): void {
  ownServerCommand(program, 'report', 'report how long the pair was in service and protected, for audits')
    .option(
      '--since <time>',
      'start of the period, for example 90d or 2026-10-01; default: the first event',
      parseSince,
      0,
    )
    .option('--output <file>', 'write the report to a file')
    .option('--json', 'write JSON instead of Markdown', false)
    .action(async ({ on, since, output, json, ...options }: ReportOptions) => {
      const servers = await serversOf(on, options);
      const merged = await readMergedEvents(servers, options);
      const { missing } = merged;
      const report = reportOf(servers.pairName, merged, { from: since, to: Date.now() });
      const text = json ? `${jsonText(report)}\n` : reportPage(report);
      if (output === undefined) process.stdout.write(text);
      else await writeOutput(output, text, REPORT_START);
      for (const warning of missing) console.error(`lockstep: ${warning}`);
      if (missing.length === 2) process.exitCode = exitCode('silent');
    });
}

export function reportOf(
  pair: string,
  { events, unreachable, missing }: MergedEvents,
  { from, to }: Readonly<{ from: number; to: number }>,
): AvailabilityReport {
  const of = (type: PairEvent['type']): PairEvent[] =>
    events.filter((event) => event.type === type && event.at >= from && event.at < to);
  return {
    pair,
    madeAt: new Date(to).toISOString(),
    history: historyOf({ events, unreachable }, { from, to }),
    drills: of('drill'),
    orders: of('order'),
    missing,
  };
}
