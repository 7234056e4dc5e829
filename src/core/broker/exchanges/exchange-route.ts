/** Follows the bindings from an exchange to the queues. It visits each exchange once. This is part of journal format 8. */
import { isDefaultExchange, queueByKey, type Publication } from '../../../base/index.ts';
import { AmqpMessage, unlessMalformed } from '../../amqp/index.ts';
import { decodeMessageProperties } from '../operations/message-properties.ts';
import type { MessageContent } from '../operations/message.ts';
import { textsOf, type Headers } from './binding-index.ts';
import type { Exchanges } from './exchanges.ts';

/** The most exchanges, bindings, arguments and nodes of patterns that one message may visit. */
export const ROUTE_STEPS_MAX = 500_000;

const PROPERTY_LIMITS = { count: Infinity, bytes: 256 * 1024 } as const;

/**
 * `queues`: their names; none if `steps` is above the limit. The default exchange may name one that does not exist.
 * `readsHeaders`: it has passed a headers exchange.
 */
export type ExchangeRoute = Readonly<{ queues: ReadonlySet<string>; steps: number; readsHeaders: boolean }>;

/** Without `headers`, it returns all queues that a message with any headers could reach. */
export function routeOf(
  exchanges: Pick<Exchanges, 'get' | 'indexOf'>,
  { exchange: first, key }: Publication,
  headers: Headers | null,
): ExchangeRoute {
  const [queues, reached] = [new Set<string>(), new Set([first])];
  const budget = { left: ROUTE_STEPS_MAX };
  const texts = headers && textsOf(headers);
  let readsHeaders = false;
  for (const name of reached) {
    if ((budget.left -= 1) < 0) break;
    const exchange = exchanges.get(name);
    if (exchange === null) continue;
    if (isDefaultExchange(name)) queues.add(queueByKey({ exchange: name, key }));
    let matches = 0;
    for (const { target } of exchanges.indexOf(name)?.match(key, texts, budget) ?? []) {
      (target.kind === 'queue' ? queues : reached).add(target.name);
      matches += 1;
    }
    budget.left -= matches;
    readsHeaders ||= exchange.type === 'headers';
    const mayMatchNone = matches === 0 || (exchange.type === 'headers' && headers === null);
    if (mayMatchNone && exchange.alternate !== null) reached.add(exchange.alternate);
  }
  if (budget.left < 0) queues.clear();
  return { queues, steps: ROUTE_STEPS_MAX - budget.left, readsHeaders };
}

/** Returns the headers of a message of any protocol. */
export function headersOf({ header, payload, properties }: MessageContent): Headers {
  if (header !== undefined)
    return unlessMalformed(() => new AmqpMessage(payload))?.applicationProperties() ?? new Map();
  const { user } = decodeMessageProperties(properties, PROPERTY_LIMITS);
  return new Map(user.toReversed().map(({ name, value }) => [name, value]));
}
