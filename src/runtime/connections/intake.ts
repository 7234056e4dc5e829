/**
 * The intake: stores the messages that forwards bring into this pair, in order and without pushing others out of a queue.
 * `runtime/queues/forward-intake.ts` implements this. Use it only while this server is active.
 */
import type { MessageContent, Sender, SubmitOutcome } from '../../core/broker/index.ts';

export type IntakeMessage = Readonly<{
  /** It has passed the admission. */
  content: MessageContent;
  /** The sender's position, which is committed in the same entry. */
  position?: string;
  /** It goes only to this dead-letter queue. */
  deadLetterQueue?: string;
}>;

export type IntakeObstacle = Extract<SubmitOutcome, { type: 'rejected' }>['why'] | 'diskFull';

/** Each user has positions of its own. */
export type PositionKey = Readonly<{ user: string | null; name: string }>;

/** The messages of one link. */
export interface IntakeSource<T extends IntakeMessage = IntakeMessage> {
  readonly sender: Sender;
  readonly positionKey?: PositionKey;
  /** The oldest first. The intake removes those that it proposes. The source may change the list at any time. */
  readonly waiting: T[];
  /** These messages are committed. */
  stored(messages: readonly T[]): void;
  /**
   * All earlier messages are committed, but this one can't be stored now. Repeated after each vain attempt. Returns the time of
   * the next attempt at the latest, on this process's clock.
   */
  blocked(message: T, obstacle: IntakeObstacle): number;
  /** Another source has taken its position key. It must empty `waiting`, and add nothing more. */
  replaced?(): void;
}

export interface Intake {
  /** Replaces the source with the same key. `done` gets the position after everything that was proposed. */
  claimPosition(source: IntakeSource, key: PositionKey, done: (position: string | null) => void): void;
  releasePosition(source: IntakeSource, key: PositionKey): void;
  /** Call this after adding to `waiting`. */
  schedule(source: IntakeSource): void;
}
