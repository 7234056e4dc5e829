/**
 * Decides which settings a queue must have, and knows where each comes from. For each key, the first of these applies: the
 * queue's own value, the longest pattern of `queueSettings` that has the key, and the default for its kind of queue.
 */
import {
  declaredDefaults,
  FORMAT_8_KEYS,
  mapQueueSettings,
  matchesPattern,
  NO_LIMIT,
  prefixIn,
  settingsOfArguments,
  QUEUE_DEFAULTS,
  QUEUE_SETTING_KEYS,
  type QueueSettingKey,
  type QueueSettingValues,
} from '../../base/index.ts';
import {
  DEAD_LETTER_SETTINGS,
  isDeadLetterQueue,
  settingsOf,
  sourceQueueOf,
  withSettings,
  type DeclaredQueue,
  type QueuePolicy,
} from '../../core/broker/index.ts';
import { inferOwnSettings } from '../../migrations/state/index.ts';
import type { MqttOptions } from '../connections/index.ts';
import { isClientOrigin, type ClientQueue } from './client-queues.ts';
import {
  DEAD_LETTER_KEYS,
  type AutoQueueOptions,
  type DurableSubscriptionOptions,
  type QueuePatterns,
} from './options.ts';
import { ownSettingsText, type SomeSettings } from './stored-settings.ts';

/** The objects with the options get new values while the server runs. */
export type SettingsResolverDeps = Readonly<{
  autoQueues: Pick<AutoQueueOptions, 'limits'>;
  mqtt: Pick<MqttOptions, 'queueMessagesMax' | 'queueSizeMax'>;
  durableSubscriptions?: Pick<DurableSubscriptionOptions, 'whenFull'>;
  patterns: () => QueuePatterns;
  hasQueue?: (name: string) => boolean;
  /** As `DeadLetterQueues.isShared`. */
  isSharedDeadLetterQueue?: (name: string) => boolean;
  /** As `FormatsInUse.isCurrent`. Absent: always. */
  isCurrent?: () => boolean;
}>;

type Sections = Required<Pick<SettingsResolverDeps, 'autoQueues' | 'mqtt' | 'durableSubscriptions'>> &
  Readonly<{ queueSettings: QueuePatterns }>;
type Layer = Readonly<{ source: string; values: SomeSettings }>;
type Explained = Readonly<{ values: QueueSettingValues; sources: Record<QueueSettingKey, string> }>;

