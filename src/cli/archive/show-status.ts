/** Shows the state of the archive on this machine, from its files. */
import {
  hasEndOfFirstSite,
  lastIndexed,
  missingIn,
  obedienceOf,
  readLocalStatus,
  readPromotion,
  sizeOf,
  type LocalStatus,
  type Promotion,
  type Timeline,
} from '../../archive/index.ts';
import {
  bytesText,
  countWithNoun,
  dateText,
  durationText,
  roundedTimeText,
  zonedText,
} from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import { jsonText } from '../terminal/json-text.ts';

/** The archive asks the active server each second. */
const CURRENT_MS = 5_000;
const LABEL_WIDTH = 13;

type State = 'CURRENT' | 'BEHIND' | 'PROMOTED' | 'STOPPED' | 'NOT RUNNING';

export async function showStatus({
  directory,
  json,
}: Readonly<{ directory: string; json: boolean }>): Promise<void> {
  const status = await readLocalStatus(directory);
  const report = summaryOf(status, await readPromotion(directory), Date.now());
  const isWell = report.state === 'CURRENT' && report.failedChecks.length === 0;
  process.exitCode = exitCode(!status.isRunning ? 'silent' : isWell ? 'done' : 'thoughtful');
  if (json) return console.log(jsonText({ directory, ...report }));
  for (const [label, text] of linesOf(report)) console.log(label.padEnd(LABEL_WIDTH) + text);
}

function summaryOf(
  { isRunning, progress, timelines: all }: LocalStatus,
  decided: Promotion | null,
  now: number,
) {
  const promotion = decided?.state === 'cancelled' ? null : decided;
  const timelines = all.filter(({ bases }) => bases.length > 0);
  const lagMs = progress && timelines.length > 0 ? Math.max(0, now - progress.at) + progress.lagMs : null;
  const stopped = isRunning ? (progress?.stopped ?? null) : null;
  const state: State = !isRunning
    ? 'NOT RUNNING'
    : stopped !== null
      ? 'STOPPED'
      : promotion !== null
        ? 'PROMOTED'
        : (lagMs ?? Infinity) < CURRENT_MS
          ? 'CURRENT'
          : 'BEHIND';
  const checks = timelines.flatMap(({ bases }) => bases).flatMap(({ check }) => check ?? []);
  return {
    ...{ state, lagMs, stopped },
    pair: progress?.pair ?? null,
    archive: progress?.archive ?? null,
    unreachable: isRunning ? (progress?.unreachable ?? []) : [],
    promotion: promotion && promotionOf(promotion, { isRunning, progress, timelines }),
    bytes: sizeOf(all),
    timelines: timelines.map(rangeOf),
    entriesNotIndexed: timelines
      .flatMap((timeline) =>
        missingIn(timeline, Math.max(timeline.facts.complete.seq, lastIndexed(timeline))),
      )
      .reduce((sum, { after, through }) => sum + through - after, 0),
    verifiedAt: checks.findLast(({ failure }) => failure === null)?.at ?? null,
    failedChecks: checks.flatMap(({ at, failure }) => (failure === null ? [] : { at, why: failure })),
  };
}

function promotionOf(promotion: Promotion, { isRunning, progress, timelines }: LocalStatus) {
  const { state, at, why } = promotion;
  const position = 'position' in promotion ? promotion.position : null;
  const servers = isRunning ? (progress?.servers ?? []) : [];
  const last = progress?.entry ?? 0;
  return {
    ...{ state, at, why },
    entry: position?.seq ?? null,
    laterEntries: position === null ? 0 : Math.max(0, last - position.seq),
    hasGap: position !== null && (timelines.at(-1)?.number ?? 0) > position.timeline,
    isFinal: progress !== null && hasEndOfFirstSite(progress),
    servers: servers.map((server) =>
      'retirement' in promotion
        ? obedienceOf(server, promotion).text
        : `${server.address} ${server.answer === null ? 'does not answer the archive' : server.answer.isActive ? 'is active' : 'is not retired'}`,
    ),
  };
}

function promotionLines(promotion: ReturnType<typeof promotionOf> | null): (readonly [string, string])[] {
  if (promotion === null) return [];
  const { state, at, why, entry, laterEntries, hasGap, isFinal, servers } = promotion;
  const later = `${countWithNoun(laterEntries, 'entry', 'entries')}${hasGap ? ', with a gap' : ''}`;
  const next = {
    moving:
      'the move is not finished. Repeat lockstep archive promote --planned, or run lockstep archive unretire',
    promoted: 'when the second site serves, run lockstep archive retire',
    confirmed: isFinal ? null : 'keep the archive running until it has the end of the first site',
    cancelled: null,
  }[state];
  const lost = `${later}${isFinal ? '' : ' so far'}${laterEntries > 0 ? ': lockstep archive replay --lost' : ''}`;
  return [
    ['promoted', `${dateText(at)}${entry === null ? '' : `, with entry ${entry}`}: ${why}`],
    ...servers.map((text) => ['first site', text] as const),
    ...(entry === null ? [] : [['since then', lost] as const]),
    ...(next === null ? [] : [['next', next] as const]),
  ];
}

const rangeOf = ({ number, bases: [first], facts: { complete, gap } }: Timeline) => ({
  number,
  from: first?.at ?? 0,
  until: Math.max(complete.at, first?.at ?? 0),
  firstEntry: (first?.seq ?? 0) + 1,
  lastEntry: complete.seq,
  gapBefore: gap,
});

function linesOf(report: ReturnType<typeof summaryOf>): (readonly [label: string, text: string])[] {
  const { state, lagMs, stopped, timelines, verifiedAt } = report;
  const lag = lagMs === null ? null : lagMs < 60_000 ? roundedTimeText(lagMs) : durationText(lagMs);
  const behind = lag === null ? 'without a base backup yet' : `${lag} behind`;
  const names = report.pair === null ? '' : `archive ${report.archive} of ${report.pair}, `;
  return [
    [state, `${names}${report.promotion === null ? `${behind}, ` : ''}${bytesText(report.bytes)}`],
    ...(stopped === null ? [] : [['cause', stopped] as const]),
    ...promotionLines(report.promotion),
    ...report.unreachable.map((why) => ['server', why] as const),
    ...timelines.flatMap(({ number, from, until, gapBefore: gap }, index) => [
      ...(gap === null || index === 0
        ? []
        : [['gap', `${dateText(gap.from)} to ${dateText(gap.to)}, because ${gap.why}`] as const]),
      ['covers', `${zonedText(from)} to ${zonedText(until)} (timeline ${number})`] as const,
    ]),
    ...(report.entriesNotIndexed === 0
      ? []
      : [
          [
            'index',
            `${countWithNoun(report.entriesNotIndexed, 'entry', 'entries')} not yet indexed for traces`,
          ] as const,
        ]),
    ['verified', verifiedAt === null ? 'not yet' : dateText(verifiedAt)],
    ...report.failedChecks.map(({ at, why }) => ['failed', `${dateText(at)}: ${why}`] as const),
  ];
}
