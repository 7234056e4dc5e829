/** What the operations `submit` and `transact` carry: messages with their sender and their IDs for duplicate detection. */
import type { MessageContent } from './message.ts';

/** The connection that sends messages. */
export type Sender = Readonly<{
  /** The client's name. Subscriptions with no-local that it owns don't get its messages. */
  container: string;
  /** Tells the connections of a container apart, even across a failover: a random integer below 2^48. */
  connection: number;
  /** The most messages that it can have in flight now: the credit of all its links. So many resend IDs are kept. */
  window: number;
}>;

/**
 * A message with an ID that is known already is not stored again. `resend`: the message ID of a library that resends
 * after a lost connection. It matches only a message to the same address from another connection of the same container,
 * for 10 minutes. `explicit`: the application has set it. It matches a message to the same address from any sender,
 * for a day or 20,000 such messages.
 */
export type DuplicateId = Readonly<{ kind: 'resend' | 'explicit'; text: string }>;

/** Maximum length of the text of a duplicate ID. The protocol refuses a longer explicit one, and omits others. */
export const DUPLICATE_ID_LENGTH_MAX = 256;

/**
 * A message for a queue (`queueAddress`) or a topic. Set `qos` to 1 if the sender waits for the outcome, and always in a
 * transaction. With 0, a full queue drops and counts the message instead of refusing it. Set `arrivedAt` if
 * `Broker.isRoutedToQueue`.
 */
export type Submission = Readonly<{ content: MessageContent; duplicateId: DuplicateId | null }>;

export type SubmitOutcome = Readonly<
  /** Also if a topic has no subscriber. `duplicates`: how many messages were left out because their IDs are known. */
  | { type: 'accepted'; duplicates: number }
  /**
   * Nothing was changed, and no ID is kept. `full`: a queue that refuses has no space. `tooLarge`: a queue could never
   * hold the message. `unknown`: the address names a queue that does not exist. `gone`: a message that the transaction
   * acknowledges has left its queue or its consumer. `address`: that of the message; empty for `gone`.
   */
  | { type: 'rejected'; why: 'full' | 'tooLarge' | 'unknown' | 'gone'; address: string }
>;
