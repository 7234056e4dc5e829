/** Adds what was imported from another broker to the profiles of a pair. */
import { otherServer, type ServerName } from '../base/index.ts';
import { isLoopbackHost, shortProfileText } from '../profile/index.ts';
import type { ImportedBroker } from './imported.ts';
import { mergedValues, type ProfileValues } from './profile-values.ts';

/** For each kind of MQTT listener, the key that tells clients of the other server its port. */
const PEER_PORT_KEYS: Readonly<Record<string, string>> = {
  mqtt: 'clientPort',
  mqtts: 'clientMqttsPort',
  ws: 'clientWsPort',
  wss: 'clientWssPort',
};

/** `values`: from the profile as written. `broker`: the name of the other product. */
export function importedProfileText(
  server: ServerName,
  values: ProfileValues,
  imported: ImportedBroker,
  broker: string,
): string {
  const { listeners, further, sections } = imported;
  const peer = sectionOf(values, 'peer');
  // Two servers on one machine can't use the same port.
  const isOneMachine = typeof peer['host'] === 'string' && isLoopbackHost(peer['host']);
  const portOf = (whose: ServerName, port: number): number =>
    port + (isOneMachine && whose === 'secondary' ? 100 : 0);
  const other = otherServer(server);
  const own: Record<string, unknown> = { ...sectionOf(values, 'listeners') };
  const peerSection: Record<string, unknown> = { ...peer };
  for (const [kind, listener] of Object.entries(listeners)) {
    const { port, ...more } = listener;
    own[kind] = {
      ...sectionOf(own, kind),
      ...more,
      ...(port === undefined ? {} : { port: portOf(server, port) }),
    };
    // `clientPort` and similar keys must match the listeners of the other server.
    const peerKey = PEER_PORT_KEYS[kind];
    if (port !== undefined && peerKey !== undefined) peerSection[peerKey] = portOf(other, port);
  }
  for (const [name, listener] of Object.entries(further))
    own['more'] = {
      ...sectionOf(own, 'more'),
      [name]: { ...listener, port: portOf(server, listener.port) },
    };
  return shortProfileText(
    `The profile of the ${server}, with listeners and limits imported from ${broker}.`,
    {
      ...mergedValues(
        mergedValues(values, sections),
        isForLoopback(imported) ? { access: { anonymous: 'loopback' } } : {},
      ),
      peer: peerSection,
      listeners: own,
    },
  );
}

/** Returns true if anonymous clients could reach the other broker only from its own machine. The pair may have further listeners. */
const isForLoopback = ({ listeners, further, sections }: Omit<ImportedBroker, 'access'>): boolean =>
  sections['access']?.['anonymous'] === 'allow' &&
  [...Object.values(listeners), ...Object.values(further)].every(
    ({ enabled, host, proxyProtocol }) =>
      enabled === false || (isLoopbackHost(host) && proxyProtocol === undefined),
  );

/** Returns the `access.anonymous` of the new profiles. */
export const anonymousAccessOf = (imported: Omit<ImportedBroker, 'access'>): string =>
  isForLoopback(imported) ? 'loopback' : String(imported.sections['access']?.['anonymous']);

function sectionOf(values: ProfileValues, name: string): ProfileValues {
  const section = values[name];
  return typeof section === 'object' && section !== null ? { ...section } : {};
}
