/**
 * Requests information about a witness and one of its pairs. The request takes no lock and does not affect any
 * keeper.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { ServerName } from '../../base/index.ts';
import {
  isJsonObject,
  isNonEmptyString,
  isNonNegativeInteger,
  type ShareReading,
} from '../../core/pair/index.ts';
import { parseWitnessResponse } from '../../core/witness/index.ts';
import type { WitnessAccess } from './access.ts';
import { WitnessConnection } from './connection.ts';
import { WitnessError, type WitnessErrorCode } from './errors.ts';

export type PairSummary = Readonly<{
  name: string;
  /** The server that has the lock now. The record names the one that claimed last. */
  holder: ServerName | null;
  reading: ShareReading;
  /**
   * Time of the last request from a server, in milliseconds since 1970 by the witness's clock. Null if there was
   * none.
   */
  askedAt: number | null;
  /** Why the witness can't store a change for this pair; absent if it can. */
  unwritable?: string;
}>;

export type WitnessInfo = Readonly<{
  /** Identifies the witness's directory. If two servers get different IDs, they are using different witnesses. */
  id: string;
  release: string;
  knows: number;
  /** The result of `machineId` on the witness's machine. */
  machine: string;
  /** The time to store 4 KiB; null if it was not measured, or failed. */
  storeMs: number | null;
  freeBytes: number | null;
  pair: PairSummary;
}>;

export type WitnessInfoResult = Readonly<
  | ({ kind: 'answered'; roundTripMs: number } & WitnessInfo)
  /** `refused`: the witness does not know the pair, or has another key. */
  | { kind: 'refused' | 'unreachable'; code: WitnessErrorCode; why: string }
>;

/** `measures`: the witness also writes to its disk, to measure it. */
export async function requestWitnessInfo(
  access: WitnessAccess,
  { timeoutMs, measures }: Readonly<{ timeoutMs: number; measures: boolean }>,
): Promise<WitnessInfoResult> {
  const connection = new WitnessConnection(access);
  const timeout = setTimeout(() => connection.close(), timeoutMs);
  try {
    const about = await connection.request({ type: 'about', measures }, readInfo);
    // The first answer also waited for the handshake and the disk.
    const sentAt = performance.now();
    await connection.request({ type: 'about', measures: false }, readInfo);
    return { kind: 'answered', roundTripMs: performance.now() - sentAt, ...about };
  } catch (error) {
    if (!(error instanceof WitnessError)) throw error;
    const { code, message: why } = error;
    return { kind: code === 'LS_WITNESS_REFUSED' ? 'refused' : 'unreachable', code, why };
  } finally {
    clearTimeout(timeout);
    connection.close();
  }
}

/**
 * The same text for all processes under one running kernel, including those in containers. Machines that were
 * cloned from one image get different ones. It changes when the machine restarts.
 */
export function machineId(): string {
  const hashed = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32);
  try {
    return hashed(readFileSync('/proc/sys/kernel/random/boot_id', 'utf8'));
  } catch {
    return hashed(hostname());
  }
}

export function readSummary(value: unknown): PairSummary | null {
  if (!isJsonObject(value)) return null;
  const { name, askedAt } = value;
  const read = parseWitnessResponse({ ...value, type: 'read' });
  if (!isNonEmptyString(name) || read?.type !== 'read') return null;
  const { type: _, ...found } = read;
  return { name, ...found, askedAt: isNonNegativeInteger(askedAt) ? askedAt : null };
}

function readInfo(value: unknown): WitnessInfo | null {
  if (!isJsonObject(value)) return null;
  const { id, release, knows, machine, storeMs, freeBytes } = value;
  const pair = readSummary(value['pair']);
  if (
    !isNonEmptyString(id) ||
    !isNonEmptyString(release) ||
    !isNonNegativeInteger(knows) ||
    !isNonEmptyString(machine) ||
    pair === null
  )
    return null;
  const amount = (one: unknown): number | null => (typeof one === 'number' ? one : null);
  return { id, release, knows, machine, storeMs: amount(storeMs), freeBytes: amount(freeBytes), pair };
}
