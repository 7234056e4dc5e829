/** Turns what entries do, and what their trails say, into rows. */
import { matchesPattern } from '../../base/index.ts';
import {
  isInternalAddress,
  isPending,
  Message,
  namedActor,
  opIdText,
  type Broker,
  type Cause,
  type EntryTrail,
  type ObservedQueue,
  type Op,
  type OpOutcome,
  type Origin,
  type PendingBranch,
  type QueuedMessage,
  type QueueObserver,
} from '../broker/index.ts';
import type { IndexPart } from './index-part.ts';
import { contentsOf, idsOf, keyOfContent } from './message-ids.ts';
import { ALL_NUMBERS, keyOf, withMark, type Key, type Mark, type RowKind } from './rows.ts';

const REFUSED_BECAUSE: Readonly<Partial<Record<string, string>>> = {
  full: 'a queue was full',
  tooLarge: 'a message was too large for its queue',
  unknown: 'a queue did not exist',
  gone: 'a message that its transaction had received was gone',
};

type Owner = ObservedQueue['owner'];

export class Indexer implements QueueObserver {
  /** Since they were last taken. */
  readonly marks: Mark[] = [];
  /** The patterns of the last entry. */
  excluded: readonly string[] = [];
  readonly #part: IndexPart;
  readonly #broker: Broker;
  readonly #properties: readonly string[];
  /** Each queue as the text of a row; null if it is excluded. */
  #texts = new WeakMap<Owner, string | null>();
  /** The offset of the entry in its segment. */
  offset = 0;
  /** What is known about the present operation. */
  #duplicates: readonly boolean[] = [];
  #branch: PendingBranch | null = null;
  #lastNew: Message | null = null;
  #isPushingOut = false;
  #rejections: Map<string, string> | null = null;

  constructor(part: IndexPart, broker: Broker, properties: readonly string[]) {
    this.#part = part;
    this.#broker = broker;
    this.#properties = properties;
  }

  /** Adds the messages that the state has now. Yields after each. */
  *addState(): Generator<void> {
    for (const owner of this.#broker.backlogs()) {
      const { opId } = owner;
      const text = this.#textOf(owner);
      if (opId === null || text === null) continue;
      for (const { message, number } of owner.messages.since(0)) {
        if (isInternalAddress(message.address)) continue;
        this.#addIds(message, keyOf(message.opId));
        this.#part.add('messages', keyOf(message.opId), 'held', null, text, keyOf(opId, number));
        yield;
      }
    }
    for (const branch of this.#broker.branches.unresolved()) {
      if (!isPending(branch)) continue;
      for (const [n, { content }] of branch.sends.entries()) {
        const key = keyOf(branch.opId, sentOf(branch) + n + 1);
        this.#addIds(new Message(branch.opId, content), key);
        this.#part.add('messages', key, 'locked', null, branch.xid);
        yield;
      }
    }
  }

  entry(seq: number, trail: EntryTrail | null): void {
    const part = this.#part;
    part.entry = seq;
    for (const { kind, at, queue, number, count, actor, why } of trail?.notes ?? []) {
      part.at = at;
      for (let n = 0; n < count; n += 1) part.add('places', keyOf(queue, number + n), kind, actor, why);
    }
    part.at = trail?.at ?? 0;
    if (trail?.hasNotes !== true) this.#mark('noNotes');
    else if (trail.lost > 0) this.#mark('lost');
    const excluded = trail?.excluded ?? [];
    if (excluded.length === this.excluded.length && excluded.every((one, n) => one === this.excluded[n]))
      return;
    this.excluded = excluded;
    this.#texts = new WeakMap();
  }

