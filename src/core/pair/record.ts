/**
 * Encodes the contents of the files on the share. A block is two copies of `{ announced, record }`. Each copy
 * is 8192 bytes of text that `cat` can show, under a checksum. The mark is one line in the lock file. Reading
 * is strict: a copy of the wrong form counts as bad. The other copy is used instead, or the block is damaged,
 * but nothing is ever guessed. Source: PROTOCOL.md §1 (what exists, on the share), §2 Write; REASONS.md A2,
 * A3, W4.
 */
import { crc32 } from 'node:zlib';
import { assert, SERVERS, type ServerName } from '../../base/index.ts';
import type { StopNote } from './stop.ts';
import {
  claimId,
  epoch,
  lockId,
  pairId,
  seq,
  stampText,
  storeId,
  version,
  type ArbitrationRecord,
  type Forced,
  type InSync,
  type JournalEnd,
  type Mark,
  type ShareReading,
  type Stamp,
  type Version,
} from './model.ts';

export const COPY_BYTES = 8192;
/** Copy 1 begins at 0, and copy 2 directly after it. */
export const SHARE_BLOCK_BYTES = 2 * COPY_BYTES;
export const MARK_BYTES = 128;
export const NOTE_BYTES = 8192;

/** `announced` is never lower than the version of `record`. */
export type BlockContent = Readonly<{ announced: Version; record: ArbitrationRecord | null }>;
export const emptyContent: BlockContent = { announced: version(0), record: null };

/** `blank`: it was never written. */
export type CopyReading = Readonly<
  { kind: 'blank' } | { kind: 'bad' } | { kind: 'good'; content: BlockContent }
>;

export type BlockReading = Readonly<
  /** It was never written, or its first write was interrupted. */
  | { kind: 'empty' }
  /** The highest values of the good copies. `isSettled`: both copies contain `record`. */
  | { kind: 'good'; announced: Version; record: ArbitrationRecord | null; isSettled: boolean }
  /** There are bytes but no good copy. No server claims until an operator decides. */
  | { kind: 'damaged' }
>;

const NEWLINE = 0x0a;
const HEAD = 'lockstep block 1, checksum ';
const NOTE_HEAD = 'lockstep stop 1, checksum ';
const headBytes = (head: string): number => head.length + 8 + 1;
const checksumOf = (bytes: Uint8Array): string => crc32(bytes).toString(16).padStart(8, '0');

/**
 * Encodes one copy of `COPY_BYTES`. The checksum covers everything after the first line, including the
 * padding.
 */
export function encodeCopy(content: BlockContent): Buffer {
  assert(readContent(content) !== null, `no content for a block: ${JSON.stringify(content)}`);
  const text = JSON.stringify(content, null, 2);
  assert(
    fits(text),
    `a block's content of ${Buffer.byteLength(text)} bytes has no room in a copy of ${COPY_BYTES}`,
  );
  return encodeChecksummed(HEAD, text, COPY_BYTES);
}

export const encodeBlock = (content: BlockContent): Buffer =>
  Buffer.concat([encodeCopy(content), encodeCopy(content)]);

const fits = (text: string): boolean => headBytes(HEAD) + Buffer.byteLength(text) + 1 <= COPY_BYTES;

/** Returns the text under a checksum, padded to `size` bytes. */
export function encodeChecksummed(head: string, text: string, size: number): Buffer {
  const bytes = Buffer.alloc(size, ' ');
  bytes.write(text, headBytes(head));
  bytes[size - 1] = NEWLINE;
  bytes.write(`${head}${checksumOf(bytes.subarray(headBytes(head)))}\n`);
  return bytes;
}

/** Returns the value in such a text; null if the checksum is wrong. */
export function decodeChecksummed(head: string, bytes: Uint8Array): unknown {
  const first = Buffer.from(bytes.subarray(0, headBytes(head))).toString('latin1');
  const body = bytes.subarray(headBytes(head));
  return first === `${head}${checksumOf(body)}\n` ? parsed(Buffer.from(body).toString('utf8')) : null;
}

