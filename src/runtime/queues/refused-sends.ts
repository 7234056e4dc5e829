/**
 * Announces messages that are proposed again after a full queue has refused them. The journal has each attempt, but not
 * its outcome, so salvage could not tell a repeat from a second message with the same bytes. Source: PROTOCOL.md §2 Tail.
 */
import { assert } from '../../base/index.ts';
import {
  repeatNotice,
  type Op,
  type OpOutcome,
  type Submission,
  type SubmitOutcome,
} from '../../core/broker/index.ts';
import type { ConnectionContext } from '../connections/index.ts';

/** The time of each message's last refused attempt. */
const refusedAt = new WeakMap<object, number>();

/** `origins`: for each message, an object that is the same in all its attempts. Repeats must come first. */
export function proposeSends(
  context: ConnectionContext,
  op: Extract<Op, { type: 'submit' | 'transact' | 'xaPrepare' }>,
  origins: readonly object[],
  done: (outcome: SubmitOutcome) => void,
): void {
  const { propose } = context;
  storeDirectBefore(context, op.type === 'submit' ? [op] : op.sends);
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

/** Messages that were delivered directly must not end up behind these, in case they return to their queue or these repeat them. */
export function storeDirectBefore(
  { broker: { groupDispatch }, pairClock, propose }: ConnectionContext,
  sends: readonly Submission[],
): void {
  let hadDirect = false;
  for (const { content } of sends) hadDirect = groupDispatch.storeDirect(content.address) || hadDirect;
  if (hadDirect) for (const earlier of groupDispatch.takeOps(() => pairClock.now())) propose(earlier, null);
}
