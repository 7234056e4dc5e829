/**
 * A keeper's lease at a witness, which is its hold: how long it lasts, what to request under it, and what the
 * responses mean. A broken connection changes nothing here. Source: PROTOCOL.md §2 Write, Keeper.
 */
import { version, type Mark, type Version, type WriteResult, type WriteStart } from '../pair/index.ts';
import type { Answer, Question } from './words.ts';

export type HoldTimes = Readonly<{ forMs: number; beatMs: number }>;

/** A silent holder loses its hold before its peer considers it dead. At least four beats fit into that time. */
export function holdTimes(timing: Readonly<{ peerTimeout: number; pingInterval: number }>): HoldTimes {
  const forMs = Math.round(timing.peerTimeout - timing.pingInterval);
  return { forMs, beatMs: Math.min(timing.pingInterval, forMs / 4) };
}

export type Holding = Readonly<{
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
export function holdingAfter(
  holding: Holding | null,
  { question, askedAt, answer }: Readonly<{ question: Question; askedAt: number; answer: Answer }>,
): Holding | null {
  if (question.type === 'hold' && answer.type === 'held') {
    const { reading, hold } = answer;
    const seen = reading.kind === 'record' ? reading.record.version : version(0);
    return { hold, version: seen, forMs: question.forMs, until: askedAt + question.forMs };
  }
  if (holding === null || !('hold' in question) || question.hold !== holding.hold) return holding;
  if (answer.type === 'lost' || question.type === 'release') return null;
  if (answer.type === 'failed') return holding;
  const until = Math.max(holding.until, askedAt + holding.forMs);
  return { ...holding, until, version: answer.type === 'written' ? answer.record.version : holding.version };
}

export const beatOf = (holding: Holding, mark: Mark): Question => ({
  type: 'beat',
  hold: holding.hold,
  version: holding.version,
  mark,
});

/** A keeper sends this once. Without a response, the write is unresolved. */
export const setOf = (
  holding: Holding,
  { replaces, draft, above, repairs }: Omit<WriteStart, 'server' | 'hold'>,
): Question => ({ type: 'set', hold: holding.hold, replaces, draft, above, repairs });

/** Interprets the response to `set`. An expired hold counts as a lost lock, so the server takes the lock again. */
export function writeResultOf(answer: Answer): WriteResult {
  if (answer.type === 'written') return { kind: 'written', record: answer.record };
  if (answer.type === 'moved') return { kind: 'movedOn', reading: answer.reading };
  return { kind: 'unresolved', why: whyNot(answer) };
}

/** Explains an unsuccessful response to operators. */
export function whyNot(answer: Answer): string {
  if (answer.type === 'failed') return answer.why;
  if (answer.type !== 'lost') return `the witness gave the unexpected answer "${answer.type}"`;
  return answer.why === 'over'
    ? 'the witness no longer keeps the lock for this server'
    : 'the witness has an older record than before, so it was restored from a backup';
}
