/** The problem of XA branches that wait for their outcome, and the words for their states. */
import { countWithNoun, durationText } from '../../base/index.ts';
import { problem, problemsOf, type Wording, activeServer } from './problem.ts';

/** A transaction manager needs milliseconds, and its recovery a minute or two. */
const OLD_MS = 10 * 60_000;

export const BRANCH_PROBLEMS = problemsOf(activeServer, {
  oldBranch: problem({
    area: 'pair',
    level: 'warning',
    label: 'an XA branch has been prepared for ten minutes',
    help: 'xa#decide-a-branch',
    find: ({ xaBranches, now }) =>
      xaBranches?.oldest && now - xaBranches.oldest.preparedAt >= OLD_MS && xaBranches.oldest,
    words: ({ clientId, preparedAt }, { xaBranches, now }) =>
      branchWords(xaBranches?.prepared ?? 1, clientId, now - preparedAt),
  }),
});

function branchWords(count: number, clientId: string, ageMs: number): Wording {
  const subject = 'XA transactions';
  const text = `${countWithNoun(count, 'branch is', 'branches are')} prepared, ${count === 1 ? '' : 'the oldest '}for ${durationText(ageMs)}, by the client ${JSON.stringify(clientId)}. Nobody gets its messages until it has an outcome.`;
  return {
    subject,
    text,
    detail: `${subject}: ${text}`,
    todo: 'start that program, and check the recovery of its transaction manager. Decide the branch yourself only if the manager is gone for good',
    command: 'lockstep transaction list',
  };
}

export const BRANCH_STATES = ['prepared', 'committing', 'heuristicCommit', 'heuristicRollback'] as const;

export const BRANCH_STATE_TEXTS: Readonly<Record<(typeof BRANCH_STATES)[number], string>> = {
  prepared: 'prepared',
  committing: 'being committed',
  heuristicCommit: 'committed by an operator',
  heuristicRollback: 'rolled back by an operator',
};

export const BEFORE_FORCE_TEXT =
  'It is from before force-active, so its manager may have committed and forgotten it. A rollback keeps its messages as dead letters.';

/** What an operator must know before a command. */
export const BRANCH_WARNINGS = {
  commit:
    'This delivers the messages that the branch has sent, and removes those that it has received. If its transaction manager rolls back, the other systems will not have this work.',
  rollback:
    'This drops the messages that the branch has sent, and redelivers those that it has received. If its transaction manager commits, the other systems will have this work twice.',
  forget: 'After this, the pair no longer reports the decision to the recovery of its transaction manager.',
} as const;
