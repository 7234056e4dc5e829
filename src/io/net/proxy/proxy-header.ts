/**
 * The header that a load balancer sends before a client's bytes, with the client's address: PROXY protocol,
 * version 1 (text) and 2 (binary). Pure. Additional fields (TLVs) of version 2 are skipped.
 * Source: The PROXY protocol, Willy Tarreau, §2.1, §2.2.
 */
import { isIPv4, isIPv6, SocketAddress } from 'node:net';

export type IpEndpoint = Readonly<{ address: string; port: number }>;

export type ProxyHeader = Readonly<
  /** The bytes so far may be the start of a header. */
  | { kind: 'more' }
  | { kind: 'refused'; why: string }
  /**
   * `bytes`: the length of the header; the client's own bytes follow. `source`: the client's address. Null if
   * the connection is the balancer's own (LOCAL, UNKNOWN), or if the client has no IP address.
   */
  | { kind: 'header'; bytes: number; source: IpEndpoint | null }
>;

const SIGNATURE = Buffer.from('0d0a0d0a000d0a515549540a', 'hex');
const V1_PREFIX = Buffer.from('PROXY ', 'latin1');
/** The longest line, with both addresses in full. Source: §2.1. */
const LINE_BYTES_MAX = 107;
const FIXED_BYTES = 16;
/**
 * Enough for every field that balancers are known to add, including a client's certificate. The format allows
 * 64 KiB.
 */
export const PROXY_HEADER_BYTES_MAX = 16 * 1024;

const MORE: ProxyHeader = { kind: 'more' };
const refused = (why: string): ProxyHeader => ({ kind: 'refused', why });

/** Reads the header from all bytes received since the start of the connection. */
export function readProxyHeader(bytes: Buffer): ProxyHeader {
  if (begins(bytes, SIGNATURE)) return bytes.length < FIXED_BYTES ? MORE : binary(bytes);
  if (begins(bytes, V1_PREFIX)) return bytes.length < V1_PREFIX.length ? MORE : line(bytes);
  return refused('it does not start with one');
}

/** Detects a header where none is expected. No packet of MQTT, TLS or HTTP starts like this. */
export const beginsWithProxyHeader = (bytes: Buffer): boolean =>
  bytes.length > 1 && (begins(bytes, SIGNATURE) || begins(bytes, V1_PREFIX));

/** Compares as many bytes as both have. */
function begins(bytes: Buffer, mark: Buffer): boolean {
  const length = Math.min(bytes.length, mark.length);
  return bytes.subarray(0, length).equals(mark.subarray(0, length));
}

function binary(bytes: Buffer): ProxyHeader {
  const [versionAndCommand, family, bodyBytes] = [
    bytes.readUInt8(12),
    bytes.readUInt8(13),
    bytes.readUInt16BE(14),
  ];
  if (versionAndCommand >> 4 !== 2) return refused(`its version ${versionAndCommand >> 4} is unknown`);
  const command = versionAndCommand & 0x0f;
  if (command > 1) return refused(`its command ${command} is unknown`);
  const length = FIXED_BYTES + bodyBytes;
  if (length > PROXY_HEADER_BYTES_MAX)
    return refused(`it has ${length} bytes, more than ${PROXY_HEADER_BYTES_MAX}`);
  // With LOCAL, everything after the command must be ignored.
  const addressBytes = command === 0 ? 0 : ADDRESS_BYTES[family];
  if (addressBytes === undefined) return refused(`its address family ${family} is unknown`);
  if (addressBytes > 0 && bodyBytes < 2 * addressBytes + 4)
    return refused('it is too short for its addresses');
  if (bytes.length < length) return MORE;
  if (addressBytes === 0) return { kind: 'header', bytes: length, source: null };
  const source = {
    address: addressText(bytes.subarray(FIXED_BYTES, FIXED_BYTES + addressBytes)),
    port: bytes.readUInt16BE(FIXED_BYTES + 2 * addressBytes),
  };
  return { kind: 'header', bytes: length, source };
}

/**
 * Length of an address by the byte of family and transport. 0: not TCP over IP (UNSPEC, UDP, UNIX); such a
 * connection counts as the balancer's own.
 */
const ADDRESS_BYTES: Readonly<Record<number, number>> = {
  0x00: 0,
  0x11: 4,
  0x12: 0,
  0x21: 16,
  0x22: 0,
  0x31: 0,
  0x32: 0,
};

function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  const groups = Array.from({ length: 8 }, (_, n) => bytes.readUInt16BE(2 * n).toString(16));
  return shortAddress(groups.join(':'));
}

function line(bytes: Buffer): ProxyHeader {
  const end = bytes.subarray(0, LINE_BYTES_MAX).indexOf('\r\n');
  if (end === -1) return bytes.length < LINE_BYTES_MAX ? MORE : refused('its line is not terminated');
  const [, protocol, from = '', to = '', fromPort = '', toPort = '', ...more] = bytes
    .subarray(0, end)
    .toString('latin1')
    .split(' ');
  const length = end + 2;
  // The rest of the line must be ignored.
  if (protocol === 'UNKNOWN') return { kind: 'header', bytes: length, source: null };
  const isAddress = protocol === 'TCP4' ? isIPv4 : protocol === 'TCP6' ? isIPv6 : null;
  if (isAddress === null) return refused('its protocol is unknown');
  const isValid = [from, to].every(isAddress) && [fromPort, toPort].every(isPort) && more.length === 0;
  if (!isValid) return refused("its addresses can't be read");
  return { kind: 'header', bytes: length, source: { address: shortAddress(from), port: Number(fromPort) } };
}

const isPort = (text: string): boolean => /^(0|[1-9]\d{0,4})$/.test(text) && Number(text) <= 65_535;

/**
 * Returns one spelling for each address: the short form of IPv6, and plain IPv4 for an IPv4 address written
 * as IPv6.
 */
export function shortAddress(address: string): string {
  if (!isIPv6(address) || address.includes('%')) return address;
  const short = new SocketAddress({ family: 'ipv6', address }).address;
  return /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(short)?.[1] ?? short;
}
