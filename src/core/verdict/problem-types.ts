/** All problems, by the causes under which the API, events and metrics name them. */
import { ARCHIVE_PROBLEMS } from './archive-problems.ts';
import { BACKLOG_PROBLEMS } from './backlog-report.ts';
import { BRANCH_PROBLEMS } from './branch-report.ts';
import { CLIENT_PROBLEMS } from './client-problems.ts';
import { FEATURE_PROBLEMS, PLACEMENT_PROBLEMS } from './feature-problems.ts';
import { FORWARD_PROBLEMS } from './forward-problems.ts';
import { LIMIT_PROBLEMS } from './limit-problem.ts';
import { MACHINE_PROBLEMS } from './machine-problems.ts';
import { MEMORY_PROBLEMS } from './memory-problem.ts';
import { PAIR_PROBLEMS } from './pair-problems.ts';
import { PROFILE_PROBLEMS, BOTH_PROFILES_PROBLEMS } from './profile-report.ts';
import { QUARANTINE_PROBLEMS } from './quarantine-report.ts';
import { QUEUE_PROBLEMS } from './queue-problems.ts';
import { LOSS_PROBLEMS } from './salvage-report.ts';
import { SESSION_PROBLEMS } from './session-queues.ts';
import { UPGRADE_PROBLEMS } from './upgrade-report.ts';
import type { ProblemTraits } from './problem.ts';

/** Problems that are equally serious are listed in this order. */
export const PROBLEM_GROUPS = [
  PAIR_PROBLEMS,
  QUARANTINE_PROBLEMS,
  LOSS_PROBLEMS,
  MACHINE_PROBLEMS,
  FEATURE_PROBLEMS,
  PLACEMENT_PROBLEMS,
  FORWARD_PROBLEMS,
  QUEUE_PROBLEMS,
  CLIENT_PROBLEMS,
  MEMORY_PROBLEMS,
  BACKLOG_PROBLEMS,
  SESSION_PROBLEMS,
  LIMIT_PROBLEMS,
  BRANCH_PROBLEMS,
  ARCHIVE_PROBLEMS,
  PROFILE_PROBLEMS,
  BOTH_PROFILES_PROBLEMS,
  UPGRADE_PROBLEMS,
] as const;

type CausesOf<Group> = Group extends Readonly<{ rows: infer Rows }> ? keyof Rows : never;
export type ProblemCause = CausesOf<(typeof PROBLEM_GROUPS)[number]>;

export const PROBLEM_CAUSES: ReadonlyMap<string, ProblemTraits> = new Map([
  ...PROBLEM_GROUPS.flatMap(({ rows }) => Object.entries<ProblemTraits>(rows)),
  // Alerts report the queues that a status leaves out.
  [
    'unlistedQueues',
    {
      area: 'queue',
      level: 'minor',
      label: 'more than 100 queues have a problem (only in alerts)',
      help: 'operate/queues#why-a-queue-is-not-moving',
    },
  ],
]);

/**
 * A cause that a subject can have several times is followed by what tells these apart, as in `unmetNeed:primary:share`.
 * Returns null for a cause of another release.
 */
export function parseCause(
  key: string,
): (ProblemTraits & Readonly<{ cause: string; details: readonly string[] }>) | null {
  const [cause = '', ...details] = key.split(':');
  const traits = PROBLEM_CAUSES.get(cause);
  return traits === undefined ? null : { cause, details, ...traits };
}

/** Returns the section of the manual for a problem's main cause. */
export const helpFor = ([main = '']: readonly string[]): string =>
  parseCause(main)?.help ?? 'operate/status#open-problems';
