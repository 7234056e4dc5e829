/** Sums up the verdict and the open problems as "Do now", for `lockstep`, its JSON and `status --nagios`. */
import { countWithNoun, otherServer, type ServerName } from '../../base/index.ts';
import type { PairVerdict } from './pair-verdict.ts';
import type { FoundProblem } from './problem.ts';
import { findProblems, unlistedProblems, type ProblemStatus as Status } from './problems.ts';

/** Clients that are missing after a takeover are mentioned for this long. */
const RECENT_MS = 3_600_000;
const PROBLEMS_MAX = 10;

export type AdviceInput = Readonly<Record<ServerName, Status | null>> &
  Readonly<{
    verdict: Pick<PairVerdict, 'word' | 'todo'>;
    now: number;
    /** The server that uses another `pair.secret` than the caller. */
    stranger?: ServerName | undefined;
    /** The server that was forced to be active, if the event log shows no `salvage` since. */
    forced?: ServerName | undefined;
  }>;

export type Advice = Readonly<{
  /** One sentence each. A loss of contact comes first, then those that cause the warning. */
  problems: readonly string[];
  todo: string;
  /** A monitor should warn, even if the pair is protected. */
  isWarning: boolean;
}>;

export function adviceFor(input: AdviceInput): Advice {
  const { primary, secondary, now } = input;
  const all = findProblems(input, now).sort(
    (a, b) => Number(b.isUrgent === true) - Number(a.isUrgent === true),
  );
  const isWarning = all[0]?.isUrgent === true;
  const shown = all.filter(({ area }, n) => n < PROBLEMS_MAX || area === 'profile');
  const more = all.length + unlistedProblems(input) - shown.length;
  const lostContacts = [primary, secondary].flatMap((status) => lostContactTexts(status, input.verdict.word));
  return {
    problems: [
      ...lostContacts,
      ...shown.map(({ text, detail = text }) => detail),
      ...(more > 0 ? [`And ${more} more.`] : []),
    ],
    todo: lostContacts.length > 0 ? 'check again in a few seconds.' : todoOf(input, all),
    isWarning,
  };
}

/**
 * Describes a loss of contact that the verdict does not show yet. It is no warning, because the other server may
 * answer before `peerTimeout`.
 */
export function lostContactTexts(status: Status | null, word: PairVerdict['word']): string[] {
  if (status?.peer === undefined) return [];
  const { server, peer } = status;
  const other = otherServer(server);
  if (peer.missedHeartbeats !== undefined)
    return [`The ${server} has missed ${peer.missedHeartbeats} heartbeats of the ${other}.`];
  // The web console shows a new verdict only after a second.
  if (word !== 'PROTECTED' || peer.state !== 'DEAD') return [];
  return [
    peer.isStopped === true
      ? `The ${other} was stopped.`
      : `The ${server} has lost contact with the ${other}.`,
  ];
}

/** Returns what to do about a pair that is not protected. */
export function pairTodo(
  input: AdviceInput,
  problems: readonly FoundProblem[] = findProblems(input, input.now),
): string {
  const { verdict, primary, secondary, now } = input;
  const missing = [primary, secondary].map((status) => missingClientsAdvice(status, now)).join('');
  return missing !== '' || problems.some(({ isUrgent }) => isUrgent)
    ? missing + verdict.todo.replace('This is not urgent. ', '')
    : verdict.todo;
}

function todoOf(input: AdviceInput, problems: readonly FoundProblem[]): string {
  const { verdict, stranger, forced } = input;
  if (stranger !== undefined) return wrongSecretAdvice(stranger);
  const commands = problems.flatMap(
    ({ command }) => command?.replace(/^lockstep queue .*/s, 'lockstep queue list') ?? [],
  );
  const lists = [...new Set(commands)].join(' and ');
  const steps = problems.filter(({ command }) => command === undefined);
  const salvage = steps.find(({ area }) => area === 'store');
  if (verdict.word !== 'PROTECTED') {
    const todo = pairTodo(input, problems);
    const all = salvage === undefined ? todo : `${todo} Then ${salvage.todo}.`;
    return lists === '' ? all : `${all} Also check ${lists}.`;
  }
  if (salvage !== undefined) return `${salvage.todo}.`;
  if (forced !== undefined)
    return `check what the pair has been missing since the ${forced} was forced to be active: run lockstep salvage list on the machine of the ${otherServer(forced)}.`;
  const next = steps[0]?.todo;
  if (next !== undefined) return `${next}.${lists === '' ? '' : ` Also check ${lists}.`}`;
  return lists === '' ? 'nothing.' : `fix that, then check ${lists}.`;
}

/** Empty unless the active server has fewer clients than the other one had before a recent takeover. */
function missingClientsAdvice(status: Status | null, now: number): string {
  if (status?.lastTakeover === undefined || now - status.lastTakeover.at > RECENT_MS) return '';
  const missing = (status.lastTakeover.clientsBefore ?? 0) - (status.clients ?? Infinity);
  if (missing <= 0) return '';
  const addresses = status.addresses?.length ? 'uses the floating address, or has that' : 'has the address';
  // Only the numbers are known, and a client may have come back and finished.
  return `${countWithNoun(missing, 'client fewer is', 'fewer clients are')} connected than before the takeover. Unless you expect that, check that every client ${addresses} of the ${status.server}. `;
}

/** Explains what to do if a server has another secret than the profile. */
export const wrongSecretAdvice = (name: ServerName): string =>
  `The ${name} has a different pair.secret from the profile here. Write the same secret to both profiles, on both machines. Then run systemctl restart lockstep on the machine whose server still uses the old one.`;
