/** The links that a forward asks an AMQP broker for. Source: AMQP 1.0 §2.7.3, §3.5. */
import {
  amqpSource,
  amqpTarget,
  FORWARD_LINK,
  OUTCOME_SYMBOLS,
  RELEASED,
  type AmqpAttach,
} from '../../../../core/amqp/index.ts';
import { remoteAddressOf } from '../../core/index.ts';
import type { ForwardTarget } from '../../ports.ts';

/** `what`: for display. */
export type AttachRequest = Readonly<{ attach: Partial<AmqpAttach>; what: string }>;

const outcomes = Object.values(OUTCOME_SYMBOLS);
const COMMON = { senderSettleMode: 'unsettled', desired: [FORWARD_LINK.capability] } as const;

/** Brokers that create a missing node would otherwise make it a topic, or a queue that a restart deletes. */
const nodeAt = (address: string) => ({
  address,
  durable: 1,
  capabilities: [/^(?:topic:\/|\/topic)\//.test(address) ? 'topic' : 'queue'],
});

/** `sender`: the name under which another pair keeps the position. */
export function sendRequest(
  { name, forward }: ForwardTarget,
  sender: string,
  address = remoteAddressOf(forward),
): AttachRequest {
  return {
    what: address === null ? 'a link without an address' : `messages to ${address}`,
    attach: {
      ...COMMON,
      name: `${name}-send`,
      isReceiver: false,
      source: amqpSource({ address: name, outcomes }),
      target: amqpTarget(address === null ? {} : nodeAt(address)),
      initialDeliveryCount: 0,
      properties: new Map([[FORWARD_LINK.sender, sender]]),
    },
  };
}

/** It announces no max-message-size, because a broker may drop a message that exceeds it. */
export const fetchRequest = (
  { name, forward }: ForwardTarget,
  address = forward.fetch.from,
): AttachRequest => ({
  what: `to deliver from ${address}`,
  attach: {
    ...COMMON,
    name: `${name}-fetch`,
    isReceiver: true,
    source: amqpSource({ ...nodeAt(address), outcomes, defaultOutcome: RELEASED }),
    target: amqpTarget({ address: name }),
  },
});