/** Returns true if the record fits in a block. Only a long history of `forced` can make it too long. */
export const recordFits = (record: ArbitrationRecord): boolean =>
  fits(JSON.stringify({ announced: Number.MAX_SAFE_INTEGER, record }, null, 2));

export function decodeCopy(bytes: Uint8Array): CopyReading {
  if (bytes.every((byte) => byte === 0)) return { kind: 'blank' };
  if (bytes.length !== COPY_BYTES) return { kind: 'bad' };
  const content = readContent(decodeChecksummed(HEAD, bytes));
  return content === null ? { kind: 'bad' } : { kind: 'good', content };
}

/** Decodes a block file; null if there is no file. */
export function decodeBlock(bytes: Uint8Array | null): BlockReading {
  if (bytes === null) return { kind: 'empty' };
  return combineCopies(
    decodeCopy(bytes.subarray(0, COPY_BYTES)),
    decodeCopy(bytes.subarray(COPY_BYTES, SHARE_BLOCK_BYTES)),
  );
}

/**
 * Combines the two copies of a block. If copy 1 is torn and copy 2 was never written, the very first write
 * was interrupted. No server can have acted on such an announcement.
 */
export function combineCopies(first: CopyReading, second: CopyReading): BlockReading {
  if (second.kind === 'blank' && first.kind !== 'good') return { kind: 'empty' };
  const contents = [first, second].flatMap((copy) => (copy.kind === 'good' ? [copy.content] : []));
  const [one, two] = contents;
  if (one === undefined) return { kind: 'damaged' };
  if (two === undefined) return { kind: 'good', ...one, isSettled: one.record === null };
  const isSame = one.record?.version === two.record?.version;
  // Each version is assigned only once, so two different records can't have the same one.
  if (isSame && JSON.stringify(one.record) !== JSON.stringify(two.record)) return { kind: 'damaged' };
  const isFirstHigher = versionOf(one.record) >= versionOf(two.record);
  return {
    kind: 'good',
    announced: one.announced > two.announced ? one.announced : two.announced,
    record: isFirstHigher ? one.record : two.record,
    isSettled: isSame,
  };
}

const noVersion = version(0);
export const versionOf = (record: ArbitrationRecord | null): Version => record?.version ?? noVersion;

/**
 * Returns true if the number belongs to this server. The primary uses odd numbers and the secondary even
 * ones, so the two never choose the same.
 */
export const isNumberOf = (server: ServerName, number: Version): boolean =>
  number % 2 === (server === 'primary' ? 1 : 0);

/**
 * Returns R from both blocks. A block is damaged if its record has a number of the other server, because the
 * files must have been copied.
 */
export function readShare(primary: BlockReading, secondary: BlockReading, mark: Mark | null): ShareReading {
  const blocks = { primary, secondary };
  const damaged = damagedBlocks(blocks);
  if (damaged.length > 0) return { kind: 'damaged', blocks: damaged, mark };
  const best = [primary, secondary]
    .flatMap((block) =>
      block.kind === 'good' && block.record !== null ? [{ ...block, record: block.record }] : [],
    )
    .sort((a, b) => b.record.version - a.record.version)[0];
  if (best === undefined) return { kind: 'none', mark };
  const { record, isSettled } = best;
  const announced = version(Math.max(announcedIn(primary), announcedIn(secondary)));
  return { kind: 'record', record, isSettled, mark, ...(announced > record.version ? { announced } : {}) };
}

export const announcedIn = (block: BlockReading): Version =>
  block.kind === 'good' ? block.announced : noVersion;

export function isBlockDamaged(server: ServerName, block: BlockReading): boolean {
  if (block.kind !== 'good') return block.kind === 'damaged';
  return block.record !== null && !isNumberOf(server, block.record.version);
}