export class SettingsResolver {
  readonly #deps: SettingsResolverDeps;
  /** The values that a queue does not store depend only on the queue and on these patterns. */
  #policies: Readonly<{ patterns: QueuePatterns | null; byQueue: WeakMap<ClientQueue, QueuePolicy> }> = {
    patterns: null,
    byQueue: new WeakMap(),
  };

  constructor(deps: SettingsResolverDeps) {
    this.#deps = deps;
  }

  /** Returns the resolver that the pair would have with these sections of a profile. */
  withProfile(
    { queueSettings, autoQueues, mqtt, durableSubscriptions }: Sections,
    isShared?: (name: string) => boolean,
  ): SettingsResolver {
    return new SettingsResolver({
      ...this.#deps,
      ...{ autoQueues, mqtt, durableSubscriptions },
      ...(isShared && { isSharedDeadLetterQueue: isShared }),
      patterns: () => queueSettings,
    });
  }

  /** Returns the queue with the settings that it must have. */
  resolve(queue: ClientQueue): ClientQueue {
    const { origin } = queue;
    const isCurrent = this.#deps.isCurrent?.() ?? true;
    const { values: wanted } = this.#wanted(queue);
    const values = isCurrent
      ? wanted
      : { ...wanted, ...only(QUEUE_DEFAULTS, (key) => FORMAT_8_KEYS.includes(key)) };
    const { name, settings, terms } = withSettings(
      queue,
      storesLimits(queue, values) ? values : { ...values, ...NO_LIMITS },
    );
    const keepsPrepared = values.whenFull === 'dropOldest' && isCurrent;
    const ownSettings = isClientOrigin(origin) ? undefined : ownSettingsText(storedOwn(queue));
    return { name, origin, settings, terms: { ...terms, ownSettings, keepsPrepared } };
  }

  /** Returns the settings that the queue has now. */
  explain(queue: ClientQueue): Explained {
    const wanted = this.#wanted(queue);
    const values = presentSettings(queue, wanted.values);
    const sources = mapQueueSettings((key) =>
      values[key] === wanted.values[key] ? wanted.sources[key] : 'an earlier profile',
    );
    return { values, sources };
  }

  /** The values of `explain`, fast enough for each message. */
  policyOf(queue: ClientQueue): QueuePolicy {
    const patterns = this.#deps.patterns();
    if (patterns !== this.#policies.patterns) this.#policies = { patterns, byQueue: new WeakMap() };
    let policy = this.#policies.byQueue.get(queue);
    if (policy === undefined)
      this.#policies.byQueue.set(queue, (policy = presentSettings(queue, this.#wanted(queue).values)));
    return policy;
  }

  /** Returns the settings that come before all patterns of `queueSettings`. */
  ownOf(queue: ClientQueue): SomeSettings {
    return this.#ownLayer(queue)?.values ?? {};
  }

  #wanted(queue: ClientQueue): Explained {
    const layers = [this.#ownLayer(queue), ...this.#patternLayers(queue), ...this.#mqttLayers(queue)];
    const defaults = { source: 'default', values: this.#defaultsOf(queue) };
    const chosen = mapQueueSettings(
      (key) => layers.find((one) => one?.values[key] !== undefined) ?? defaults,
    );
    const values = mapQueueSettings((key) => chosen[key].values[key]) as QueueSettingValues; // The defaults have every key.
    const sources = mapQueueSettings((key) => chosen[key].source);
    if (values.redeliveryDelay <= values.redeliveryDelayMax) return { values, sources };
    return {
      values: { ...values, redeliveryDelayMax: values.redeliveryDelay },
      sources: { ...sources, redeliveryDelayMax: 'redeliveryDelay, which is longer' },
    };
  }

  /** Dead letters may use the disk. Those in `DLQ.<name>` have neither backoff nor direct delivery. */
  #defaultsOf({ name }: DeclaredQueue): QueueSettingValues {
    const isShared = this.#deps.isSharedDeadLetterQueue?.(name) === true;
    if (!isDeadLetterQueue(name)) return isShared ? { ...QUEUE_DEFAULTS, ...NO_LIMITS } : QUEUE_DEFAULTS;
    const failuresMax = isShared ? QUEUE_DEFAULTS.failuresMax : DEAD_LETTER_SETTINGS.failuresMax;
    return { ...QUEUE_DEFAULTS, ...NO_LIMITS, failuresMax, redeliveryDelay: 0, directDelivery: false };
  }

  #ownLayer(queue: ClientQueue): Layer | undefined {
    const { name, origin } = queue;
    if (origin === 'profile') return { source: `queues.${name}`, values: storedOwn(queue) };
    if (origin === 'operator') return { source: 'queue create or set', values: storedOwn(queue) };
    const all = queue.terms?.declaration?.arguments;
    if (all !== undefined)
      return { source: 'its arguments', values: settingsOfArguments(all, prefixIn(name)) };
    if (origin !== 'automatic') return undefined;
    const [limits] = this.#matching(name, 'autoQueues.limits', Object.entries(this.#deps.autoQueues.limits));
    if (limits === undefined || !isDeadLetterQueue(name)) return limits;
    if (this.#deps.hasQueue?.(sourceQueueOf(name)) !== false) return undefined;
    // It is a program's own queue. These limits must push nothing out of it.
    return {
      ...limits,
      values: { ...only(limits.values, (key) => DEAD_LETTER_KEYS.includes(key)), whenFull: 'refuse' },
    };
  }

  /** A limit for `*` must not push out dead letters, so only patterns that name them apply to them. */
  #patternLayers({ name, terms }: ClientQueue): Layer[] {
    const patterns = Object.entries(this.#deps.patterns());
    // What programs for RabbitMQ rely on comes before the pattern for all queues.
    if (terms?.declaration !== undefined)
      return [
        ...this.#matching(
          name,
          'queueSettings',
          patterns.filter(([pattern]) => pattern !== '*'),
        ),
        { source: 'default for AMQP 0-9-1', values: declaredDefaults(terms.declaration.arguments) },
        ...this.#matching(
          name,
          'queueSettings',
          patterns.filter(([pattern]) => pattern === '*'),
        ),
      ];
    if (!isDeadLetterQueue(name)) return this.#matching(name, 'queueSettings', patterns);
    return this.#matching(
      name,
      'queueSettings',
      patterns.filter(([pattern]) => isDeadLetterQueue(pattern)),
    ).map(({ source, values }) => ({
      source,
      values: only(values, (key) => DEAD_LETTER_KEYS.includes(key)),
    }));
  }

  /** The longest pattern comes first. A shared dead-letter queue drops messages only if a pattern for such queues says so. */
  #matching(name: string, section: string, entries: readonly (readonly [string, SomeSettings])[]): Layer[] {
    const isShared = (one: string): boolean => this.#deps.isSharedDeadLetterQueue?.(one) === true;
    return entries
      .filter(([pattern]) => matchesPattern(name, pattern))
      .sort(([a], [b]) => b.length - a.length || (a < b ? -1 : 1))
      .map(([pattern, values]) => ({
        source: `${section}.${JSON.stringify(pattern)}`,
        values:
          isShared(name) && !isShared(pattern.replaceAll('*', ''))
            ? only(values, (key) => key !== 'whenFull')
            : values,
      }));
  }

  #mqttLayers({ origin }: ClientQueue): Layer[] {
    if (origin !== 'subscription' && origin !== 'temporary') return [];
    const { queueMessagesMax, queueSizeMax } = this.#deps.mqtt;
    const { whenFull = 'refuse' } = this.#deps.durableSubscriptions ?? {};
    const limits = [
      { source: 'mqtt.queueMessagesMax', values: { messagesMax: queueMessagesMax } },
      { source: 'mqtt.queueSizeMax', values: { sizeMax: queueSizeMax } },
    ];
    // A temporary queue keeps the limits of an ordinary one, unless the operator has set these.
    return origin === 'temporary'
      ? limits.filter(
          ({ values }) => values.messagesMax !== NO_LIMIT.messages && values.sizeMax !== NO_LIMIT.bytes,
        )
      : [{ source: 'durableSubscriptions.whenFull', values: { whenFull } }, ...limits];
  }
}

const NO_LIMITS = { messagesMax: NO_LIMIT.messages, sizeMax: NO_LIMIT.bytes } as const;

/** Stored limits would make a queue drop the dead letters that it refuses: see `SpaceLimits`. */
const storesLimits = ({ name }: DeclaredQueue, { whenFull }: QueueSettingValues): boolean =>
  whenFull !== 'refuse' || !isDeadLetterQueue(name);

function presentSettings(queue: DeclaredQueue, wanted: QueueSettingValues): QueueSettingValues {
  const stored = settingsOf(queue, wanted);
  return storesLimits(queue, stored) || stored.sizeMax < NO_LIMIT.bytes
    ? stored
    : { ...stored, messagesMax: wanted.messagesMax, sizeMax: wanted.sizeMax };
}

function storedOwn(queue: DeclaredQueue): SomeSettings {
  const text = queue.terms?.ownSettings;
  return text === undefined ? inferOwnSettings(queue) : (JSON.parse(text) as SomeSettings); // From `ownSettingsText`.
}

const only = (values: SomeSettings, isKept: (key: QueueSettingKey) => boolean): SomeSettings =>
  Object.fromEntries(QUEUE_SETTING_KEYS.filter(isKept).map((key) => [key, values[key]]));
