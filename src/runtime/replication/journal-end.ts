/**
 * Reads the end of the journal for the note that a stopping server leaves, and appends it on the other server.
 * Source: PROTOCOL.md §2 Stop.
 */
import { decodeOps } from '../../core/broker/index.ts';
import { seq, type JournalEnd } from '../../core/pair/index.ts';
import {
  epochAt,
  positionAfter,
  readEntries,
  type Entry,
  type JournalPosition,
} from '../../core/replication/index.ts';
import { isMetadataMessage } from '../metadata/index.ts';
import type { Replica } from './replica.ts';

/**
 * Limits of the note. A claim leaves two entries, and each alert one with metadata. This much fits in the file on
 * the share in base64.
 */
const ENTRIES_MAX = 32;
const BYTES_MAX = 5_000;

/** The note ends at a damaged entry. The journal writer must be idle. */
export async function journalEndOf({ store: { journal }, integrity }: Replica): Promise<JournalEnd> {
  const { last, lastChain: chain } = journal;
  const own: Buffer[] = [];
  let at = last.seq;
  for (let bytes = 0; own.length < ENTRIES_MAX && at >= journal.firstSeq; at = seq(at - 1)) {
    const read = await journal.read(at, 1).catch(integrity.nullIfDamaged);
    const [entry] = readEntries(read ?? Buffer.alloc(0)) ?? [];
    bytes += entry?.bytes.length ?? 0;
    if (entry === undefined || bytes > BYTES_MAX || !isInternal(entry)) break;
    own.unshift(entry.bytes);
  }
  const after = { epoch: epochAt(journal.epochs, at), seq: at };
  return { last, chain, entries: Buffer.concat(own).toString('base64'), after };
}

/**
 * True for entries that no client requested or will see: a claim, the removal of the previous claim's clients, and
 * the servers' metadata.
 */
const isInternal = (entry: Entry): boolean =>
  entry.kind === 'claim' ||
  [...decodeOps(entry.body)].every(
    (op) => op.type === 'claimed' || (op.type === 'publish' && isMetadataMessage(op)),
  );

/**
 * Appends the entries of `end` that the journal is missing. They are durable when the promise resolves. Returns
 * false and changes nothing if the journal has diverged or is missing more. The journal writer must be idle.
 */
export async function appendJournalEnd(replica: Replica, end: JournalEnd): Promise<boolean> {
  const { journal } = replica.store;
  const entries = readEntries(Buffer.from(end.entries, 'base64')) ?? [];
  const missing = entries.filter((entry) => entry.seq > journal.last.seq);
  let position: JournalPosition = { last: journal.last, chain: journal.lastChain, epochs: journal.epochs };
  for (const entry of missing) {
    const next = positionAfter(position, entry);
    if (typeof next === 'string') return false;
    position = next;
  }
  const isSame = position.last.seq === end.last.seq && position.last.epoch === end.last.epoch;
  if (!isSame || position.chain !== end.chain) return false;
  if (missing.length > 0) await replica.append(missing, Buffer.concat(missing.map(({ bytes }) => bytes)));
  return true;
}