export const damagedBlocks = (blocks: Readonly<Record<ServerName, BlockReading>>): ServerName[] =>
  SERVERS.filter((name) => isBlockDamaged(name, blocks[name]));

/**
 * Encodes the mark for the lock file. It is always one line of `MARK_BYTES`, so a shorter mark completely
 * replaces a longer one.
 */
export function encodeMark(mark: Mark): Buffer {
  const text = `${mark.holder} ${stampText(mark.stamp)} ${mark.at}`;
  const line = `lockstep mark 1, checksum ${checksumOf(Buffer.from(text))}: ${text}`;
  assert(Buffer.byteLength(line) < MARK_BYTES, `a mark of ${line.length} characters`);
  return Buffer.from(`${line.padEnd(MARK_BYTES - 1)}\n`);
}

const MARK = /^lockstep mark 1, checksum ([0-9a-f]{8}): ((primary|secondary) (\d+)\/(\d+) (\S+)) *\n$/;

/**
 * Returns null if the mark is empty or bad. This does no harm, because a mark can only prevent a claim and
 * show who held the lock.
 */
export function decodeMark(bytes: Uint8Array): Mark | null {
  const found = MARK.exec(Buffer.from(bytes.subarray(0, MARK_BYTES)).toString('utf8'));
  if (found === null) return null;
  const [, checksum, text = '', holder, epochText, seqText, at = ''] = found;
  if (checksum !== checksumOf(Buffer.from(text))) return null;
  const stamp = readStamp({ epoch: Number(epochText), seq: Number(seqText) });
  return stamp === null ? null : { holder: holder === 'primary' ? 'primary' : 'secondary', stamp, at };
}

/** Encodes a stop note for its file (rule Stop). Returns null if its entries take too much space. */
export function encodeNote(note: StopNote): Buffer | null {
  const text = JSON.stringify(note, null, 2);
  const hasSpace = headBytes(NOTE_HEAD) + Buffer.byteLength(text) + 1 <= NOTE_BYTES;
  return hasSpace ? encodeChecksummed(NOTE_HEAD, text, NOTE_BYTES) : null;
}

/** Returns null if the note is missing or bad. Then only the record determines who may be active. */
export function decodeNote(bytes: Uint8Array | null): StopNote | null {
  const note = bytes === null || bytes.length !== NOTE_BYTES ? null : decodeChecksummed(NOTE_HEAD, bytes);
  if (!hasExactly(note, ['pairId', 'lockId', 'version', 'end'])) return null;
  const { pairId: pair, lockId: lock, version: number } = note;
  const end = readJournalEnd(note['end']);
  if (!isNonEmptyString(pair) || !isNonEmptyString(lock) || !isNonNegativeInteger(number) || end === null)
    return null;
  return { pairId: pairId(pair), lockId: lockId(lock), version: version(number), end };
}

export function readJournalEnd(value: unknown): JournalEnd | null {
  if (!hasExactly(value, ['last', 'chain', 'entries', 'after'])) return null;
  const { chain, entries } = value;
  const [last, after] = [readStamp(value['last']), readStamp(value['after'])];
  if (last === null || after === null || !isNonNegativeInteger(chain) || typeof entries !== 'string')
    return null;
  return { last, chain, entries, after };
}

// Strict checks of JSON values, written by hand because the core uses no library for this.

type JsonObject = Readonly<Record<string, unknown>>;

const parsed = (text: string): unknown => {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
};
export const isJsonObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const hasExactly = (value: unknown, keys: readonly string[]): value is JsonObject =>
  isJsonObject(value) &&
  Object.keys(value).length === keys.length &&
  keys.every((key) => Object.hasOwn(value, key));
export const isNonNegativeInteger = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;
export const isNonEmptyString = (value: unknown): value is string =>
  typeof value === 'string' && value !== '';

