/**
 * The protocols of clients. Listeners, client lists, metrics, `init` and `doctor` read this table. A new protocol needs
 * a row here, and the compiler then asks for its handler in `runtime/connections/jms-protocols.ts`.
 */

export type Transport = 'tcp' | 'tls' | 'ws' | 'wss';

export type ProtocolFacts = Readonly<{
  title: string;
  /** Who connects, for the texts of options and of `init`. */
  clients: string;
  /** Its standard listeners, each with its default port and the scheme of its URLs. */
  listeners: Readonly<Record<string, readonly [transport: Transport, port: number, scheme: string]>>;
  /** `isText`: each frame is one message, as text if it can be, and a client need not name a sub-protocol. */
  webSocket: Readonly<{ subProtocols: readonly string[]; isText?: boolean }>;
  /** Recognises a client that has connected to another port, by its first bytes as Latin-1. */
  isOpening: (start: string) => boolean;
  /** What a client sends before it closes its connection. */
  lastFrame: string;
  /** Its clients write topics with dots, whatever `amqp.topicNames` is. */
  hasDottedTopics?: boolean;
  /** Its page of the manual. */
  page: string;
  /** Returns what a program needs in order to reach both servers. */
  failoverUrl: (urls: readonly string[]) => string;
}>;

const TABLE = {
  mqtt: {
    title: 'MQTT',
    clients: 'MQTT clients',
    listeners: {
      mqtt: ['tcp', 1883, 'mqtt'],
      mqtts: ['tls', 8883, 'mqtts'],
      ws: ['ws', 8083, 'ws'],
      wss: ['wss', 8084, 'wss'],
    },
    webSocket: { subProtocols: ['mqtt', 'mqttv3.1'] },
    isOpening: (start) => start.startsWith('\x10'),
    lastFrame: 'DISCONNECT',
    page: 'docs/clients/devices.md',
    failoverUrl: (urls) => urls.join(' and '),
  },
  amqp: {
    title: 'AMQP',
    clients: 'AMQP 1.0 and 0-9-1 clients, such as programs for JMS or RabbitMQ',
    listeners: {
      amqp: ['tcp', 5672, 'amqp'],
      amqps: ['tls', 5671, 'amqps'],
      amqpws: ['ws', 5675, 'amqpws'],
      amqpwss: ['wss', 5676, 'amqpwss'],
    },
    webSocket: { subProtocols: ['amqp', 'AMQPWSB10'] },
    isOpening: (start) => start.startsWith('AMQP'),
    lastFrame: 'close frame',
    page: 'docs/clients/jms.md',
    failoverUrl: (urls) => `failover:(${urls.join(',')})?failover.maxReconnectDelay=200`,
  },
  openwire: {
    title: 'OpenWire',
    clients: "OpenWire clients, which are programs with ActiveMQ's library",
    listeners: { openwire: ['tcp', 61616, 'tcp'], openwires: ['tls', 61617, 'ssl'] },
    webSocket: { subProtocols: [] },
    isOpening: (start) => start.startsWith('\x01Act', 4),
    lastFrame: 'ShutdownInfo',
    hasDottedTopics: true,
    page: 'docs/clients/openwire.md',
    failoverUrl: (urls) => `failover:(${urls.join(',')})`,
  },
  stomp: {
    title: 'STOMP',
    clients: 'STOMP clients, such as scripts and web pages',
    listeners: {
      stomp: ['tcp', 61613, 'stomp'],
      stomps: ['tls', 61612, 'stomp+ssl'],
      stompws: ['ws', 61614, 'ws'],
      stompwss: ['wss', 61615, 'wss'],
    },
    webSocket: { subProtocols: ['v12.stomp', 'v11.stomp', 'v10.stomp', 'stomp'], isText: true },
    isOpening: (start) => /^(?:CONNECT|STOMP)[\r\n]/.test(start),
    lastFrame: 'DISCONNECT',
    hasDottedTopics: true,
    page: 'docs/clients/stomp.md',
    failoverUrl: (urls) => urls.join(' and '),
  },
} as const satisfies Record<string, ProtocolFacts>;

export type ProtocolName = keyof typeof TABLE;
/** These share the JMS layer, and with it their client IDs, subscriptions and the limits of the section `amqp`. */
export type JmsProtocol = Exclude<ProtocolName, 'mqtt'>;
export type ListenerKind<P extends ProtocolName = ProtocolName> = {
  [N in P]: keyof (typeof TABLE)[N]['listeners'];
}[P];

