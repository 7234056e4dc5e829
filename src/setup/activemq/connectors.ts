/** Converts transport connectors to listeners, and their options to limits. */
import { LISTENER_KINDS, profileSizeText, type ListenerKind, type ProtocolName } from '../../base/index.ts';
import { isLoopbackHost, profileOptions } from '../../profile/index.ts';
import type { ImportedBroker, ImportedExtraListener, ImportedListener } from '../imported.ts';
import { importKeyStore, importTrustStore } from './certificates.ts';
import type { ImportContext } from './context.ts';
import type { Element } from './element.ts';

/** By the scheme of a URI, without `nio`, which only chooses how Java reads its sockets. */
const KINDS = new Map<string, ListenerKind>(
  Object.entries({
    tcp: 'openwire',
    ssl: 'openwires',
    auto: 'openwire',
    'auto+ssl': 'openwires',
    amqp: 'amqp',
    'amqp+ssl': 'amqps',
    stomp: 'stomp',
    'stomp+ssl': 'stomps',
    mqtt: 'mqtt',
    'mqtt+ssl': 'mqtts',
    ws: 'stompws',
    wss: 'stompwss',
  } as const),
);

/** Options of a URI that tune Java's sockets and threads, or that each client negotiates. */
const TUNING =
  /^(?:closeAsync|daemon|trace|soTimeout|soWriteTimeout|soLinger|keepAlive|useKeepAlive|tcpNoDelay|socketBufferSize|ioBufferSize|backlog|reuseAddress|useQueueForAccept|threadName|jmxPort|startLogging|connectAttemptTimeout|wireFormat\.(?:cache|tightEncoding|tcpNoDelay|stackTrace|sizePrefix|maxFrameSizeEnabled|maxInactivityDurationInitalDelay).*)$/;
const TIMEOUTS =
  /^(?:wireFormat\.maxInactivityDuration|useInactivityMonitor|defaultHeartBeat|hbGracePeriodMultiplier|defaultKeepAlive|wireFormat\.idleTimeout)$/;

type ClientCertificates = 'none' | 'optional' | 'required';

type Connector = Readonly<{
  element: Element;
  kind: ListenerKind;
  host: string;
  port: number;
  clientCertificates: ClientCertificates;
  /** Infinity: no limit. */
  connectionsMax: number;
  frameSizeMax: number;
  needsTls13: boolean;
}>;

const hasTls = ({ kind }: Pick<Connector, 'kind'>): boolean =>
  ['tls', 'wss'].includes(LISTENER_KINDS[kind].transport);

export type ImportedConnectors = Pick<ImportedBroker, 'listeners' | 'further'> &
  Readonly<{ hasPlainListener: boolean; protocols: ReadonlySet<ProtocolName> }>;

/** `needsCertificates`: clients with TLS could only log in with a certificate. */
export async function importConnectors(
  context: ImportContext,
  needsCertificates: boolean,
): Promise<ImportedConnectors> {
  const found = context.broker
    .all('transportConnectors', 'transportConnector')
    .flatMap((element) => parseConnector(element, needsCertificates) ?? []);
  const connectors = await withCertificates(context, found);
  const listeners: Partial<Record<ListenerKind, ImportedListener>> = Object.fromEntries(
    Object.keys(LISTENER_KINDS).map((kind) => [kind, { enabled: false }]),
  );
  const further: Record<string, ImportedExtraListener> = {};
  const shared = connectors.find(hasTls)?.clientCertificates ?? 'none';
  for (const connector of connectors) {
    const { element, kind, host, port, clientCertificates } = connector;
    const isShared = !hasTls(connector) || clientCertificates === shared;
    if (connectors.find((one) => one.port === port) !== connector) {
      element.remark('differs', `it was left out, because an earlier connector has port ${port}`);
    } else if (listeners[kind]?.enabled === false && isShared) {
      listeners[kind] = { enabled: true, host, port };
      element.remark('translated', `listeners.${kind}, port ${port}`);
    } else if (Object.keys(further).length < profileOptions.listeners.more.countMax) {
      further[`port${port}`] = { kind, host, port, ...(isShared ? {} : { clientCertificates }) };
      element.remark('translated', `listeners.more.port${port}, of the kind ${kind}`);
    } else element.remark('differs', 'it was left out, because listeners.more is full');
  }
  context.set('tls', { clientCertificates: shared });
  if (connectors.some(({ needsTls13 }) => needsTls13)) context.set('tls', { minVersion: 'TLSv1.3' });
  if (connectors.length > 0) importLimits(context, connectors);
  else {
    listeners.openwire = { enabled: true, host: '127.0.0.1', port: LISTENER_KINDS.openwire.port };
    context.broker.remark(
      'differs',
      'no connector is left, so the pair accepts OpenWire clients only from its own machines. Change listeners in both profiles',
    );
  }
  const protocols = new Set(found.map(({ kind }) => LISTENER_KINDS[kind].protocol));
  return { listeners, further, hasPlainListener: !connectors.every(hasTls), protocols };
}

