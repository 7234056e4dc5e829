/** Collects the notes for the next entry on the active server. It exists only while an archive wants them. See trail-codec.ts. */
import { ByteWriter, matchesPattern } from '../../../base/index.ts';
import { writeList } from './content-codec.ts';
import { NO_OP_ID, type OpId } from './message.ts';
import type { Op } from './op.ts';
import {
  ACTOR_KINDS,
  NOTE_KINDS,
  ORIGIN_KINDS,
  type Actor,
  type HasActor,
  type NoteKind,
  type OpNote,
} from './trail-notes.ts';
import { appendTrail, TAGS } from './trail-codec.ts';

/** At the first size, the notes want an entry of their own. At the second, further ones are lost. */
const TRAIL_BYTES = { urgent: 128 * 1024, max: 2 * 1024 * 1024 } as const;
const TEXT_MAX = 300;

export type TrailDeps = Readonly<{
  wall: () => number;
  /** Called for the first note after an entry, and again when they have become urgent. It must not call the broker. */
  onWaiting: (isUrgent: boolean) => void;
}>;

const shortened = (text: string): string => (text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text);

export class Trail {
  /** See `EntryTrail`. */
  excluded: readonly string[] = [];
  waiting: 'nothing' | 'notes' | 'urgent' = 'nothing';
  readonly #deps: TrailDeps;
  readonly #records = new ByteWriter(64 * 1024);
  readonly #actors = new Map<Actor, number>();
  readonly #attributed = new WeakMap<Op, OpNote>();
  /** The runs that are not written yet, because they may grow. */
  readonly #ops = { first: 0, count: 0, actor: null as Actor | null };
  readonly #run = { kind: 'delivered' as NoteKind, first: 0, count: 0, actor: null as Actor | null };
  /** As last written. */
  readonly #current = { at: 0, queue: NO_OP_ID, why: '' };
  #lost = 0;

  constructor(deps: TrailDeps) {
    this.#deps = deps;
  }

  excludes(clientId: string): boolean {
    return this.excluded.length > 0 && this.excluded.some((pattern) => matchesPattern(clientId, pattern));
  }

  /** Call this before the removal is proposed, so that the note is committed with it at the latest. */
  note(kind: NoteKind, queue: OpId, number: number, actor: Actor | null, why = ''): void {
    const [run, current, records] = [this.#run, this.#current, this.#records];
    const at = Math.floor(this.#deps.wall());
    const isSame = at === current.at && queue === current.queue && why === current.why;
    if (
      isSame &&
      run.count > 0 &&
      number === run.first + run.count &&
      kind === run.kind &&
      actor === run.actor
    )
      return void (run.count += 1);
    if (records.length >= TRAIL_BYTES.max) return void (this.#lost += 1);
    this.#endRun();
    if (at !== current.at) records.u8(TAGS.time).varint((current.at = at));
    if (queue !== current.queue)
      records
        .u8(TAGS.queue)
        .varint((current.queue = queue).seq)
        .varint(queue.index);
    if (why !== current.why) records.u8(TAGS.why).text(shortened((current.why = why)));
    run.kind = kind;
    run.first = number;
    run.count = 1;
    run.actor = actor;
    const waiting = records.length < TRAIL_BYTES.urgent ? 'notes' : 'urgent';
    if (waiting !== this.waiting) this.#deps.onWaiting((this.waiting = waiting) === 'urgent');
  }

  /** Does nothing if the queue is not durable. */
  noteAll(
    kind: NoteKind,
    queue: OpId | null,
    numbers: readonly number[],
    actor: Actor | null,
    why = '',
  ): void {
    if (queue !== null) for (const number of numbers) this.note(kind, queue, number, actor, why);
  }

  /** Call this before the operation is proposed, unless its sender or its proposer has the actor. */
  attribute(op: Op, note: OpNote): void {
    this.#attributed.set(op, note);
  }

  /** For an operation that is proposed later, as a copy. */
  noteOf(op: Op, proposer?: HasActor): OpNote {
    return this.#attributed.get(op) ?? { actor: senderOf(op, proposer) };
  }

  /** Call this for each operation of the next entry. */
  proposed(op: Op, position: number, proposer?: HasActor): void {
    const note = this.#attributed.get(op);
    const actor = note === undefined ? senderOf(op, proposer) : note.actor;
    const run = this.#ops;
    if (note?.origin !== undefined) {
      const [{ how, message, queue, number }, by] = [note.origin, this.#numberOf(actor)];
      this.#records.u8(TAGS.origin).varint(position).varint(by).u8(ORIGIN_KINDS.indexOf(how));
      for (const field of [message.seq, message.index, queue.seq, queue.index, number])
        this.#records.varint(field);
    } else if (actor === run.actor && position === run.first + run.count) run.count += 1;
    else if (actor !== null) {
      this.#endOps();
      run.first = position;
      run.count = 1;
      run.actor = actor;
    }
  }

  /** Ends the entry with everything since the last one. */
  appendTo(entry: ByteWriter, at: number): void {
    const records = this.#records;
    this.#endOps();
    this.#endRun();
    records.u8(TAGS.end).varint(this.#lost);
    writeList(records, this.excluded, (pattern) => records.text(pattern));
    appendTrail(entry, at, records.view());
    this.clear();
  }

  /** Call this when a claim begins, because the positions and numbers of an earlier one may mean other messages now. */
  clear(): void {
    this.#records.take();
    this.#ops.count = this.#run.count = 0;
    this.#ops.actor = null;
    this.#actors.clear();
    this.#current.at = this.#lost = 0;
    this.#current.queue = NO_OP_ID;
    this.#current.why = '';
    this.waiting = 'nothing';
  }

  #endOps(): void {
    const { first, count, actor } = this.#ops;
    this.#ops.count = 0;
    this.#ops.actor = null;
    if (actor === null) return;
    const by = this.#numberOf(actor);
    this.#records.u8(TAGS.ops).varint(first).varint(count).varint(by);
  }

  #endRun(): void {
    const { kind, first, count, actor } = this.#run;
    if (count === 0) return;
    this.#run.count = 0;
    const by = this.#numberOf(actor);
    this.#records.u8(TAGS.notes).u8(NOTE_KINDS.indexOf(kind)).varint(first).varint(count).varint(by);
  }

  /** Writes the actor's record if this entry has none yet. */
  #numberOf(actor: Actor | null): number {
    if (actor === null) return 0;
    const known = this.#actors.get(actor);
    if (known !== undefined) return known;
    const { kind, name, user, address, protocol } = actor;
    this.#records.u8(TAGS.actor).u8(ACTOR_KINDS.indexOf(kind));
    this.#records.text(shortened(name)).text(shortened(user)).text(address).text(protocol);
    return this.#actors.set(actor, this.#actors.size + 1).size;
  }
}

function senderOf(op: Op, proposer: HasActor | undefined): Actor | null {
  const { type } = op;
  if (type === 'submit' || type === 'transact' || type === 'xaPrepare')
    return op.sender.client?.actor ?? null;
  return type === 'publish' || type === 'receive' ? (proposer?.actor ?? null) : null;
}
