/** Encodes the messages of a forward for an AMQP broker. The bare message stays as it is, if the broker can take it so. */
import { withForwardAnnotation } from '../../../../core/amqp/index.ts';
import { Message, type GeneratedHeaders } from '../../../../core/broker/index.ts';
import {
  hopOf,
  hopsAfter,
  toAmqp,
  withoutExpiry,
  withTo,
  withRemainingDelay,
  type Naming,
} from '../../../../core/translation/index.ts';
import { dropsExpired, remoteAddressOf } from '../../core/index.ts';
import type { ForwardLinkDeps } from '../forward-link.ts';
import type { RemoteBroker } from './failures.ts';
import { forRabbitMq, RABBITMQ, type Product } from './rabbitmq.ts';
import { topicAddress, NO_ADDRESS } from './topic-address.ts';

export const LOOP = 'it has passed this forward before, so the forwards of several brokers form a loop';

const NO_POSITION = 'none';

type Transfer = Readonly<{ type: 'transfer'; parts: readonly Buffer[]; bytes: number }>;
type Unsendable = Readonly<{ type: 'expired' } | { type: 'refused'; why: string }>;

export type TransferEncoderDeps = Readonly<{
  link: ForwardLinkDeps;
  naming: Naming;
  headers: GeneratedHeaders;
  broker: RemoteBroker & Product;
  messageSizeMax: number;
  /** True if the other broker is a pair that commits the position. */
  keepsPosition: boolean;
}>;

/** `isFirst`: as in `ForwardAnnotation`. `mayPass`: it may be ahead of an older message, so it gets no position. */
export type TransferEncoder = (message: Message, isFirst: boolean, mayPass: boolean) => Transfer | Unsendable;

export function transferEncoder(deps: TransferEncoderDeps): TransferEncoder {
  const { link, naming, headers, broker, messageSizeMax, keepsPosition } = deps;
  const { name, forward } = link.target;
  const hop = hopOf(link.pair, name, 'send');
  const needsTo = remoteAddressOf(forward) === null;
  return (message, isFirst, mayPass) => {
    const { opId, header, expiresAt, content, address } = message;
    const now = link.now();
    const isExpired = expiresAt !== null && expiresAt <= now;
    if (isExpired && dropsExpired(forward)) return { type: 'expired' };
    const hops = hopsAfter(content, hop, header === undefined ? headers.messageId(opId) : null);
    if (hops === null) return { type: 'refused', why: LOOP };
    const to = needsTo ? topicAddress(broker, forward.topic, address) : undefined;
    if (to === null) return { type: 'refused', why: NO_ADDRESS };
    const delayMs = Math.max(Math.ceil((header?.deliverAt ?? 0) - now), 0);
    const terms = {
      deliveryCount: 0,
      now,
      annotations: null,
      naming,
      headers,
      hops: keepsPosition ? null : hops,
    };
    const alive = isExpired ? withoutExpiry(content) : content;
    const due = keepsPosition ? alive : withRemainingDelay(alive, delayMs);
    const sent = broker.product === RABBITMQ ? forRabbitMq(due, forward.user) : due;
    const pieces = toAmqp(sent === content ? message : new Message(opId, sent), terms);
    const marked = keepsPosition
      ? withForwardAnnotation(pieces, {
          position: mayPass ? NO_POSITION : link.marks.of(message),
          isFirst,
          delayMs,
          hops,
        })
      : pieces;
    const parts: readonly Buffer[] = to === undefined ? marked : [withTo(Buffer.concat(marked), to)];
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    if (bytes <= messageSizeMax) return { type: 'transfer', parts, bytes };
    return {
      type: 'refused',
      why: `it is larger than the ${messageSizeMax} bytes that ${broker.where} accepts`,
    };
  };
}
