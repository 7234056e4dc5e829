/**
 * Announces messages that are proposed again after a full queue has refused them. The journal has each attempt, but not
 * its outcome, so salvage could not tell a repeat from a second message with the same bytes. Source: PROTOCOL.md §2 Tail.
 */
import { assert } from '../../base/index.ts';
import { repeatNotice, type Op, type OpOutcome, type SubmitOutcome } from '../../core/broker/index.ts';
import type { ConnectionContext } from '../connections/index.ts';

/** The time of each message's last refused attempt. */
const refusedAt = new WeakMap<object, number>();

/** `origins`: for each message, an object that is the same in all its attempts. Repeats must come first. */
export function proposeSends(
  { broker: { groupDispatch }, mayPropose, pairClock, propose }: ConnectionContext,
  op: Extract<Op, { type: 'submit' | 'transact' }>,
  origins: readonly object[],
  done: (outcome: SubmitOutcome) => void,
): void {
  // Messages that were delivered directly must not end up behind these, in case they return to their queue.
  const hadDirect =
    op.type === 'submit'
      ? groupDispatch.storeDirect(op.content.address)
      : op.sends.filter(({ content }) => groupDispatch.storeDirect(content.address)).length > 0;
  if (hadDirect)
    for (const earlier of groupDispatch.takeOps(mayPropose, () => pairClock.now())) propose(earlier, null);
  const [first] = origins;
  const at = first === undefined ? undefined : refusedAt.get(first);
  if (at !== undefined) {
    const count = origins.filter((origin) => refusedAt.get(origin) === at).length;
    propose(repeatNotice(op.sender, { count, at }), () => undefined);
  }
  const committed = (outcome: OpOutcome): void => {
    assert(outcome.type === 'accepted' || outcome.type === 'rejected', 'the outcome of a submission');
    if (outcome.type === 'rejected') for (const origin of origins) refusedAt.set(origin, op.at);
    done(outcome);
  };
  propose(op, committed, op.sender.session);
}
