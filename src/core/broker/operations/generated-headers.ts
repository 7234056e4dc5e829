/**
 * The message-id and the times that the server generates for AMQP consumers of an MQTT message. A position in the journal
 * is used again after a restore or `force-active`, and by other pairs. So the ID also names the claim that wrote it.
 */
import type { EpochStart } from '../../pair/index.ts';
import { NO_OP_ID, type OpId } from './message.ts';

/** Ends the ID of each claim since release 0.5.0. Messages of other claims keep the IDs that consumers may have seen. */
export const CLAIM_SUFFIX = 'm';
/** Ends the ID of a claim by `force-active`, since release 0.9.0. Forwards give its messages longer IDs. */
export const FORCED_CLAIM_SUFFIX = `x${CLAIM_SUFFIX}`;
const CLAIM_DIGITS = 16;

/** A server sets both functions. Without them, the headers depend on nothing but the message. */
export class GeneratedHeaders {
  /** Returns the epoch table of the journal. */
  epochs: () => readonly EpochStart[] = () => [];
  /** Converts a pair time to the wall clock. */
  toWall: (at: number) => number = (at) => at;

  /** Returns null if the message is not in the journal. */
  messageId({ seq, index }: OpId): string | null {
    if (seq === NO_OP_ID.seq) return null;
    const claim = this.epochs().findLast(({ firstSeq }) => firstSeq <= seq)?.claimId ?? '';
    const prefix = claim.endsWith(CLAIM_SUFFIX) ? `${claim.slice(0, CLAIM_DIGITS)}:` : '';
    return `ID:lockstep:${prefix}${seq}:${index}`;
  }
}
