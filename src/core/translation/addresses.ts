/**
 * Translates between the addresses that AMQP clients write and those of the broker, which are MQTT topics. Source:
 * docs/clients/amqp.md.
 */
import {
  LIMITS,
  swapSeparators,
  mqttTopicOf,
  isMqttText,
  isTopicFilter,
  type TopicStyle,
} from '../../base/index.ts';
import { isInternalAddress, queueAddress } from '../broker/index.ts';
import { hasUnsafeCharacter } from './mqtt-text.ts';

/** How the clients of a listener name things: `amqp.topicNames`, `amqp.plainAddress` and the listener's prefix. */
export type Naming = Readonly<{
  topicNames: TopicStyle;
  plainAddress: 'queue' | 'topic';
  topicPrefix: string;
}>;

/** In the order of their numbers in `x-opt-jms-dest`. */
export const DESTINATION_KINDS = ['queue', 'topic', 'temporaryQueue', 'temporaryTopic'] as const;
export type DestinationKind = (typeof DESTINATION_KINDS)[number];

/**
 * `address`: in the broker, such as `$queue/orders` or `office/plant/+`. `name`: a queue's name (`temp/<id>` if it is
 * temporary); for a topic, the same as `address`.
 */
export type Destination = Readonly<{ kind: DestinationKind; address: string; name: string }>;

/** `why`: a complete text for the client. It does not quote the address. */
export type AddressRefusal = Readonly<{ code: 'LS_AMQP_ADDRESS'; why: string }>;

const SCHEMES = {
  queue: 'queue://',
  topic: 'topic://',
  temporaryQueue: 'temp-queue://',
  temporaryTopic: 'temp-topic://',
} as const;

/** The capability of a source or target of each kind. */
export const DESTINATION_CAPABILITIES = {
  queue: 'queue',
  topic: 'topic',
  temporaryQueue: 'temporary-queue',
  temporaryTopic: 'temporary-topic',
} as const;

const [QUEUES, TEMPORARY_QUEUES, TEMPORARY_TOPICS] = [queueAddress(''), queueAddress('temp/'), '$temp/'];

/** The forms that name their kind, longer ones first: ours, the broker's own, and those of ActiveMQ's STOMP. */
const PREFIXES: readonly (readonly [string, DestinationKind])[] = [
  ...DESTINATION_KINDS.map((kind) => [SCHEMES[kind], kind] as const),
  [TEMPORARY_QUEUES, 'temporaryQueue'],
  [TEMPORARY_TOPICS, 'temporaryTopic'],
  [QUEUES, 'queue'],
  ['/queue/', 'queue'],
  ['/topic/', 'topic'],
];

const refusal = (why: string): AddressRefusal => ({ code: 'LS_AMQP_ADDRESS', why });

/** Returns the kind that the capabilities of a source or target name; null if they name none. */
export const kindOfCapabilities = (capabilities: readonly string[]): DestinationKind | null =>
  DESTINATION_KINDS.find((kind) => capabilities.includes(DESTINATION_CAPABILITIES[kind])) ?? null;

/** `id`: random, without `/`, `+` and `#`. `addressText` returns the address for the client. */
export function temporaryDestination(kind: 'temporaryQueue' | 'temporaryTopic', id: string): Destination {
  if (kind === 'temporaryQueue') return { kind, address: TEMPORARY_QUEUES + id, name: `temp/${id}` };
  return { kind, address: TEMPORARY_TOPICS + id, name: TEMPORARY_TOPICS + id };
}

/**
 * Parses an address of a link, or the `to` of a message. Its prefix decides the kind, else `hint` (from capabilities or
 * `x-opt-jms-dest`), else `plainAddress`. Only a topic to receive from may have wildcards.
 *
 * The caller checks access rules, `mqtt.topicSizeMax` and `mqtt.topicLevelsMax`, and that a temporary destination exists
 * and is temporary: a profile may have a queue named `temp/…`.
 */
