/**
 * Compares the names of groups as directories do: case, repeated spaces and the composition of accents don't matter. A
 * group of the directory has two names: its distinguished name (DN), and the first value in that. Source: RFC 4514,
 * RFC 4518.
 */
import { LIMITS } from '../../base/index.ts';
import { hasControlCharacters } from './user.ts';

const DN_PART = /\s*([a-z][a-z\d-]*)\s*=((?:\\.|[^\\,])*)(?:,|$)/gisy;

/** Stands for the groups of an account that could not be read. Every denial for a group applies to it. */
export const UNREAD_GROUPS = '*';

type DnPart = readonly [attribute: string, value: string];

const folded = (text: string): string => text.toLowerCase().normalize('NFC').replace(/ +/g, ' ').trim();

const unescaped = (value: string): string =>
  value.replace(
    /(?:\\[\da-f]{2})+|\\(.)/gis,
    (hex, character?: string) => character ?? Buffer.from(hex.replaceAll('\\', ''), 'hex').toString(),
  );

/** Returns null unless the text is a DN with at least two parts. */
function partsOf(text: string): DnPart[] | null {
  const matches = [...text.matchAll(DN_PART)];
  if (matches.length < 2 || matches.map(([part]) => part).join('') !== text) return null;
  return matches.map(([, attribute = '', value = '']) => [attribute, unescaped(value)]);
}

/** Returns the first value of a DN, and any other name unchanged. */
export const shortGroupName = (name: string): string => partsOf(name)?.[0]?.[1] ?? name;

/** Differs from the key of every DN, so that a group can't pass for another by having that one's DN as its name. */
const shortKey = (name: string): string => `=${folded(name)}`;

/** Returns the same text for all spellings of a name or a DN. It is never stored. */
export function groupKey(name: string): string {
  const parts = partsOf(name);
  return parts === null ? shortKey(name) : JSON.stringify(parts.flat().map(folded));
}

/** An account can have a thousand groups, and as many connections. */
const knownKeys = new WeakMap<readonly string[], ReadonlySet<string>>();

/** Returns the keys of all names that these groups of the directory have. */
export function directoryGroupKeys(dns: readonly string[]): ReadonlySet<string> {
  const keys =
    knownKeys.get(dns) ?? new Set(dns.flatMap((dn) => [groupKey(dn), shortKey(shortGroupName(dn))]));
  knownKeys.set(dns, keys);
  return keys;
}

export const isInGroup = (dns: readonly string[], name: string): boolean =>
  directoryGroupKeys(dns).has(groupKey(name));

/** Returns the error in a group's name, in words that follow "the name"; null if it is valid. */
export function groupNameIssue(name: string): string | null {
  if (name.trim() === '') return 'is empty';
  if (name.includes('*')) return 'has a *, but groups have no wildcards';
  if (hasControlCharacters(name)) return 'has control characters';
  if (Buffer.byteLength(name) > LIMITS.groupNameBytes) return `has more than ${LIMITS.groupNameBytes} bytes`;
  if (partsOf(name) === null && /\\|^\s*cn\s*=/i.test(name))
    return 'is neither a plain name nor a whole DN. Leave out the domain and CN=, or copy the DN from `lockstep directory test`';
  return null;
}
