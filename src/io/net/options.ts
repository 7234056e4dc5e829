/**
 * Profile sections `listeners` and `tls`: where clients connect while this server is active, and with which
 * certificates.
 */
import {
  choice,
  flag,
  named,
  networkPort,
  text,
  LISTENER_KINDS,
  PROTOCOLS,
  type Options,
  type JmsProtocol,
  type ListenerKind,
} from '../../base/index.ts';

const OPEN_ONLY = 'It is open only while the server is active.';
const EVERYWHERE = '0.0.0.0: all IPv4 addresses of this machine; "::": all IPv4 and IPv6 addresses.';

const proxyProtocol = choice(
  'off',
  ['off', 'required'] as const,
  "PROXY protocol header (version 1 or 2), with which a load balancer reports each client's address. required: a connection without the header is closed. The server trusts the header, so make sure that only the load balancer can reach this port.",
  { relation: 'same' },
);

const webSocketPath = text(
  '/mqtt',
  'Path for WebSocket connections, as in ws://host:port/mqtt. With the default, any path is accepted.',
  {
    relation: 'same',
  },
);

/** Libraries differ in the path that they request if their user names none. */
export const acceptsAnyPath = (path: string): boolean => path === webSocketPath.default;

const mqttListenerOptions = {
  enabled: flag(true, 'Listener for connections over TCP, without encryption.', { relation: 'same' }),
  host: text(
    '127.0.0.1',
    `Address on which this server listens for MQTT clients. ${EVERYWHERE} This connection is not encrypted.`,
  ),
  port: networkPort(
    LISTENER_KINDS.mqtt.port,
    `Port on which this server listens for MQTT clients. ${OPEN_ONLY}`,
  ),
  proxyProtocol,
} as const;

const mqttsListenerOptions = {
  enabled: flag(false, 'Listener for connections over TLS. Section tls sets the certificates.', {
    relation: 'same',
  }),
  host: text('127.0.0.1', `Address on which this server listens for MQTT clients with TLS. ${EVERYWHERE}`),
  port: networkPort(
    LISTENER_KINDS.mqtts.port,
    `Port on which this server listens for MQTT clients with TLS. ${OPEN_ONLY}`,
  ),
  proxyProtocol,
} as const;

const wsListenerOptions = {
  enabled: flag(false, 'Listener for connections over WebSocket, without encryption.', { relation: 'same' }),
  host: text('127.0.0.1', `Address on which this server listens for WebSocket clients. ${EVERYWHERE}`),
  port: networkPort(
    LISTENER_KINDS.ws.port,
    `Port on which this server listens for WebSocket clients. ${OPEN_ONLY}`,
  ),
  path: webSocketPath,
  proxyProtocol,
} as const;

const wssListenerOptions = {
  enabled: flag(false, 'Listener for connections over secure WebSocket. Section tls sets the certificates.', {
    relation: 'same',
  }),
  host: text('127.0.0.1', `Address on which this server listens for secure WebSocket clients. ${EVERYWHERE}`),
  port: networkPort(
    LISTENER_KINDS.wss.port,
    `Port on which this server listens for secure WebSocket clients. ${OPEN_ONLY}`,
  ),
  path: webSocketPath,
  proxyProtocol,
} as const;

const TRANSPORTS = {
  tcp: 'TCP, without encryption',
  tls: 'TLS',
  ws: 'WebSocket, without encryption and with any path',
  wss: 'secure WebSocket, with any path',
} as const;

/** The listeners of all other protocols have the same keys. */
const jmsListenerOptions = ({ protocol, transport, port }: (typeof LISTENER_KINDS)[ListenerKind]) =>
  ({
    enabled: flag(false, `Listener for ${PROTOCOLS[protocol].clients}, over ${TRANSPORTS[transport]}.`, {
      relation: 'same',
    }),
    host: text('127.0.0.1', `Address on which this server listens for these clients. ${EVERYWHERE}`),
    port: networkPort(port, `Port on which this server listens for these clients. ${OPEN_ONLY}`),
    proxyProtocol,
  }) as const;

const file = (meaning: string): ReturnType<typeof text> =>
  text('', `${meaning} Empty: none.`, { form: 'path', isEmptyAllowed: true });