export const PROTOCOLS: Readonly<Record<ProtocolName, ProtocolFacts>> = TABLE;
export const PROTOCOL_NAMES = Object.keys(TABLE) as ProtocolName[]; // Its own keys.
export const JMS_PROTOCOLS = PROTOCOL_NAMES.filter((name) => name !== 'mqtt');

/** Returns an object with a value for each of them. */
export const byJmsProtocol = <T>(valueOf: (name: JmsProtocol) => T): Record<JmsProtocol, T> =>
  Object.fromEntries(JMS_PROTOCOLS.map((name) => [name, valueOf(name)])) as Record<JmsProtocol, T>; // Each name.

type KindFacts = Readonly<{ protocol: ProtocolName; transport: Transport; port: number; scheme: string }>;

/** The kinds of listeners. Each has a standard listener of the same name. */
export const LISTENER_KINDS = Object.fromEntries(
  PROTOCOL_NAMES.flatMap((protocol) =>
    Object.entries(PROTOCOLS[protocol].listeners).map(([kind, [transport, port, scheme]]) => [
      kind,
      { protocol, transport, port, scheme },
    ]),
  ),
) as Readonly<Record<ListenerKind, KindFacts>>; // The keys of the table.

export const protocolOfKind = (kind: string): ProtocolName | undefined =>
  PROTOCOL_NAMES.find((name) => Object.hasOwn(PROTOCOLS[name].listeners, kind));

type ListenerSection = Readonly<Record<ListenerKind, Readonly<{ enabled: boolean }>>> &
  Readonly<{ more: Readonly<Record<string, Readonly<{ enabled: boolean; kind: ListenerKind }>>> }>;

/** Returns the protocol of each listener that a profile turns on. */
export const protocolsOf = ({
  listeners: { more, ...standard },
}: Readonly<{ listeners: ListenerSection }>): ProtocolName[] =>
  [
    ...Object.entries(standard).map(([kind, { enabled }]) => ({ kind, enabled })),
    ...Object.values(more),
  ].flatMap(({ kind, enabled }) => (enabled ? (protocolOfKind(kind) ?? []) : []));

/** Returns the style in which people may write a topic by mistake. `topicNames`: that of the section `amqp`. */
export const topicStyleOf = <Style extends string>(
  protocols: readonly ProtocolName[],
  topicNames: Style,
): Style | 'activemq' =>
  topicNames === 'mqtt' && protocols.some((name) => PROTOCOLS[name].hasDottedTopics === true)
    ? 'activemq'
    : topicNames;

/** The same for a profile. */
export const topicStyleIn = <Style extends string>(
  profile: Readonly<{ listeners: ListenerSection; amqp: Readonly<{ topicNames: Style }> }>,
): Style | 'activemq' => topicStyleOf(protocolsOf(profile), profile.amqp.topicNames);

/** Their durable subscriptions have one form, so the protocol of a client that is away is not known. */
export const jmsProtocolText = (protocol: ProtocolName, isConnected: boolean): string =>
  isConnected ? PROTOCOLS[protocol].title : 'AMQP, OpenWire or STOMP';

/** Returns the protocol of a client by its first bytes. */
export function protocolOpenedBy(bytes: Buffer): ProtocolName | undefined {
  const start = bytes.toString('latin1', 0, 8);
  return PROTOCOL_NAMES.find((name) => PROTOCOLS[name].isOpening(start));
}

/** Returns what a client at the port for `expected` uses instead, and the remedy; null if that is not known. */
export function otherProtocolIn(
  bytes: Buffer,
  expected: JmsProtocol,
): readonly [what: string, remedy: string] | null {
  const portOf = (kind: string): string => `Connect it to the port of listeners.${kind}`;
  if (bytes[0] === 0x16) return ['TLS', `${portOf(`${expected}s`)}, or turn off TLS in the client`];
  if (bytes.toString('latin1', 0, 3) === 'GET')
    return [
      'HTTP or WebSocket',
      `${expected}ws` in LISTENER_KINDS ? portOf(`${expected}ws`) : 'Use a tcp:// URL',
    ];
  const used = protocolOpenedBy(bytes) ?? expected;
  return used === expected ? null : [PROTOCOLS[used].title, portOf(used)];
}
