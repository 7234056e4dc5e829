/**
 * Ends prepared XA branches. A commit is never refused, but its messages may have far more subscribers than when it was prepared.
 * So a large one takes several entries, one at a time, and the next active server completes it. Source: PROTOCOL.md §1 (state).
 */
import { assert } from '../../base/index.ts';
import { isPending, type Op, type OpOutcome, type PendingBranch } from '../../core/broker/index.ts';
import type { ConnectionContext, Decider, Resolution } from '../connections/index.ts';
import type { DuplicateReporter } from './duplicate-detection.ts';
import { storeDirectBefore } from './refused-sends.ts';

/** Maximum number of copies in one entry, unless a single message has more subscribers. */
const COMMIT_PART_COPIES = 50_000;

type Done = (isFirst: boolean) => void;

/** `done`: of the caller who has decided. `others`: of those who have asked since. `paused`: by a drain. */
type Run = {
  readonly terms: Resolution;
  readonly by: Decider;
  readonly done: Done | null;
  readonly others: Done[];
  state: 'proposed' | 'paused';
};

export class BranchResolver {
  readonly #context: ConnectionContext;
  readonly #duplicates: DuplicateReporter;
  readonly #copiesMax: number;
  /** By the XID. */
  readonly #runs = new Map<string, Run>();

  constructor(context: ConnectionContext, duplicates: DuplicateReporter, copiesMax = COMMIT_PART_COPIES) {
    this.#context = context;
    this.#duplicates = duplicates;
    this.#copiesMax = copiesMax;
  }

  /** See `Destinations.resolve`. */
  resolve(branch: PendingBranch, terms: Resolution, done: Done, by: Decider = {}): void {
    if (branch.stage === 'committing') this.resume();
    const running = this.#runs.get(branch.xid);
    if (running === undefined) this.#start(branch.xid, { terms, by, done });
    else running.others.push(done);
  }

  /** Continues the commits that a previous active server has begun, or that a drain has paused. */
  resume(): void {
    for (const [xid, run] of this.#runs) if (run.state === 'paused') this.#step(xid, run);
    for (const branch of this.#context.broker.branches.unresolved()) {
      if (branch.stage !== 'committing' || this.#runs.has(branch.xid)) continue;
      const { isHeuristic } = branch.progress;
      const terms = { decision: 'commit', isHeuristic, keepsSends: false } as const;
      this.#start(branch.xid, { terms, by: {}, done: null });
    }
  }

  /** Call this when this server is no longer active. */
  clear(): void {
    this.#runs.clear();
  }

  #start(xid: string, request: Pick<Run, 'terms' | 'by' | 'done'>): void {
    const run: Run = { ...request, others: [], state: 'paused' };
    this.#runs.set(xid, run);
    this.#step(xid, run);
  }

  #step(xid: string, run: Run): void {
    const { broker, pairClock, propose, isCurrent, isDraining } = this.#context;
    const branch = broker.branches.get(xid);
    assert(isPending(branch), 'only its run ends a branch');
    run.state = branch.stage === 'committing' && isDraining() ? 'paused' : 'proposed';
    if (run.state === 'paused') return;
    const { terms } = run;
    const sends = terms.decision === 'commit' && isCurrent() ? this.#nextPartOf(branch) : branch.sends;
    const isLast = sends.length === branch.sends.length;
    storeDirectBefore(this.#context, sends);
    const applied = (outcome: OpOutcome): void => {
      const isAccepted = outcome.type === 'accepted';
      if (isAccepted && outcome.duplicates > 0)
        this.#duplicates.report(branch.sender, sends, outcome.duplicates);
      if (isAccepted && !isLast) return this.#step(xid, run);
      this.#runs.delete(xid);
      run.done?.(isAccepted);
      for (const done of run.others) done(false);
    };
    const common = { xid, sends: sends.length, at: pairClock.now() };
    const op: Op = isLast
      ? { type: 'xaResolve', ...common, ...terms }
      : { type: 'xaCommitPart', ...common, isHeuristic: terms.isHeuristic };
    broker.trail?.attribute(op, { actor: run.by.client?.actor ?? null });
    propose(op, applied, isLast ? run.by.session : undefined);
  }

  #nextPartOf({ sends }: PendingBranch): PendingBranch['sends'] {
    let copies = 0;
    const { broker } = this.#context;
    const end = sends.findIndex(
      ({ content }) => (copies += broker.recipientCount(content.address)) > this.#copiesMax,
    );
    return end === -1 ? sends : sends.slice(0, Math.max(end, 1));
  }
}
