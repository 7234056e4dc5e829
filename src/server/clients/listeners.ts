/** Creates the listeners for clients that the profile enables, with their certificates. */
import type { Clock, Log } from '../../base/index.ts';
import { SystemClock } from '../../io/system/index.ts';
import {
  AcceptLimits,
  Certificates,
  ClientListener,
  isSecured,
  isWebSocket,
  OpenConnections,
  openListeners,
  ownTls,
  plainAddress,
  type ListenerPlace,
} from '../../io/net/index.ts';
import type { Profile } from '../../profile/index.ts';

/**
 * Allows for WebSocket messages with more than one packet, because clients that combine packets don't know our
 * limits.
 */
const FRAMING_BYTES = 64 * 1024;

/** MQTT 3.1 uses the second one. */
const SUB_PROTOCOLS = ['mqtt', 'mqttv3.1'];

export type ClientSide = Readonly<{
  listeners: readonly ClientListener[];
  limits: AcceptLimits;
  connections: OpenConnections;
  /** Empty if no listener uses TLS. */
  certificates: readonly Certificates[];
}>;

export type ClientSideParts = Readonly<{ profile: Profile; clock: Clock; log: Log }>;

/** Reads the certificates. The listeners without their own share those in section tls. Rejects with `NetFault`. */
async function certificatesOf(
  { profile, clock, log }: ClientSideParts,
  isStart: boolean,
): Promise<ReadonlyMap<string, Certificates>> {
  const parts = { clock, log, isStart };
  const found = new Map<string, Certificates>();
  let shared: Certificates | null = null;
  for (const place of openListeners(profile.listeners).filter(isSecured)) {
    const own = ownTls(place, profile.tls);
    if (own !== null) found.set(place.name, await Certificates.read({ ...own, ...parts }));
    else found.set(place.name, (shared ??= await Certificates.read({ options: profile.tls, ...parts })));
  }
  return found;
}

/** Reports problems with the certificates, as a start would. Rejects with `NetFault` if one can't be used. */
export async function tellCertificates(profile: Profile, log: Log): Promise<void> {
  await certificatesOf({ profile, clock: new SystemClock(), log }, false);
}

/**
 * Creates the listeners, and checks whether each port could be opened and each certificate used. A standby would
 * otherwise notice a problem only in a takeover. Leaves all ports closed, because clients would take this server for
 * the active one. Rejects with `NetFault`.
 */
export async function clientSide({ profile, clock, log }: ClientSideParts): Promise<ClientSide> {
  const certificates = await certificatesOf({ profile, clock, log }, true);
  const { packetSizeMax, connectTimeout, connectionsMax, connectionRateMax, connectionRushTime } =
    profile.mqtt;
  const limits = new AcceptLimits({
    connectionsMax,
    ratePerAddressMax: connectionRateMax,
    rushMs: connectionRushTime,
    clock,
  });
  const connections = new OpenConnections(
    Object.values(profile.addresses).map(({ address }) => plainAddress(address)),
  );
  const messageBytesMax = packetSizeMax + FRAMING_BYTES;
  const listenerAt = (place: ListenerPlace): ClientListener => {
    const { name, topicPrefix, path } = place;
    return new ClientListener({
      name,
      protocol: 'mqtt',
      topicPrefix,
      place,
      certificates: certificates.get(name) ?? null,
      webSocket: isWebSocket(place) ? { path, subProtocols: SUB_PROTOCOLS, messageBytesMax } : null,
      arrivalMs: connectTimeout,
      limits,
      connections,
      clock,
      log,
    });
  };
  const listeners = openListeners(profile.listeners).map(listenerAt);
  for (const listener of listeners) await listener.tryOut();
  return { listeners, limits, connections, certificates: [...new Set(certificates.values())] };
}
