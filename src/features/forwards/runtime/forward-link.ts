/**
 * The link of one forward to its destination. It sends queued messages, and settles those that the other system has.
 */
import type { Clock, Random } from '../../../base/index.ts';
import type { Message, MessageQueue, Op, OpOutcome, ForwardQueue } from '../../../core/broker/index.ts';
import type { ForwardPosition, ForwardFailure } from '../core/index.ts';
import type { ForwardTarget } from '../ports.ts';
import type { ForwardMetadata } from './forward-metadata.ts';
import type { ForwardMarks } from './forward-marks.ts';
import type { MessageRetryPolicy } from './message-retry-policy.ts';

export interface ForwardLink {
  /** Messages may be waiting. Called after each commit that brought some. */
  deliver(): void;
  /** Sends nothing more. Fulfils when everything that was sent is answered, or the connection has ended. */
  drain(): Promise<void>;
  /** Ends the connection immediately. The link makes no more calls to its dependencies. */
  close(): void;
}

/** The messages to send, in their order. Both servers have the same numbers. A message can leave at any time. */
type MessagesToSend = Pick<
  MessageQueue,
  'from' | 'get' | 'since' | 'next' | 'length' | 'skip' | 'mayDeliver' | 'damagedFrom'
>;

export type ForwardReader = Pick<
  ForwardQueue,
  'clientId' | 'qos2' | 'unsentFrom' | 'isDurable' | 'groupDeliveries'
> &
  Readonly<{
    queue: MessagesToSend;
    /** Counts the messages that have arrived in the queue of `from`. Absent if the forward reads topics. */
    arrivals?: () => number;
  }>;

/** What a link needs from the server. Nothing happens any more when the server stops being active. */
export type ForwardLinkDeps = Readonly<{
  target: ForwardTarget;
  /** The label of the pair: see `pairLabel`. */
  pair: string;
  /** Reads the forward's queue. Its `clientId` is the one for the operations `settle`, `assign` and so on. */
  reader: ForwardReader;
  marks: Pick<ForwardMarks, 'sender' | 'of' | 'idOf' | 'resume' | 'judge' | 'reportUnverified'>;
  retries: MessageRetryPolicy;
  metadata: Pick<ForwardMetadata, 'content' | 'update'>;
  /** An error in a callback of the clock or of a proposal goes to `onError`. */
  clock: Clock;
  random: Random;
  /** Returns the pair time (ms since 1970). */
  now: () => number;
  /** Converts a pair time for the other system. */
  toWall: (at: number) => number;
  /** Returns the number of messages that clients have published to this server. */
  published: () => number;
  positionOf: (message: Message) => ForwardPosition;
  propose: (op: Op, done: ((outcome: OpOutcome) => void) | null) => void;
  /** For operations that no client waits for, such as `settle`. */
  proposeLater: (op: Op, done: (() => void) | null) => void;
  /** True while nothing may be proposed. `deliver` is called when this changes. */
  isHoldingBack: () => boolean;
  /**
   * The other system must forget its session with this pair, because it is from another time: before a backup was
   * restored, before a forward of the same name was removed, or before this one had another destination. It would take
   * new messages for repetitions.
   */
  startsClean: boolean;
  /** The connection works. `hasLostSession`: the other system has no session with this pair any more. */
  onConnected: (hasLostSession: boolean) => void;
  /** The other broker has answered all filters of `back.from`, or `fetch.from`. `refusal`: null if messages can arrive. */
  onSubscribed: (refusal: ForwardFailure | null) => void;
  /** The other system no longer has messages that it has confirmed. */
  onMessagesLost: (what: string) => void;
  /** The other system has taken this many messages. */
  onConfirmed: (count: number) => void;
  /** This many fetched messages are committed. */
  onFetched: (count: number) => void;
  /** The connection works, but the other system takes no messages. Null: it does again. */
  onBlocked: (failure: ForwardFailure | null) => void;
  /** The other system refuses these messages permanently, so they are set aside. `numbers`: in the queue. */
  onRefused: (numbers: readonly number[], why: string) => void;
  /** These messages have expired, so they are dropped. */
  onExpired: (numbers: readonly number[]) => void;
  /** An unexpected error has occurred. The link is closed, and the forward stops. */
  onError: (error: unknown) => void;
  /** The link has ended without a call to end it. Called once, and last. Null: it only has to connect again. */
  onClosed: (failure: ForwardFailure | null) => void;
}>;

export type LinkOpener = (deps: ForwardLinkDeps) => ForwardLink;
