/**
 * Rule Renew: a connected server writes its own block on the share again if that is damaged. It restores only what it
 * knows the block to have held, so R is the same as before the damage. Source: PROTOCOL.md §2 Renew; REASONS.md R1 to R3.
 */
import type { ServerName } from '../../base/index.ts';
import { serves, type Hold } from './model.ts';
import type { Standing } from './record-health.ts';
import {
  COPY_BYTES,
  decodeBlock,
  emptyContent,
  isBlockDamaged,
  versionOf,
  type BlockContent,
} from './record.ts';

/** `hold`: the one under which the server has found this record on the share; null if there is none. */
export type KnownBlock = Readonly<{ content: BlockContent; hold: Hold | null }>;

/** Returns what this server's block must hold; undefined if the server can't know that, or has no channel. */
export function knownBlockOf({ state, context }: Omit<Standing, 'store'>): KnownBlock | undefined {
  const { met, confirmed, attempted, follows, hold } = context;
  if (met === null) return undefined;
  if (serves(state))
    return confirmed === null || attempted.length > 0
      ? undefined
      : { content: { announced: confirmed.version, record: confirmed }, hold };
  // The active server's claim has replaced everything that a follower has written.
  const isFollower = state === 'PASSIVE_SYNC' || (state === 'PASSIVE' && follows !== null);
  return isFollower ? { content: emptyContent, hold: null } : undefined;
}

/**
 * `isOutdated`: the block is valid but older, as one is that was deleted. A missing mount looks the same, so it may be
 * renewed only while the lock file of the known hold is in place.
 */
export type Renewal = Readonly<{ content: BlockContent; isOutdated: boolean }>;

/** Returns what to write over the block of `server`; null if it stays. `bytes`: null if there is no file. */
export function renewalOf(server: ServerName, bytes: Uint8Array | null, known: BlockContent): Renewal | null {
  if (bytes === null) return null;
  const found = decodeBlock(bytes);
  if (found.kind !== 'good' || isBlockDamaged(server, found)) return { content: known, isOutdated: false };
  const { announced, record } = found;
  const isOwnPair = record === null || record.pairId === known.record?.pairId;
  if (isOwnPair && versionOf(record) < versionOf(known.record) && announced <= known.announced)
    return { content: known, isOutdated: true };
  const isIntact = Buffer.compare(bytes.subarray(0, COPY_BYTES), bytes.subarray(COPY_BYTES)) === 0;
  return isIntact ? null : { content: { announced, record }, isOutdated: false };
}
