/**
 * Imports a mosquitto.conf as sections of a profile, with users and rules, and lists the settings without an
 * equivalent by line. Mosquitto's defaults are not converted, except those for access: anonymous clients that were
 * refused must not be accepted now. Source: mosquitto.conf(5).
 */
import { yesOrNo } from '../../base/index.ts';
import type { AccessFile } from '../access-file.ts';
import { confIn, type Conf } from './conf.ts';
import { limitsOf } from './limits.ts';
import { listenersIn, takenListeners, valueOf, type Listener, type TakenListeners } from './listeners.ts';
import type { Note } from './users.ts';
import { whoMay } from './who-may.ts';

export type Takeover = Pick<TakenListeners, 'listeners' | 'further'> &
  Readonly<{
    /** Other sections of the profile, with the keys that differ from their defaults. */
    sections: Readonly<Record<string, Readonly<Record<string, string | number | boolean>>>>;
    access: AccessFile;
    notes: readonly Note[];
  }>;

/**
 * Settings that concern only Mosquitto's own process, have no effect on others, or are read by another part
 * of the import.
 */
const ITS_OWN = new Set(
  `acl_file allow_anonymous allow_duplicate_messages autosave_interval autosave_on_changes bind_address connection_messages listener
  listener_allow_anonymous log_dest log_facility log_timestamp log_timestamp_format log_type memory_limit password_file per_listener_settings persistence
  persistence_file persistence_location pid_file port protocol set_tcp_nodelay upgrade_outgoing_qos user websockets_headers_size websockets_log_level certfile
  keyfile cafile require_certificate mount_point tls_version use_identity_as_username plugin auth_plugin global_plugin clientid_prefixes
  use_username_as_clientid use_subject_as_username psk_hint crlfile bind_interface enable_proxy_protocol socket_domain`.split(
    /\s+/,
  ),
);
/** Settings with the same value as in a pair, so that nothing changes. */
const SAME: Readonly<Record<string, string>> = {
  check_retain_source: 'true',
  queue_qos0_messages: 'false',
};

/** Rejects with a sentence if a file can't be read. */
export async function takeOver(file: string): Promise<Takeover> {
  const conf = await confIn(file);
  const found = listenersIn(conf);
  const { access, options, shut, notes: ofAccess } = await whoMay(conf, found);
  const { listeners, further, tls, notes: ofListeners } = takenListeners(found, shut);
  const { values: mqtt, known, notes: ofLimits } = limitsOf(conf.settings, found);
  const { isNamed, notes: ofNames } = namesIn(found);
  return {
    listeners,
    further,
    sections: {
      ...(Object.keys(tls).length === 0 ? {} : { tls }),
      ...(Object.keys(mqtt).length === 0 ? {} : { mqtt }),
      access: {
        ...options,
        ...(isNamed ? { certificateNames: 'any' } : {}),
      },
    },
    access,
    notes: [...ofListeners, ...ofLimits, ...strangersIn(conf, known), ...ofNames, ...ofAccess],
  };
}

/**
 * Decides whether the name in a client certificate is the user's name. A pair has one setting for all
 * listeners, so on other listeners such a name would replace a password.
 */
function namesIn(found: readonly Listener[]): Readonly<{ isNamed: boolean; notes: readonly Note[] }> {
  const isSo = (listener: Listener, key: string): boolean => yesOrNo(valueOf(listener, key)) === true;
  const asking = found.filter((listener) => isSo(listener, 'require_certificate'));
  const named = asking.filter((listener) => isSo(listener, 'use_identity_as_username'));
  const isNamed = named.length > 0 && named.length === asking.length;
  const notes = (isNamed ? [] : named).map(({ begin: { value, where } }) => ({
    where,
    text: `listener ${value} used the names in client certificates as user names, but other listeners did not; the pair has one setting for all listeners (access.certificateNames), so these users now need a password`,
  }));
  return { isNamed, notes };
}

const strangersIn = ({ settings, bridges }: Conf, known: ReadonlySet<string>): Note[] => [
  ...settings
    .filter(({ key, value }) => !ITS_OWN.has(key) && !known.has(key) && SAME[key] !== value)
    .map(({ key, value, where }) => ({ where, text: `${`${key} ${value}`.trim()} has no equivalent` })),
  ...bridges.map(({ value, where }) => ({
    where,
    text: `the bridge ${value} was not imported; configure it on the broker at the other end, or on a Mosquitto broker next to this pair`,
  })),
];
