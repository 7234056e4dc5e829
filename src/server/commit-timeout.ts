/**
 * Limits how long a request waits until both servers have committed its change, and provides the response if that takes
 * longer.
 */
import type { ApiRefusal } from '../admin/index.ts';
import type { Clock } from '../base/index.ts';
import type { Op, OpOutcome } from '../core/broker/index.ts';
import type { Replication } from '../runtime/replication/index.ts';
import { accessApiErrors } from './errors.ts';

/** Longer than a commit takes if the other server fails and has to be removed from the record. */
export const COMMIT_MS_MAX = 30_000;

/** `work` never settles if this server stops being active before the change is committed. */
export function withCommitTimeout<T>(clock: Clock, work: Promise<T>): Promise<T | 'unconfirmed'> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(COMMIT_MS_MAX, () => resolve('unconfirmed'));
    work.then(resolve, reject).finally(cancel);
  });
}

type CommitDeps = Readonly<{ replication: Pick<Replication, 'pipeline'>; clock: Clock }>;

/** Proposes an operation, and returns its outcome. */
export const commit = ({ replication, clock }: CommitDeps, op: Op): Promise<OpOutcome | 'unconfirmed'> =>
  withCommitTimeout(clock, new Promise<OpOutcome>((resolve) => replication.pipeline.propose(op, resolve)));

/** Proposes operations in one entry, which meet exactly the state that `decide` has seen. */
export const commitExclusive = (
  { replication, clock }: CommitDeps,
  decide: () => readonly Op[],
): Promise<'committed' | 'unconfirmed'> =>
  withCommitTimeout(
    clock,
    new Promise<'committed'>((resolve) =>
      replication.pipeline.proposeExclusive(decide, () => resolve('committed')),
    ),
  );

export const unconfirmedResult = (): ApiRefusal => ({
  kind: 'failed',
  code: 'LS_ACCESS_UNCONFIRMED',
  why: accessApiErrors.LS_ACCESS_UNCONFIRMED(),
});