  applying({ op }: Cause): void {
    const { branches, duplicateIds } = this.#broker;
    this.#rejections = null;
    if (op.type === 'claimed') this.#mark('takeover');
    else if (op.type === 'receive')
      this.#duplicates = [this.#broker.sessionOf(op.clientId)?.qos2.received.has(op.packetId) === true];
    else if (op.type === 'transact')
      this.#duplicates = op.sends.map((send) => duplicateIds.has(op.sender, send));
    else if (op.type === 'xaResolve' || op.type === 'xaCommitPart') {
      const found = branches.get(op.xid);
      const branch = (this.#branch = isPending(found) ? found : null);
      this.#duplicates =
        branch?.sends.slice(0, op.sends).map((send) => duplicateIds.has(branch.sender, send)) ?? [];
    }
  }

  applied(cause: Cause, outcome: OpOutcome): void {
    const { op, opId, actor } = cause;
    const part = this.#part;
    for (const [n, content] of contentsOf(op).entries()) {
      // A move or a copy has its rows already.
      if (isInternalAddress(content.address) || (op.type === 'send' && this.#lastNew?.opId === opId))
        continue;
      const key = keyOfContent(op, opId, n);
      this.#addIds(new Message({ seq: key[0], index: key[1] }, content), key);
      if (op.type === 'xaPrepare') part.add('messages', key, 'prepared', actor, op.xid, [this.offset, 0, 0]);
      else part.add('messages', key, 'sent', actor, op.type, [this.offset, 0, 0]);
      const why = refusalIn(outcome);
      if (why !== null) part.add('messages', key, 'refused', null, why);
      else if (this.#isDuplicate(op, outcome, n)) part.add('messages', key, 'duplicate', null);
    }
    if (outcome.type !== 'accepted') return;
    if (op.type === 'xaPrepare') this.#addSettles(op, 'locked', cause);
    else if (op.type === 'xaResolve' || op.type === 'xaCommitPart') this.#resolved(op, cause);
  }

  added(queue: ObservedQueue, { message, number }: QueuedMessage, origin: Origin | null, cause: Cause): void {
    const text = this.#arrived(queue, message, origin, cause);
    if (text === null) return;
    const place = keyOf(queue.opId, number);
    if (origin === null) this.#part.add('messages', keyOf(message.opId), 'queued', null, text, place);
    else this.#part.add('places', keyOf(origin.queue, origin.number), origin.how, cause.actor, text, place);
  }

  missed(queue: ObservedQueue, message: Message, origin: Origin | null, cause: Cause): void {
    const text = this.#arrived(queue, message, origin, cause);
    if (text === null) return;
    if (origin === null) this.#part.add('messages', keyOf(message.opId), 'missed', null, text);
    else this.#part.add('places', keyOf(origin.queue, origin.number), 'missed', null, text);
  }

  pushingOut(): void {
    this.#isPushingOut = true;
  }

  removed(queue: ObservedQueue, { number }: QueuedMessage, { op, actor }: Cause): void {
    const isPushedOut = this.#isPushingOut;
    this.#isPushingOut = false;
    if (this.#textOf(queue.owner) === null) return;
    const add = (kind: RowKind, text?: string): void =>
      this.#part.add('places', keyOf(queue.opId, number), kind, isPushedOut ? null : actor, text);
    if (isPushedOut) add('pushedOut');
    else if (op.type === 'requeue' || op.type === 'fail') add('failed', op.why);
    else if (op.type === 'hand') add('handed', op.clientId);
    else if (op.type === 'xaResolve' || op.type === 'xaCommitPart') add('xaCommitted', op.xid);
    else if (op.type !== 'transact') add(actor?.kind === 'operator' ? 'removedBy' : 'removed');
    else {
      const why =
        op.rejects.length === 0 ? undefined : this.#rejectionsOf(op).get(`${opIdText(queue.opId)} ${number}`);
      if (why !== undefined) add('rejected', why);
      add(why === undefined ? 'transacted' : 'failed', why);
    }
  }

  cleared(queue: ObservedQueue, _: unknown, { op, actor }: Cause): void {
    this.#part.add('places', keyOf(queue.opId, ALL_NUMBERS), 'cleared', actor, op.type);
  }

  /** Adds the IDs of a message that no operation contains. Returns the text of the queue; null if it gets no row. */
  #arrived({ owner }: ObservedQueue, message: Message, origin: Origin | null, { op }: Cause): string | null {
    if (isInternalAddress(message.address)) return null;
    const isWill = op.type === 'publishWill' || op.type === 'fireWill';
    const isOfBranch = op.type === 'xaResolve' || op.type === 'xaCommitPart';
    if ((origin !== null || isWill || isOfBranch) && message !== this.#lastNew) {
      const key = keyOf((this.#lastNew = message).opId);
      // The server gives an MQTT message another ID in each queue that it is moved to.
      this.#addIds(message, key);
      if (origin !== null) this.#part.add('messages', key, 'madeFrom', null, '', keyOf(origin.message));
      if (isWill) this.#part.add('messages', key, 'will', namedActor('client', op.clientId), message.address);
    }
    return this.#textOf(owner);
  }

  #resolved(op: Extract<Op, { type: 'xaResolve' | 'xaCommitPart' }>, cause: Cause): void {
    const [branch, { opId, actor }] = [this.#branch, cause];
    if (branch === null) return;
    const isCommit = op.type === 'xaCommitPart' || op.decision === 'commit';
    if (!isCommit) this.#addSettles(branch, 'unlocked', cause);
    for (const [n, isDuplicate] of this.#duplicates.entries()) {
      const [prepared, key]: [Key, Key] = [
        keyOf(branch.opId, sentOf(branch) + n + 1),
        [opId.seq, opId.index + n, 0],
      ];
      this.#part.add('messages', prepared, isCommit ? 'committed' : 'aborted', actor, op.xid, key);
      this.#part.add('messages', key, 'madeFrom', null, '', prepared);
      if (isDuplicate && isCommit) this.#part.add('messages', key, 'duplicate', null);
    }
  }

  #addSettles(
    { settles, xid }: Pick<PendingBranch, 'settles' | 'xid'>,
    kind: RowKind,
    { actor }: Cause,
  ): void {
    for (const { queue, numbers } of settles)
      for (const number of numbers) this.#part.add('places', keyOf(queue, number), kind, actor, xid);
  }

  #isDuplicate({ type }: Op, outcome: OpOutcome, n: number): boolean {
    if (type === 'submit') return outcome.type === 'accepted' && outcome.duplicates > 0;
    return (type === 'receive' || type === 'transact') && this.#duplicates[n] === true;
  }

  #rejectionsOf({ rejects }: Extract<Op, { type: 'transact' }>): ReadonlyMap<string, string> {
    return (this.#rejections ??= new Map(
      rejects.flatMap(({ queue, numbers, why }) =>
        numbers.map((number) => [`${opIdText(queue)} ${number}`, why] as const),
      ),
    ));
  }

  #addIds(message: Message, key: Key): void {
    for (const id of idsOf(message, this.#broker.headers, this.#properties))
      if (id !== null) this.#part.addId(id, key);
  }

  #textOf(owner: Owner): string | null {
    const known = this.#texts.get(owner);
    if (known !== undefined) return known;
    const { kind, name } = owner;
    const isExcluded = kind === 'session' && this.excluded.some((pattern) => matchesPattern(name, pattern));
    const text = isExcluded ? null : `${kind} ${name}`;
    this.#texts.set(owner, text);
    return text;
  }

  #mark(kind: Mark['kind']): void {
    const { entry, at } = this.#part;
    withMark(this.marks, { kind, first: entry, last: entry, at });
  }
}

const sentOf = (branch: PendingBranch): number => (branch.stage === 'committing' ? branch.progress.sent : 0);

function refusalIn(outcome: OpOutcome): string | null {
  if (outcome.type === 'rejected') return REFUSED_BECAUSE[outcome.why] ?? 'its transaction exceeded a limit';
  return outcome.type === 'refused'
    ? 'a queue was full'
    : outcome.type === 'absent'
      ? 'its queue or session was gone'
      : null;
}
