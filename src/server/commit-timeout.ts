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

export type CommitDeps = Readonly<{ replication: Pick<Replication, 'pipeline'>; clock: Clock }>;

/** Also gives up when this server stops being active, because `work` would never settle then. */
export function withCommitTimeout<T>(
  { replication, clock }: CommitDeps,
  work: Promise<T>,
): Promise<T | 'unconfirmed'> {
  const { promise: givenUp, resolve } = Promise.withResolvers<'unconfirmed'>();
  const giveUp = (): void => resolve('unconfirmed');
  const waits = [clock.after(COMMIT_MS_MAX, giveUp), replication.pipeline.whenInactive(giveUp)];
  return Promise.race([work, givenUp]).finally(() => waits.forEach((cancel) => cancel()));
}

/** Proposes an operation, and returns its outcome. */
export const commit = (deps: CommitDeps, op: Op): Promise<OpOutcome | 'unconfirmed'> =>
  withCommitTimeout(
    deps,
    new Promise<OpOutcome>((resolve) => deps.replication.pipeline.propose(op, resolve)),
  );

/** Proposes operations in one entry, which meet exactly the state that `decide` has seen. */
export const commitExclusive = (
  deps: CommitDeps,
  decide: () => readonly Op[],
): Promise<'committed' | 'unconfirmed'> =>
  withCommitTimeout(
    deps,
    new Promise<'committed'>((resolve) =>
      deps.replication.pipeline.proposeExclusive(decide, () => resolve('committed')),
    ),
  );

export const unconfirmedResult = (): ApiRefusal => ({
  kind: 'failed',
  code: 'LS_ACCESS_UNCONFIRMED',
  why: accessApiErrors.LS_ACCESS_UNCONFIRMED(),
});
