/**
 * The list of open problems, from the statuses of both servers. The terminal, the web console, the API, the metrics and
 * alerts all read it. Source: docs/operate/status.md.
 */
import { asSentence, countWithNoun } from '../../base/index.ts';
import type { Info, OpenProblems, Problem } from '../../reports/index.ts';
import { serves } from '../pair/index.ts';
import { PROBLEM_GROUPS } from './problem-types.ts';
import {
  PAIR_SUBJECT,
  PROBLEM_LEVELS,
  type DatedVerdict,
  type FoundProblem,
  type ProblemStatus,
  type Statuses,
} from './problem.ts';

/** The problems of one subject. */
export type SubjectFacts = Readonly<{
  main: FoundProblem;
  all: readonly FoundProblem[];
  level: FoundProblem['level'];
}>;

const activeIn = ({ primary, secondary }: Statuses): ProblemStatus | undefined =>
  [primary, secondary].find((one) => one !== null && serves(one.state)) ?? undefined;

/** What holds up messages is the main cause, except that the pair's verdict stays first. */
const isLeading = ({ area, holdsMessages }: FoundProblem): number =>
  Number(area !== 'pair' && holdsMessages === true);

/** The subjects keep the order of their first problems. */
function bySubject(
  { primary, secondary }: Statuses,
  verdict: DatedVerdict | null,
  now: number,
): SubjectFacts[] {
  const [servers, active] = [
    [primary, secondary].filter((one) => one !== null),
    activeIn({ primary, secondary }),
  ];
  const view = { primary, secondary, servers, active, verdict, now, pairTime: active?.pairTime ?? now };
  const subjects = new Map<string, FoundProblem[]>();
  for (const found of PROBLEM_GROUPS.flatMap((group) => group.findIn(view)))
    subjects.set(found.subject, [...(subjects.get(found.subject) ?? []), found]);
  return [...subjects.values()].flatMap((unsorted) => {
    const all = unsorted.sort((a, b) => isLeading(b) - isLeading(a));
    const level = PROBLEM_LEVELS.findLast((one) => all.some((found) => found.level === one)) ?? 'minor';
    return all.slice(0, 1).map((main) => ({ main, all, level }));
  });
}

const isInfo = ({ level }: SubjectFacts): boolean => level === 'info';

/** Returns the subjects of the problems that the verdict does not give. */
export const problemSubjects = (pair: Statuses, now: number): SubjectFacts[] =>
  bySubject(pair, null, now).filter((facts) => !isInfo(facts));

export function openProblems(
  pair: Statuses & Readonly<{ verdict: DatedVerdict }>,
  now: number,
): OpenProblems {
  const all = bySubject(pair, pair.verdict, now);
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
    causes: all.map(({ cause, key }) => (key === undefined ? cause : `${cause}:${key}`)),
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
    server: main.server ?? null,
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
