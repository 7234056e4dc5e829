/** Creates the listeners for clients that the profile enables, with their certificates. */
import { namesBySubject } from '../../runtime/access/index.ts';
import { topicStyleOf, LISTENER_KINDS, PROTOCOLS, type Clock, type Log } from '../../base/index.ts';
import {
  AcceptLimits,
  certificatesOf,
  ClientListener,
  isWebSocket,
  OpenConnections,
  enabledListeners,
  plainAddress,
  type Certificates,
  type ListenerConfig,
} from '../../io/net/index.ts';
import type { Profile } from '../../profile/index.ts';

/** The time that TCP keep-alive takes in Node, from its first probe. */
const PROBES_MS = 10_000;

export type ListenerSet = Readonly<{
  listeners: readonly ClientListener[];
  limits: AcceptLimits;
  connections: OpenConnections;
  /** Empty if no listener uses TLS. */
  certificates: readonly Certificates[];
  /** The same by the names of the listeners. */
  certificatesByListener: ReadonlyMap<string, Certificates>;
}>;

export type ListenerSetDeps = Readonly<{ profile: Profile; clock: Clock; log: Log }>;

/**
 * Creates the listeners, and checks whether each port could be opened and each certificate used. A standby would
 * otherwise notice a problem only in a takeover. Leaves all ports closed, because clients would take this server for
 * the active one. Rejects with `NetError`.
 */
export async function createClientListeners({ profile, clock, log }: ListenerSetDeps): Promise<ListenerSet> {
  const certificates = await certificatesOf(profile, { clock, log, isStart: true });
  const limits = new AcceptLimits({ ...acceptBoundsOf(profile.mqtt), clock });
  const connections = new OpenConnections(
    Object.values(profile.addresses).map(({ address }) => plainAddress(address)),
  );
  const listenerAt = (config: ListenerConfig): ClientListener => {
    const { name, topicPrefix, path } = config;
    const { protocol } = LISTENER_KINDS[config.kind];
    return new ClientListener({
      name,
      protocol,
      topicPrefix,
      config,
      certificates: certificates.get(name) ?? null,
      namesBySubject: namesBySubject(profile.access),
      webSocket: isWebSocket(config) ? { path, ...PROTOCOLS[protocol].webSocket } : null,
      // Unlike a dead machine, that of a busy program answers. So it is found before amqp.workTimeout.
      probeAfterMs: protocol !== 'mqtt' ? Math.max(2 * profile.amqp.idleTimeout - PROBES_MS, PROBES_MS) : 0,
      handshakeTimeoutMs: profile.mqtt.connectTimeout,
      limits,
      connections,
      clock,
      log,
    });
  };
  const listeners = enabledListeners(profile.listeners).map(listenerAt);
  for (const listener of listeners) await listener.probe();
  return {
    ...{ listeners, limits, connections },
    certificates: [...new Set(certificates.values())],
    certificatesByListener: certificates,
  };
}

/** Gives the listeners the limits of a changed profile. They apply to later connections. */
export function setListenerLimits({ listeners, limits }: ListenerSet, { mqtt }: Pick<Profile, 'mqtt'>): void {
  limits.bounds = acceptBoundsOf(mqtt);
  for (const listener of listeners) listener.setHandshakeTimeout(mqtt.connectTimeout);
}

const acceptBoundsOf = (mqtt: Profile['mqtt']): AcceptLimits['bounds'] => ({
  connectionsMax: mqtt.connectionsMax,
  ratePerAddressMax: mqtt.connectionRateMax,
  rushMs: mqtt.connectionRushTime,
});

/** Returns the topic prefixes of the listeners whose clients separate the levels of a topic with dots. */
export function dottedPrefixesOf({ listeners, amqp }: Pick<Profile, 'listeners' | 'amqp'>): string[] {
  const dotted = enabledListeners(listeners).filter(({ kind }) => {
    const { protocol } = LISTENER_KINDS[kind];
    return protocol !== 'mqtt' && topicStyleOf([protocol], amqp.topicNames) !== 'mqtt';
  });
  return [...new Set(dotted.map(({ topicPrefix }) => topicPrefix))];
}
