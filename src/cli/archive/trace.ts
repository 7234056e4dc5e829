/** Prints what became of the messages with an ID, or of those that meet conditions. */
import { requireArchive, trace, type TraceReport } from '../../archive/index.ts';
import type { PayloadFormat } from '../../base/index.ts';
import { checkSelector } from '../../core/selector/index.ts';
import { dropPrivileges } from '../drop-privileges.ts';
import { exitCode } from '../exit-codes.ts';
import type { ConditionFlags } from '../messages/condition-flags.ts';
import { jsonText } from '../terminal/json-text.ts';
import { onSignals, STOP_SIGNALS } from '../terminal/signals.ts';
import { showProgress } from './progress.ts';
import { NOT_RECORDED, traceLines } from './trace-lines.ts';

export type TraceOptions = ConditionFlags &
  Readonly<{
    directory: string;
    since?: number;
    until?: number;
    count: number;
    body: boolean;
    format: PayloadFormat;
    json: boolean;
  }>;

/** `fail`: ends the command, because its command line is wrong. */
export async function showTrace(
  value: string | undefined,
  options: TraceOptions,
  fail: (why: string) => never,
): Promise<void> {
  const { directory, id, text, anywhere, count, body, format, json } = options;
  const selector = options.selector === undefined ? undefined : checkSelector(options.selector, 'queue');
  if (selector !== undefined && 'why' in selector) fail(`${selector.why} [${selector.code}]`);
  const given = (...times: (number | undefined)[]): number[] => times.filter((at) => at !== undefined);
  const [starts, ends] = [given(options.since, options.newerThan), given(options.until, options.olderThan)];
  const [since, until] = [Math.max(...starts), Math.min(...ends)];
  if (since >= until) fail('the period ends before it starts');
  if ((value ?? id ?? selector ?? text ?? anywhere ?? starts[0] ?? ends[0]) === undefined)
    fail('name an ID, or conditions such as --anywhere 4711 --since 09:00');
  await requireArchive(directory);
  // Root would leave files that the service can't read.
  dropPrivileges(directory, null);
  // It may restore a state, which has all messages. So Ctrl-C must not leave its files.
  const interrupt = new AbortController();
  onSignals(
    STOP_SIGNALS,
    () => interrupt.abort(),
    () => process.exit(exitCode('interrupted')),
  );
  const query = {
    ...{
      value: value?.trim(),
      conditions: { id: id?.trim(), selector, text, anywhere },
      count,
      withBody: body,
    },
    ...{ since: starts.length > 0 ? since : undefined, until: ends.length > 0 ? until : undefined },
  };
  const report = await trace(directory, query, showProgress(interrupt.signal)).catch((error: unknown) => {
    if (interrupt.signal.aborted) process.exit(exitCode('interrupted'));
    throw error;
  });
  if (report.notIndexed.some(({ why }) => why !== null)) process.exitCode = exitCode('refused');
  if (json) return console.log(jsonText(asJson(report)));
  for (const line of traceLines(report, { format, isLookup: (value ?? id) !== undefined })) console.log(line);
}

const asJson = (report: TraceReport) => ({
  ...report,
  messages: report.messages.map(({ body, ...message }) => ({
    ...message,
    body: body && Buffer.from(body).toString('base64'),
  })),
  notRecorded: NOT_RECORDED,
});
