/**
 * Holds back an operation that would push very many messages out of full queues, and first drops these with small
 * operations. Later proposals wait behind it, so the order and the resulting state stay the same. They wait for
 * `proposeExclusive` too. Source: PROTOCOL.md §1 (state).
 */
import {
  ByteWriter,
  required,
  STEP_BYTES,
  turnsOf,
  type Clock,
  type SlicedWork,
  type Turns,
} from '../../base/index.ts';
import {
  decodeOps,
  encodeOp,
  type Broker,
  type DropOp,
  type Op,
  type OpNote,
  type OpOutcome,
} from '../../core/broker/index.ts';
import type { Proposer } from '../proposals.ts';
import type { CommitCallback, GroupCommit } from './group-commit.ts';

/** Number of entries with drops that may wait for their commit. */
const ENTRIES_MAX = 8;
/** Each dead letter is a copy. After this many steps for them, about 16 MiB, the next waits for the checkpoints. */
const DEAD_LETTER_STEPS_MAX = 16_384;
/** Approximate memory of a held proposal, apart from its operations. */
const HELD_BYTES = 200;
/** Less than for reading it, so that the gate catches up with new proposals. */
const RELEASE_STEPS = 0.25;

type Urgency = 'propose' | 'proposeBatched' | 'proposeConnect' | 'proposeLater';
/** `ops`: encoded, because their bytes may belong to the buffer of a socket. */
type Held = Readonly<{
  ops: Uint8Array;
  /** For the trail, if there is one. */
  notes: readonly OpNote[] | null;
  done: (outcomes: readonly OpOutcome[]) => void;
  decide: (() => readonly Op[]) | null;
}>;

export type OverflowGateDeps = Readonly<{
  broker: Broker;
  clock: Clock;
  batches: GroupCommit;
  /** Returns the size of what has passed the gate and is not applied yet. */
  pendingBytes: () => number;
  /** Resolves when checkpoints have caught up. */
  waitForCapacity: () => Promise<void>;
}>;

export class OverflowGate {
  /** Size of the proposals that are held back; 0 only if there are none. */
  heldBytes = 0;
  readonly #deps: OverflowGateDeps;
  readonly #turns: Turns;
  readonly #writer = new ByteWriter();
  /** A queue in two parts. The next proposal is the last of `#older`. */
  #older: Held[] = [];
  #newer: Held[] = [];
  /** Number of operations that lower limits and are not applied yet. */
  #lowering = 0;
  /** The estimated drops since this gate last closed an entry. */
  #drops = 0;
  #deadLetterSteps = 0;
  #isEnded = false;

  constructor(deps: OverflowGateDeps) {
    this.#deps = deps;
    this.#turns = turnsOf(deps.clock);
  }

