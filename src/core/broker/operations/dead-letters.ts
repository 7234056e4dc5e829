/**
 * Dead letters: the name and limits of a dead-letter queue (DLQ), and the properties that record why a message is in
 * it. A reader has refused such a message, or too many readers have failed to process it.
 * `DeclaredQueues` moves it there.
 */
import type { QueueSettings } from './declared-queue.ts';
import type { Message, MessageContent, OpId } from './message.ts';
import type { QueueOrigin } from './queue-terms.ts';
import { userProperty, withUserProperties } from './user-properties.ts';

export { deadLetterQueueOf, isDeadLetterQueue, sourceQueueOf } from '../../../base/index.ts';

/** A queue for dead letters begins with these settings, which are part of the journal's format. The active server replaces them at once. */
export const DEAD_LETTER_SETTINGS: QueueSettings = {
  readers: 'clients',
  filters: [],
  qos: 2,
  bounds: { messages: 1_000_000, bytes: 1024 ** 3, whenFull: 'dropOldest' },
  failuresMax: 0,
};

/** A message that has left its queue to become a dead letter, with the annotations that consumers have added. */
export type FailedMessage = Readonly<{
  message: Message;
  annotations: Uint8Array | null;
  /** True if it has used up its failures. */
  isExhausted?: boolean;
  /** Absent for a message that was in no queue. */
  place?: Readonly<{ queue: OpId; number: number }>;
}>;

export type DeadLetter = Readonly<{ queue: string; why: string; at: number }>;

/** The reason for a dead letter that was probably processed: an OpenWire client has rejected it as a repeat. */
export const ALREADY_RECEIVED = 'its consumer had already received it';

/** The reasons that a dead-letter exchange tells apart, so they are part of journal format 8. */
export const DEAD_BECAUSE = {
  rejected: 'a client rejected it',
  expired: 'it has expired',
  tooMany: 'its queue had too many ready messages',
} as const;

const [QUEUE, REASON, TIME] = ['dead-letter-queue', 'dead-letter-reason', 'dead-letter-time'] as const;

const propertiesOf = ({ queue, why, at }: DeadLetter) => ({
  [QUEUE]: queue,
  [REASON]: why,
  [TIME]: new Date(at).toISOString(),
});

/** How a dead letter is stored, and how it starts a queue that is missing. */
export type DeadLetterForm = Readonly<{
  /** Adds user properties that record which queue the message was in, and why and when it was removed. */
  mark: (content: MessageContent, letter: DeadLetter) => MessageContent;
  limits: 'keep' | 'overfill';
  settings: QueueSettings;
  /** Absent: the operation decides. */
  origin?: QueueOrigin;
}>;

/** Both are part of the journal's format, because released operations have these effects. Readers treat them alike. */
export const DEAD_LETTER_FORMS = {
  /** The name of its queue tells its origin. */
  byDefault: {
    mark: (content, letter) => ({
      ...content,
      properties: withUserProperties(content.properties, propertiesOf(letter)),
    }),
    limits: 'keep',
    settings: DEAD_LETTER_SETTINGS,
  },
  /** It has no expiry, because its queue may become an ordinary one again. */
  bySetting: {
    mark: (content, letter) => ({
      ...content,
      properties: withUserProperties(content.properties, {
        ...propertiesOf(letter),
        [REASON]: letter.why || undefined,
      }),
      expiresAt: null,
      hasTrustedOrigin: true,
    }),
    limits: 'overfill',
    settings: {
      ...DEAD_LETTER_SETTINGS,
      qos: 1,
      bounds: { ...DEAD_LETTER_SETTINGS.bounds, whenFull: 'refuse' },
    },
    origin: 'automatic',
  },
} satisfies Record<string, DeadLetterForm>;

/** Returns the origin that the server has recorded; null if it has recorded none. See `DeadLetterQueues.originOf`. */
export const trustedOriginOf = (content: MessageContent): string | null =>
  content.hasTrustedOrigin ? userProperty(content.properties, QUEUE) : null;

export const isDeadLetter = ({ properties }: Pick<MessageContent, 'properties'>): boolean =>
  userProperty(properties, QUEUE) !== null;

/** Returns the content without these user properties, and their values; null if they are missing. */
export function fromDeadLetter(
  content: MessageContent,
): Readonly<{ content: MessageContent; letter: DeadLetter | null }> {
  const property = (name: string): string | null => userProperty(content.properties, name);
  const queue = property(QUEUE);
  if (queue === null) return { content, letter: null };
  const letter = { queue, why: property(REASON) ?? '', at: Date.parse(property(TIME) ?? '') };
  const removed = { [QUEUE]: undefined, [REASON]: undefined, [TIME]: undefined };
  const { hasTrustedOrigin: _, ...rest } = content;
  return { content: { ...rest, properties: withUserProperties(content.properties, removed) }, letter };
}
