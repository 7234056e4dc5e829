/**
 * Parses requests, responses and stored state from untrusted JSON. A value of the wrong form gives null. Fields
 * that this release does not know are ignored, except in the record, which keeps its form.
 */
import type { ServerName } from '../../base/index.ts';
import {
  encodeNote,
  isJsonObject,
  isNonEmptyString,
  isNonNegativeInteger,
  lockId,
  pairId,
  readJournalEnd,
  readRecord,
  readStamp,
  version,
  type JournalEnd,
  type Mark,
  type RecordDraft,
  type ShareReading,
  type Version,
} from '../pair/index.ts';
import type { WitnessResponse, WitnessRequest, StoredPairState, StoredHold } from './messages.ts';

/** The longest `peerTimeout`. */
const HOLD_MS_MAX = 600_000;
/** Keeps a mark and a hold small enough for one line and one copy. */
const TOKEN = /^[\w.:+-]{1,64}$/;

const isServer = (value: unknown): value is ServerName => value === 'primary' || value === 'secondary';
const isToken = (value: unknown): value is string => typeof value === 'string' && TOKEN.test(value);
const isHoldTime = (value: unknown): value is number =>
  isNonNegativeInteger(value) && value > 0 && value <= HOLD_MS_MAX;
/** Leaves room for the numbers above it. */
const isVersion = (value: unknown): value is Version => isNonNegativeInteger(value) && value < 2 ** 52;

/** `unknown`: it has the form of a request, but this release does not know its type. */
export function parseWitnessRequest(value: unknown): WitnessRequest | 'unknown' | null {
  if (!isJsonObject(value) || !isNonEmptyString(value['type'])) return null;
  const { type, hold } = value;
  switch (type) {
    case 'hello': {
      const { pair, server, run, knows } = value;
      const isGood =
        isNonEmptyString(pair) && isServer(server) && isToken(run) && isNonNegativeInteger(knows);
      return isGood ? { type, pair, server, run, knows } : null;
    }
    case 'read':
      return { type };
    case 'hold':
      return isHoldTime(value['forMs']) ? { type, forMs: value['forMs'] } : null;
    case 'beat': {
      const [seen, mark] = [value['version'], readMark(value['mark'])];
      return isNonNegativeInteger(hold) && isVersion(seen) && mark !== null
        ? { type, hold, version: seen, mark }
        : null;
    }
    case 'set': {
      const { replaces, above, repairs } = value;
      const draft = readDraft(value['draft']);
      if (!isNonNegativeInteger(hold) || !isVersion(replaces) || !isVersion(above) || draft === null)
        return null;
      return typeof repairs === 'boolean' ? { type, hold, replaces, draft, above, repairs } : null;
    }
    case 'leave': {
      const end = readJournalEnd(value['end']);
      return isNonNegativeInteger(hold) && end !== null && endFits(end) ? { type, hold, end } : null;
    }
    case 'release':
      return isNonNegativeInteger(hold) ? { type, hold } : null;
    default:
      return 'unknown';
  }
}

/** True if the note of rule Stop would also fit on a share. */
export const endFits = (end: JournalEnd): boolean =>
  encodeNote({ pairId: pairId(''), lockId: lockId(''), version: version(0), end }) !== null;

export function parseWitnessResponse(value: unknown): WitnessResponse | null {
  if (!isJsonObject(value)) return null;
  const { type, hold, holder, knows, why, unwritable } = value;
  const reading = readReading(value['reading']);
  switch (type) {
    case 'welcome':
      return isNonNegativeInteger(knows) ? { type, knows } : null;
    case 'read':
      if (reading === null || !(holder === null || isServer(holder))) return null;
      return { type, reading, holder, ...(isNonEmptyString(unwritable) ? { unwritable } : {}) };
    case 'held':
      return isNonNegativeInteger(hold) && reading !== null ? { type, hold, reading } : null;
    case 'refused':
      return isServer(holder) ? { type, holder } : null;
    case 'done':
      return { type };
    case 'written': {
      const record = readRecord(value['record']);
      return record === null ? null : { type, record };
    }
    case 'moved':
      return reading === null ? null : { type, reading };
    case 'lost':
      return { type, why: why === 'forgotten' ? why : 'over' };
    case 'failed':
      return isNonEmptyString(why) ? { type, why } : null;
    default:
      return null;
  }
}

export function readStored(value: unknown): StoredPairState | null {
  if (!isJsonObject(value) || !isNonNegativeInteger(value['holds'])) return null;
  const record = value['record'] === 'damaged' ? 'damaged' : orNull(value['record'], readRecord);
  const left = orNull(value['left'], readJournalEnd);
  const mark = orNull(value['mark'], readMark);
  const hold = orNull(value['hold'], readHold);
  if (record === undefined || left === undefined || mark === undefined || hold === undefined) return null;
  return { record, left, mark, holds: value['holds'], hold };
}

function readReading(value: unknown): ShareReading | null {
  if (!isJsonObject(value)) return null;
  const { kind, isSettled } = value;
  const mark = orNull(value['mark'], readMark);
  if (mark === undefined) return null;
  if (kind === 'none') return { kind, mark };
  if (kind === 'damaged') return { kind, blocks: [], mark };
  const [record, left] = [readRecord(value['record']), readJournalEnd(value['left'])];
  if (kind !== 'record' || record === null || typeof isSettled !== 'boolean') return null;
  return { kind, record, isSettled, mark, ...(left === null ? {} : { left }) };
}

/** For a field that may be null. Returns undefined if it has the wrong form. */
const orNull = <T>(value: unknown, read: (value: unknown) => T | null): T | null | undefined =>
  value === null ? null : (read(value) ?? undefined);

function readMark(value: unknown): Mark | null {
  if (!isJsonObject(value)) return null;
  const { holder, at } = value;
  const stamp = readStamp(value['stamp']);
  return isServer(holder) && stamp !== null && isToken(at) ? { holder, stamp, at } : null;
}

function readHold(value: unknown): StoredHold | null {
  if (!isJsonObject(value)) return null;
  const { server, run, forMs } = value;
  return isServer(server) && isToken(run) && isHoldTime(forMs) ? { server, run, forMs } : null;
}

function readDraft(value: unknown): RecordDraft | null {
  const record = isJsonObject(value) ? readRecord({ ...value, version: 1 }) : null;
  if (record === null) return null;
  const { version: _, ...draft } = record;
  return draft;
}
