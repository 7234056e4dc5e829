/** Encodes an IP address as certificates store it. */
import { isIP } from 'node:net';

export function addressBytes(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number));
  const [head = '', tail] = address.split('::');
  const groups = (part: string | undefined): string[] =>
    part === undefined || part === '' ? [] : part.split(':');
  const [first, last] = [groups(head), groups(tail)];
  const between = Array<string>(8 - first.length - last.length).fill('0');
  return Buffer.from([...first, ...between, ...last].map((group) => group.padStart(4, '0')).join(''), 'hex');
}
