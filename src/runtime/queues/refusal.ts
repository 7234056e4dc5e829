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

/**
 * In a pair without queues, `$queue/…` is an ordinary topic. `usesQueues`: true if the pair counts as one with queues even
 * while none is declared.
 */
export function queueRefusals(broker: Pick<Broker, 'queues' | 'hasRecipients'>, usesQueues: () => boolean) {
  /** The queue that was found last, so that a refusal need not list all queues. */
  let known: string | undefined;
  const hasQueues = (): boolean => {
    if (known === undefined || broker.queues.get(known) === null)
      known = broker.queues.all().find(isQueue)?.name;
    return known !== undefined;
  };
  return ({ address, payload, properties, isRetained }: MessageContent): QueueRefusal | null => {
    if (broker.queues.isTooLarge(address, payload.length + properties.length)) return 'tooLarge';
    // An empty retained message only deletes one.
    if (!address.startsWith(PREFIX) || (isRetained && payload.length === 0)) return null;
    return !broker.hasRecipients(address) && (usesQueues() || hasQueues()) ? 'unknown' : null;
  };
}
