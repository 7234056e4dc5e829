/**
 * The list of open problems, from the statuses of both servers. The terminal, the web console, the API, the metrics and
 * alerts all read it. Source: docs/operate/status.md.
 */
import {
  asSentence,
  countWithNoun,
  PROBLEM_CAUSES,
  PROBLEM_LEVELS,
  type CauseTraits,
  type ProblemCause,
} from '../../base/index.ts';
import { activeIn, pairFacts, problemFacts, type DatedVerdict, type Statuses } from './problem-facts.ts';
import { wordingOf } from './problem-words.ts';
import { PAIR_SUBJECT, type Info, type Problem, type ProblemFact, type Wording } from './problem.ts';

export const FLOW_WORDS = ['MOVING', 'STUCK', 'STOPPED', 'UNKNOWN'] as const;

export type OpenProblems = Readonly<{
  /** Whether messages are moving. */
  flow: Readonly<{ word: (typeof FLOW_WORDS)[number]; means: string }>;
  /** The worst first. */
  problems: readonly Problem[];
  /** Number of queues with problems that a short status leaves out. */
  more: number;
  /** Absent if there are none. */
  info?: readonly Info[] | undefined;
}>;

type Worded = Wording & CauseTraits & Readonly<{ fact: ProblemFact }>;

/** The facts about one subject. */
export type SubjectFacts = Readonly<{ main: Worded; all: readonly Worded[]; level: CauseTraits['level'] }>;

const CAUSE_ORDER = new Map(Object.keys(PROBLEM_CAUSES).map((cause, n) => [cause, n]));
const orderOf = (cause: ProblemCause): number => CAUSE_ORDER.get(cause) ?? 0;

/** The subjects keep the order of their first facts. */
function bySubject(facts: Iterable<ProblemFact>): SubjectFacts[] {
  const subjects = new Map<string, Worded[]>();
  for (const fact of facts) {
    const worded = { fact, ...PROBLEM_CAUSES[fact.cause], ...wordingOf(fact) };
    subjects.set(worded.subject, [...(subjects.get(worded.subject) ?? []), worded]);
  }
  return [...subjects.values()].flatMap((unsorted) => {
    const all = unsorted.sort((a, b) => orderOf(a.fact.cause) - orderOf(b.fact.cause));
    const level = PROBLEM_LEVELS.findLast((one) => all.some((worded) => worded.level === one)) ?? 'minor';
    return all.slice(0, 1).map((main) => ({ main, all, level }));
  });
}

const isInfo = ({ level }: SubjectFacts): boolean => level === 'info';

/** Returns the subjects of the problems that the verdict does not give. */
export const problemSubjects = (pair: Statuses, now: number): SubjectFacts[] =>
  bySubject(problemFacts(pair, now)).filter((facts) => !isInfo(facts));

export function openProblems(
  pair: Statuses & Readonly<{ verdict: DatedVerdict }>,
  now: number,
): OpenProblems {
  const all = bySubject([...pairFacts(pair, pair.verdict, now), ...problemFacts(pair, now)]);
  const [subjects, info] = [all.filter((facts) => !isInfo(facts)), all.filter(isInfo).map(entryOf)];
  const problems = subjects.map((facts) => problemOf(facts, pair, now)).sort((a, b) => rankOf(b) - rankOf(a));
  const more = unlistedProblems(pair);
  return { flow: flowOf(pair, subjects, more), problems, more, ...(info.length === 0 ? {} : { info }) };
}

function entryOf({ main, all }: SubjectFacts): Info {
  const { subject, area, todo, command = '' } = main;
  const texts = all.map((one) => (one === main ? one.text : (one.addition ?? one.text)));
  return {
    ...{ subject, area, command },
    causes: all.map(({ fact }) => ('need' in fact ? `${fact.cause}:${fact.of}:${fact.need}` : fact.cause)),
    text: [...new Set(texts)]
      .filter((text) => text !== '')
      .map(asSentence)
      .join(' '),
    todo: asSentence(todo),
  };
}

function problemOf(facts: SubjectFacts, { primary, secondary }: Statuses, now: number): Problem {
  const { main, all, level } = facts;
  const known = [primary, secondary].map((status) => status?.problemsSince?.[main.subject]);
  return {
    ...entryOf(facts),
    name: main.name ?? '',
    server: 'server' in main.fact ? main.fact.server : null,
    severity: level === 'critical' ? level : 'warning',
    since: Math.min(...[...all.map(({ since }) => since), ...known].map((since) => since ?? now)),
    holdsMessages: all.some(({ holdsMessages }) => holdsMessages),
  };
}

const rankOf = ({ subject, severity, holdsMessages }: Problem): number =>
  4 * Number(severity === 'critical') + 2 * Number(subject === PAIR_SUBJECT) + Number(holdsMessages);

export const unlistedProblems = ({ primary, secondary }: Statuses): number =>
  [primary, secondary].reduce(
    (sum, one) => sum + (one?.moreQueues?.problems ?? 0) + (one?.moreBacklogs ?? 0),
    0,
  );

function flowOf(
  pair: Statuses & Readonly<{ verdict: DatedVerdict }>,
  subjects: readonly SubjectFacts[],
  more: number,
): OpenProblems['flow'] {
  if (pair.verdict.word === 'DOWN')
    return { word: 'STOPPED', means: 'Messages wait until the pair is in service again.' };
  const holding = subjects.flatMap(({ all }) => all.find(({ holdsMessages }) => holdsMessages) ?? []);
  const places = (['queue', 'forward'] as const).flatMap((area) => {
    const { length } = holding.filter((one) => one.area === area);
    return length === 0 ? [] : [countWithNoun(length, area)];
  });
  const sentences = [
    ...holding.flatMap(({ flow }) => flow ?? []),
    ...(places.length === 0
      ? []
      : [`Messages are held up in ${more > 0 ? 'at least ' : ''}${places.join(' and ')}.`]),
  ];
  if (holding.length > 0) return { word: 'STUCK', means: sentences.join(' ') };
  return activeIn(pair) === undefined
    ? { word: 'UNKNOWN', means: 'Only the active server knows whether messages are moving.' }
    : { word: 'MOVING', means: 'No queue or forward is holding up messages.' };
}
