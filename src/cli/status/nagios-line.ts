/**
 * Formats the status as one line with an exit code for Nagios. Source: the Monitoring Plugins' development
 * guidelines.
 */
import { adviceFor, pairVerdict, type PairCondition } from '../../core/verdict/index.ts';
import { stripUnprintable } from '../terminal/quote-client-id.ts';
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

/** Replaces bars, which separate the performance data, and line ends. */
export const nagiosText = (text: string): string =>
  `LOCKSTEP ${stripUnprintable(text).replaceAll('|', '/').replaceAll(/\s+/g, ' ')}`;
