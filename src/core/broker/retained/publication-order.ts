/**
 * Sorts messages by publication, which is the order of their op IDs. The whole server waits while a million messages
 * are sorted. So large numbers of messages are sorted by the digits of a key instead of by comparison, which takes a
 * tenth of the time.
 */
import type { OpId } from '../operations/message.ts';

type WithOpId = Readonly<{ opId: OpId }>;

/** Fewer messages are sorted just as fast by comparison: in a few milliseconds. */
const MANY = 10_000;
const DIGITS = 65_536;

/** Returns a new array. */
export function inOrderOfPublication<T extends WithOpId>(messages: readonly T[]): readonly T[] {
  if (messages.length < MANY) return byComparing(messages);
  let [firstSeq, lastSeq, lastIndex] = [Infinity, 0, 0];
  for (const { opId } of messages) {
    if (opId.seq < firstSeq) firstSeq = opId.seq;
    if (opId.seq > lastSeq) lastSeq = opId.seq;
    if (opId.index > lastIndex) lastIndex = opId.index;
  }
  const perEntry = lastIndex + 1;
  const end = (lastSeq - firstSeq + 1) * perEntry;
  if (end > Number.MAX_SAFE_INTEGER) return byComparing(messages);
  const keys = new Float64Array(messages.length);
  let at = 0;
  for (const { opId } of messages) keys[at++] = (opId.seq - firstSeq) * perEntry + opId.index;
  let sorted = { messages, keys };
  for (let unit = 1; unit < end; unit *= DIGITS) sorted = byDigit(sorted, unit);
  return sorted.messages;
}

const byComparing = <T extends WithOpId>(messages: readonly T[]): readonly T[] =>
  messages.toSorted(({ opId: a }, { opId: b }) => a.seq - b.seq || a.index - b.index);

type Keyed<T> = Readonly<{ messages: readonly T[]; keys: Float64Array<ArrayBuffer> }>;

/** Sorts by one digit of the keys. Messages with the same digit keep their order. */
function byDigit<T>({ messages, keys }: Keyed<T>, unit: number): Keyed<T> {
  const digits = new Uint16Array(keys.length);
  const starts = new Uint32Array(DIGITS + 1);
  for (let at = 0; at < keys.length; at++) {
    const digit = Math.floor((keys[at] ?? 0) / unit) % DIGITS;
    digits[at] = digit;
    starts[digit + 1] = (starts[digit + 1] ?? 0) + 1;
  }
  for (let digit = 1; digit < DIGITS; digit++)
    starts[digit] = (starts[digit] ?? 0) + (starts[digit - 1] ?? 0);
  const sorted = { messages: messages.slice(), keys: new Float64Array(keys.length) };
  let at = 0;
  for (const message of messages) {
    const digit = digits[at] ?? 0;
    const start = starts[digit] ?? 0;
    starts[digit] = start + 1;
    sorted.messages[start] = message;
    sorted.keys[start] = keys[at++] ?? 0;
  }
  return sorted;
}
