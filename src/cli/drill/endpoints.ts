/** Determines where the test client of a drill connects, and how it verifies the servers' certificates. */
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { otherServer, type ServerName } from '../../base/index.ts';
import type { ServerEndpoint } from '../../client/index.ts';
import type { Profile } from '../../profile/index.ts';
import { drillError } from '../errors.ts';
import { endpointsInProfile } from '../messages/client-options.ts';
import { profileOf, type TargetOptions } from '../target-options.ts';

export async function drillEndpoints(
  profile: Profile,
  options: TargetOptions & Readonly<{ on: ServerName; caFile?: string }>,
): Promise<ServerEndpoint[]> {
  const { listeners, tls, addresses } = profile;
  if (!listeners.mqtt.enabled && !listeners.mqtts.enabled)
    throw drillError('its test client needs MQTT over TCP or TLS, but neither listener is enabled');
  const needsCertificate = tls.clientCertificates === 'required';
  if (!listeners.mqtt.enabled && needsCertificate)
    throw drillError('its test client has no certificate, but tls.clientCertificates is required');
  const endpoints = await endpointsInProfile(options, options.caFile !== undefined && !needsCertificate);
  const other = await profileOf(otherServer(options.on), { ...options, set: [] }, 'look').catch(() => null);
  const floating = Object.values(addresses).map(({ address }) => address.replace(/\/.*/, ''));
  // The first endpoint is this server. Each profile has the address that clients use for the other one.
  return endpoints.map((endpoint, n) => {
    const peer = (n === 0 ? other : profile)?.peer;
    return verifiedAs(endpoint, [...(peer === undefined ? [] : [peer.clientHost || peer.host]), ...floating]);
  });
}

/** The test client may use a private address, whereas a certificate need only have one that clients use. */
function verifiedAs(endpoint: ServerEndpoint, clientHosts: readonly string[]): ServerEndpoint {
  if (endpoint.tls === null) return endpoint;
  const check = (host: string, certificate: PeerCertificate): Error | undefined =>
    clientHosts.some((one) => checkServerIdentity(one, certificate) === undefined)
      ? undefined
      : checkServerIdentity(host, certificate);
  return { ...endpoint, tls: { ...endpoint.tls, checkServerIdentity: check } };
}
