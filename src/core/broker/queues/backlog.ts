/** What limits, monitors and operators' commands know about messages that wait, whoever reads them and however they are stored. */
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import type { OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import type { MessageQueue } from './message-queue.ts';

/** `declared`: a queue or a durable JMS subscription. `shared`: an MQTT shared subscription. `topic`: JMS consumers of a topic. */
export type QueueKind = 'declared' | 'shared' | 'topic';

export interface Backlog {
  readonly kind: QueueKind | 'forward' | 'session';
  /** The name of a declared queue, `$share/<group>/<filter>`, or the client ID of a session. */
  readonly name: string;
  /** Null unless its kind is `declared` or `forward`. */
  readonly declared: DeclaredQueue | null;
  /** True if both servers have the messages. */
  readonly isDurable: boolean;
  /** That of its messages; null unless it is durable. */
  readonly opId: OpId | null;
  /** A purge replaces this object. */
  readonly messages: MessageQueue;
  readonly bounds: QueueBounds;
  readonly hasConsumer: boolean;
  /** True for a message that no policy may drop: a prepared branch has locked it, or a client may have it with QoS 2. */
  isKept(number: number): boolean;
  /** Returns the operations that remove these messages, if it is durable. They count no drops. */
  removalOf(numbers: readonly number[]): readonly Op[];
}
