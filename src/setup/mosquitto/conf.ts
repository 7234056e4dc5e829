/**
 * Parses mosquitto.conf as Mosquitto does. Each line has one setting, which applies to the broker, to the
 * listener above it, or to a bridge. Source: mosquitto.conf(5).
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText } from '../../base/index.ts';
import { readTextFile } from '../../profile/index.ts';

export type MosquittoSetting = Readonly<{
  key: string;
  value: string;
  /** `file:line`. */
  where: string;
}>;

export type MosquittoConf = Readonly<{
  /** Settings of the broker and its listeners, in order. */
  settings: readonly MosquittoSetting[];
  /** Settings before the first listener. */
  above: readonly MosquittoSetting[];
  /** The settings of each listener. The first one starts the listener. */
  listeners: readonly (readonly MosquittoSetting[])[];
  /** The setting that starts each bridge. */
  bridges: readonly MosquittoSetting[];
}>;

/**
 * Settings that Mosquitto reads as a word, number or flag, so that only the first word counts. In a path or a
 * name, a `#` is an ordinary character.
 */
const ONE_WORD =
  /^(?:accept_|allow_|autosave_|check_|connection_messages$|enable_|global_max_|listener_allow_|log_timestamp$|max_|memory_limit$|message_size_limit$|per_listener_settings$|persistence$|persistent_client_expiration$|port$|protocol$|queue_qos0_messages$|require_certificate$|retain_|set_tcp_nodelay$|sys_interval$|upgrade_|use_|websockets_(?:headers_size|log_level)$)/;
/**
 * Settings that belong to a bridge if they come after `connection`. All others apply to the broker even
 * there.
 */
const OF_BRIDGE =
  /^(?:address(?:es)?|bridge_\w+|cleansession|clientid|connection|idle_timeout|keepalive_interval|local_\w+|notification\w*|password|remote_\w+|restart_timeout|round_robin|start_type|threshold|topic|try_private|username)$/;

/** Rejects with a sentence if a file can't be read. */
export async function readMosquittoConf(file: string): Promise<MosquittoConf> {
  const conf = { settings: [], above: [], listeners: [], bridges: [] };
  await readInto(conf, file, true);
  return conf;
}

type MutableConf = {
  settings: MosquittoSetting[];
  above: MosquittoSetting[];
  listeners: MosquittoSetting[][];
  bridges: MosquittoSetting[];
};

/**
 * Reads a file. An included file starts without a current listener or bridge. The file that includes it then
 * continues with its own.
 */
async function readInto(conf: MutableConf, file: string, mayInclude: boolean): Promise<void> {
  const text = await readTextFile(file).catch((error: unknown) => {
    throw new Error(`${file} can't be read (${errorText(error)})`);
  });
  let current = conf.above;
  let isBridge = false;
  for (const [number, line] of text.split('\n').entries()) {
    const [, key, rest = ''] = /^\s*([^\s#]\S*)\s*(.*?)\s*$/.exec(line) ?? [];
    if (key === undefined) continue;
    const setting = { key, value: valueIn(key, rest), where: `${file}:${number + 1}` };
    if (key === 'include_dir' && mayInclude) {
      for (const name of await includedIn(setting)) await readInto(conf, join(setting.value, name), false);
      continue;
    }
    if (key === 'connection') conf.bridges.push(setting);
    isBridge = key === 'connection' || (isBridge && key !== 'listener');
    if (isBridge && OF_BRIDGE.test(key)) continue;
    if (key === 'listener') conf.listeners.push((current = []));
    conf.settings.push(setting);
    current.push(setting);
  }
}

function valueIn(key: string, rest: string): string {
  if (ONE_WORD.test(key)) return rest.split(/\s/, 1)[0] ?? '';
  return key === 'listener' ? rest.replace(/\s+#.*$/, '') : rest;
}

/** In Mosquitto's order: A, a, B, b. */
async function includedIn({ value, where }: MosquittoSetting): Promise<string[]> {
  const names = await readdir(value).catch(() => {
    throw new Error(`${where}: the directory ${value} can't be read`);
  });
  const folded = (name: string): string => name.toLowerCase();
  return names
    .filter((name) => name.endsWith('.conf'))
    .sort((a, b) => (folded(a) === folded(b) ? (a < b ? -1 : 1) : folded(a) < folded(b) ? -1 : 1));
}
