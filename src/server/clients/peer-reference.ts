/** Determines the address of the other server for clients that this one sends there. */
import { protocolOfKind } from '../../base/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { Connection } from '../../runtime/connections/index.ts';

type Transport = Connection['transport'];

/**
 * Returns the address in the format of MQTT 5. Null if the listener has its own address on the other server and the
 * profile does not name it. Source: MQTT 5.0 §4.11.
 */
export function peerReference(
  { peer, listeners }: Pick<Profile, 'peer' | 'listeners'>,
  { transport, listener }: Readonly<{ transport: Transport; listener: Readonly<{ name: string }> }>,
): string | null {
  const further = Object.entries(listeners.more).find(([name]) => `more.${name}` === listener.name);
  if (further !== undefined) return further[1].failover === '' ? null : further[1].failover;
  // The profile names the other server's ports only for MQTT.
  if ((protocolOfKind(listener.name) ?? 'mqtt') !== 'mqtt') return null;
  const host = peer.clientHost === '' ? peer.host : peer.clientHost;
  const ports: Readonly<Record<Transport, number>> = {
    tcp: peer.clientPort,
    tls: peer.clientMqttsPort,
    ws: peer.clientWsPort,
    wss: peer.clientWssPort,
  };
  return `${host.includes(':') ? `[${host}]` : host}:${ports[transport]}`;
}
