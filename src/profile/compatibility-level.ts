/**
 * The key `compatibilityLevel`, and the one table of what new pairs have. An option's own default never changes, because an upgrade
 * must keep a pair's behaviour. A better default gets a row here, with a new level. Source: docs/operate/apply.md.
 */
import { isDeepStrictEqual } from 'node:util';
import { count } from '../base/index.ts';

export const LEVEL_KEY = 'compatibilityLevel';

type LevelDefault = Readonly<{
  /** The lowest level that has it. */
  level: number;
  key: string;
  value: boolean | number | string;
  /** What the value changes, for the manual and `lockstep doctor`. */
  effect: string;
}>;

const ALL_QUEUES = 'queueSettings.*.';

export const LEVEL_DEFAULTS: readonly LevelDefault[] = [
  {
    level: 1,
    key: 'store.whenSlow',
    value: 'leave',
    effect: 'the pair continues without a disk that stays slow, where all clients would wait for it',
  },
  {
    level: 1,
    key: 'durableSubscriptions.whenFull',
    value: 'refuse',
    effect: 'a full durable subscription refuses new messages, where it would drop its oldest',
  },
  {
    level: 1,
    key: 'access.jmsxUserId',
    value: 'login',
    effect: "a message's JMSXUserID is its sender's login, where the sender could set any name",
  },
  {
    level: 1,
    key: 'admin.previews',
    value: 'hide',
    effect: 'monitors and the role look no longer see the start of dead letters',
  },
  {
    level: 1,
    key: `${ALL_QUEUES}redeliveryDelay`,
    value: 1_000,
    effect: 'a message that keeps failing waits before it is delivered again',
  },
  {
    level: 1,
    key: `${ALL_QUEUES}directDelivery`,
    value: true,
    effect:
      'a non-persistent message goes to a waiting consumer without being stored, so a takeover can lose it',
  },
];

/** Each release with new defaults or with upgrade tasks has a level of its own, so that setting it ends their advice. */
export const NEWEST_LEVEL = 1;

export const compatibilityLevelOption = count(
  0,
  `Level of the defaults for keys that this profile leaves out. New pairs have ${NEWEST_LEVEL}, and an upgrade never raises it. docs/operate/apply.md lists what it changes.`,
  { min: 0, max: NEWEST_LEVEL, relation: 'same' },
);

export const defaultsAt = (level: number): LevelDefault[] =>
  LEVEL_DEFAULTS.filter((one) => one.level <= level);

/**
 * Returns true if `queueSettings` has only what the level has put there. Such settings wait for their format, because an
 * operator who sets a level has not agreed to a new format.
 */
export function hasImpliedPatterns({
  compatibilityLevel,
  queueSettings,
}: Readonly<{ compatibilityLevel: number; queueSettings: unknown }>): boolean {
  const implied = defaultsAt(compatibilityLevel).flatMap(({ key, value }) =>
    key.startsWith(ALL_QUEUES) ? [[key.slice(ALL_QUEUES.length), value] as const] : [],
  );
  return implied.length > 0 && isDeepStrictEqual(queueSettings, { '*': Object.fromEntries(implied) });
}
