/**
 * Rule Cut: replaces a store whose journal has an entry that can't be applied by a copy that ends before that entry.
 * The record does not name the copy, so only a forced claim can use it. Source: PROTOCOL.md §2 Cut.
 */
import { errorText, otherServer, required, type Log, type ServerName } from '../../base/index.ts';
import { quotedName } from '../../core/broker/index.ts';
import { whyNotCut } from '../../core/pair/index.ts';
import { tailNoteLine } from '../../core/replication/index.ts';
import type { FailedEntry, Store } from '../../ports/index.ts';
import type { ReplicatedMetadata } from '../metadata/index.ts';
import type { PairDriver } from '../pair/index.ts';
import { copyBefore, type Replication } from '../replication/index.ts';
import { undoneBy } from './undone-entries.ts';

const IN_PROGRESS = 'another cut is in progress';

export type JournalCutDeps = Readonly<{
  me: ServerName;
  pair: PairDriver;
  replication: Replication;
  metadata: ReplicatedMetadata;
  log: Log;
  /** Called before the server can claim with its new store. */
  onCut: () => void;
}>;

/** `undone`: lines for the operator. */
export type CutPlan = Readonly<{
  entry: number;
  why: string;
  undone: readonly string[];
  isPeerConnected: boolean;
}>;

/** `isPeerOff`: the operator has confirmed that. */
export type CutRequest = Readonly<{ entry: number; isPeerOff: boolean }>;

export class JournalCut {
  readonly #deps: JournalCutDeps;
  #isRunning = false;
  /** The client whose will the next claim drops. */
  #willOf: string | null = null;

  constructor(deps: JournalCutDeps) {
    this.#deps = deps;
  }

  /** Returns what a cut would do, or why there can be none. */
  async plan(): Promise<CutPlan | string> {
    const { pair, replication, metadata } = this.#deps;
    const whyNot = this.#isRunning ? IN_PROGRESS : this.#whyNot();
    if (whyNot !== null) return whyNot;
    const { seq, why } = this.#failed;
    const undone = await undoneBy(replication.replica, metadata, seq);
    const client = failedWillOf(this.#failed);
    if (client !== null)
      undone.push(`The will of client ${quotedName(client)} is dropped, because it would fail again.`);
    return { entry: seq, why, undone, isPeerConnected: pair.peerHello !== null };
  }

  /** Returns null when the store is replaced. Otherwise nothing has changed, and it returns why. */
  async run(request: CutRequest): Promise<string | null> {
    const plan = await this.plan();
    if (typeof plan === 'string') return plan;
    const whyNot = this.#isRunning ? IN_PROGRESS : this.#whyNotFor(request);
    if (whyNot !== null) return whyNot;
    this.#isRunning = true;
    try {
      const why = `an operator is cutting its journal before entry ${plan.entry}`;
      return await this.#deps.replication.writes.withoutRole(why, () => this.#replace(request, plan));
    } finally {
      this.#isRunning = false;
    }
  }

  /** Call this when the server becomes active, before it can publish a will. */
  onActive(): void {
    if (this.#willOf !== null)
      this.#deps.replication.pipeline.propose({ type: 'dropWill', clientId: this.#willOf }, null);
    this.#willOf = null;
  }

  async #replace(request: CutRequest, { undone }: CutPlan): Promise<string | null> {
    const { replication, log } = this.#deps;
    const { replica, attempts } = replication;
    const failed = this.#failed;
    const lack = await attempts.lackOfSpace(replica.store.state.usedBytes, 'a copy of the store');
    if (lack !== null) return `${lack.why}. Free space, or move the store to a larger disk`;
    let next: Store;
    try {
      next = await copyBefore(replica, failed.seq);
    } catch (failure) {
      return `the store could not be copied: ${errorText(failure)}`;
    }
    // The other server may have got another release meanwhile.
    const whyNot = this.#whyNotFor(request);
    if (whyNot !== null) return replica.abandonInstall(next).then(() => whyNot);
    const note = {
      evidence: 'acknowledged',
      after: failed.seq - 1,
      committed: failed.committed.seq,
      failed,
    } as const;
    const what = `an operator has cut the journal before entry ${failed.seq}`;
    await replication.replaceStore(
      next,
      [what, tailNoteLine(note), failed.why, ...undone].join('\n'),
      'a copy without the failed entry',
    );
    this.#willOf = failedWillOf(failed);
    this.#deps.onCut();
    log.write({
      level: 'error',
      code: 'LS_STORE_CUT',
      text: [`The store is set aside, because ${what}. Run lockstep salvage list`, ...undone].join('\n'),
    });
    return null;
  }

  #whyNotFor({ entry, isPeerOff }: CutRequest): string | null {
    const { me, pair } = this.#deps;
    const whyNot = this.#whyNot();
    if (whyNot !== null) return whyNot;
    if (entry !== this.#failed.seq)
      return `the ${me} now fails at entry ${this.#failed.seq}. Repeat the command`;
    return pair.peerHello !== null || isPeerOff
      ? null
      : `the ${otherServer(me)} is not connected. Start it, or confirm that it is off`;
  }

  #whyNot(): string | null {
    const { me, pair, replication } = this.#deps;
    const { replica, halt } = replication;
    const share = pair.arbitration.shareView;
    const whyNot = whyNotCut(
      me,
      replica.view(),
      share.kind === 'record' ? share.record : null,
      pair.peerHello,
    );
    if (whyNot !== null) return whyNot;
    if (halt.isReplaying || pair.state !== 'WAITING')
      return `the ${me} is still trying to continue. Wait for that`;
    return replica.integrity.isLoaded
      ? null
      : `the store of the ${me} is damaged too. Run lockstep to see what to do`;
  }

  get #failed(): FailedEntry {
    return required(this.#deps.replication.replica.integrity.record.failedEntry, 'the failed entry');
  }
}

/** No operator can keep a will from being published again: even ending its session does that. */
const failedWillOf = ({ operation, client }: FailedEntry): string | null =>
  operation === 'publishWill' || operation === 'fireWill' ? client : null;
