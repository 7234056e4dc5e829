/**
 * Profile sections `backchannel`, `peer` and `pair`: where the two servers reach each other, and how they prove that
 * they belong together.
 */
import { choice, milliseconds, networkPort, text, type Options } from '../../base/index.ts';

export const backchannelOptions = {
  host: text(
    '127.0.0.1',
    'Address on which this server listens for the other server: its address in the private network between them. The default works only if both servers run on one machine.',
  ),
  port: networkPort(8300, 'Port on which this server listens for the other server.'),
  dialInterval: milliseconds(
    250,
    'Interval between attempts to connect to the other server. A shorter interval detects a restarted server sooner.',
    { min: 20, max: 60_000 },
  ),
  tls: choice(
    'offered',
    ['offered', 'required', 'off'] as const,
    'Encryption between the two servers. They authenticate each other with pair.secret and need no certificates. offered: the connection is encrypted unless the other server has off. On one machine it stays unencrypted, because no one else can listen there. required: an unencrypted connection is refused.',
  ),
} as const;

export type BackchannelOptions = Options<typeof backchannelOptions>;

export const peerOptions = {
  host: text('', 'Address of the other server in the private network.', {
    relation: { crosses: 'backchannel.host' },
  }),
  port: networkPort(8300, 'Backchannel port of the other server.', {
    relation: { crosses: 'backchannel.port' },
  }),
  clientHost: text(
    '',
    'Address of the other server for clients. Clients are told to fail over to it. Empty: peer.host.',
    { isEmptyAllowed: true },
  ),
  clientPort: networkPort(1883, 'Port to which TCP clients are told to fail over.', {
    relation: { crosses: 'listeners.mqtt.port' },
  }),
  clientMqttsPort: networkPort(8883, 'Port to which TLS clients are told to fail over.', {
    relation: { crosses: 'listeners.mqtts.port' },
  }),
  clientWsPort: networkPort(8083, 'Port to which WebSocket clients are told to fail over.', {
    relation: { crosses: 'listeners.ws.port' },
  }),
  clientWssPort: networkPort(8084, 'Port to which secure WebSocket clients are told to fail over.', {
    relation: { crosses: 'listeners.wss.port' },
  }),
  adminPort: networkPort(8301, 'Port for commands on the other server.', {
    relation: { crosses: 'admin.port' },
  }),
  webPort: networkPort(8380, "Port of the other server's web console. 0: it has none.", {
    min: 0,
    relation: { crosses: 'web.port' },
  }),
  webAddress: text(
    '',
    "Address at which browsers reach the other server's web console: its web.address. Empty: peer.clientHost and peer.webPort.",
    { isEmptyAllowed: true, relation: { crosses: 'web.address' } },
  ),
} as const;

export const pairIdentityOptions = {
  name: text('', 'Name of the pair. Servers of different pairs refuse each other.', { relation: 'same' }),
  secret: text(
    '',
    "Secret with which the two servers authenticate each other. Use at least 20 random characters, and make sure that only the server's user can read the profile. On a network, a new secret is refused otherwise.",
    { form: 'secret', relation: 'same' },
  ),
  otherSecret: text(
    '',
    'Second secret that the pair accepts while pair.secret changes. `lockstep apply` sets and removes it. Empty: none.',
    { form: 'secret', isEmptyAllowed: true, relation: 'same' },
  ),
} as const;
