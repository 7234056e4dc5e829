/**
 * Decides which keys a server compares and exchanges with one of the last release, whose defaults differ. That release
 * compares whatever it is sent, and `apply` would write its defaults into this server's profile. So a key is left out
 * unless the same text in both profiles gives the same values.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  digestOf,
  leavesOf,
  snapshotOf,
  valueAt,
  type EffectiveValues,
  type Profile,
  type ProfileKey,
  type ProfileSnapshot,
} from '../../profile/index.ts';

export const NEW_DEFAULTS = [
  'store.whenSlow',
  'durableSubscriptions.whenFull',
  'access.anonymous',
  'access.jmsxUserId',
  'admin.previews',
  'mqtt.connectionRateMax',
  'mqtt.queueMessagesMax',
  'mqtt.queueSizeMax',
  'mqtt.queueWhenFull',
];
const NEW_FORWARD_DEFAULTS = ['sizeMax', 'full'];
const LEVEL_DEFAULTS = ['redeliveryDelay', 'directDelivery'];
const NEW_QUEUE_DEFAULTS = [...LEVEL_DEFAULTS, 'redeliveryImmediate'];

/** The last release refuses a profile with this value. */
const isNewValue = (key: string, value: unknown): boolean =>
  key === 'access.anonymous' && value === 'loopback';

/** Only the last release has this key. At level 1, it adds `LEVEL_DEFAULTS` to the pattern `*` of `queueSettings`. */
export const LEVEL_KEY = 'compatibilityLevel';

/** `level`: the other server's digest of `LEVEL_KEY`, once it has sent it. */
export function isComparable(key: ProfileKey, snapshot: ProfileSnapshot, level: string | undefined): boolean {
  const isWritten = (...path: string[]): boolean => valueAt(snapshot.written, path) !== undefined;
  if (NEW_DEFAULTS.includes(key.key))
    return isWritten(...key.path) && !isNewValue(key.key, valueAt(snapshot.profile, key.path));
  if (leavesOf(snapshot, key).some(({ path }) => path.at(-1) === 'passwordWithoutTls')) return false;
  if (key.key === 'forwards')
    return !Object.keys(snapshot.profile.forwards).some((name) =>
      NEW_FORWARD_DEFAULTS.some((limit) => isWritten('forwards', name, 'limits', limit)),
    );
  const hasNoLevel = level === digestOf(key, [{ path: [LEVEL_KEY], value: 0 }]);
  if (key.key === 'queueSettings')
    return hasNoLevel || LEVEL_DEFAULTS.every((name) => isWritten('queueSettings', '*', name));
  if (key.key !== 'queues' || Object.keys(snapshot.profile.queueSettings).length > 0) return true;
  // Without patterns, a value that is the default is no leaf. At level 1, the other server always has one.
  const written = leavesOf(snapshot, key, true);
  return (
    !written.some(({ path }) => NEW_QUEUE_DEFAULTS.includes(path[2] ?? '')) &&
    (hasNoLevel || isDeepStrictEqual(written, leavesOf(snapshot, key)))
  );
}

/** The same for `lockstep doctor`, which compares each section of queues and forwards as a whole, with its defaults. */
export function comparableValues(values: EffectiveValues, profile: Profile): EffectiveValues {
  const { written } = snapshotOf(profile);
  return Object.fromEntries(
    Object.entries(values).filter(([key, value]) =>
      NEW_DEFAULTS.includes(key)
        ? valueAt(written, key.split('.')) === value && !isNewValue(key, value)
        : !['queues', 'queueSettings', 'forwards'].includes(key),
    ),
  );
}
