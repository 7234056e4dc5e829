/**
 * A journal as text. It contains the entries in order, each as `epoch:claimId`, with `#operation` unless it
 * is the claim's own entry, and then a space. If two journals start with the same text, they start with the
 * same entries. Source: PROTOCOL.md §1 (journal), §2 Tail.
 */
import {
  claimId,
  epoch,
  noStamp,
  seq,
  type ClaimId,
  type Epoch,
  type EpochStart,
  type Stamp,
  type StoreView,
} from '../../../core/pair/index.ts';
import { epochAt, epochsThrough } from '../../../core/replication/index.ts';
import type { Store } from './world.ts';

export type ParsedJournal = Readonly<{
  entries: readonly string[];
  epochs: readonly EpochStart[];
}>;

/** `operation`: null for the claim's first entry. */
export const entryText = (
  claim: Readonly<{ epoch: Epoch; claimId: ClaimId }>,
  operation: number | null,
): string => `${claim.epoch}:${claim.claimId}${operation === null ? '' : `#${operation}`} `;

const parsed = new Map<string, ParsedJournal>();

export function parseJournal(journal: string): ParsedJournal {
  const known = parsed.get(journal);
  if (known !== undefined) return known;
  const entries = journal === '' ? [] : journal.trimEnd().split(' ');
  const epochs = entries.flatMap((entry, n): EpochStart[] => {
    if (entry.includes('#')) return [];
    const [number = '', claim = ''] = entry.split(':');
    return [{ epoch: epoch(Number(number)), claimId: claimId(claim), firstSeq: seq(n + 1) }];
  });
  const made = { entries, epochs };
  parsed.set(journal, made);
  return made;
}

export const lengthOf = (journal: string): number => parseJournal(journal).entries.length;

/** Returns the first `length` entries. */
export function firstOf(journal: string, length: number): string {
  const { entries } = parseJournal(journal);
  return length >= entries.length ? journal : textOf(entries.slice(0, length));
}

/** Returns the entries after the first `length`. */
export const afterFirst = (journal: string, length: number): string =>
  textOf(parseJournal(journal).entries.slice(length));

const textOf = (entries: readonly string[]): string => entries.map((entry) => `${entry} `).join('');

export function stampOf(journal: string, length: number): Stamp {
  if (length === 0) return noStamp;
  return { epoch: epochAt(parseJournal(journal).epochs, seq(length)), seq: seq(length) };
}

const views = new WeakMap<Store, StoreView>();

/** Returns the store as the rules see it. Its stamp is the last durable entry. */
export function viewOf(store: Store): StoreView {
  const known = views.get(store);
  if (known !== undefined) return known;
  const { storeId, pairId, recordSeen, journal, durable, clearedOf } = store;
  const { entries, epochs } = parseJournal(journal);
  const view: StoreView = {
    storeId,
    pairId,
    isComplete: true,
    recordSeen,
    stamp: stampOf(journal, durable),
    epochs: epochsThrough(epochs, seq(entries.length)),
    ...(clearedOf === undefined || pairId !== null ? {} : { clearedOf }),
  };
  views.set(store, view);
  return view;
}
