/**
 * Swaps addresses while files are copied: where a file on the primary contains the primary's address, the copy on
 * the secondary contains the secondary's. Swapping twice changes nothing. So both servers agree on one form of
 * each file, that of the primary.
 */
import { pathMatcher } from './ignored.ts';

export type Swap = Readonly<{ primary: string; secondary: string }>;

/** Used if the profile names no other files. */
const TEXT_FILES = [
  '*.yaml',
  '*.yml',
  '*.xml',
  '*.json',
  '*.conf',
  '*.cfg',
  '*.ini',
  '*.properties',
  '*.sh',
  '*.env',
];

/** Selects files by name or path, as in `ignore`. */
export const swapMatcher = (patterns: readonly string[]): ((path: string) => boolean) =>
  pathMatcher(patterns.length === 0 ? TEXT_FILES : patterns);

/** Replaces only complete addresses: 10.0.0.1 is not part of 10.0.0.10, nor plant of plant.example.org. */
export function addressSwapper(swaps: readonly Swap[]): (text: string) => string {
  const partners = new Map(
    swaps.flatMap(({ primary, secondary }) => [
      [primary, secondary],
      [secondary, primary],
    ]),
  );
  const all = [...partners.keys()].sort((a, b) => b.length - a.length).map(literal);
  if (all.length === 0) return (text) => text;
  const form = new RegExp(`(?<![\\w.-])(?:${all.join('|')})(?![\\w-]|\\.\\w)`, 'g');
  return (text) => text.replace(form, (address) => partners.get(address) ?? address);
}

/** After IPv4 addresses and names, a colon separates the port. In IPv6, the address may continue after it. */
const literal = (address: string): string => {
  const text = address.replaceAll('.', '\\.');
  return isIPv6(address) ? `(?<!:)${text}(?!:)` : text;
};

export const isIPv6 = (address: string): boolean => address.includes(':');
