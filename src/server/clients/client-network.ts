/** Checks the clients' network that the profile describes. Source: PROTOCOL.md §2 Yield. */
import type { KnownAddress } from '../../core/pair/index.ts';
import { addressesOf, TcpGateway } from '../../io/arbitration/index.ts';
import { Interfaces, enabledListeners } from '../../io/net/index.ts';
import type { ClientNetwork } from '../../ports/index.ts';
import type { Profile } from '../../profile/index.ts';

/** Takes the gateway of the pair or of the clients' network. */
export const gatewayAt = (
  { host, port }: Profile['gateway' | 'clientNetwork'],
  { gatewayProbes, gatewayTimeout }: Profile['timing'],
): TcpGateway =>
  new TcpGateway({ host, port, probes: gatewayProbes, timeoutMs: gatewayTimeout, addressesOf });

export function clientNetworkOf({ clientNetwork, addresses, peer, timing }: Profile): ClientNetwork {
  const { host } = clientNetwork;
  const interfaces = new Interfaces();
  // Clients also use the interfaces of floating addresses, even while the other server has these addresses.
  const moving = Object.values(addresses).map(({ interface: name }) => name);
  const others = peer.clientHost === '' ? peer.host : peer.clientHost;
  const isMoving = (host: string): boolean =>
    host === others || Object.values(addresses).some(({ address }) => address.startsWith(`${host}/`));
  const probe = gatewayAt(clientNetwork, timing);
  return {
    link: (known) => interfaces.link(known, moving, isMoving(known)),
    probeHost: async () => (host === '' ? null : { host, isReachable: await probe.isReachable() }),
  };
}

/**
 * Returns the addresses at which clients know the other server and this one. This server's own is used if the other
 * server does not report it.
 */
export function clientAddressesOf({
  peer,
  listeners,
}: Profile): Readonly<{ peer: KnownAddress; own: KnownAddress | null }> {
  const isAssumed = peer.clientHost === '';
  const [listener] = enabledListeners(listeners);
  return {
    peer: { host: isAssumed ? peer.host : peer.clientHost, isAssumed },
    own: listener === undefined ? null : { host: listener.host, isAssumed: false },
  };
}
