/**
 * Formats the results of `lockstep doctor` in 80 columns: the verdict, the findings, and how long clients would wait.
 */
import { otherServer, pluralText, roundedTimeText } from '../../base/index.ts';
import { WIDTH, wrapLines } from '../terminal/wrap.ts';
import type { DoctorReport, ServerFinding, FailoverEstimate } from '../../reports/index.ts';

export type DoctorVerdict = 'NOT READY' | 'NEARLY READY' | 'READY';

export function doctorVerdict({ findings }: DoctorReport): DoctorVerdict {
  if (findings.some(({ gravity }) => gravity === 'repair')) return 'NOT READY';
  return findings.some(({ gravity }) => gravity === 'think') ? 'NEARLY READY' : 'READY';
}

const INDENT = ' '.repeat(8);

export function doctorScreen(report: DoctorReport, isAll: boolean, verdict = doctorVerdict(report)): string {
  const { pair, server, isWhole, isQuick, findings, waits } = report;
  const of = (gravity: ServerFinding['gravity']): ServerFinding[] =>
    findings.filter((one) => one.gravity === gravity);
  const [repairs, warnings, passed] = [of('repair'), of('think'), of('fine')];
  const other = otherServer(server);
  const who = isQuick
    ? `quick check of the ${server} only; it wrote nothing and did not contact the ${other}`
    : isWhole
      ? 'both servers were checked'
      : `the ${server} was checked, but not the ${other}`;
  return [
    `${verdict}   ${pair}`.slice(0, WIDTH),
    ...wrapLines(`${who.charAt(0).toUpperCase()}${who.slice(1)}.`),
    `${pluralText(repairs.length, 'thing')} to repair, ${warnings.length} to think about, ${passed.length} passed${isAll || passed.length === 0 ? '' : ' (--all shows them)'}.`,
    '',
    ...repairs.flatMap((one) => paragraph('REPAIR', one)),
    ...warnings.flatMap((one) => paragraph('THINK', one)),
    ...(isAll ? passed.flatMap((one) => paragraph('OK', one)) : []),
    ...(repairs.length + warnings.length > 0 || isAll ? [''] : []),
    ...(isAll ? [] : passed.filter(isAlwaysShown).flatMap(({ text }) => [...wrapLines(text), ''])),
    ...waitLines(waits),
  ].join('\n');
}

/** These findings answer a question, so they are shown even if they have passed. */
const isAlwaysShown = ({ check, on }: ServerFinding): boolean =>
  check === 'timeouts' || check === 'line' || (check === 'clients' && on === 'pair');

function paragraph(label: string, { on, text, remedy }: ServerFinding): string[] {
  const where = on === 'pair' ? '' : on === 'each' ? 'On both servers: ' : `On the ${on}: `;
  const lines = [
    ...wrapLines(`${where}${text}`, WIDTH - INDENT.length),
    ...(remedy === '' ? [] : wrapLines(remedy, WIDTH - INDENT.length)),
  ];
  return lines.map((line, n) => `${n === 0 ? label.padEnd(INDENT.length) : INDENT}${line}`);
}

function waitLines(waits: readonly FailoverEstimate[]): string[] {
  const widest = Math.max(...waits.map(({ what }) => what.length));
  return [
    'Estimated time that clients wait if',
    ...waits.map(({ what, ms }) => {
      const time = ms === null ? 'unknown' : roundedTimeText(ms);
      return `  ${what.padEnd(widest + 3)}${time.padStart(9)}`;
    }),
    'These are not upper limits: load adds to them, and so does draining the clients',
    'in a switchover. To measure the wait, run lockstep drill.',
  ];
}
