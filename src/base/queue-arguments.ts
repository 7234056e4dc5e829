/** The arguments with which AMQP 0-9-1 clients declare queues, and the settings that they stand for. Source: docs/clients/rabbitmq.md. */
import { escapeKey, exchangeName } from './exchange-names.ts';
import { NO_LIMIT } from './limits.ts';
import { OWN_ROUTING_KEY, QUEUE_SETTINGS, type QueueSettingValues } from './queue-settings.ts';

/** The arguments of a queue, an exchange or a binding, sorted by name. Each value is JSON, so the width of an integer is gone. */
export type Arguments = readonly (readonly [name: string, json: string])[];

/** How a client has declared a queue. */
export type QueueDeclaration = Readonly<{ isDurable: boolean; isAutoDelete: boolean; arguments: Arguments }>;

export const sortedArguments = (given: Iterable<Arguments[number]>): Arguments =>
  [...given].sort(([a], [b]) => (a < b ? -1 : 1));

/** Returns undefined if it is absent or null. */
export function argumentOf(all: Arguments, name: string): unknown {
  const json = all.find(([one]) => one === name)?.[1];
  return json === undefined ? undefined : (JSON.parse(json) ?? undefined);
}

/** `wanted` describes the values that `accepts` is true for. */
type Form = Readonly<{ wanted: string; accepts: (value: unknown) => boolean }>;

const integer = (min: number, max: number): Form => ({
  wanted: `an integer from ${min} to ${max}`,
  accepts: (value) => typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max,
});
const oneOf = (...values: readonly unknown[]): Form => ({
  wanted: values.join(' or '),
  accepts: (value) => values.includes(value),
});
const NAME: Form = {
  wanted: 'a text of up to 255 bytes',
  accepts: (value) => typeof value === 'string' && Buffer.byteLength(value) <= 255,
};
const [TIME_MAX, INTEGER_MAX] = [QUEUE_SETTINGS.messageTtl.max, 2 ** 63];

/** The arguments that have an effect. Two declarations of a queue must agree on them. */
const FORMS: Readonly<Record<string, Form>> = {
  'x-queue-type': oneOf('classic', 'quorum'),
  'x-expires': integer(1, TIME_MAX),
  'x-message-ttl': integer(0, TIME_MAX),
  'x-dead-letter-exchange': NAME,
  'x-dead-letter-routing-key': NAME,
  'x-max-length': integer(0, INTEGER_MAX),
  'x-max-length-bytes': integer(0, INTEGER_MAX),
  'x-overflow': oneOf('drop-head', 'reject-publish', 'reject-publish-dlx'),
  'x-max-priority': integer(0, 255),
  'x-single-active-consumer': oneOf(true, false),
  'x-delivery-limit': integer(-INTEGER_MAX, INTEGER_MAX),
};

export const QUEUE_ARGUMENTS: readonly string[] = Object.keys(FORMS);

/** Returns what is wrong with the arguments of a queue; null if nothing is. */
export function queueArgumentIssue(all: Arguments): string | null {
  if (argumentOf(all, 'x-queue-type') === 'stream')
    return "invalid arg 'x-queue-type': Lockstep has no streams. Use classic or quorum";
  for (const [name, { wanted, accepts }] of Object.entries(FORMS)) {
    const value = argumentOf(all, name);
    if (value !== undefined && !accepts(value)) return `invalid arg '${name}': it must be ${wanted}`;
  }
  return argumentOf(all, 'x-dead-letter-routing-key') !== undefined &&
    argumentOf(all, 'x-dead-letter-exchange') === undefined
    ? "invalid arg 'x-dead-letter-routing-key': it needs x-dead-letter-exchange"
    : null;
}

export function numberIn(all: Arguments, name: string): number | undefined {
  const value = argumentOf(all, name);
  return typeof value === 'number' ? value : undefined;
}

export function textIn(all: Arguments, name: string): string | undefined {
  const value = argumentOf(all, name);
  return typeof value === 'string' ? value : undefined;
}

export const isQuorum = (all: Arguments): boolean => argumentOf(all, 'x-queue-type') === 'quorum';

/** True if a publisher is to be told that the queue is full, and not to wait. */
export const rejectsPublish = (all: Arguments): boolean =>
  textIn(all, 'x-overflow')?.startsWith('reject-publish') === true;

/** Returns the setting `deadLetterRoutingKey` for a key; null: the message keeps its own. */
export const keySettingOf = (key: string | null): string =>
  key === null ? OWN_ROUTING_KEY : key === OWN_ROUTING_KEY ? '%2A' : escapeKey(key);

type Settings = { -readonly [Key in keyof QueueSettingValues]?: QueueSettingValues[Key] };

/** Returns the settings that valid arguments ask for. `prefix`: that of the queue's virtual host. */
export function settingsOfArguments(all: Arguments, prefix: string): Settings {
  const settings: Settings = {};
  const [exchange, key] = [textIn(all, 'x-dead-letter-exchange'), textIn(all, 'x-dead-letter-routing-key')];
  const [ttl, deliveries] = [numberIn(all, 'x-message-ttl'), numberIn(all, 'x-delivery-limit')];
  const [length, bytes] = [numberIn(all, 'x-max-length'), numberIn(all, 'x-max-length-bytes')];
  const refuses = rejectsPublish(all);
  if (exchange !== undefined) settings.deadLetterExchange = exchangeName(prefix, exchange);
  if (key !== undefined) settings.deadLetterRoutingKey = keySettingOf(key);
  // For these settings 0 means no limit. With the shortest time, only a waiting consumer gets a message.
  if (ttl !== undefined) settings.messageTtl = Math.max(ttl, 1);
  if (!refuses && (length === 0 || bytes === 0)) settings.messageTtl = 1;
  if (refuses) settings.whenFull = 'refuse';
  if (length !== undefined)
    settings[refuses ? 'messagesMax' : 'readyMax'] = Math.min(length, NO_LIMIT.messages);
  if (bytes !== undefined) settings[refuses ? 'sizeMax' : 'readySizeMax'] = Math.min(bytes, NO_LIMIT.bytes);
  if ((numberIn(all, 'x-max-priority') ?? 0) > 0) settings.prioritizedMessages = true;
  if (deliveries !== undefined && isQuorum(all))
    settings.failuresMax =
      deliveries < 0 || deliveries >= QUEUE_SETTINGS.failuresMax.max ? 0 : deliveries + 1;
  return settings;
}

/** Returns the settings with which a queue without further arguments behaves as in RabbitMQ. */
export const declaredDefaults = (all: Arguments): Settings => ({
  failuresMax: isQuorum(all) ? 21 : 0,
  redeliveryDelay: 0,
  prioritizedMessages: false,
  directDelivery: false,
  // Messages that only wait for their time need no consumer.
  ...((argumentOf(all, 'x-expires') ?? argumentOf(all, 'x-message-ttl')) === undefined
    ? {}
    : { parked: true }),
});
