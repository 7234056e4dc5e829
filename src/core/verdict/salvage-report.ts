/** The problems of missing messages that were or may have been acknowledged. */
import { countText, countWithNoun } from '../../base/index.ts';
import type { DamageLoss, SalvageReport } from '../../reports/index.ts';
import { problem, problemsOf, type Wording, wholePair } from './problem.ts';
import { lossesText } from './store-report.ts';

export const LOSS_PROBLEMS = problemsOf(wholePair, {
  missingMessages: problem({
    area: 'store',
    level: 'critical',
    label: 'messages were set aside',
    help: 'emergency#messages-that-were-set-aside',
    find: ({ servers }) => [
      ...new Map(servers.flatMap(({ salvage = [] }) => salvage).map((one) => [one.id, one])).values(),
    ],
    words: missingWords,
  }),
  // A server that is not active may not know yet that the loss was confirmed.
  lostMessages: problem({
    area: 'store',
    level: 'critical',
    label: 'damaged messages were given up',
    help: 'recovery#messages-that-were-given-up',
    find: ({ active, servers }) => lostWords((active ?? servers[0])?.integrity?.lost ?? []),
    words: (wording) => wording,
  }),
});

/** Returns one wording for all, or none. */
export const lostWords = (lost: readonly DamageLoss[]): Wording[] =>
  lost.length === 0
    ? []
    : [
        {
          subject: 'Lost messages',
          text: `The pair has lost ${lossesText(lost)}.`,
          todo: 'have the lost messages sent again if you can, and run lockstep store confirm-loss',
        },
      ];

export function missingWords(report: SalvageReport): Wording {
  const { id, server } = report;
  return {
    subject: `Missing messages ${id}`,
    text: `The pair is missing ${messagesText(report)}. The ${server} has a copy.`,
    todo: `run lockstep salvage send ${server} ${id} on the machine of the ${server} to publish the missing messages, or lockstep salvage dismiss ${server} ${id} to do without them`,
  };
}

function messagesText({ messages, acknowledged, isExact }: SalvageReport): string {
  if (messages === 0) return 'an unknown number of messages that may have been acknowledged';
  const least = isExact ? '' : 'at least ';
  if (acknowledged === messages) return least + countWithNoun(messages, 'acknowledged message');
  const all = least + countWithNoun(messages, 'message');
  return acknowledged === 0
    ? `${all} that may have been acknowledged`
    : `${all}, of which at least ${countText(acknowledged)} ${acknowledged === 1 ? 'was' : 'were'} acknowledged`;
}