export const tlsOptions = {
  certificateFile: file(
    'Certificate of this server (PEM), followed by those of the authorities that signed it. Every listener with TLS requires it.',
  ),
  keyFile: file("Private key of the certificate (PEM). Make sure that only the server's user can read it."),
  keyPassphrase: text('', 'Passphrase of the private keys, if they have one.', {
    form: 'secret',
    isEmptyAllowed: true,
  }),
  sniDirectory: file(
    'Directory of additional certificates for other host names: <host>.crt and <host>.key. *.example.org.crt applies to every host directly below example.org. Clients that request any other name get certificateFile.',
  ),
  clientCertificates: choice(
    'none',
    ['none', 'optional', 'required'] as const,
    'Client certificates. none: they are not requested. optional: clients may connect without one, but an invalid one is refused. required: clients without one are refused.',
    { relation: 'same' },
  ),
  clientCaFile: file('Certificates of the authorities that may sign client certificates (PEM).'),
  minVersion: choice('TLSv1.2', ['TLSv1.2', 'TLSv1.3'] as const, 'Minimum TLS version for clients.', {
    relation: 'same',
  }),
} as const;

export type TlsOptions = Options<typeof tlsOptions>;

/** A listener's own file. If it is empty, the one in section `tls` applies. */
const ownFile = (meaning: string): ReturnType<typeof text> =>
  text('', `${meaning} Empty: the one in section tls.`, { form: 'path', isEmptyAllowed: true });

const KINDS = Object.keys(LISTENER_KINDS) as ListenerKind[]; // Its own keys.

const additionalListenerOptions = {
  enabled: flag(true, 'Listener on or off.', { relation: 'same' }),
  kind: choice('mqtt', KINDS, 'Protocol, as for the listener of the same name.', {
    relation: 'same',
  }),
  host: text('127.0.0.1', `Address on which this listener accepts clients. ${EVERYWHERE}`),
  port: { ...networkPort(1883, `Port of this listener. ${OPEN_ONLY}`), isRequired: true },
  path: webSocketPath,
  proxyProtocol,
  topicPrefix: text(
    '',
    'Prefix of all topics of this listener\'s clients. The clients don\'t see it: with "office/", a client that publishes to lamp publishes to office/lamp for everyone else. It must end with /. Empty: clients see all topics.',
    { isEmptyAllowed: true, relation: 'same' },
  ),
  failover: text(
    '',
    "Address of the other server for this listener's clients, as host:port. Clients are told to fail over to it. Empty: they get no failover address.",
    { isEmptyAllowed: true },
  ),
  certificateFile: ownFile('Certificate for this listener (PEM), as tls.certificateFile.'),
  keyFile: ownFile('Private key of that certificate (PEM).'),
  keyPassphrase: text('', 'Passphrase of that key, if it has one.', {
    form: 'secret',
    isEmptyAllowed: true,
  }),
  clientCertificates: choice(
    'shared',
    ['shared', 'none', 'optional', 'required'] as const,
    'Client certificates, as tls.clientCertificates. shared: use that setting.',
    { relation: 'same' },
  ),
  clientCaFile: ownFile(
    'Certificates of the authorities that may sign client certificates for this listener (PEM).',
  ),
} as const;

const jmsListeners = Object.fromEntries(
  Object.entries(LISTENER_KINDS).flatMap(([kind, facts]) =>
    facts.protocol === 'mqtt' ? [] : [[kind, jmsListenerOptions(facts)]],
  ),
) as Record<ListenerKind<JmsProtocol>, ReturnType<typeof jmsListenerOptions>>; // The kinds of these protocols.

export const listenerOptions = {
  mqtt: mqttListenerOptions,
  mqtts: mqttsListenerOptions,
  ws: wsListenerOptions,
  wss: wssListenerOptions,
  ...jmsListeners,
  more: named(
    additionalListenerOptions,
    'Additional listeners, for example one for the plant and one for the office. Give each a name, with its settings below it.',
    { countMax: 16, relation: 'names' },
  ),
} as const;

type AdditionalListener = Options<typeof additionalListenerOptions>;

export type ListenerSettings = Readonly<
  { [N in ListenerKind]: Options<(typeof listenerOptions)[N]> } & {
    more: Readonly<Record<string, AdditionalListener>>;
  }
>;

/** A listener from the profile, either a standard or an additional one. */
export type ListenerConfig = Pick<
  AdditionalListener,
  'host' | 'port' | 'path' | 'proxyProtocol' | 'topicPrefix'
> &
  Readonly<{
    /** The listener's keys in the profile are below `listeners.` and this name. */
    name: string;
    kind: ListenerKind;
    /** Null for the standard listeners, which are named after their kind. */
    further: AdditionalListener | null;
  }>;

/** Returns the enabled listeners. */
export function enabledListeners(listeners: ListenerSettings): readonly ListenerConfig[] {
  const usual = KINDS.filter((kind) => listeners[kind].enabled).map((kind) => ({
    path: webSocketPath.default,
    ...listeners[kind],
    topicPrefix: '',
    name: kind,
    kind,
    further: null,
  }));
  const more = Object.entries(listeners.more)
    .filter(([, { enabled }]) => enabled)
    .map(([name, further]) => ({ ...further, name: `more.${name}`, further }));
  return [...usual, ...more];
}

