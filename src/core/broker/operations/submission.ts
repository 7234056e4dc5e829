/** What the operations `submit` and `transact` carry: messages with their sender and their IDs for duplicate detection. */
import type { ByteReader, ByteWriter } from '../../../base/index.ts';
import {
  decodeContent,
  decodeOpId,
  encodeContent,
  encodeOpId,
  numbersIn,
  readList,
  writeList,
  writeNumbers,
} from './content-codec.ts';
import type { HasActor } from './trail-notes.ts';
import type { MessageContent, OpId } from './message.ts';
import { decodeOptionalFields, encodeOptionalFields } from './optional-fields.ts';

/** The connection that sends messages. */
export type Sender = Readonly<{
  /** The client's name. Subscriptions with no-local that it owns don't get its messages. */
  container: string;
  /** Tells the connections of a container apart, even across a failover: a random integer below 2^48. */
  connection: number;
  /** The most messages that it can have in flight now: the credit of all its links. So many resend IDs are kept. */
  window: number;
  /** The session that waits for the outcome, for group commit. It is not stored. */
  session?: object;
  /** For the trail. It is not stored either. */
  client?: HasActor | undefined;
}>;

/** For a message of MQTT, which has no duplicate ID. */
export const NO_SENDER: Sender = { container: '', connection: 0, window: 0 };

/**
 * A message with an ID that is known already is not stored again. `resend`: the message ID of a library that resends
 * after a lost connection. It matches only a message to the same address from another connection of the same container,
 * for 10 minutes. `explicit`: the application has set it. It matches a message to the same address from any sender,
 * for a day or 20,000 such messages.
 */
export type DuplicateId = Readonly<{ kind: 'resend' | 'explicit'; text: string }>;

/**
 * A message for a queue (`queueAddress`) or a topic. Set `qos` to 1 if the sender waits for the outcome, and always in a
 * transaction. With 0, a full queue drops and counts the message instead of refusing it. Set `arrivedAt` if
 * `Broker.isRoutedToQueue`.
 */
export type Submission = Readonly<{
  content: MessageContent;
  duplicateId: DuplicateId | null;
  /** Called before the outcome, if it was for an exchange and has reached no queue. It is not stored. */
  onUnrouted?: (() => void) | undefined;
}>;

/** The resend ID `text` of a message that went to a consumer of the queue at `address` without `submit`. */
export type DirectSend = Readonly<{ sender: Sender; address: string; text: string }>;

export type SubmitOutcome = Readonly<
  /**
   * Also if a topic has no subscriber. `duplicates`: how many messages were left out because their IDs are known.
   * `unrouted`: the positions of those for an exchange that have reached no queue.
   */
  | { type: 'accepted'; duplicates: number; unrouted?: readonly number[] }
  /**
   * Nothing was changed, and no ID is kept. `full`: a queue that refuses has no space. `tooLarge`: a queue could never
   * hold the message. `unknown`: the address names a queue that does not exist. `gone`: a message that the transaction
   * acknowledges has left its queue or its consumer. `copies`, `deadLetters`, `branches`, `selectors`: see
   * `LIMITS` and `SELECTOR_STEPS_MAX`. `address`: that of the message; empty for the last five.
   */
  | {
      type: 'rejected';
      why: 'full' | 'tooLarge' | 'unknown' | 'gone' | 'copies' | 'deadLetters' | 'branches' | 'selectors';
      address: string;
      /** With `full`, for an exchange: the names of the queues that are at their own limits. */
      queues?: readonly string[];
    }
>;

/** Messages of a declared queue. `queue`: its op ID. */
export type QueuedNumbers = Readonly<{ queue: OpId; numbers: readonly number[] }>;

/** `settles`: messages to remove. `rejects`: messages that become dead letters, as with the operation `requeue`. */
export type TransactedWork = Readonly<{
  sends: readonly Submission[];
  settles: readonly QueuedNumbers[];
  rejects: readonly (QueuedNumbers & Readonly<{ why: string; annotations?: Uint8Array | undefined }>)[];
}>;

/** Writes container, u64 connection, u32 window. */
export const encodeSender = (writer: ByteWriter, { container, connection, window }: Sender): void =>
  void writer.text(container).u64(connection).u32(window);

export const decodeSender = (reader: ByteReader): Sender => ({
  container: reader.repeatedText('sender'),
  connection: reader.u64(),
  window: reader.u32(),
});

const [NO_ID, RESEND, EXPLICIT] = [0, 1, 2] as const;

/** Writes the content, u8 kind of duplicate ID (0: none, 1: resend, 2: explicit), its text if any. */
export function encodeSubmission(writer: ByteWriter, { content, duplicateId }: Submission): void {
  encodeContent(writer, content);
  if (duplicateId === null) writer.u8(NO_ID);
  else writer.u8(duplicateId.kind === 'resend' ? RESEND : EXPLICIT).text(duplicateId.text);
}

export function decodeSubmission(reader: ByteReader): Submission {
  const content = decodeContent(reader);
  const kind = reader.u8();
  if (kind === NO_ID) return { content, duplicateId: null };
  return { content, duplicateId: { kind: kind === RESEND ? 'resend' : 'explicit', text: reader.text() } };
}

/**
 * Writes the lists of submissions, of settles (op ID, list of u64 numbers), and of rejects (the same, why, optional
 * fields; 1: annotations).
 */
export function encodeWork(writer: ByteWriter, { sends, settles, rejects }: TransactedWork): void {
  const writeQueued = ({ queue, numbers }: QueuedNumbers): void => {
    encodeOpId(writer, queue);
    writeNumbers(writer, numbers);
  };
  writeList(writer, sends, (send) => encodeSubmission(writer, send));
  writeList(writer, settles, writeQueued);
  writeList(writer, rejects, (reject) => {
    writeQueued(reject);
    encodeOptionalFields(writer.text(reject.why), [reject.annotations]);
  });
}

export function decodeWork(reader: ByteReader): TransactedWork {
  const readQueued = (): QueuedNumbers => ({ queue: decodeOpId(reader), numbers: numbersIn(reader) });
  return {
    sends: readList(reader, () => decodeSubmission(reader)),
    settles: readList(reader, readQueued),
    rejects: readList(reader, () => ({
      ...readQueued(),
      why: reader.text(),
      annotations: decodeOptionalFields(reader, 1)[0],
    })),
  };
}

/** Returns how many messages these lists name. */
export const countOf = (lists: readonly QueuedNumbers[]): number =>
  lists.reduce((sum, { numbers }) => sum + numbers.length, 0);
