/** Refuses messages that no queue could keep, so that they are not acknowledged. */
import {
  queueAddress,
  isDeadLetterQueue,
  SELECTOR_STEPS_MAX,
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
export function queueRefusals(
  broker: Pick<Broker, 'queues' | 'hasRecipients' | 'selectorStepsFor'>,
  usesQueues: () => boolean,
) {
  /** The queue that was found last, so that a refusal need not list all queues. */
  let known: string | undefined;
  const hasQueues = (): boolean => {
    if (known === undefined || broker.queues.get(known) === null)
      known = broker.queues.all().find(isQueue)?.name;
    return known !== undefined;
  };
  return (content: MessageContent): QueueRefusal | null => {
    const { address, payload, properties, isRetained } = content;
    if (broker.queues.isTooLarge(address, payload.length + properties.length)) return 'tooLarge';
    if (broker.selectorStepsFor(content) > SELECTOR_STEPS_MAX) return 'selectors';
    // An empty retained message only deletes one.
    if (!address.startsWith(PREFIX) || (isRetained && payload.length === 0)) return null;
    return !broker.hasRecipients(address) && (usesQueues() || hasQueues()) ? 'unknown' : null;
  };
}
