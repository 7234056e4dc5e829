/** The stages of a message on the active server, and the changes between them. README.md beside this file explains them. */
import { assert } from '../../../base/index.ts';

const NEXT = {
  direct: ['lent', 'transacted', 'returning', 'leaving', 'done'],
  lent: ['transacted', 'returning', 'leaving', 'done'],
  handing: ['done'],
  taking: ['done'],
  transacted: ['committing', 'direct', 'lent', 'returning'],
  committing: ['direct', 'lent'],
  returning: ['leaving', 'done'],
  leaving: [],
  /** Only a delivery has this stage. Its message is available again, or gone. */
  done: [],
} as const;

/**
 * `available`: the message has no delivery. `DispatchQueue` asserts that only such a message gets one. `prepared`: an XA branch
 * has locked it. If it still has a delivery, that is `committing`.
 */
export type Stage = DeliveryStage | 'available' | 'prepared';
export type DeliveryStage = keyof typeof NEXT;

const ALLOWED: Readonly<Record<DeliveryStage, readonly DeliveryStage[]>> = NEXT;

/** Returns `to`. */
export function changeStage(from: DeliveryStage, to: DeliveryStage): DeliveryStage {
  if (!ALLOWED[from].includes(to)) assert(false, `a message can't change from the stage ${from} to ${to}`);
  return to;
}
