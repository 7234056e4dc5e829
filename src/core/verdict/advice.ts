/** Sums up the verdict and the open problems as "Do now", for `lockstep`, its JSON and `status --nagios`. */
import { countWithNoun, otherServer, type ServerName } from '../../base/index.ts';
import type { PairVerdict } from '../../reports/index.ts';
import { lostContactTexts } from './lost-contact.ts';
import { assess } from './pair-verdict.ts';
import type { ProblemStatus as Status, Statuses } from './problem.ts';
import { problemSubjects, unlistedProblems, type SubjectFacts } from './problems.ts';

/** Clients that are missing after a takeover are mentioned for this long. */
const RECENT_MS = 3_600_000;
const PROBLEMS_MAX = 10;
/** More queues with the same causes share a line. */
const ALIKE_MAX = 3;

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
  const all = problemSubjects(input, now).sort((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)));
  const isWarning = all.some(isUrgent);
  const lines = linesOf(all);
  const shown = lines.filter(({ first }, n) => n < PROBLEMS_MAX || first.main.area === 'profile');
  const more = all.length + unlistedProblems(input) - shown.reduce((sum, { count }) => sum + count, 0);
  const lostContacts = [primary, secondary].flatMap((status) => lostContactTexts(status, input.verdict.word));
  return {
    problems: [...lostContacts, ...shown.map(({ text }) => text), ...(more > 0 ? [`And ${more} more.`] : [])],
    todo: lostContacts.length > 0 ? 'check again in a few seconds.' : todoOf(input, all),
    isWarning,
  };
}

const isUrgent = ({ level }: SubjectFacts): boolean => level !== 'minor';

/** Returns a line for each subject. Many queues with the same causes share the line of the worst. */
function linesOf(all: readonly SubjectFacts[]) {
  const keyOf = ({ main, all: facts }: SubjectFacts): string =>
    main.area === 'queue' && main.name !== undefined ? facts.map(({ cause }) => cause).join() : main.subject;
  return all.flatMap((first) => {
    const alike = all.filter((one) => keyOf(one) === keyOf(first));
    const text = first.main.detail ?? first.main.text;
    if (alike.length <= ALIKE_MAX) return { first, text, count: 1 };
    const others = `${countWithNoun(alike.length - 1, 'more queue')} have the same problem.`;
    return alike[0] === first ? { first, text: `${text} ${others}`, count: alike.length } : [];
  });
}

/** A status shows the rest in its table, except for the use of limits. */
const BELOW_TABLE: readonly string[] = ['store', 'profile', 'directory', 'service'];
const LIMIT_CAUSES: readonly string[] = ['limitReached', 'limitNear', 'clientMemory'];

/** Returns the problems that the table of a status does not explain, each with its next step. */
export const stepsBelowStatus = (pair: Statuses, now: number): string[] =>
  problemSubjects(pair, now)
    .filter(({ main }) => BELOW_TABLE.includes(main.area) || LIMIT_CAUSES.includes(main.cause))
    .map(({ main: { text, detail = text, todo } }) => `${detail} To fix that, ${todo}.`);

/** Returns what to do about a pair that is not protected. */
export function pairTodo(
  input: AdviceInput,
  problems: readonly SubjectFacts[] = problemSubjects(input, input.now),
): string {
  const { verdict, primary, secondary, now } = input;
  const missing = [primary, secondary].map((status) => missingClientsAdvice(status, now)).join('');
  if (missing === '' && !problems.some(isUrgent)) return verdict.todo;
  const { word, step, todo } = assess(input);
  // The verdict alone would call this step not urgent.
  return missing + (word === verdict.word && step === 'later' ? todo : verdict.todo);
}

function todoOf(input: AdviceInput, problems: readonly SubjectFacts[]): string {
  const { verdict, stranger, forced } = input;
  if (stranger !== undefined) return wrongSecretAdvice(stranger);
  const mains = problems.map(({ main }) => main);
  const commands = mains.flatMap(({ area, name, command }) =>
    area === 'queue' && name !== undefined ? 'lockstep queue list' : (command ?? []),
  );
  const lists = [...new Set(commands)].join(' and ');
  const steps = mains.filter(({ command }) => command === undefined);
  const salvage = steps.find(({ cause }) => cause === 'missingMessages' || cause === 'lostMessages');
  if (verdict.word !== 'PROTECTED') {
    const todo = pairTodo(input, problems);
    const all = salvage === undefined ? todo : `${todo} Then ${salvage.todo}.`;
    return lists === '' ? all : `${all} Also check ${lists}.`;
  }
  if (salvage !== undefined) return `${salvage.todo}.`;
  if (forced !== undefined)
    return `check what the pair has been missing since the ${forced} was forced to be active: run lockstep salvage list on the machine of the ${otherServer(forced)}, unless that was replaced.`;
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
