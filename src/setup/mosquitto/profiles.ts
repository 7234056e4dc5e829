/**
 * Adds a Mosquitto broker's listeners, limits and access settings to the profiles of a pair. Everything else
 * stays the same.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import { isLoopbackHost, shortProfileText } from '../../profile/index.ts';
import type { MosquittoImport } from './mosquitto-import.ts';

type Values = Readonly<Record<string, unknown>>;

/** For each kind of listener, the key that tells clients of the other server its port. */
const PEER_PORT_KEYS = {
  mqtt: 'clientPort',
  mqtts: 'clientMqttsPort',
  ws: 'clientWsPort',
  wss: 'clientWssPort',
} as const;

/** `values`: from the profile as written. */
export function importedProfileText(
  server: ServerName,
  values: Values,
  { listeners, further, sections }: MosquittoImport,
): string {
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
    if (port !== undefined)
      peerSection[PEER_PORT_KEYS[kind as keyof typeof PEER_PORT_KEYS]] = portOf(other, port);
  }
  for (const [name, listener] of Object.entries(further))
    own['more'] = {
      ...sectionOf(own, 'more'),
      [name]: { ...listener, port: portOf(server, listener.port) },
    };
  const merged = Object.fromEntries(
    Object.entries(sections).map(([name, imported]) => [name, { ...sectionOf(values, name), ...imported }]),
  );
  return shortProfileText(
    `The profile of the ${server}, with listeners and limits imported from Mosquitto.`,
    {
      ...values,
      ...merged,
      peer: peerSection,
      listeners: own,
    },
  );
}

function sectionOf(values: Values, name: string): Values {
  const section = values[name];
  return typeof section === 'object' && section !== null ? { ...section } : {};
}
