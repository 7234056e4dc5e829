/** Formats the list of triggers for a screen of 80 columns. */
import type { ResponseOf } from '../../../cli/target-options.ts';

export type TriggersListing = ResponseOf<'GET /triggers'>;
import { dateText, type ServerName } from '../../../base/index.ts';
import { wrapLines, WIDTH } from '../../../cli/terminal/wrap.ts';
import { offInQuarantine } from '../../../core/verdict/index.ts';

/** Null if a server is not responding, or runs a release without this list. */
export type BothTriggerListings = Readonly<Record<ServerName, TriggersListing | null>>;

type Row = TriggersListing['triggers'][number];
type MethodRow = Row['ways'][number];

const INDENT = '  ';

export function triggerLines({ primary, secondary }: BothTriggerListings): string[] {
  const listings = [primary, secondary].filter((listing) => listing !== null);
  // The active server has the latest state.
  const all = listings
    .sort((a, b) => Number(b.isServing) - Number(a.isServing))
    .flatMap(({ triggers }) => triggers);
  const names = [...new Set(all.map(({ name }) => name))];
  if (names.length === 0)
    return [listings[0]?.isQuarantined ? offInQuarantine('triggers') : 'the profile has no triggers'];
  return names.flatMap((name) => linesOf(all.filter((row) => row.name === name)));
}

/** `rows`: one trigger, as reported by one or both servers. */
function linesOf(rows: readonly Row[]): string[] {
  const [row] = rows;
  if (row === undefined) return [];
  const { name, when, ways, muted } = row;
  return [
    ...block(`${name}: ${when}`, ''),
    ...rows.flatMap(({ open, openCount }) => [
      ...open.flatMap(({ subject, since }) => block(`OPEN since ${dateText(since)}: ${subject}`)),
      ...(openCount > open.length ? block(`and ${openCount - open.length} more`) : []),
    ]),
    ...ways.flatMap(({ way, to }) => {
      const reports = rows.flatMap((one) => one.ways.filter((its) => its.way === way));
      return block(`${way} to ${to}: ${resultText(reports)}`);
    }),
    ...(muted === null ? [] : block(`muted until ${dateText(muted.until)} by ${muted.by}: ${muted.why}`)),
  ];
}

/** Uses the latest result of both servers, because each knows only its own. */
function resultText(reports: readonly MethodRow[]): string {
  const latest = reports
    .flatMap((method) => (method.latest === null ? [] : [method.latest]))
    .sort((a, b) => b.at - a.at)
    .at(0);
  const pending = Math.max(...reports.map((method) => method.owed));
  if (latest === undefined) return pending === 0 ? 'nothing sent yet' : `${pending} being sent`;
  const at = dateText(latest.at);
  if (latest.is === 'sent') return `sent ${at}${pending === 0 ? '' : `; ${pending} being sent`}`;
  const sentAt = Math.max(0, ...reports.map((method) => method.latest?.sentAt ?? 0));
  const before = sentAt === 0 ? '' : `; the last one that was delivered was sent ${dateText(sentAt)}`;
  return latest.is === 'waits'
    ? `${Math.max(pending, 1)} waiting since ${at}: ${latest.why}${before}`
    : `lost ${at}: ${latest.why}${before}`;
}

const block = (text: string, indent = INDENT): string[] =>
  wrapLines(text, WIDTH - INDENT.length - indent.length).map((line, n) =>
    n === 0 ? `${indent}${line}` : `${indent}${INDENT}${line}`,
  );
