/**
 * How a problem is declared: one row says what it is, how to find it in the statuses, what to say, and where the manual
 * helps. `problem-types.ts` collects the rows. Source: docs/operate/status.md.
 */
import type { ServerName } from '../../base/index.ts';
import type { PairVerdict, Problem, ReportedStatus, ServerStatus } from '../../reports/index.ts';

export const PAIR_SUBJECT = 'The pair';

/**
 * The least serious first. `info` is only shown, and changes no check, exit code or alert. A minor problem has the
 * severity `warning`, but `status --nagios` does not warn of it.
 */
export const PROBLEM_LEVELS = ['info', 'minor', 'warning', 'critical'] as const;

export type ProblemTraits = Readonly<{
  area: Problem['area'];
  level: (typeof PROBLEM_LEVELS)[number];
  holdsMessages?: true;
  /** A few words, for the manual and for the alert about its end. */
  label: string;
  /** The section that helps, as `lockstep help` takes it. */
  help: string;
}>;

/** A problem in words. `text` and `todo` need not be sentences yet. */
export type Wording = Readonly<{
  subject: string;
  name?: string;
  /** Present if only this server knows of the problem. */
  server?: ServerName;
  /** Tells the problems of one cause and subject apart: see `parseCause`. */
  key?: string;
  text: string;
  todo: string;
  command?: string;
  /** What follows the text of another cause of the same subject. Default: `text`. */
  addition?: string;
  /** Subject and text in one line, for the advice. Default: `text`. */
  detail?: string;
  /** How it holds up the messages of all queues, as a sentence. */
  flow?: string;
  since?: number | undefined;
}>;

/** The last release reports less. */
export type ProblemStatus = ReportedStatus & Partial<ServerStatus>;
export type Statuses = Readonly<Record<ServerName, ProblemStatus | null>>;
export type DatedVerdict = Pick<PairVerdict, 'word' | 'why' | 'todo'> & Readonly<{ since?: number }>;

/** Where problems are found. */
export type PairView = Statuses &
  Readonly<{
    /** Those that have answered. */
    servers: readonly ProblemStatus[];
    /** The standby has the same queues, but no consumers. */
    active: ProblemStatus | undefined;
    /** Null: the caller shows the verdict itself. */
    verdict: DatedVerdict | null;
    now: number;
    /** The time by which queues and forwards are dated. The caller's clock may differ. */
    pairTime: number;
  }>;

export type ServerItem = ProblemStatus & Readonly<{ now: number }>;

/** `Item`: what it is about, for example one server or one queue. */
type ProblemRow<Item> = ProblemTraits &
  Readonly<{ isIn: (item: Item) => boolean; wordingsIn: (item: Item) => Wording[] }>;

/** `find` returns the facts that show the problem: none, one, or a list. */
export function problem<Item, Fact>({
  find,
  words,
  ...traits
}: ProblemTraits &
  Readonly<{
    find: (item: Item) => readonly Fact[] | Fact | false | null | undefined;
    words: (fact: Fact, item: Item) => Wording;
  }>): ProblemRow<Item> {
  const factsIn = (item: Item): readonly Fact[] => {
    const found = find(item);
    if (found === undefined || found === null || found === false) return [];
    return Array.isArray(found) ? (found as readonly Fact[]) : [found as Fact]; // No fact is a list.
  };
  return {
    ...traits,
    isIn: (item) => factsIn(item).length > 0,
    wordingsIn: (item) => factsIn(item).map((fact) => words(fact, item)),
  };
}

/** The second part lets the compiler infer each row's item. */
type ProblemRows<Cause extends string, Item> = Readonly<
  Record<Cause, ProblemTraits> & Record<string, ProblemRow<Item>>
>;

export type FoundProblem = ProblemTraits & Wording & Readonly<{ cause: string }>;

/** Declares the problems of one kind of item, by their causes. If a subject has several, the first is its main cause. */
export function problemsOf<Item, Cause extends string>(
  itemsIn: (pair: PairView) => readonly Item[] | undefined,
  rows: ProblemRows<Cause, NoInfer<Item>>,
) {
  const causes = Object.keys(rows) as Cause[]; // Its own keys.
  return {
    rows,
    causesIn: (item: Item): Cause[] => causes.filter((cause) => rows[cause].isIn(item)),
    findIn: (pair: PairView): FoundProblem[] =>
      (itemsIn(pair) ?? []).flatMap((item) =>
        causes.flatMap((cause) =>
          rows[cause].wordingsIn(item).map((wording) => ({ cause, ...rows[cause], ...wording })),
        ),
      ),
  };
}

/** Items for problems of the whole pair, and for those that only the active server reports. */
export const wholePair = (pair: PairView): PairView[] => [pair];
export const activeServer = ({ active, pairTime }: PairView): ServerItem[] =>
  active === undefined ? [] : [{ ...active, now: pairTime }];

/** Declares problems that only one server knows of. Their subjects name it. */
export function problemsOfServer<Cause extends string>(rows: ProblemRows<Cause, ServerItem>) {
  return {
    rows,
    findIn: (pair: PairView): FoundProblem[] =>
      pair.servers.flatMap(({ server, ...status }) =>
        problemsOf(() => [{ server, ...status, now: pair.now }], rows)
          .findIn(pair)
          .map((found) => ({ ...found, server, subject: `${found.subject} on the ${server}` })),
      ),
  };
}
