/** What RabbitMQ needs, unlike other brokers. */
import { AmqpMessage, AmqpWriter, DESCRIPTOR, unlessMalformed } from '../../../../core/amqp/index.ts';
import type { MessageContent } from '../../../../core/broker/index.ts';
import { withoutUserId } from '../../../../core/translation/index.ts';

export const RABBITMQ = 'RabbitMQ';

const NULL_BODY = new AmqpWriter().descriptor(DESCRIPTOR.amqpValue).null().take();

/** It ends the link for a message without a body, or with a user-id other than the login. */
export function forRabbitMq(content: MessageContent, user: string): MessageContent {
  const message = content.header && unlessMalformed(() => new AmqpMessage(content.payload));
  if (message === undefined) return content;
  const { bytes, bodyKind } = message;
  const payload = withoutUserId(message, user);
  if (bodyKind === null) return { ...content, payload: Buffer.concat([payload, NULL_BODY]) };
  return payload === bytes ? content : { ...content, payload };
}

type Product = Readonly<{ product: string | null; version: string | null }>;

export const isRabbitMq3 = ({ product, version }: Product): boolean =>
  product === RABBITMQ && version?.startsWith('3.') === true;

/** RabbitMQ 3 accepts and drops the messages for a missing queue. Only a receiver learns that it is missing. */
export const hidesMissingQueue = (broker: Product, address: string | null): address is string =>
  isRabbitMq3(broker) && /^(?:\/(?:amq\/)?queue\/|[^/])/.test(address ?? '');
