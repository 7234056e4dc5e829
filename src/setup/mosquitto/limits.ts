/** Converts Mosquitto's limits to the units and ranges of a profile. Source: mosquitto.conf(5). */
import { parseYesNo } from '../../base/index.ts';
import { profileKeys } from '../../profile/index.ts';
import type { MosquittoSetting } from './conf.ts';
import { settingValue, type MosquittoListener } from './listeners.ts';
import type { ImportNote } from '../imported.ts';

type Limit = Readonly<{
  option: string;
  /** Converts Mosquitto's number to the option's; null if there is no equivalent. */
  from: (value: string) => number | null;
}>;

const count = (value: string): number | null => (/^\d+$/.test(value) ? Number(value) : null);
/** Converts 0, which means no limit, to a number that is never reached. */
const orNone = (value: string): number | null => (value === '0' ? Infinity : count(value));

/** Mosquitto drops messages above these, so a file that has one states that policy. 0 means no limit. */
const QUEUE_LIMITS = new Set(['max_queued_messages', 'max_queued_bytes']);

const DAY = 86_400;
const PERIODS: Readonly<Record<string, number>> = {
  s: 1,
  h: 3_600,
  d: DAY,
  w: 7 * DAY,
  m: 30 * DAY,
  y: 365 * DAY,
};
/** Allowance for topic and properties, because Mosquitto counts only the payload here. */
const PACKET_OVERHEAD_BYTES = 8_192;

const LIMITS: Readonly<Record<string, Limit>> = {
  max_connections: { option: 'connectionsMax', from: (value) => (value === '-1' ? Infinity : count(value)) },
  global_max_connections: {
    option: 'connectionsMax',
    from: (value) => (value === '-1' ? Infinity : count(value)),
  },
  max_packet_size: { option: 'packetSizeMax', from: orNone },
  message_size_limit: {
    option: 'packetSizeMax',
    from: (value) => (orNone(value) ?? NaN) + PACKET_OVERHEAD_BYTES,
  },
  max_inflight_messages: { option: 'inFlightMax', from: orNone },
  max_queued_messages: { option: 'queueMessagesMax', from: orNone },
  max_queued_bytes: { option: 'queueSizeMax', from: orNone },
  max_keepalive: { option: 'keepAliveMax', from: count },
  max_qos: { option: 'qosMax', from: count },
  max_topic_alias: { option: 'topicAliasMax', from: count },
  sys_interval: { option: 'sysInterval', from: (value) => (count(value) ?? NaN) * 1_000 },
  persistent_client_expiration: {
    option: 'sessionExpiryMax',
    from: (value) => {
      const [, number, period = ''] = /^(\d+)([shdwmy])$/.exec(value) ?? [];
      return number === undefined ? null : Number(number) * (PERIODS[period] ?? NaN);
    },
  },
};

/** Flags. `isOpposite`: the option has the opposite meaning. */
const FLAGS: Readonly<Record<string, Readonly<{ option: string; isOpposite: boolean }>>> = {
  retain_available: { option: 'retainAvailable', isOpposite: false },
  allow_zero_length_clientid: { option: 'clientIdRequired', isOpposite: true },
};

/** Settings that a listener can have for itself. */
const OF_LISTENER = new Set(['max_connections', 'max_qos', 'max_topic_alias']);

/** `known`: settings that were handled and need no further note. */
export function importLimits(
  settings: readonly MosquittoSetting[],
  listeners: readonly MosquittoListener[],
): {
  values: Record<string, number | boolean | string>;
  known: ReadonlySet<string>;
  notes: ImportNote[];
} {
  const values: Record<string, number | boolean | string> = {};
  const notes: ImportNote[] = [];
  const bounds = new Map<string, Readonly<{ option: string; clamped: number; setting: MosquittoSetting }>>();
  for (const setting of settings) {
    const { key, value, where } = setting;
    if (OF_LISTENER.has(key) && listeners.some((listener) => settingValue(listener, key) !== value)) {
      const text = `${key} ${value} did not apply to every listener, but limits in a pair always do, so it was left out`;
      notes.push({ where, text });
      continue;
    }
    const flag = Object.hasOwn(FLAGS, key) ? FLAGS[key] : undefined;
    const isEnabled = parseYesNo(value);
    if (flag !== undefined && isEnabled !== null) values[flag.option] = isEnabled !== flag.isOpposite;
    const limit = Object.hasOwn(LIMITS, key) ? LIMITS[key] : undefined;
    if (limit === undefined) continue;
    const option = profileKeys().find((leaf) => leaf.key === `mqtt.${limit.option}`)?.option;
    const wanted = limit.from(value);
    if (wanted === null || Number.isNaN(wanted) || option?.kind !== 'number') {
      notes.push({ where, text: `not understood: ${key} ${value}` });
      continue;
    }
    if (wanted === Infinity && QUEUE_LIMITS.has(key)) {
      bounds.delete(key);
      continue;
    }
    const clamped = Math.min(option.max, Math.max(option.min, wanted));
    if (clamped !== wanted && wanted !== Infinity)
      notes.push({
        where,
        text: `${key} ${value} became mqtt.${limit.option}: ${clamped}, the closest allowed value`,
      });
    bounds.set(key, { option: limit.option, clamped, setting });
  }
  // Two settings may limit the same option.
  for (const { option, clamped } of bounds.values())
    values[option] = Math.min(clamped, Number(values[option] ?? Infinity));
  for (const { option, setting } of bounds.values()) {
    const { key, value, where } = setting;
    const stated = `${key} ${value} became mqtt.${option}`;
    if (QUEUE_LIMITS.has(key)) {
      values['queueWhenFull'] = 'dropOldest';
      notes.push({
        where,
        text: `${stated} with mqtt.queueWhenFull: dropOldest, so a full session loses acknowledged messages: its oldest, whereas Mosquitto dropped the newest. To keep them all, remove these keys from both profiles`,
      });
    } else if (option === 'sessionExpiryMax')
      notes.push({
        where,
        text: `${stated}, so a client that stays away longer loses its session with its messages. To keep them, remove that key from both profiles`,
      });
  }
  return { values, known: new Set([...Object.keys(LIMITS), ...Object.keys(FLAGS)]), notes };
}
