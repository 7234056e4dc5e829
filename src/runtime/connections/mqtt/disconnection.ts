/**
 * A client's disconnection, and what it means for its will and its session. Source: MQTT 5.0 §3.1.2.5,
 * §3.1.3.2.2, §3.14.4.
 */
import type { Op } from '../../../core/broker/index.ts';

export type Disconnection = Readonly<{
  /** True if the client has a durable session. */
  isDurable: boolean;
  /** How long the session is kept; null if CONNECT determines this. */
  expirySeconds: number | null;
  /** The client's will. It is forgotten after a DISCONNECT. `at once`: it can be published immediately. */
  will: 'none' | 'forgotten' | 'at once' | 'in its time';
}>;

export type DisconnectOptions = Readonly<{
  will: 'forgotten' | 'kept';
  /** The last session expiry that the client has sent; null if there is none. */
  expirySeconds: number | null;
}>;

/** For a client that left without a DISCONNECT. */
export const WITHOUT_DISCONNECT: DisconnectOptions = { will: 'kept', expirySeconds: null };

/** `isDurable`: the session is durable; null if the CONNECT is not committed yet. */
export function disconnectionOf(
  op: Extract<Op, { type: 'openSession' }>,
  isDurable: boolean | null,
  { will, expirySeconds }: DisconnectOptions,
): Disconnection {
  const mayBeDurable = isDurable ?? (op.expirySeconds > 0 || !op.isClean);
  const expiry = mayBeDurable ? (expirySeconds ?? op.expirySeconds) : 0;
  return { isDurable: mayBeDurable, expirySeconds, will: willActionOf(op.will, will, expiry) };
}

/** A will waits no longer than its session. */
function willActionOf(
  will: Extract<Op, { type: 'openSession' }>['will'],
  requested: DisconnectOptions['will'],
  expirySeconds: number,
): Disconnection['will'] {
  if (will === null) return 'none';
  if (requested === 'forgotten') return requested;
  return will.delaySeconds === 0 || expirySeconds === 0 ? 'at once' : 'in its time';
}