  propose(urgency: Urgency, op: Op, done: CommitCallback, client?: Proposer): void {
    if (this.heldBytes > 0 || !this.#admit(op))
      return this.#hold([op], ([outcome]) => done?.(required(outcome, 'an outcome')), null, client);
    this.#deps.batches[urgency](op, done, client);
    this.#passed(op);
  }

  proposeTogether(ops: readonly Op[], done: Held['done']): void {
    if (this.heldBytes === 0 && ops.every((op) => this.#admit(op))) this.#pass(ops, done);
    else if (ops.length > 0) this.#hold(ops, done);
  }

  /** See `Proposals`. */
  proposeExclusive(decide: () => readonly Op[], done: () => void, first: Op = { type: 'barrier' }): void {
    this.#hold([first], done, decide);
  }

  /** The claim has ended. */
  end(): void {
    this.#isEnded = true;
  }

  /** Returns false if space must be made first. */
  #admit(op: Op): boolean {
    if ((op.type === 'requeue' || op.type === 'fail') && op.isFinal)
      return (this.#deadLetterSteps += this.#deps.broker.costOf(op)) <= DEAD_LETTER_STEPS_MAX;
    const drops = this.#deps.broker.overflow.dropsFor(op, this.#deps.pendingBytes());
    if (drops === null) return true;
    if (this.#lowering > 0 || drops > this.#turns.pieceSteps) return false;
    this.#drops += drops;
    return true;
  }

  #pass(ops: readonly Op[], done: Held['done']): void {
    this.#deps.batches.proposeTogether(ops, done);
    for (const op of ops) this.#passed(op);
  }

  #passed(op: Op): void {
    const { broker, batches } = this.#deps;
    if (broker.overflow.lowersLimits(op)) {
      this.#lowering += 1;
      batches.propose({ type: 'barrier' }, () => (this.#lowering -= 1));
    }
    if (this.#drops === 0 || this.#drops < this.#turns.pieceSteps) return;
    this.#drops = 0;
    batches.close();
  }

  #hold(ops: readonly Op[], done: Held['done'], decide: Held['decide'] = null, client?: Proposer): void {
    const { trail } = this.#deps.broker;
    const notes = trail && ops.map((op) => trail.noteOf(op, client));
    const isFirst = this.heldBytes === 0;
    for (const op of ops) encodeOp(this.#writer, op);
    this.heldBytes += HELD_BYTES + this.#writer.length;
    this.#newer.push({ ops: this.#writer.take(), notes, done, decide });
    if (isFirst) void this.#makeSpace(required(this.#next(), 'a held proposal'));
  }

  /** Never resolves if the claim ends while it waits for a commit. */
  async #makeSpace(held: Held): Promise<void> {
    const { broker, batches, waitForCapacity } = this.#deps;
    const ops = [...decodeOps(held.ops)];
    const dropOps = broker.overflow.dropOps(required(ops[0], 'an operation'), this.#turns.pieceSteps);
    do {
      // The first barrier makes the state the one that the operation will meet.
      await new Promise((resolve) => batches.propose({ type: 'barrier' }, resolve));
      await waitForCapacity();
    } while (await this.#turns.run(this.#dropSome(dropOps)));
    if (this.#isEnded) return;
    this.#deadLetterSteps = 0;
    this.#release(held, held.decide === null ? ops : [...held.decide(), { type: 'barrier' }]);
    if (this.heldBytes > 0) this.#turns.apply.later(this.#releaseMore);
  }

  /** Returns true if it has proposed something. */
  *#dropSome(dropOps: Iterator<DropOp, void>): SlicedWork<boolean> {
    let dropped = 0;
    while (!this.#isEnded && dropped < ENTRIES_MAX * this.#turns.pieceSteps) {
      const next = dropOps.next();
      if (next.done === true) break;
      const { op, size, committed } = next.value;
      this.#deps.batches.propose(op, committed);
      dropped += size;
      yield size;
    }
    return dropped > 0 && !this.#isEnded;
  }

  readonly #releaseMore = (): void => {
    for (let held = this.#next(); held !== undefined && !this.#isEnded; held = this.#next()) {
      if (this.#turns.apply.isSpent) return this.#turns.apply.later(this.#releaseMore);
      const ops = [...decodeOps(held.ops)];
      if (held.decide !== null || !ops.every((op) => this.#admit(op))) return void this.#makeSpace(held);
      this.#release(held, ops);
    }
  };

  #next(): Held | undefined {
    if (this.#older.length === 0) [this.#older, this.#newer] = [this.#newer.reverse(), []];
    return this.#older.at(-1);
  }

  #release(held: Held, ops: readonly Op[]): void {
    this.#older.pop();
    this.heldBytes -= HELD_BYTES + held.ops.length;
    this.#turns.count(RELEASE_STEPS + held.ops.length / STEP_BYTES);
    if (held.decide === null)
      held.notes?.forEach((note, n) =>
        this.#deps.broker.trail?.attribute(required(ops[n], 'an operation'), note),
      );
    this.#pass(ops, held.done);
  }
}
