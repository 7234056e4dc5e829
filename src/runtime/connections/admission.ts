/** The admission: decides whether a new message may enter the broker. `runtime/queues/refusal.ts` implements this. */
import type { MessageContent, QueueRefusal } from '../../core/broker/index.ts';

/** `why`: for people, to follow "because". */
export type Refused = Readonly<{
  reason: QueueRefusal | 'topic' | 'retained' | 'diskFull' | 'full';
  why: string;
}>;

/** Returns true if the message itself is the cause, so that waiting does not help. */
export const isPermanent = ({ reason }: Refused): boolean =>
  reason === 'topic' || reason === 'tooLarge' || reason === 'selectors';

export interface Admission {
  /**
   * Checks the limits, and sets the expiry and `arrivedAt`. `publisher`: the client that a retained message counts for.
   * `now`: pair time. `isAnswered`: the sender learns of a refusal, as by default with QoS 1 and 2. Otherwise a queue
   * that is too small drops and counts the message, and the other subscribers get it. `isMoved`: it is not new, so it gets no
   * default time to live.
   *
   * The caller checks the address of an AMQP message, because its queue may still wait for a commit.
   */
  admit(
    content: MessageContent,
    publisher: string,
    now: number,
    isAnswered?: boolean,
    isMoved?: boolean,
  ): MessageContent | Refused;
  /** Returns the reason for the outcome `refused`. Only the commit shows whether a queue is full. */
  whyRefused(content: MessageContent): Refused;
}
