/** Builds the declarations of queues from their settings, and compares them. */
import {
  mapQueueSettings,
  QUEUE_DEFAULTS,
  QUEUE_SETTING_KEYS,
  type QueueSettingValues,
} from '../../base/index.ts';
import { isDeadLetterQueue, settingsOf, withSettings, type DeclaredQueue } from '../../core/broker/index.ts';
import { withVirtualTopics, type QueueOptions, type QueueSections } from './options.ts';

export type SomeSettings = Partial<QueueSettingValues>;

/** Compares only what `withSettings` stores. `SettingsResolver.explain` has the other values too. */
export function hasSameSettings(a: DeclaredQueue, b: DeclaredQueue): boolean {
  const [one, other] = [settingsOf(a), settingsOf(b)];
  return (
    QUEUE_SETTING_KEYS.every((key) => one[key] === other[key]) &&
    (a.terms?.keepsPrepared === true) === (b.terms?.keepsPrepared === true)
  );
}

/** Returns the term `ownSettings`. The same settings always give the same text. */
export const ownSettingsText = (own: SomeSettings): string =>
  JSON.stringify(mapQueueSettings((key) => own[key]));

/** Returns a queue that clients read, with the default settings. */
export const plainQueue = (name: string, filters: readonly string[] = []): DeclaredQueue => ({
  name,
  settings: {
    readers: 'clients',
    filters,
    // A message with QoS 2 would belong to the first client that gets it, even if that client never comes back.
    qos: 1,
    bounds: {
      messages: QUEUE_DEFAULTS.messagesMax,
      bytes: QUEUE_DEFAULTS.sizeMax,
      whenFull: QUEUE_DEFAULTS.whenFull,
    },
    failuresMax: QUEUE_DEFAULTS.failuresMax,
  },
});

/**
 * Returns the text as the journal stores it. Otherwise half a surrogate pair would make a queue look changed for
 * ever.
 */
const asStored = (text: string): string => Buffer.from(text).toString();

/** Returns the queues with their own settings. `SettingsResolver` adds those that they inherit. */
export const queuesFrom = (queues: QueueOptions): readonly DeclaredQueue[] =>
  Object.entries(queues).map(([name, given]) => {
    // In a profile, a dead-letter queue has the defaults of an ordinary one.
    const { messagesMax, sizeMax, whenFull, failuresMax } = QUEUE_DEFAULTS;
    const own = isDeadLetterQueue(name) ? { messagesMax, sizeMax, whenFull, failuresMax, ...given } : given;
    const queue = plainQueue(asStored(name), given.from.map(asStored));
    return withSettings(
      { ...queue, terms: { ownSettings: ownSettingsText(own) } },
      { ...QUEUE_DEFAULTS, ...own },
    );
  });

/** The same for the queues of a profile, which collect their virtual topics. */
export const profileQueues = (sections: QueueSections): readonly DeclaredQueue[] =>
  queuesFrom(withVirtualTopics(sections));
