/** Finds the connected clients that could not connect again with other listeners, addresses or certificates. */
import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { isLoopbackHost, type Clock, type SlicedWork } from '../../base/index.ts';
import {
  certificateNameIn,
  certificatesOf,
  enabledListeners,
  missesPath,
  ownTls,
  plainAddress,
  tlsObstacleOf,
  type Certificates,
  type ListenerConfig,
  type TlsObstacle,
} from '../../io/net/index.ts';
import type { Profile } from '../../profile/index.ts';
import { namesBySubject, type ClientOrigin } from '../../runtime/access/index.ts';
import type { Connection } from '../../runtime/connections/index.ts';
import { Affected, clientText } from './affected.ts';

/** `running` has the listeners to which the clients are connected. `before` may have others, which wait for a restart. */
export type Profiles = Readonly<Record<'running' | 'before' | 'next', Profile>>;
/** By the names of the listeners. */
export type ListenerCertificates = ReadonlyMap<string, Certificates>;

const TLS_TEXTS: Readonly<Record<TlsObstacle, string>> = {
  version: 'will be refused for a version of TLS below tls.minVersion',
  noCertificate: 'will be refused without a client certificate',
  clientAuthority: 'will be refused, because the authority of the client certificate is no longer trusted',
  serverName: 'will get a certificate without the name or address in use',
  serverAuthority: 'will get a certificate from another authority, and must trust that one',
};

const tlsOf = (listener: ListenerConfig, { tls }: Profile) => ownTls(listener, tls)?.options ?? tls;

/** Reads nothing, and returns none, unless the change concerns TLS. */
export async function nextCertificates(
  { before, next }: Profiles,
  clock: Clock,
): Promise<ListenerCertificates> {
  const [had, wanted] = [before, next].map(({ tls, listeners }) => [tls, listeners.more]);
  return isDeepStrictEqual(had, wanted)
    ? new Map()
    : certificatesOf(next, { clock, log: { write: () => undefined } });
}

/** A host name other than localhost may stand for any address. */
function listensAt(host: string, address: string): boolean {
  if (address === '' || host === '::') return true;
  if (host === '0.0.0.0') return isIP(address) === 4;
  return isIP(host) === 0 ? !isLoopbackHost(host) || isLoopbackHost(address) : plainAddress(host) === address;
}

const floatingOf = ({ addresses }: Profile): string[] =>
  Object.values(addresses).map(({ address }) => plainAddress(address));

export function* listenerEffects(
  connections: Iterable<Connection>,
  { running, before, next }: Profiles,
  certificates: Readonly<Record<'running' | 'next', ListenerCertificates>>,
): SlicedWork<string[]> {
  const settingsOf = (profile: Profile, name: string): unknown[] => [
    enabledListeners(profile.listeners).find((one) => one.name === name),
    certificates.running.has(name) && profile.tls,
    profile.addresses,
  ];
  const changed = enabledListeners(running.listeners).filter(
    ({ name }) => !isDeepStrictEqual(settingsOf(before, name), settingsOf(next, name)),
  );
  const kept = enabledListeners(next.listeners);
  const removed = floatingOf(running).filter((one) => !floatingOf(next).includes(one));
  const effectOn = ({ route }: Connection, old: ListenerConfig): string | null => {
    const [key, address] = [`listeners.${old.name}`, route?.localAddress ?? ''];
    const atPort = kept.filter(({ kind, port }) => kind === old.kind && port === old.port);
    if (atPort.length === 0) return `will no longer reach ${key} at the port ${old.port}`;
    const listener = atPort.find(({ host }) => listensAt(host, address));
    if (listener === undefined || removed.includes(address))
      return `will no longer reach ${key} at the address ${address}`;
    if (listener.proxyProtocol !== old.proxyProtocol)
      return `will be refused by ${key} ${old.proxyProtocol === 'off' ? 'without' : 'with'} a PROXY header`;
    if (missesPath(route, listener.path)) return `will be refused by ${key} for another path`;
    const [now, then] = [certificates.running.get(old.name), certificates.next.get(listener.name)];
    const obstacle = now === undefined || then === undefined ? null : tlsObstacleOf(route, now, then);
    if (obstacle !== null) return TLS_TEXTS[obstacle];
    return listener.topicPrefix === old.topicPrefix
      ? null
      : `will use other topics, because of ${key}.topicPrefix`;
  };
  const found = new Map<string, Affected>();
  for (const connection of changed.length === 0 ? [] : connections) {
    const old = changed.find(({ name }) => name === connection.listener.name);
    const effect = old === undefined ? null : effectOn(connection, old);
    if (effect !== null && connection.identity !== null) {
      const clients = found.get(effect) ?? new Affected();
      found.set(effect, clients);
      clients.add(clientText(connection.identity));
    }
    yield connection.login.origin.hasTls ? TLS_STEPS : 1;
  }
  return [...found].flatMap(([predicate, clients]) => clients.texts('connected client', predicate));
}

const TLS_STEPS = 50;

/** Returns a function that tells what a client's next connection would show with this profile. */
export function originsWith(profile: Profile): (connection: Connection) => ClientOrigin {
  const isSubject = namesBySubject(profile.access);
  const ignoring = enabledListeners(profile.listeners)
    .filter((listener) => tlsOf(listener, profile).clientCertificates === 'none')
    .map(({ name }) => name);
  return ({ login: { origin }, listener, route }) =>
    origin.hasTls
      ? {
          ...origin,
          certificateName: ignoring.includes(listener.name) ? null : certificateNameIn(route, isSubject),
        }
      : origin;
}
