/**
 * A keeper's lease at a witness, which is its hold: how long it lasts, what to request under it, and what the
 * responses mean. A broken connection changes nothing here. Source: PROTOCOL.md §2 Write, Keeper.
 */
import { version, type Mark, type Version, type WriteResult, type WriteStart } from '../pair/index.ts';
import type { WitnessResponse, WitnessRequest } from './messages.ts';

export type HoldTimes = Readonly<{ forMs: number; beatMs: number }>;

/** A silent holder loses its hold before its peer considers it dead. At least four beats fit into that time. */
export function holdTimes(timing: Readonly<{ peerTimeout: number; pingInterval: number }>): HoldTimes {
  const forMs = Math.round(timing.peerTimeout - timing.pingInterval);
  return { forMs, beatMs: Math.min(timing.pingInterval, forMs / 4) };
}

export type WitnessLease = Readonly<{
  /** The witness's number of the hold. */
  hold: number;
  /** The newest version seen under this hold. */
  version: Version;
  forMs: number;
  /** When the hold is lost, by the keeper's steady clock. */
  until: number;
}>;

/**
 * Returns the hold after a response; null if there is none. `sentAt`: when the request was sent. The time counts
 * from then, so the keeper never relies on a hold for longer than the witness keeps it.
 */
export function leaseAfter(
  lease: WitnessLease | null,
  {
    request,
    sentAt,
    response,
  }: Readonly<{ request: WitnessRequest; sentAt: number; response: WitnessResponse }>,
): WitnessLease | null {
  if (request.type === 'hold' && response.type === 'held') {
    const { reading, hold } = response;
    const seen = reading.kind === 'record' ? reading.record.version : version(0);
    return { hold, version: seen, forMs: request.forMs, until: sentAt + request.forMs };
  }
  if (lease === null || !('hold' in request) || request.hold !== lease.hold) return lease;
  if (response.type === 'lost' || request.type === 'release') return null;
  if (response.type === 'failed') return lease;
  const until = Math.max(lease.until, sentAt + lease.forMs);
  return { ...lease, until, version: response.type === 'written' ? response.record.version : lease.version };
}

export const beatRequest = (lease: WitnessLease, mark: Mark): WitnessRequest => ({
  type: 'beat',
  hold: lease.hold,
  version: lease.version,
  mark,
});

/** A keeper sends this once. Without a response, the write is unresolved. */
export const setRequest = (
  lease: WitnessLease,
  { replaces, draft, above, repairs }: Omit<WriteStart, 'server' | 'hold'>,
): WitnessRequest => ({ type: 'set', hold: lease.hold, replaces, draft, above, repairs });

/** Interprets the response to `set`. An expired hold counts as a lost lock, so the server takes the lock again. */
export function writeResultOf(response: WitnessResponse): WriteResult {
  if (response.type === 'written') return { kind: 'written', record: response.record };
  if (response.type === 'moved') return { kind: 'movedOn', reading: response.reading };
  return { kind: 'unresolved', why: describeWitnessFailure(response) };
}

/** Explains an unsuccessful response to operators. */
export function describeWitnessFailure(response: WitnessResponse): string {
  if (response.type === 'failed') return response.why;
  if (response.type !== 'lost') return `the witness gave the unexpected answer "${response.type}"`;
  return response.why === 'over'
    ? 'the witness no longer keeps the lock for this server'
    : 'the witness has an older record than before, so it was restored from a backup';
}