/** Returns null if it becomes no listener. */
function parseConnector(element: Element, needsCertificates: boolean): Connector | null {
  const uri = element.partialText('uri')?.trim() ?? '';
  const [, scheme = '', host = '', port = '', query = ''] =
    /^([\w+]+):\/\/(?:[^@/?]*@)?(\[[^\]]*\]|[^:/?]*):?([^/?]*)[^?]*\??(.*)$/s.exec(uri) ?? [];
  const plain = scheme
    .toLowerCase()
    .replace(/^nio$/, 'tcp')
    .replace(/^nio\+|\+nio/, '');
  const kind = KINDS.get(plain);
  if (kind === undefined) {
    if (plain === 'vm') element.close('unneeded', "vm:// serves only programs inside ActiveMQ's process");
    else if (plain === '')
      element.close('unknown', 'its uri is not understood. Add a listener to both profiles');
    else
      element.close(
        'differs',
        `the pair has no ${scheme}:// transport. Let its clients use tcp:// or ssl://`,
      );
    return null;
  }
  if (plain.startsWith('auto'))
    element.remark(
      'differs',
      `${scheme}:// accepted all protocols, but this port now accepts only OpenWire. Turn on a listener for each other protocol that your clients use`,
    );
  if (plain.startsWith('ws'))
    element.remark(
      'differs',
      `${scheme}:// accepted STOMP, MQTT and AMQP, but this port now accepts only STOMP. For the others, turn on listeners.${plain} or listeners.amqp${plain}`,
    );
  return {
    element,
    kind,
    host: hostOf(element, host),
    port: portOf(element, port, kind),
    ...optionsOf(element, query, hasTls({ kind }), needsCertificates),
  };
}

function hostOf(element: Element, written: string): string {
  const host = written.replace(/^\[(.*)\]$/, '$1');
  if (host === 'localhost') return '127.0.0.1';
  if (/^[0:]+$/.test(host) && host.includes(':')) return '::';
  if (host === '0.0.0.0' || isLoopbackHost(host)) return host;
  element.remark(
    'rights',
    `it listened only on ${host}, but the two servers have other addresses. The listener accepts only clients on its own machine until you set its host in each profile`,
  );
  return '127.0.0.1';
}

function portOf(element: Element, written: string, kind: ListenerKind): number {
  if (/^\d+$/.test(written) && Number(written) > 0 && Number(written) < 65_536) return Number(written);
  const { port } = LISTENER_KINDS[kind];
  element.note('unknown', 'uri', `it has no fixed port, so the listener has the usual one, ${port}`);
  return port;
}

