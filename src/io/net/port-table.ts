/**
 * Reads the system's table of listening ports, to check a port without opening it. Only Linux has such a
 * table.
 */
import { open } from 'node:fs/promises';
import { isIPv6, SocketAddress } from 'node:net';

export type ListeningPort = Readonly<{ address: string; port: number }>;

const TABLES = ['/proc/net/tcp', '/proc/net/tcp6'] as const;
/** Listening sockets come first in both tables, so reading can stop early on a machine with many connections. */
const LISTENS = '0A';
const CHUNK_BYTES = 16 * 1024;

/** Null if the system has no such table. */
export async function listeningPorts(
  tables: readonly string[] = TABLES,
): Promise<readonly ListeningPort[] | null> {
  // A machine without IPv6 has no table for it.
  const [first, ...others] = await Promise.all(tables.map((path) => portsIn(path).catch(() => null)));
  return first === undefined || first === null ? null : [...first, ...others.flatMap((ports) => ports ?? [])];
}

async function portsIn(path: string): Promise<readonly ListeningPort[]> {
  const file = await open(path, 'r');
  try {
    let text = '';
    for (;;) {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(CHUNK_BYTES), 0, CHUNK_BYTES, null);
      text += buffer.toString('latin1', 0, bytesRead);
      const rows = text.split('\n').slice(1, bytesRead === 0 ? undefined : -1);
      const end = rows.findIndex((row) => row.trim().split(/\s+/)[3] !== LISTENS);
      if (bytesRead === 0 || end !== -1) return rows.slice(0, end === -1 ? undefined : end).map(portOf);
    }
  } finally {
    await file.close();
  }
}

/**
 * Parses a row such as `   0: 0100007F:075B 00000000:0000 0A …`. The address consists of 32-bit words, each
 * with its last byte first.
 */
function portOf(row: string): ListeningPort {
  const [address = '', port = ''] = (row.trim().split(/\s+/)[1] ?? '').split(':');
  const bytes = (address.match(/.{8}/g) ?? []).flatMap((word) => (word.match(/../g) ?? []).reverse());
  return { address: addressOf(bytes), port: Number.parseInt(port, 16) };
}

function addressOf(bytes: readonly string[]): string {
  if (bytes.length === 4) return bytes.map((byte) => Number.parseInt(byte, 16)).join('.');
  const groups = Array.from({ length: 8 }, (_, n) => `${bytes[2 * n] ?? ''}${bytes[2 * n + 1] ?? ''}`);
  return plain(new SocketAddress({ family: 'ipv6', address: groups.join(':') }).address);
}

/** Converts an IPv4 address that is written as IPv6. */
const plain = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/, '');

/**
 * Whether a second program is refused if both listen on these addresses. A program that listens on every IPv6
 * address usually has the IPv4 ones too; the table does not show whether it has.
 */
export function portsConflict(a: ListeningPort, b: ListeningPort): boolean {
  if (a.port !== b.port) return false;
  if (a.address === '::' || b.address === '::') return true;
  if (isIPv6(a.address) !== isIPv6(b.address)) return false;
  return a.address === b.address || a.address === '0.0.0.0' || b.address === '0.0.0.0';
}
