/** Lists the addresses at which devices reach the listeners of both servers. */
import { isIP } from 'node:net';
import { LISTENER_KINDS } from '../../base/index.ts';
import { enabledListeners, isWebSocket, plainAddress } from '../../io/net/index.ts';
import { hostAndPortText, type Profile } from '../../profile/index.ts';
import type { ListenerAddresses } from '../../reports/index.ts';
import { accepts } from './address-monitor.ts';
import { peerReference } from './peer-reference.ts';

export function listenerAddressesOf(
  profile: Pick<Profile, 'listeners' | 'peer' | 'addresses'>,
  /** The host to name for a listener on every address. */
  machine?: string,
): ListenerAddresses[] {
  const floating = Object.values(profile.addresses).map(({ address }) => plainAddress(address));
  return enabledListeners(profile.listeners).map((listener) => {
    const { name, kind, host, port, path } = listener;
    const { protocol, transport, scheme } = LISTENER_KINDS[kind];
    const hasPath = isWebSocket(listener) && (protocol === 'mqtt' || listener.further !== null);
    const urlOf = (hostAndPort: string): string => `${scheme}://${hostAndPort}${hasPath ? path : ''}`;
    const urlAt = (at: string): string => urlOf(hostAndPortText({ host: at, port }));
    const other = peerReference(profile, { transport, listener });
    const shown = host === '::' || host === '0.0.0.0' ? machine : host;
    return {
      name,
      own: shown === undefined ? null : urlAt(shown),
      other: other === null ? null : urlOf(other),
      floating: floating.filter((address) => isIP(host) !== 0 && accepts(host, address)).map(urlAt),
      port,
    };
  });
}
