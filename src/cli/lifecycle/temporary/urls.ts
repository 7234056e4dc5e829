/** Describes a temporary pair to its user: as JSON, and as environment variables. */
import { LISTENER_KINDS, PROTOCOLS, type ListenerKind } from '../../../base/index.ts';
import { enabledListeners, hostAndPortText, type Profile } from '../../../profile/index.ts';
import { reachableHost } from '../../target-options.ts';

export type PairUrls = Readonly<{
  /** By listener: the URLs of both servers. */
  urls: Readonly<Record<string, readonly string[]>>;
  /** By listener: one URL for both servers, where the protocol's JMS client has such a form. */
  failover: Readonly<Record<string, string>>;
}>;

/** `profiles`: those of both servers, in the order of the URLs. */
export function urlsOf(profiles: readonly Profile[]): PairUrls {
  const byKind = new Map<ListenerKind, string[]>();
  for (const { kind, host, port, path, further } of profiles.flatMap(({ listeners }) =>
    enabledListeners(listeners),
  )) {
    if (further !== null) continue;
    const { scheme, transport } = LISTENER_KINDS[kind];
    const address = hostAndPortText({ host: reachableHost(host), port });
    byKind.set(kind, [
      ...(byKind.get(kind) ?? []),
      `${scheme}://${address}${transport.startsWith('ws') ? path : ''}`,
    ]);
  }
  const joined = [...byKind].map(
    ([kind, urls]) => [kind, PROTOCOLS[LISTENER_KINDS[kind].protocol].failoverUrl(urls)] as const,
  );
  return {
    urls: Object.fromEntries(byKind),
    failover: Object.fromEntries(joined.filter(([, url]) => url.startsWith('failover:'))),
  };
}

export const variablesOf = ({ urls, failover }: PairUrls): Record<string, string> =>
  Object.fromEntries([
    ...Object.entries(urls).map(
      ([kind, both]) => [`LOCKSTEP_${kind.toUpperCase()}_URLS`, both.join(',')] as const,
    ),
    ...Object.entries(failover).map(
      ([kind, url]) => [`LOCKSTEP_${kind.toUpperCase()}_FAILOVER_URL`, url] as const,
    ),
  ]);
