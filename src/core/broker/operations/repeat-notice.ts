/**
 * The notice that a sender's next operation repeats messages that were refused. It is an empty transaction, which
 * every release applies without an effect. Only salvage reads it.
 */
import type { Op } from './op.ts';
import type { Sender } from './submission.ts';

/** Tells a notice from a client's transaction that has lost all its replies. */
const CONTAINER = '\u0001repeat';

/** The first `count` messages were in the sender's operation of the time `at`. */
export type Repeat = Readonly<{ count: number; at: number }>;

export const repeatNotice = ({ connection }: Sender, { count, at }: Repeat): Op => ({
  type: 'transact',
  sender: { container: CONTAINER, connection, window: count },
  at,
  sends: [],
  settles: [],
  rejects: [],
});

/** Returns null if the operation is no notice. */
export const repeatIn = (op: Op): Repeat | null =>
  op.type === 'transact' && op.sender.container === CONTAINER && op.sends.length === 0
    ? { count: op.sender.window, at: op.at }
    : null;
