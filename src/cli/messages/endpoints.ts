/** Determines where the built-in MQTT client connects: from a profile, or from addresses on the command line. */
import { isIPv6 } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { ServerEndpoint } from '../../client/index.ts';
import {
  isLoopbackHost,
  parseHostAndPort,
  hostAndPortText,
  type HostAndPort,
  type Profile,
} from '../../profile/index.ts';
import { reachableHost } from '../target-options.ts';

const [MQTT_PORT, MQTTS_PORT] = [1883, 8883];

const endpointAt = (
  address: HostAndPort,
  tls: ServerEndpoint['tls'],
  isBehindProxy = false,
): ServerEndpoint => ({
  ...address,
  name: hostAndPortText(address),
  tls,
  isBehindProxy,
});

/**
 * Returns the listeners of both servers, without TLS if possible and not `prefersTls`. Returns null if the pair
 * accepts MQTT only over WebSocket.
 */
export function endpointsOf(
  { listeners, peer, admin }: Profile,
  tls: ConnectionOptions,
  prefersTls = false,
): ServerEndpoint[] | null {
  const isSecure = !listeners.mqtt.enabled || (prefersTls && listeners.mqtts.enabled);
  const own = isSecure ? listeners.mqtts : listeners.mqtt;
  if (!own.enabled) return null;
  // A listener on all addresses also has that of the admin port, which the certificates of `lockstep init` contain.
  const hasAdminHost = own.host === '::' || (own.host === '0.0.0.0' && !isIPv6(admin.host));
  const otherHosts = [peer.clientHost === '' ? peer.host : peer.clientHost];
  // Containers on one machine publish their ports on its localhost, which is not the localhost inside of them.
  if (isLoopbackHost(peer.clientHost) && !isLoopbackHost(peer.host)) otherHosts.push(peer.host);
  return [
    { host: reachableHost(hasAdminHost ? admin.host : own.host), port: own.port },
    ...otherHosts.map((host) => ({ host, port: isSecure ? peer.clientMqttsPort : peer.clientPort })),
  ].map((address) => endpointAt(address, isSecure ? tls : null, own.proxyProtocol === 'required'));
}

/** Reads for example `a,b:1884` or `mqtts://a mqtts://b`. Throws one sentence if an address is invalid. */
export function parseEndpoints(list: string, tls: ConnectionOptions): ServerEndpoint[] {
  const addresses = new Set(list.split(/[\s,;]+/).filter((address) => address !== ''));
  if (addresses.size === 0) throw new Error('it is empty');
  return [...addresses].map((typed) => {
    const [, scheme = 'mqtt', address = ''] = /^(?:(\w+):\/\/)?(.*?)\/*$/.exec(typed) ?? [];
    const isSecure = /^(mqtts|ssl|tls)$/i.test(scheme);
    if (!isSecure && !/^(mqtt|tcp)$/i.test(scheme))
      throw new Error(`${scheme}:// is not supported. Use mqtt:// or mqtts://`);
    if (address.includes('@')) throw new Error('an address has no user or password. Use --user');
    return endpointAt(parseHostAndPort(address, isSecure ? MQTTS_PORT : MQTT_PORT), isSecure ? tls : null);
  });
}