export function parseAddress(
  written: string,
  hint: DestinationKind | null,
  use: 'send' | 'receive',
  naming: Naming,
): Destination | AddressRefusal {
  const [prefix, kind] = PREFIXES.find(([each]) => written.startsWith(each)) ?? [
    '',
    hint ?? naming.plainAddress,
  ];
  const name = written.slice(prefix.length);
  // Qpid JMS adds its prefix even to the name of a temporary destination that a program has passed on as text.
  const inner = DESTINATION_KINDS.find((each) => name.startsWith(SCHEMES[each]));
  if (inner !== undefined)
    return (kind === 'queue' || kind === 'topic') && inner !== 'queue' && inner !== 'topic'
      ? parseAddress(name, null, use, naming)
      : refusal(`the name after ${prefix} starts with ${SCHEMES[inner]}. Remove that from the name`);
  if (name === '') return refusal('the address has no name. Write queue://NAME or topic://NAME');
  if (hasUnsafeCharacter(name))
    return refusal('the address contains a control character, such as a line end. Remove it');
  if (!isMqttText(name)) return refusal('the address has more than 65,535 bytes. Use a shorter one');
  if (kind === 'topic') return topicOf(name, use, naming);
  if (/[+#]/.test(name))
    return refusal(
      "the name of a queue can't contain + or #. For a topic, use createTopic in JMS, or else topic://NAME",
    );
  if (name.length > LIMITS.queueNameLength)
    return refusal(`the name has ${name.length} characters, but the limit is ${LIMITS.queueNameLength}`);
  if (kind !== 'queue') return temporaryDestination(kind, name);
  return name.startsWith('forward/')
    ? refusal('queue names that start with forward/ are reserved for forwards. Use another name')
    : { kind, address: queueAddress(name), name };
}

function topicOf(name: string, use: 'send' | 'receive', naming: Naming): Destination | AddressRefusal {
  const topic = mqttTopicOf(name, naming.topicNames);
  if (topic === null || !isTopicFilter(topic))
    return refusal(
      `the topic has a misplaced wildcard. With amqp.topicNames=${naming.topicNames}, ${WILDCARD_RULES[naming.topicNames]}`,
    );
  if (use === 'send' && /[+#]/.test(topic))
    return refusal("messages can't be sent to a topic with a wildcard. Name one topic");
  if (/^\$(?:queue|temp|share)(?:\/|$)/.test(topic) || (use === 'send' && isInternalAddress(topic)))
    return refusal('topics below $queue, $temp, $share and $SYS are reserved. Use another name');
  const address = topic.startsWith('$') ? topic : naming.topicPrefix + topic;
  return { kind: 'topic', address, name: address };
}

const WILDCARD_RULES = {
  mqtt: '+ stands for one whole level, and a final # for all further levels',
  activemq:
    '* stands for one whole level, and a final > or # for all further levels. A name may not contain + or #',
  fiorano:
    '# stands for one whole level, and a final * for all further levels. A name may not contain + or #',
} as const;

/** Returns the kind of a broker's address. */
export function kindOfAddress(address: string): DestinationKind {
  if (address.startsWith(TEMPORARY_QUEUES)) return 'temporaryQueue';
  if (address.startsWith(QUEUES)) return 'queue';
  return address.startsWith(TEMPORARY_TOPICS) ? 'temporaryTopic' : 'topic';
}

/** Returns a broker's address or filter as the client writes it, with its prefix such as `queue://`. */
export const addressText = (address: string, naming: Naming): string =>
  writtenText(writtenAddress(address, naming));

/** An address in a protocol that names its kind apart from its name. */
export type WrittenAddress = Readonly<{ kind: DestinationKind; name: string }>;

export const writtenText = ({ kind, name }: WrittenAddress): string => SCHEMES[kind] + name;

/** The reverse of `writtenText`, which checks nothing. Without a prefix, it is a queue. */
export function splitAddress(text: string): WrittenAddress {
  const [prefix, kind] = PREFIXES.find(([each]) => text.startsWith(each)) ?? ['', 'queue'];
  return { kind, name: text.slice(prefix.length) };
}

/** Returns each address of a list such as `a,topic://b` once. One without a prefix has the kind of the list. */
export function addressesIn({ kind, name }: WrittenAddress): string[] {
  const parts = name
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
  const hasPrefix = (part: string): boolean => PREFIXES.some(([prefix]) => part.startsWith(prefix));
  return [
    ...new Set(parts.map((part) => writtenText(hasPrefix(part) ? splitAddress(part) : { kind, name: part }))),
  ];
}

export function writtenAddress(address: string, { topicNames, topicPrefix }: Naming): WrittenAddress {
  const kind = kindOfAddress(address);
  if (kind !== 'topic') {
    const own = { queue: QUEUES, temporaryQueue: TEMPORARY_QUEUES, temporaryTopic: TEMPORARY_TOPICS }[kind];
    return { kind, name: address.slice(own.length) };
  }
  const isBelow = address.length > topicPrefix.length && address.startsWith(topicPrefix);
  const topic = isBelow ? address.slice(topicPrefix.length) : address;
  if (topicNames === 'mqtt') return { kind, name: topic };
  const [one, rest] = topicNames === 'activemq' ? ['*', '>'] : ['#', '*'];
  return { kind, name: swapSeparators(topic).replace(/[+#]/g, (found) => (found === '+' ? one : rest)) };
}
