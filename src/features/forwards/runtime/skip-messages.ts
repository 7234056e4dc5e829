/** Sets chosen messages of a forward's backlog aside, one batch at a time, because there may be millions. */
import { DEAD_LETTER_SETTINGS, deadLetterQueueOf, queuedBytes, type Op } from '../../../core/broker/index.ts';
import type { ConnectionContext } from '../../../runtime/connections/index.ts';
import {
  batchLimit,
  HELD_NUMBERS_MAX,
  MessageSearch,
  stepsToRead,
  type MessageChoice,
  type MessageTally,
} from '../../../runtime/queues/index.ts';

/** `until`: a pair time. The skip ends at the first message that is not older. */
export type SkipChoice = Omit<MessageChoice, 'queue'> & Readonly<{ until?: number | undefined }>;
/** `mayContinue` is asked before each batch. */
export type SkipControl = Readonly<{ tally?: MessageTally; mayContinue?: () => boolean }>;
/** `isFull`: there is no space to set more aside. `held`: how many stay because other consumers have them. */
export type SkipResult = Readonly<{
  messages: number;
  isFull: boolean;
  missing?: number[];
  held?: number;
  heldNumbers?: number[];
}>;

type Deps = Readonly<{
  context: ConnectionContext;
  /** The queue with the backlog. */
  name: string;
  /** Returns false if another consumer holds the message. Otherwise none gets it from now on. */
  reserve: (number: number) => boolean;
}>;

/** Upper limit of the bytes that are added to a dead letter, without the name of its queue. */
const DEAD_LETTER_BYTES = 128;

/** Never resolves if this server stops being active during a commit. */
export async function skipMessages(
  { context, name, reserve }: Deps,
  { count = Infinity, until, ...choice }: SkipChoice,
  { tally, mayContinue = () => true }: SkipControl,
): Promise<SkipResult> {
  const search = new MessageSearch(context, { ...choice, queue: name });
  const result = { messages: 0, isFull: false };
  const held: number[] = [];

  const decide = (batch: readonly number[]): Op[] => {
    const [{ queue }, fits] = [search, spaceFor(context, name)];
    const numbers: number[] = [];
    for (const number of batch) {
      const queued = queue?.get(number);
      if (!queued) continue;
      result.isFull = !fits(queuedBytes(queued));
      if (result.isFull) break;
      if (reserve(number)) numbers.push(number);
      else held.push(number);
    }
    if (queue === undefined || numbers.length === 0) return [];
    result.messages += numbers.length;
    const at = context.pairClock.now();
    return [
      { type: 'fail', name, numbers, why: 'an operator skipped it', isFinal: true, at },
      ...(tally?.addNumbers(queue, numbers) ?? []),
    ];
  };

  while (!search.isDone && !result.isFull && result.messages < count) {
    const batch: number[] = [];
    const hasRoom = batchLimit(context.clock);
    const scan = { isPastEnd: false };
    await search.scan(({ number, message }) => {
      scan.isPastEnd = until !== undefined && (message.arrivedAt ?? Infinity) >= until;
      if (scan.isPastEnd) return false;
      const steps = stepsToRead(number, batch.at(-1));
      batch.push(number);
      return hasRoom(steps, message.bytes) && result.messages + batch.length < count;
    });
    if (!mayContinue()) break;
    if (batch.length > 0)
      await new Promise<void>((resolve) => context.proposeExclusive(() => decide(batch), resolve));
    if (scan.isPastEnd) break;
  }
  return {
    ...result,
    ...(choice.numbers && { missing: search.missing }),
    ...(held.length > 0 && { held: held.length, heldNumbers: held.slice(0, HELD_NUMBERS_MAX) }),
  };
}

/** Returns a function that counts a new dead letter, and returns true if it fits without pushing another out. */
function spaceFor({ broker }: ConnectionContext, name: string): (bytes: number) => boolean {
  const letters = broker.queues.get(deadLetterQueueOf(name));
  const { bounds } = letters?.settings ?? DEAD_LETTER_SETTINGS;
  let [messages, bytes] = [letters?.queue.length ?? 0, letters?.queue.bytes ?? 0];
  return (more) =>
    (messages += 1) <= bounds.messages &&
    (bytes += more + DEAD_LETTER_BYTES + Buffer.byteLength(name)) <= bounds.bytes;
}
