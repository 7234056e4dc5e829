/**
 * The address of a destination as people write it in a profile, and the kind of destination that it names. It is
 * checked with `URL`, which also reads it when a forward connects.
 */

export type DestinationKind = 'mqtt' | 'amqp' | 'sql' | 'http';

const KINDS: Readonly<Record<string, DestinationKind>> = {
  mqtt: 'mqtt',
  mqtts: 'mqtt',
  amqp: 'amqp',
  amqps: 'amqp',
  postgres: 'sql',
  postgresql: 'sql',
  http: 'http',
  https: 'http',
};

/** Schemes that other programs use for the same kinds of system. */
const ALIASES: Readonly<Record<string, string>> = {
  tcp: 'mqtt',
  ssl: 'mqtts',
  tls: 'mqtts',
  'mqtt+ssl': 'mqtts',
  'amqp+ssl': 'amqps',
  amqpssl: 'amqps',
  pg: 'postgres',
  timescaledb: 'postgres',
};

const KNOWN = 'mqtt://, mqtts://, amqp://, amqps://, postgres://, http:// or https://';

const SCHEME = /^([a-z][a-z\d+.-]*):\/\//i;
const HOST_PORT = /^(\[[\da-f:.]+\]|[^\s:/?#@[\]]+)(?::(\d{1,5}))?(?=[/?#]|$)/i;
/** What follows one of these in a host is part of a connection string, a query or a path. */
const BEYOND_HOST = /[;=&\\].*/s;

export const WITHOUT_PASSWORD =
  'an address without a password. Write it to a file, and its path to passwordFile';

/** Null if the address is of no known kind. */
export const destinationKindOf = (address: string): DestinationKind | null => {
  const scheme = SCHEME.exec(address)?.[1] ?? '';
  return Object.hasOwn(KINDS, scheme) ? (KINDS[scheme] ?? null) : null;
};

/** The check of the profile ensures that all addresses of a forward have the same kind. */
export const kindOfForward = ({
  to: [first = ''],
}: Readonly<{ to: readonly string[] }>): DestinationKind | null => destinationKindOf(first);

/** An address as it was typed. */
type ParsedAddress = Readonly<{
  start: string;
  scheme: string;
  login: string | null;
  /** Empty if the address has none. */
  hostPort: string;
  host: string;
  port: string;
  /** What follows host and port. */
  rest: string;
}>;

export function parseDestination(address: string): ParsedAddress {
  const [start = '', scheme = ''] = SCHEME.exec(address) ?? [];
  const all = address.slice(start.length);
  const [, login = null, behind = all] = /^([^/?#]*)@(.*)$/s.exec(all) ?? [];
  const [hostPort = '', host = '', port = ''] = HOST_PORT.exec(behind) ?? [];
  return { start, scheme, login, hostPort, host, port, rest: behind.slice(hostPort.length) };
}

/** Returns the start of the address up to the port. The rest may contain passwords. */
export function addressOrigin(address: string): string {
  const { start, hostPort } = parseDestination(address);
  return start + (hostPort === '' ? '…' : hostPort.replace(BEYOND_HOST, '…'));
}

/**
 * Returns true if host and port may be a user and the start of a password, because `/`, `?` or `#` in a password ends
 * that part of a URL. An `@` in the value of a parameter is usual.
 */
export function mayHavePassword(address: string): boolean {
  const { login, port, rest } = parseDestination(address);
  return (login !== null || port !== '') && rest.replace(/\?[^@]*=.*/s, '').includes('@');
}

/** Returns the part of an address that an error or a warning may show. */
export const redactedAddress = (address: string): string =>
  mayHavePassword(address) ? `${parseDestination(address).start}…` : addressOrigin(address);

/** Null if `URL` refuses the text. Its error is not passed on, because it contains the text. */
export const tryParseUrl = (text: string): URL | null => (URL.canParse(text) ? new URL(text) : null);

/** Returns null if a forward can use the address. */
export function addressIssue(address: string): Readonly<{ found: string; wanted: string }> | null {
  if (/^jdbc:/i.test(address))
    return {
      found: `jdbc:${redactedAddress(address.slice('jdbc:'.length))}`,
      wanted: `an address such as ${example('sql', '')}: remove jdbc:`,
    };
  if (/^failover:/i.test(address))
    return { found: 'failover:…', wanted: 'a list of addresses, for example [amqps://a, amqps://b]' };
  const wanted = wantedFor(address);
  return wanted === null ? null : { found: redactedAddress(address), wanted };
}

function wantedFor(address: string): string | null {
  const { scheme, login, hostPort, port, rest } = parseDestination(address);
  const kind = destinationKindOf(address);
  if (/[\s,;][a-z]+:\/\//i.test(address)) return 'one address. Write several as a list: [mqtt://a, mqtt://b]';
  if (/^[\w ]+=/.test(address))
    return `an address such as ${example('sql', '')}, not a connection string. Write the password to a file, and its path to passwordFile`;
  if (kind === null) {
    const plain = scheme.toLowerCase();
    const meant = Object.hasOwn(KINDS, plain) ? plain : Object.hasOwn(ALIASES, plain) ? ALIASES[plain] : null;
    return `an address that starts with ${typeof meant === 'string' ? `${meant}://` : KNOWN}`;
  }
  // A password with a slash looks like a port and a path.
  const isCut = hostPort === '' && rest.includes('@');
  if (isCut || login?.includes(':') === true || /[?&][a-z]*password=/i.test(hostPort + rest))
    return WITHOUT_PASSWORD;
  const url = tryParseUrl(address);
  if (hostPort === '' || url === null || /^0+$/.test(port))
    return `${scheme}://, a host and perhaps a port, for example ${example(kind, scheme)}`;
  if (login !== null && kind !== 'sql') return 'an address without a user name. Write it to the key user';
  if (kind === 'mqtt' && !/^\/?$/.test(rest))
    return mayHavePassword(address) ? WITHOUT_PASSWORD : 'an address without a path';
  if (kind === 'amqp' && !/^\/?$/.test(rest))
    return mayHavePassword(address)
      ? WITHOUT_PASSWORD
      : 'an address without a path or parameters. Write the queue to amqp.address, and a virtual host to amqp.virtualHost';
  if (kind !== 'sql') return null;
  if (!/^\/[^/?#]+/.test(rest))
    return `the name of the database at the end, for example ${example(kind, scheme)}`;
  return isDecodable(url)
    ? null
    : 'an address in which each % starts a character in UTF-8. Write %25 for % itself';
}

/** Decodes user, host and database as the library pg-connection-string does, which can't be loaded here. */
function isDecodable({ href }: URL): boolean {
  const hasStrayPercent = /%[^a-f\d]|%[a-f\d][^a-f\d]/i.test(href);
  try {
    const url = new URL(hasStrayPercent ? encodeURI(href).replaceAll(/%25(?=\d\d)/g, '%') : href);
    for (const part of [url.username, url.hostname, url.pathname]) decodeURIComponent(part);
    return true;
  } catch {
    return false;
  }
}

const example = (kind: DestinationKind, scheme: string): string =>
  ({
    mqtt: `${scheme}://broker.example.org:${scheme === 'mqtt' ? 1883 : 8883}`,
    amqp: `${scheme}://broker.example.org:${scheme === 'amqp' ? 5672 : 5671}`,
    sql: 'postgres://lockstep@db.example.org/site',
    http: `${scheme}://api.example.org/messages`,
  })[kind];
