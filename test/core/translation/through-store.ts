/** Converts a JMS message to its stored form, and back. */
import { Message, NO_OP_ID } from '../../../src/core/broker/index.ts';
import { GeneratedHeaders } from '../../../src/core/broker/operations/generated-headers.ts';
import {
  contentAt,
  fromJms,
  readAmqpMessage,
  toJms,
  type DeliveredJms,
  type JmsMessage,
} from '../../../src/core/translation/index.ts';

const storedNaming = { topicNames: 'mqtt', plainAddress: 'queue', topicPrefix: '' } as const;
const naming = { ...storedNaming, topicNames: 'activemq' } as const;

export function throughStore(message: JmsMessage, isTextual: boolean): DeliveredJms {
  const sections = fromJms(
    message,
    { kind: 'queue', name: 'q', address: '$queue/q' },
    { naming, storedNaming },
  );
  const incoming = readAmqpMessage(sections, 0, {
    naming: storedNaming,
    needsTo: false,
    setsJmsHeaders: false,
    clock: { fromWall: (at) => at },
  });
  if (incoming instanceof Error) throw incoming;
  return toJms(new Message(NO_OP_ID, contentAt(incoming, '$queue/q', 1)), {
    now: 0,
    naming,
    headers: new GeneratedHeaders(),
    isTextual,
  });
}