export const isSecured = ({ kind }: Pick<ListenerConfig, 'kind'>): boolean =>
  ['tls', 'wss'].includes(LISTENER_KINDS[kind].transport);
export const isWebSocket = ({ kind }: Pick<ListenerConfig, 'kind'>): boolean =>
  ['ws', 'wss'].includes(LISTENER_KINDS[kind].transport);

/** Returns true if a listener of the JMS layer is enabled. */
export const hasJmsListener = (listeners: ListenerSettings): boolean =>
  enabledListeners(listeners).some(({ kind }) => LISTENER_KINDS[kind].protocol !== 'mqtt');

/** Returns a listener's own TLS settings and their section in the profile; null if it uses those in section tls. */
export function ownTls({ name, further }: ListenerConfig, tls: TlsOptions): OwnTls | null {
  if (further === null) return null;
  const { certificateFile, keyFile, keyPassphrase, clientCertificates, clientCaFile } = further;
  if (certificateFile === '' && clientCertificates === 'shared' && clientCaFile === '') return null;
  const shown = certificateFile === '' ? {} : { certificateFile, keyFile, keyPassphrase, sniDirectory: '' };
  const clientAuth = clientCertificates === 'shared' ? {} : { clientCertificates };
  const trusted = clientCaFile === '' ? {} : { clientCaFile };
  return { section: `listeners.${name}`, options: { ...tls, ...shown, ...clientAuth, ...trusted } };
}

export type OwnTls = Readonly<{ section: string; options: TlsOptions }>;

type ListenerIssue = Readonly<{ key: string; found: string | boolean; wanted: string }>;

/** Checks the keys of both sections against each other. Returns what is wrong, by key. */
export function checkListeners(listeners: ListenerSettings, tls: TlsOptions): readonly ListenerIssue[] {
  const open = enabledListeners(listeners);
  const none = { key: 'listeners.mqtt.enabled', found: false, wanted: 'true, or another listener enabled' };
  const paths = [
    ...(['ws', 'wss'] as const).map((name) => ({ name, path: listeners[name].path })),
    ...open.filter(({ further }) => further !== null),
  ];
  return [
    ...(open.length === 0 ? [none] : []),
    ...paths
      .filter(({ path }) => !/^\/[^\s?#]*$/.test(path))
      .map(({ name, path }) => ({
        key: `listeners.${name}.path`,
        found: path,
        wanted: 'a path that starts with /',
      })),
    ...open.flatMap(additionalListenerIssues),
    ...tlsIssues(open.filter(isSecured), tls),
  ];
}

function additionalListenerIssues({ name, further }: ListenerConfig): ListenerIssue[] {
  if (further === null) return [];
  const { topicPrefix, failover } = further;
  const issues: ListenerIssue[] = [];
  if (topicPrefix !== '' && !/^[^$+#\0][^+#\0]*\/$/.test(topicPrefix))
    issues.push({
      key: `listeners.${name}.topicPrefix`,
      found: topicPrefix,
      wanted: 'a topic that ends with /, for example office/, does not start with $ and has no + or #',
    });
  if (failover !== '' && !/^(\[[\da-f:.]+\]|[^\s:/]+):[1-9]\d{0,4}$/i.test(failover))
    issues.push({
      key: `listeners.${name}.failover`,
      found: failover,
      wanted: 'host:port, for example office.example.org:1883, with IPv6 addresses in brackets',
    });
  return issues;
}

/** Reports each missing file once, with the first listener that needs it. */
function tlsIssues(secured: readonly ListenerConfig[], tls: TlsOptions): ListenerIssue[] {
  const issues = new Map<string, ListenerIssue>();
  for (const listener of secured) {
    const own = ownTls(listener, tls);
    const options = own?.options ?? tls;
    const why = `listeners.${listener.name} is enabled`;
    const need = (name: 'certificateFile' | 'keyFile' | 'clientCaFile', because: string): void => {
      // A file that the listener does not set itself is required in the shared section `tls`.
      const isOwn = own !== null && name === 'keyFile' && listener.further?.certificateFile !== '';
      const key = `${isOwn ? own.section : 'tls'}.${name}`;
      if (options[name] === '' && !issues.has(key))
        issues.set(key, { key, found: '', wanted: `a file, because ${because}` });
    };
    need('certificateFile', why);
    need('keyFile', why);
    if (options.clientCertificates !== 'none')
      need('clientCaFile', `${own?.section ?? 'tls'}.clientCertificates is ${options.clientCertificates}`);
  }
  return [...issues.values()];
}
