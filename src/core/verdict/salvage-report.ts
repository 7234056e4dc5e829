/** Defines what a server reports about missing messages that were or may have been acknowledged, and the words for it. */
import { countText, countWithNoun, type ServerName } from '../../base/index.ts';
import type { FoundProblem } from './problem.ts';
import { lossesText, type IntegrityReport } from './store-report.ts';

export type SalvageReport = Readonly<{
  id: string;
  /** The server that has set the messages aside. */
  server: ServerName;
  messages: number;
  /** How many of them are known to have been acknowledged. */
  acknowledged: number;
  /** False if there may be more messages than were counted. */
  isExact: boolean;
}>;

const MISSING = { area: 'store', severity: 'critical', isUrgent: true } as const;

export function salvageProblems(
  statuses: readonly (Readonly<{
    state?: string;
    salvage?: readonly SalvageReport[] | undefined;
    integrity?: Pick<IntegrityReport, 'lost'> | undefined;
  }> | null)[],
): FoundProblem[] {
  const reports = new Map(statuses.flatMap((one) => one?.salvage ?? []).map((one) => [one.id, one]));
  const setAside = [...reports.values()].map((report) => {
    const { id, server } = report;
    return {
      ...MISSING,
      subject: `Missing messages ${id}`,
      text: `The pair is missing ${messagesText(report)}. The ${server} has a copy.`,
      todo: `run lockstep salvage send ${server} ${id} on the machine of the ${server} to publish the missing messages, or lockstep salvage dismiss ${server} ${id} to do without them`,
    };
  });
  // A server that is not active may not know yet that the loss was confirmed.
  const reporting =
    statuses.find((one) => /^(ACTIVE|STANDALONE)/.test(one?.state ?? '')) ??
    statuses.find((one) => one !== null);
  const lost = reporting?.integrity?.lost ?? [];
  if (lost.length === 0) return setAside;
  return [
    ...setAside,
    {
      ...MISSING,
      subject: 'Lost messages',
      text: `The pair has lost ${lossesText(lost)}.`,
      todo: 'have the lost messages sent again if you can, and run lockstep store confirm-loss',
    },
  ];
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
