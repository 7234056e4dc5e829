/**
 * The names of AMQP 0-9-1 inside the broker. A client's name for a queue or an exchange may be any text, so it is escaped,
 * and follows the prefix of its virtual host. Operators, rules and other protocols use that form. This is part of format 8.
 */
import { QUEUES } from './queue-family.ts';

/** Clients write it as the empty name. Its routing keys are the names of queues. */
export const DEFAULT_EXCHANGE = 'amq.default';
/** No client can choose a name that starts with this. */
export const SERVER_NAMED = 'amq.gen-';

/** No topic can contain #, so no client can publish or subscribe to such an address. */
const ROUTED = '$exchange#';

const IN_KEY = /[%\p{Cc}\p{Noncharacter_Code_Point}]/gu;
const IN_NAME = /[%+#/\p{Cc}\p{Noncharacter_Code_Point}]/gu;

/** Makes a routing key safe for MQTT and for logs. */
export const escapeKey = (key: string): string => key.replace(IN_KEY, encodeURIComponent);

export const escapeName = (name: string): string =>
  name.replace(IN_NAME, encodeURIComponent).replace(/^DLQ\./, '%44LQ.');

/** The reverse of both. It takes any text. */
export const unescaped = (text: string): string =>
  text.includes('%')
    ? text.replace(/(?:%[\dA-F]{2})+/g, (run) => Buffer.from(run.replaceAll('%', ''), 'hex').toString())
    : text;

export const prefixOfHost = (virtualHost: string): string =>
  virtualHost === '/' ? '' : `${escapeName(virtualHost.replace(/^\//, ''))}/`;

/** Returns the prefix of the virtual host in the name of a queue or an exchange. */
export const prefixIn = (name: string): string => name.slice(0, name.indexOf('/') + 1);

export const exchangeName = (prefix: string, written: string): string =>
  prefix + (written === '' ? DEFAULT_EXCHANGE : escapeName(written));

export const isDefaultExchange = (name: string): boolean =>
  name.endsWith(DEFAULT_EXCHANGE) && name.length - DEFAULT_EXCHANGE.length === name.indexOf('/') + 1;

export const isServerNamed = (queue: string): boolean =>
  queue.startsWith(SERVER_NAMED, queue.indexOf('/') + 1);

/** Returns the name of a queue as its clients write it. */
export const writtenName = (name: string): string => unescaped(name.slice(name.indexOf('/') + 1));

export const writtenExchange = (name: string): string => (isDefaultExchange(name) ? '' : writtenName(name));

/** Where a message was published. `key`: as the client has written it. */
export type Publication = Readonly<{ exchange: string; key: string }>;

/** Returns the address of a message for an exchange. */
export const routedAddress = ({ exchange, key }: Publication): string =>
  `${ROUTED}${exchange}#${escapeKey(key)}`;

export const isRoutedAddress = (address: string): boolean => address.startsWith(ROUTED);

/** The reverse of `routedAddress`. */
export function publicationAt(address: string): Publication {
  const end = address.indexOf('#', ROUTED.length);
  return { exchange: address.slice(ROUTED.length, end), key: unescaped(address.slice(end + 1)) };
}

/** Returns the queue that a routing key names in the default exchange. */
export const queueByKey = ({ exchange, key }: Publication): string => prefixIn(exchange) + escapeName(key);

/** Comes before the name of an exchange where operators see addresses. */
export const EXCHANGES = '$exchange/';

/** Returns an address for people to read: that of the queue for the default exchange, or else `$exchange/<name>`. */
export function shownAddress(address: string): string {
  if (!isRoutedAddress(address)) return address;
  const publication = publicationAt(address);
  return isDefaultExchange(publication.exchange)
    ? QUEUES + queueByKey(publication)
    : EXCHANGES + publication.exchange;
}
