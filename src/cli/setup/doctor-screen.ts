/**
 * Formats the results of `lockstep doctor` in 80 columns: the verdict, the findings, and how long clients would wait.
 */
import { timeText, type Examination, type ServerFinding, type Wait } from '../../core/doctor/index.ts';
import { WIDTH, wrapped } from '../terminal/wrapped.ts';

export type DoctorVerdict = 'NOT READY' | 'NEARLY READY' | 'READY';

export function doctorVerdict({ findings }: Examination): DoctorVerdict {
  if (findings.some(({ gravity }) => gravity === 'repair')) return 'NOT READY';
  return findings.some(({ gravity }) => gravity === 'think') ? 'NEARLY READY' : 'READY';
}

const INDENT = ' '.repeat(8);

export function doctorScreen(
  examination: Examination,
  isAll: boolean,
  verdict = doctorVerdict(examination),
): string {
  const { pair, server, isWhole, isQuick, findings, waits } = examination;
  const of = (gravity: ServerFinding['gravity']): ServerFinding[] =>
    findings.filter((one) => one.gravity === gravity);
  const [repairs, thoughts, fine] = [of('repair'), of('think'), of('fine')];
  const other = server === 'primary' ? 'secondary' : 'primary';
  const who = isQuick
    ? `quick check of the ${server} only; it wrote nothing and did not contact the ${other}`
    : isWhole
      ? 'both servers were checked'
      : `the ${server} was checked, but not the ${other}`;
  return [
    `${verdict}   ${pair}`.slice(0, WIDTH),
    ...wrapped(`${who.charAt(0).toUpperCase()}${who.slice(1)}.`),
    `${countOf(repairs.length)} to repair, ${thoughts.length} to think about, ${fine.length} in order${isAll || fine.length === 0 ? '' : ' (--all shows them)'}.`,
    '',
    ...repairs.flatMap((one) => paragraph('REPAIR', one)),
    ...thoughts.flatMap((one) => paragraph('THINK', one)),
    ...(isAll ? fine.flatMap((one) => paragraph('OK', one)) : []),
    ...(repairs.length + thoughts.length > 0 || isAll ? [''] : []),
    ...(isAll ? [] : fine.filter(isAlwaysShown).flatMap(({ text }) => [...wrapped(text), ''])),
    ...waitLines(waits),
  ].join('\n');
}

/** The timeouts and the wait of connected clients answer a question, so they are shown even if they are in order. */
const isAlwaysShown = ({ check, on }: ServerFinding): boolean =>
  check === 'timeouts' || (check === 'clients' && on === 'pair');

const countOf = (count: number): string => `${count} ${count === 1 ? 'thing' : 'things'}`;

function paragraph(label: string, { on, text, remedy }: ServerFinding): string[] {
  const where = on === 'pair' ? '' : on === 'each' ? 'On both servers: ' : `On the ${on}: `;
  const lines = [
    ...wrapped(`${where}${text}`, WIDTH - INDENT.length),
    ...(remedy === '' ? [] : wrapped(remedy, WIDTH - INDENT.length)),
  ];
  return lines.map((line, n) => `${n === 0 ? label.padEnd(INDENT.length) : INDENT}${line}`);
}

function waitLines(waits: readonly Wait[]): string[] {
  const widest = Math.max(...waits.map(({ what }) => what.length));
  return [
    'Longest time that clients wait if',
    ...waits.map(({ what, ms }) => {
      const time = ms === null ? 'unknown' : timeText(ms);
      return `  ${what.padEnd(widest + 3)}${time.padStart(9)}`;
    }),
  ];
}
