/**
 * The two copies in which a witness stores a pair. Each is text under a checksum, of a fixed size, so that it
 * can be replaced in place on a full disk. Source: PROTOCOL.md §1; REASONS.md A3, W4.
 */
import { isJsonObject, isNonNegativeInteger, encodeChecksummed, decodeChecksummed } from '../pair/index.ts';
import { readStored } from './parse.ts';
import { damagedStored, nothingStored, type StoredPairState } from './messages.ts';

/** Space for the longest record and the longest note together. */
export const WITNESS_COPY_BYTES = 20_480;
const HEAD = 'lockstep witness 1, checksum ';

export type WitnessCopy = Readonly<{
  /** Increases with each attempt to store. */
  serial: number;
  /** Time of the last request from a server, in milliseconds since 1970, for display. Null if there was none. */
  askedAt: number | null;
  stored: StoredPairState;
}>;

export const encodeWitnessCopy = (copy: WitnessCopy): Buffer =>
  encodeChecksummed(HEAD, JSON.stringify(copy), WITNESS_COPY_BYTES);

export type FoundCopy = WitnessCopy | 'missing' | 'bad';

export function decodeWitnessCopy(bytes: Uint8Array): FoundCopy {
  const value = bytes.length === WITNESS_COPY_BYTES ? decodeChecksummed(HEAD, bytes) : null;
  if (!isJsonObject(value)) return 'bad';
  const { serial, askedAt } = value;
  const stored = readStored(value['stored']);
  return isNonNegativeInteger(serial) && stored !== null
    ? { serial, askedAt: isNonNegativeInteger(askedAt) ? askedAt : null, stored }
    : 'bad';
}

/**
 * The newer of the good copies. `behind`: the copy that is out of date; null if both are current. That copy must
 * be written first, so that a power cut never tears the only good copy.
 */
export function newestCopy(
  first: FoundCopy,
  second: FoundCopy,
): Readonly<{ copy: WitnessCopy; behind: 1 | 2 | null }> {
  if (typeof first !== 'string' && typeof second !== 'string' && first.serial === second.serial)
    return { copy: first, behind: null };
  if (typeof first !== 'string' && (typeof second === 'string' || first.serial > second.serial))
    return { copy: first, behind: 2 };
  if (typeof second !== 'string') return { copy: second, behind: 1 };
  const stored = first === 'missing' && second === 'missing' ? nothingStored : damagedStored;
  return { copy: { serial: 0, askedAt: null, stored }, behind: 1 };
}
