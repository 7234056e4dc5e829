/**
 * Formats the status as one line with an exit code for Nagios. Source: the Monitoring Plugins' development
 * guidelines.
 */
import { countWithNoun } from '../../base/index.ts';
import { adviceFor, pairVerdict, openProblems } from '../../core/verdict/index.ts';
import { stripUnprintable } from '../terminal/quote-client-id.ts';
import type { PairCondition } from '../../reports/index.ts';
import type { PairStatus } from './status-screen.ts';

export const NAGIOS_UNKNOWN = 3;

/** NO ANSWER is critical, because no server can report the problem itself. */
const CODES: Readonly<Record<PairCondition, 0 | 1 | 2>> = {
  PROTECTED: 0,
  'AT RISK': 1,
  ALONE: 1,
  'CATCHING UP': 1,
  DOWN: 2,
  'NO ANSWER': 2,
};
const NAMES = ['OK', 'WARNING', 'CRITICAL'] as const;

export function nagiosLine(pair: PairStatus, now = Date.now()): Readonly<{ line: string; code: number }> {
  const verdict = pairVerdict(pair);
  const { word, why } = verdict;
  const { problems, todo, isWarning } = adviceFor({ ...pair, verdict, now });
  const code = CODES[word] === 0 && isWarning ? 1 : CODES[word];
  const serving = [pair.primary, pair.secondary].find((one) => one?.lock.isHeld);
  const numbers = serving ? ` | clients=${serving.clients} waiting=${serving.queuedMessages}` : '';
  const next = code === 0 && problems.length === 0 ? [] : [`Do now: ${todo}`];
  const text = [`${NAMES[code]} - ${word}: ${why}.`, ...problems, ...next].join(' ');
  return { line: nagiosText(text) + numbers, code };
}

/** Nagios shows the first line in its lists, and the others as details. It cuts longer output. */
const [SUBJECTS_MAX, DETAILS_MAX] = [5, 20] as const;

export const ASK_BOTH = 'Check that --servers names both servers, and that both can be reached.';

/** Covers all open problems. */
export function nagiosProblems(pair: PairStatus, now = Date.now()): ReturnType<typeof nagiosLine> {
  const verdict = pairVerdict(pair);
  const { flow, problems, more } = openProblems({ ...pair, verdict }, now);
  const critical = problems.filter(({ severity }) => severity === 'critical').length;
  const count = problems.length + more;
  if (count === 0 && flow.word === 'UNKNOWN')
    return { line: nagiosText(`UNKNOWN - ${verdict.word}. ${flow.means} ${ASK_BOTH}`), code: NAGIOS_UNKNOWN };
  const code = critical > 0 ? 2 : count > 0 ? 1 : 0;
  const subjects = problems
    .slice(0, SUBJECTS_MAX)
    .map(({ subject }) => subject)
    .join(', ');
  const found =
    count === 0
      ? 'no open problems'
      : `${countWithNoun(count, 'open problem')}: ${subjects}${count > SUBJECTS_MAX ? ' and more' : ''}`;
  const first = nagiosText(`${NAMES[code]} - ${verdict.word}, messages ${flow.word}, ${found}`);
  const details = problems
    .slice(0, DETAILS_MAX)
    .map(({ subject, text, todo }) => oneLine(`${subject}: ${text} ${todo}`));
  return { line: [`${first} | problems=${count} critical=${critical}`, ...details].join('\n'), code };
}

/** Replaces bars, which separate the performance data, and line ends. */
const oneLine = (text: string): string => stripUnprintable(text).replaceAll('|', '/').replaceAll(/\s+/g, ' ');

export const nagiosText = (text: string): string => `LOCKSTEP ${oneLine(text)}`;
