/** Lists the addresses at which devices reach the listeners of both servers. */
import type { ListenerAddresses } from '../../admin/index.ts';
import { enabledListeners, isWebSocket, plainAddress } from '../../io/net/index.ts';
import { hostAndPortText, type Profile } from '../../profile/index.ts';
import { peerReference } from './peer-reference.ts';

const TRANSPORTS = { mqtt: 'tcp', mqtts: 'tls', ws: 'ws', wss: 'wss' } as const;

export function listenerAddressesOf(
  profile: Pick<Profile, 'listeners' | 'peer' | 'addresses'>,
): ListenerAddresses[] {
  const floating = Object.values(profile.addresses).map(({ address }) => plainAddress(address));
  return enabledListeners(profile.listeners).map((listener) => {
    const { name, kind, host, port, path } = listener;
    const urlOf = (hostAndPort: string): string =>
      `${kind}://${hostAndPort}${isWebSocket(listener) ? path : ''}`;
    const urlAt = (at: string): string => urlOf(hostAndPortText({ host: at, port }));
    const isAccepted = (address: string): boolean =>
      host === '::' || address === plainAddress(host) || (host === '0.0.0.0' && !address.includes(':'));
    const other = peerReference(profile, { transport: TRANSPORTS[kind], listener });
    return {
      name,
      own: host === '::' || host === '0.0.0.0' ? null : urlAt(host),
      other: other === null ? null : urlOf(other),
      floating: floating.filter(isAccepted).map(urlAt),
      port,
    };
  });
}
