/**
 * Observes one queue, and writes the messages that leave it for good as lines of an export. A message that becomes a
 * dead letter or is moved still exists, and one that a replay has added is a copy, so those are left out.
 */
import { createHash } from 'node:crypto';
import { sourceQueueOf } from '../../base/index.ts';
import {
  cachedFieldsOf,
  type Broker,
  type Cause,
  type ObservedQueue,
  type OpId,
  type Origin,
  type QueuedMessage,
  type QueueObserver,
} from '../../core/broker/index.ts';
import { isOpenWireId } from '../../core/openwire/index.ts';
import { exportLine, withMessageId, withoutExpiry } from '../../core/translation/index.ts';
import { noteNameOf } from '../../runtime/metadata/index.ts';
import {
  isReplayNote,
  leaving,
  MessageMatcher,
  TALLY_NOTES,
  type MessageConditions,
} from '../../runtime/queues/index.ts';
import type { Line, LineFile } from './line-file.ts';

/** The entries from `first` through `last`: those in which the messages entered, or in which an operator removed them. */
export type Range = Readonly<{ of: 'arrival' | 'purge'; first: number; last: number }>;

/** `idSalt`: the messages get new IDs, which are the same for the same salt. Null: they keep theirs. */
export type Choice = Readonly<{
  queue: string;
  range: Range;
  conditions: MessageConditions;
  idSalt: string | null;
}>;

const keyOf = ({ seq, index }: OpId): string => `${seq}.${index}`;

export class RemovedMessages implements QueueObserver {
  readonly lines: Line[] = [];
  /** True if ActiveMQ's client may take one of them for a duplicate. */
  hasOpenWireIds = false;
  /** The times of the earliest and the latest arrival. */
  readonly arrivals = { first: Infinity, last: -Infinity };
  readonly #broker: Broker;
  readonly #choice: Choice;
  readonly #file: LineFile;
  readonly #matcher: MessageMatcher;
  readonly #replays = new Set<number>();
  /** What the present entry has done so far. */
  #entry = { lines: [] as Line[], moved: new Set<string>(), isCommand: false };

  constructor(broker: Broker, choice: Choice, file: LineFile) {
    const { queue, conditions } = choice;
    this.#broker = broker;
    this.#choice = choice;
    this.#file = file;
    const hasDeadLetters = sourceQueueOf(queue) !== queue || broker.queues.deadLetterQueues.has(queue);
    this.#matcher = new MessageMatcher(broker.headers, conditions, hasDeadLetters);
  }

  /** Call it after the last entry too. */
  entry(): void {
    const { lines, moved, isCommand } = this.#entry;
    if (lines.length + moved.size === 0 && !isCommand) return;
    if (isCommand || this.#choice.range.of === 'arrival')
      for (const line of lines) if (!moved.has(keyOf(line))) this.lines.push(line);
    this.#entry = { lines: [], moved: new Set(), isCommand: false };
  }

  applying({ op, opId }: Cause): void {
    const note = op.type === 'publish' ? noteNameOf(op.address) : null;
    if (note === null || op.type !== 'publish') return;
    if (note.startsWith(TALLY_NOTES)) this.#entry.isCommand = true;
    if (isReplayNote(note, op.payload)) this.#replays.add(opId.seq);
  }

  added(_: ObservedQueue, __: QueuedMessage, origin: Origin | null): void {
    if (origin === null || origin.how === 'copy') return;
    const source = this.#broker.queueAt(origin.queue);
    if (source === null || this.#mayHave(source.name)) this.#entry.moved.add(keyOf(origin.message));
  }

  removed(queue: ObservedQueue, queued: QueuedMessage, cause: Cause): void {
    const isOfClient = cause.actor !== null && cause.actor.kind !== 'operator';
    if (!(isOfClient && this.#choice.range.of === 'purge')) this.cleared(queue, [queued], cause);
  }

  cleared({ owner }: ObservedQueue, messages: Iterable<QueuedMessage>, { opId }: Cause): void {
    const { of, first, last } = this.#choice.range;
    const isInRange = (seq: number): boolean => first <= seq && seq <= last;
    if (owner.kind === 'session' || !this.#mayHave(owner.name) || (of === 'purge' && !isInRange(opId.seq)))
      return;
    for (const queued of messages) {
      const { seq } = queued.message.opId;
      if ((of === 'purge' || (isInRange(seq) && !this.#replays.has(seq))) && this.#matcher.matches(queued))
        this.#write(owner.name, queued);
    }
  }

  /** True while the queue has a message that entered within the range. */
  get isWaiting(): boolean {
    for (const { kind, name, messages } of this.#broker.backlogs())
      if (
        kind !== 'session' &&
        this.#mayHave(name) &&
        (messages.from(0)?.message.opId.seq ?? Infinity) <= this.#choice.range.last
      )
        return true;
    return false;
  }

  /** The dead letters of a queue may be among those of others. */
  #mayHave(name: string): boolean {
    const { queue } = this.#choice;
    return (
      name === queue ||
      (sourceQueueOf(queue) !== queue && this.#broker.queues.deadLetterQueues.isShared(name))
    );
  }

  #write(name: string, { number, message }: QueuedMessage): void {
    const [{ headers }, { queue, idSalt }] = [this.#broker, this.#choice];
    const { content, letter, origin } = leaving(this.#broker, name, message.content);
    if (name !== queue && origin !== sourceQueueOf(queue)) return;
    const id = content.header && cachedFieldsOf(message, headers)('JMSMessageID');
    const place = headers.messageId(message.opId) ?? '';
    this.hasOpenWireIds ||= typeof id === 'string' && id !== place && isOpenWireId(id);
    const newId = (): string =>
      `ID:${createHash('sha256').update(`${idSalt} ${place}`).digest('hex').slice(0, 32)}`;
    const changed = withoutExpiry(idSalt === null ? content : withMessageId(content, newId()));
    const terms = { number, letter, origin: message.hasTrustedOrigin ? origin : null, clock: headers };
    this.#entry.lines.push(this.#file.add(message.opId, exportLine(changed, terms)));
    const at = letter?.at ?? message.arrivedAt;
    if (at === undefined) return;
    this.arrivals.first = Math.min(this.arrivals.first, at);
    this.arrivals.last = Math.max(this.arrivals.last, at);
  }
}
