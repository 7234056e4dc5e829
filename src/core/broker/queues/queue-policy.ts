/**
 * A queue's policy: its settings, by the keys that operators know. Dispatch reads only this. The settings that matter when
 * an entry is applied are also stored in the queue's declaration, so that both servers decide alike.
 */
import {
  keySettingOf,
  OWN_DEAD_LETTER_QUEUE,
  OWN_ROUTING_KEY,
  QUEUE_DEFAULTS,
  unescaped,
  type QueueSettingValues,
} from '../../../base/index.ts';
import type { DeclaredQueue } from '../operations/declared-queue.ts';

export type QueuePolicy = QueueSettingValues;

/**
 * Returns the present policy. It is called for each message. `queue`: null for a subscription that is not durable, and only a name
 * for a queue that is being created.
 */
export type PolicySource = (queue: DeclaredQueue | Pick<DeclaredQueue, 'name'> | null) => QueuePolicy;

/** For a broker that knows no profile. */
export const storedPolicy: PolicySource = (queue) =>
  queue !== null && 'settings' in queue ? settingsOf(queue) : QUEUE_DEFAULTS;

/** Keeps everything else of the queue. */
export function withSettings(
  { name, settings, terms }: DeclaredQueue,
  values: QueueSettingValues,
): DeclaredQueue {
  const bounds = { messages: values.messagesMax, bytes: values.sizeMax, whenFull: values.whenFull };
  const backoff = {
    immediate: values.redeliveryImmediate,
    delayMs: values.redeliveryDelay,
    multiplier: values.redeliveryMultiplier,
    delayMaxMs: values.redeliveryDelayMax,
  };
  const { deadLetterExchange: exchange, deadLetterRoutingKey: key } = values;
  const readyLimits = { ttlMs: values.messageTtl, messages: values.readyMax, bytes: values.readySizeMax };
  return {
    name,
    settings: { ...settings, bounds, failuresMax: values.failuresMax },
    terms: {
      ...terms,
      keepsExpired: values.whenExpired === 'deadLetter',
      redelivery: backoff.delayMs === 0 ? undefined : backoff,
      keepsOrder: values.keepOrder,
      deadLetterQueue: values.deadLetterQueue === OWN_DEAD_LETTER_QUEUE ? undefined : values.deadLetterQueue,
      deadLetterExchange:
        exchange === '' ? undefined : { exchange, key: key === OWN_ROUTING_KEY ? null : unescaped(key) },
      readyLimits: Object.values(readyLimits).some((limit) => limit > 0) ? readyLimits : undefined,
    },
  };
}

/** The reverse of `withSettings`. `unused`: supplies the values that are not stored, such as `parked`. */
export const settingsOf = (
  { settings: { bounds, failuresMax }, terms = {} }: Omit<DeclaredQueue, 'name'>,
  unused = QUEUE_DEFAULTS,
): QueuePolicy => ({
  ...unused,
  messagesMax: bounds.messages,
  sizeMax: bounds.bytes,
  whenFull: bounds.whenFull === 'dropOldest' ? 'dropOldest' : 'refuse',
  whenExpired: terms.keepsExpired === true ? 'deadLetter' : 'drop',
  failuresMax,
  deadLetterQueue: terms.deadLetterQueue ?? OWN_DEAD_LETTER_QUEUE,
  deadLetterExchange: terms.deadLetterExchange?.exchange ?? '',
  deadLetterRoutingKey:
    terms.deadLetterExchange === undefined
      ? unused.deadLetterRoutingKey
      : keySettingOf(terms.deadLetterExchange.key),
  messageTtl: terms.readyLimits?.ttlMs ?? 0,
  readyMax: terms.readyLimits?.messages ?? 0,
  readySizeMax: terms.readyLimits?.bytes ?? 0,
  redeliveryDelay: terms.redelivery?.delayMs ?? 0,
  redeliveryImmediate: terms.redelivery?.immediate ?? unused.redeliveryImmediate,
  redeliveryMultiplier: terms.redelivery?.multiplier ?? unused.redeliveryMultiplier,
  redeliveryDelayMax: terms.redelivery?.delayMaxMs ?? unused.redeliveryDelayMax,
  keepOrder: terms.keepsOrder === true,
});
