/** Finds conflicts: the ports and files that the servers of two pairs on one machine both use. */
import { enabledListeners } from '../io/net/options.ts';
import { hostsMayOverlap } from './cross-key-rules.ts';
import type { Profile } from './sections.ts';

/** `key`: the option in the first profile. */
export type ResourceConflict = Readonly<{ key: string; kind: 'port' | 'path'; value: string }>;

export function resourceConflicts(own: Profile, other: Profile): ResourceConflict[] {
  const [sockets, paths] = [Object.values(socketsOf(other)), Object.values(pathsOf(other))];
  return [
    ...Object.entries(socketsOf(own))
      .filter(
        ([, { host, port }]) =>
          port !== 0 && sockets.some((one) => one.port === port && hostsMayOverlap(one.host, host)),
      )
      .map(([key, { port }]) => ({ key: `${key}.port`, kind: 'port', value: String(port) }) as const),
    ...Object.entries(pathsOf(own))
      .filter(([, path]) => path !== '' && paths.includes(path))
      .map(([key, value]) => ({ key, kind: 'path', value }) as const),
  ];
}

type Socket = Readonly<{ host: string; port: number }>;

const socketsOf = ({ listeners, backchannel, admin, web }: Profile): Record<string, Socket> => ({
  ...Object.fromEntries(enabledListeners(listeners).map((one) => [`listeners.${one.name}`, one])),
  backchannel,
  admin,
  web,
});

const pathsOf = ({ store, log, lock }: Profile): Record<string, string> => ({
  'store.path': store.path,
  'log.file': log.file,
  'lock.file': lock.kind === 'share' ? lock.file : '',
});
