/** Formats 3 and 4 store a queue's settings, but not which of them an operator has given. */
import { QUEUE_SETTING_KEYS, type QueueSettingValues } from '../../base/index.ts';
import { isDeadLetterQueue, settingsOf, type DeclaredQueue } from '../../core/broker/index.ts';

/** The defaults of those formats. They never follow today's, or an old default would pass for an operator's choice. */
const QUEUE = settingsOf({
  settings: {
    readers: 'clients',
    filters: [],
    qos: 1,
    bounds: { messages: 1_000_000, bytes: 1024 ** 3, whenFull: 'refuse' },
    failuresMax: 20,
  },
});
const DEAD_LETTER_QUEUE: QueueSettingValues = { ...QUEUE, whenFull: 'dropOldest', failuresMax: 0 };

/** Returns the settings that differ from the defaults of their time. `SettingsSweep` stores the result with an entry. */
export function inferOwnSettings(queue: DeclaredQueue): Partial<QueueSettingValues> {
  const [values, defaults] = [settingsOf(queue), isDeadLetterQueue(queue.name) ? DEAD_LETTER_QUEUE : QUEUE];
  const given = QUEUE_SETTING_KEYS.filter((key) => values[key] !== defaults[key]);
  return Object.fromEntries(given.map((key) => [key, values[key]]));
}
