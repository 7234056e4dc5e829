/**
 * Tracks the pending proposals of the connections and plugins: those that are not committed yet. A drain waits for
 * them. Their outcomes are discarded if this server stops being active first. Source: PROTOCOL.md §2 Ack.
 */
import { turnsOf, type Clock } from '../../base/index.ts';
import type { Broker, Op, OpOutcome } from '../../core/broker/index.ts';
import type { Proposals, Proposer } from '../proposals.ts';
import { proposeSplit } from './split-operation.ts';

type Done = (outcome: OpOutcome) => void;
type Propose = Proposals['propose'];

export type PendingProposalsDeps = Readonly<{
  broker: Broker;
  clock: Clock;
  proposals: Proposals;
  onPropose: (op: Op) => void;
  /** Called after each proposer has its outcome. */
  onCommit: () => void;
}>;

const isRemoval = (op: Op): boolean =>
  op.type === 'settle' ||
  op.type === 'settleShared' ||
  op.type === 'xaCommitPart' ||
  op.type === 'xaResolve' ||
  (op.type === 'transact' && op.settles.length > 0);

export class PendingProposals {
  /** As in `Proposals`, but they split long operations, and do nothing while this server is not active. */
  readonly propose: Propose;
  readonly proposeBatched: Propose;
  readonly proposeConnect: Propose;
  readonly proposeLater: Propose;
  /** Those that acknowledge messages, and so will make space. */
  readonly removals = new Set<Op>();
  readonly #deps: PendingProposalsDeps;
  #isOpen = false;
  /** Changes at each `close`. Outcomes from an earlier term are ignored. */
  #term = 0;
  #count = 0;
  #growth = 0;

  constructor(deps: PendingProposalsDeps) {
    const { proposals } = deps;
    this.#deps = deps;
    this.propose = this.#wrap((op, done, client) => proposals.propose(op, done, client));
    this.proposeBatched = this.#wrap((op, done, client) => proposals.proposeBatched(op, done, client));
    this.proposeConnect = this.#wrap((op, done) => proposals.proposeConnect(op, done));
    this.proposeLater = this.#wrap((op, done) => proposals.proposeLater(op, done));
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  get count(): number {
    return this.#count;
  }

  /** The memory that they will add to the state. */
  get growth(): number {
    return this.#growth;
  }

  readonly proposeExclusive: Proposals['proposeExclusive'] = (decide, done, first) => {
    if (!this.#isOpen) return;
    const [term, tracked] = [this.#term, this.#track(done)];
    this.#deps.proposals.proposeExclusive(
      () => (term === this.#term ? decide() : []),
      () => tracked({ type: 'applied' }),
      first,
    );
  };

  /** Called when this server becomes active. */
  open(): void {
    this.#isOpen = true;
  }

  /** Called when this server is no longer active. */
  close(): void {
    this.#isOpen = false;
    this.#term += 1;
    this.#count = 0;
    this.#growth = 0;
    this.removals.clear();
  }

  #wrap(submit: (op: Op, done: Done, client?: Proposer) => void): Propose {
    const turns = turnsOf(this.#deps.clock);
    const propose: Propose = (piece, done, client) => {
      turns.count(1);
      submit(
        piece,
        this.#track(done, this.#deps.broker.memory.growthOf(piece), isRemoval(piece) ? piece : null),
        client,
      );
    };
    const target = { broker: this.#deps.broker, turns, propose };
    return (op, done, client) => {
      if (!this.#isOpen) return;
      this.#deps.onPropose(op);
      proposeSplit(op, done, target, client);
    };
  }

  #track(done: Done | null, growth = 0, removal: Op | null = null): Done {
    const term = this.#term;
    this.#count += 1;
    this.#growth += growth;
    if (removal !== null) this.removals.add(removal);
    return (outcome) => {
      if (term !== this.#term) return;
      this.#count -= 1;
      this.#growth -= growth;
      if (removal !== null) this.removals.delete(removal);
      done?.(outcome);
      this.#deps.onCommit();
    };
  }
}
