/** What RabbitMQ needs, unlike other brokers. */
import { AmqpMessage, AmqpWriter, DESCRIPTOR, unlessMalformed } from '../../../../core/amqp/index.ts';
import type { MessageContent } from '../../../../core/broker/index.ts';
import { withoutUserId, annotationOf } from '../../../../core/translation/index.ts';
import type { ForwardFailure } from '../../core/index.ts';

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

export type Product = Readonly<{ product: string | null; version: string | null }>;

export const isRabbitMq3 = ({ product, version }: Product): boolean =>
  product === RABBITMQ && version?.startsWith('3.') === true;

/** RabbitMQ 3 accepts and drops the messages for a missing queue. Only a receiver learns that it is missing. */
export const hidesMissingQueue = (broker: Product, address: string | null): address is string =>
  isRabbitMq3(broker) && isRabbitQueue(address);

export const isRabbitQueue = (address: string | null): address is string =>
  /^(?:\/(?:amq\/)?queues?\/|[^/])/.test(address ?? '');

const gapFailure = (address: string, what: string): ForwardFailure => ({
  kind: 'setUp',
  why: `${address} is ${what}, from which a forward would miss messages between two connections`,
  todo: 'Bind a quorum queue to the same exchange, and fetch from that',
});

/** Returns null if the source keeps its messages for the forward. From version 4.2 on, only streams offer filters. */
export function sourceFailure(
  { product }: Product,
  address: string,
  offered: readonly string[],
): ForwardFailure | null {
  if (product !== RABBITMQ) return null;
  if (!isRabbitQueue(address)) return gapFailure(address, 'an exchange');
  return offered.some((one) => one.startsWith('AMQP_FILTEX_')) ? gapFailure(address, 'a stream') : null;
}

/** The same for earlier versions, in which only its messages show that a source is a stream. */
export function streamFailure(
  { product, version }: Product,
  address: string,
  payload: Buffer,
): ForwardFailure | null {
  if (product !== RABBITMQ || !/^(?:3|4\.[01])\./.test(version ?? '')) return null;
  return unlessMalformed(() => annotationOf(new AmqpMessage(payload), 'x-stream-offset'))
    ? gapFailure(address, 'a stream')
    : null;
}
