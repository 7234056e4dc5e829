/** Describes the queues of a status: all of a few, or the worst and the number of the others. A shared reason comes once. */
import { countWithNoun } from '../../base/index.ts';
import { queueText, stallText, worstQueues } from '../../core/verdict/index.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import type { ServerStatus, QueueReport } from '../../reports/index.ts';

const QUEUES_MAX = 10;

type Listed = { readonly [Key in 'queues' | 'pairTime']?: ServerStatus[Key] | undefined };

export function queueLines(
  { queues = [], pairTime = Date.now() }: Listed,
  prefix = '',
  isServing = true,
): string[] {
  const more = queues.length - QUEUES_MAX;
  const line = (row: QueueReport): string =>
    `${prefix}${quoteClientId(row.name)}: ${queueText(row, isServing)}`;
  const byReason = new Map<unknown, QueueReport[]>();
  for (const row of worstQueues(queues, QUEUES_MAX, pairTime)) {
    const reason = row.stall ? stallText(row.stall) : row;
    byReason.set(reason, [...(byReason.get(reason) ?? []), row]);
  }
  return [
    ...[...byReason].flatMap(([reason, rows]) =>
      rows.length === 1
        ? rows.map(line)
        : [
            ...rows.map((row) => line({ ...row, stall: null })),
            `in the ${rows.length} queues above, ${String(reason)}`,
          ],
    ),
    ...(more > 0 ? [`${countWithNoun(more, 'more queue')}: see lockstep queue list`] : []),
  ];
}
