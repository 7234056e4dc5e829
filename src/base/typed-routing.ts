/** Checks, reads and shows the names and arguments of AMQP 0-9-1 that operators write. Source: docs/operate/queues.md. */
import { escapeName, prefixIn, prefixOfHost, unescaped } from './exchange-names.ts';
import { LIMITS } from './limits.ts';
import { sortedArguments, type Arguments } from './queue-arguments.ts';

/** Of names and routing keys. Source: AMQP 0-9-1 §4.2.5.3. */
export const SHORT_TEXT_BYTES = 255;

/** Returns what to write instead, unless a client could mean this exchange or queue. */
export function routedNameIssue(name: string): string | null {
  const prefix = prefixIn(name);
  const written = unescaped(name.slice(prefix.length));
  if (written === '' || Buffer.byteLength(written) > SHORT_TEXT_BYTES)
    return `a name of 1 to ${SHORT_TEXT_BYTES} bytes`;
  const host = unescaped(prefix.slice(0, -1));
  if (prefix === '/' || Buffer.byteLength(host) > LIMITS.virtualHostBytes)
    return 'a name with %2F for each /, except the one after a virtual host';
  const wanted = (prefix === '' ? '' : `${escapeName(host)}/`) + escapeName(written);
  return wanted === name ? null : `${wanted}, because the characters % + # / are escaped in a name`;
}

/** The queues of the pair's own features have these prefixes. */
const RESERVED_PREFIXES = ['temp/', 'forward/'];

/** Returns what to write instead, unless a virtual host can have this name beside the `earlier` ones. */
export function virtualHostIssue(name: string, earlier: readonly string[]): string | null {
  const prefix = prefixOfHost(name);
  if (prefix === '' || prefix === '/') return 'another name, because the virtual host / always exists';
  if (Buffer.byteLength(name) > LIMITS.virtualHostBytes)
    return `a name of at most ${LIMITS.virtualHostBytes} bytes`;
  if (RESERVED_PREFIXES.includes(prefix))
    return `another name, because the pair's own queues start with ${prefix}`;
  const same = earlier.find((other) => prefixOfHost(other) === prefix);
  return same === undefined ? null : `another name, because ${same} already has the prefix ${prefix}`;
}

/** Returns the text that a client's value gives; null if it is not JSON. Integers keep all their digits. */
function storedJson(json: string): string | null {
  try {
    const value: unknown = JSON.parse(json);
    return typeof value === 'object' || /^\s*-?[1-9]\d*\s*$/.test(json)
      ? json.replace(/("(?:[^"\\]|\\.)*")|\s+/g, '$1')
      : JSON.stringify(value);
  } catch {
    return null;
  }
}

/** Returns the arguments as they are stored, or what is wrong with them. */
export function checkedArguments(given: Arguments): Arguments | string {
  if (Buffer.byteLength(given.flat().join('')) > LIMITS.argumentsBytes)
    return `the arguments have more than ${LIMITS.argumentsBytes} bytes`;
  const all = new Map<string, string>();
  for (const [name, typed] of given) {
    const json = storedJson(typed);
    if (Buffer.byteLength(name) > SHORT_TEXT_BYTES)
      return `the name of an argument has more than ${SHORT_TEXT_BYTES} bytes`;
    if (json === null) return `the value of ${JSON.stringify(name)} is not JSON`;
    if (all.has(name)) return `${JSON.stringify(name)} is given twice`;
    all.set(name, json);
  }
  return sortedArguments(all);
}

/** Reads `name=value`. A value that is not JSON is a text. Returns null without a name. */
export function typedArgument(typed: string): Arguments[number] | null {
  const at = typed.indexOf('=');
  const value = typed.slice(at + 1);
  return at < 1 ? null : [typed.slice(0, at), storedJson(value) ?? JSON.stringify(value)];
}

export const argumentsText = (all: Arguments): string =>
  all.map(([name, json]) => `${name}=${json}`).join(', ');
