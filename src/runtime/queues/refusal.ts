/** Refuses messages that no queue could keep, so that they are not acknowledged. */
import {
  queueAddress,
  isDeadLetterQueue,
  type Broker,
  type MessageContent,
  type DeclaredQueue,
  type QueueRefusal,
} from '../../core/broker/index.ts';

const PREFIX = queueAddress('');

const isQueue = ({ name, settings }: DeclaredQueue): boolean =>
  settings.readers === 'clients' && !isDeadLetterQueue(name);

/** `queues`: those of the profile. In a pair without queues, `$queue/…` is an ordinary topic. */
export const queueRefusals =
  (broker: Pick<Broker, 'queues' | 'hasRecipients'>, queues: readonly DeclaredQueue[]) =>
  ({ address, payload, properties, isRetained }: MessageContent): QueueRefusal | null => {
    if (broker.queues.isTooLarge(address, payload.length + properties.length)) return 'tooLarge';
    // An empty retained message only deletes one.
    if (!address.startsWith(PREFIX) || (isRetained && payload.length === 0)) return null;
    const isUnknown =
      !broker.hasRecipients(address) && (queues.length > 0 || broker.queues.all().some(isQueue));
    return isUnknown ? 'unknown' : null;
  };