function optionsOf(
  element: Element,
  query: string,
  isTls: boolean,
  needsCertificates: boolean,
): Omit<Connector, 'element' | 'kind' | 'host' | 'port'> {
  const options = new Map(
    [...new URLSearchParams(query)].map(([key, value]) => [
      key.trim().replace(/^transport\./, ''),
      value.trim(),
    ]),
  );
  const take = (key: string): string => {
    const value = options.get(key) ?? '';
    options.delete(key);
    return value;
  };
  const limit = (key: string): number =>
    /^[1-9]\d*$/.test(options.get(key) ?? '') ? Number(take(key)) : Infinity;
  // A value that is not understood must not open the listener.
  const [needs, wants] = ['needClientAuth', 'wantClientAuth'].map((key) => !/^(?:false)?$/i.test(take(key)));
  const protocols = take('enabledProtocols');
  if (/SSL|TLSv1(?!\.[23])/.test(protocols))
    element.note(
      'differs',
      'uri',
      'enabledProtocols allowed versions before TLS 1.2, which the pair refuses',
    );
  const limits = {
    connectionsMax: limit('maximumConnections'),
    frameSizeMax: limit('wireFormat.maxFrameSize'),
  };
  for (const key of options.keys()) {
    if (TUNING.test(key)) element.note('unneeded', 'uri', `the option ${key} tunes ActiveMQ's sockets`);
    else if (TIMEOUTS.test(key))
      element.note(
        'differs',
        'uri',
        `the option ${key} has no equivalent. The pair uses the heartbeat that each client asks for`,
      );
    else
      element.note(
        'unknown',
        'uri',
        `the option ${key} has no equivalent. Check whether your clients depend on it`,
      );
  }
  const asked = needs === true || needsCertificates ? 'required' : wants === true ? 'optional' : 'none';
  return {
    ...limits,
    clientCertificates: isTls ? asked : 'none',
    needsTls13: isTls && protocols === 'TLSv1.3',
  };
}

/** Converts the stores that these connectors need, and leaves out those that can't work without one. */
async function withCertificates(
  context: ImportContext,
  connectors: readonly Connector[],
): Promise<Connector[]> {
  const hasKey = connectors.some(hasTls) && (await importKeyStore(context));
  const hasTrust =
    connectors.some(({ clientCertificates }) => clientCertificates !== 'none') &&
    (await importTrustStore(context));
  return connectors.flatMap((connector) => {
    if (!hasTls(connector) || (hasKey && hasTrust)) return [connector];
    if (hasKey && connector.clientCertificates !== 'required')
      return [{ ...connector, clientCertificates: 'none' as const }];
    connector.element.remark(
      'rights',
      `port ${connector.port} was left out, because the ${hasKey ? 'trust' : 'key'} store was not converted`,
    );
    return [];
  });
}

function importLimits(context: ImportContext, connectors: readonly Connector[]): void {
  const { amqp, mqtt } = profileOptions;
  const connections = connectors.reduce((sum, { connectionsMax }) => sum + connectionsMax, 0);
  if (connections !== Infinity)
    context.set('mqtt', { connectionsMax: Math.min(connections, mqtt.connectionsMax.max) });
  const [first] = connectors;
  first?.element.remark(
    connections === Infinity ? 'common' : 'differs',
    connections === Infinity
      ? 'a connector had no maximumConnections, but the pair has a limit for all listeners together. See mqtt.connectionsMax'
      : `maximumConnections of the connectors became one limit for all listeners together, mqtt.connectionsMax: ${context.limitOf('mqtt', 'connectionsMax')}`,
  );
  for (const [section, key, option] of [
    ['amqp', 'messageSizeMax', amqp.messageSizeMax],
    ['mqtt', 'packetSizeMax', mqtt.packetSizeMax],
  ] as const) {
    const [largest] = connectors
      .filter(({ kind }) => (LISTENER_KINDS[kind].protocol === 'mqtt') === (section === 'mqtt'))
      .sort((one, other) => other.frameSizeMax - one.frameSizeMax);
    if (largest === undefined) continue;
    const size = Math.max(option.min, Math.min(option.max, largest.frameSizeMax));
    context.set(section, { [key]: size });
    const text = `wireFormat.maxFrameSize became ${section}.${key}: ${profileSizeText(size)}`;
    if (largest.frameSizeMax <= size) largest.element.remark('translated', text);
    else
      largest.element.remark(
        'loss',
        `${text}, the maximum. ActiveMQ accepted larger messages, which the pair refuses and the move can't take`,
      );
  }
}