function readContent(value: unknown): BlockContent | null {
  if (!hasExactly(value, ['announced', 'record']) || !isNonNegativeInteger(value['announced'])) return null;
  const announced = version(value['announced']);
  if (value['record'] === null) return { announced, record: null };
  const record = readRecord(value['record']);
  return record === null || record.version > announced ? null : { announced, record };
}

const RECORD_KEYS = [
  'pairId',
  'lockId',
  'version',
  'epoch',
  'claimId',
  'holder',
  'inSync',
  'floor',
  'forced',
];

/**
 * Returns the record in a value of unknown origin (a block, a store's identity, a frame); null if it is not a
 * record.
 */
export function readRecord(value: unknown): ArbitrationRecord | null {
  if (!hasExactly(value, RECORD_KEYS)) return null;
  const { pairId: pair, lockId: lock, version: number, epoch: claim, claimId: by, holder } = value;
  const inSync = readInSync(value['inSync']);
  const floor = readFloor(value['floor']);
  const forced = readForcedList(value['forced']);
  if (
    !isNonEmptyString(pair) ||
    !isNonEmptyString(lock) ||
    !isNonEmptyString(by) ||
    !isNonNegativeInteger(number) ||
    number === 0 ||
    !isNonNegativeInteger(claim)
  )
    return null;
  if (holder !== 'primary' && holder !== 'secondary') return null;
  if (inSync === null || floor === null || forced === null) return null;
  return {
    pairId: pairId(pair),
    lockId: lockId(lock),
    version: version(number),
    epoch: epoch(claim),
    claimId: claimId(by),
    holder,
    inSync,
    floor,
    forced,
  };
}

/**
 * Removes the fields of a received record that only newer releases know. A store that contained them would be
 * refused at its next start.
 */
export const withKnownFields = (record: ArbitrationRecord): ArbitrationRecord => {
  const { pairId, lockId, version, epoch, claimId, holder, inSync, floor, forced } = record;
  return { pairId, lockId, version, epoch, claimId, holder, inSync, floor, forced };
};

function readInSync(value: unknown): InSync | null {
  if (!isJsonObject(value)) return null;
  const { primary, secondary, ...others } = value;
  const names = [primary, secondary].filter((name) => name !== undefined);
  if (names.length === 0 || !names.every(isNonEmptyString) || Object.keys(others).length > 0) return null;
  return {
    ...(isNonEmptyString(primary) ? { primary: storeId(primary) } : {}),
    ...(isNonEmptyString(secondary) ? { secondary: storeId(secondary) } : {}),
  };
}

function readFloor(value: unknown): Readonly<Record<string, Stamp>> | null {
  if (!isJsonObject(value)) return null;
  const stamps = Object.entries(value).flatMap(([store, stamp]) => {
    const read = readStamp(stamp);
    return read === null ? [] : [[store, read] as const];
  });
  return stamps.length === Object.keys(value).length ? Object.fromEntries(stamps) : null;
}

export function readStamp(value: unknown): Stamp | null {
  if (
    !hasExactly(value, ['epoch', 'seq']) ||
    !isNonNegativeInteger(value['epoch']) ||
    !isNonNegativeInteger(value['seq'])
  )
    return null;
  return { epoch: epoch(value['epoch']), seq: seq(value['seq']) };
}

function readForcedList(value: unknown): readonly Forced[] | null {
  if (!Array.isArray(value)) return null;
  const list = value.flatMap((one) => readForced(one) ?? []);
  return list.length === value.length ? list : null;
}

function readForced(value: unknown): Forced | null {
  if (!hasExactly(value, ['by', 'why', 'at', 'epoch'])) return null;
  const { by, why, at, epoch: claim } = value;
  if (
    typeof by !== 'string' ||
    typeof why !== 'string' ||
    typeof at !== 'string' ||
    !isNonNegativeInteger(claim)
  )
    return null;
  return { by, why, at, epoch: epoch(claim) };
}
