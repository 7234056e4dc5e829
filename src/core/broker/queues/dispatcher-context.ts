/** How the dispatchers of all queues and `GroupDispatch`, which runs them, see each other. */
import type { Op } from '../operations/op.ts';
import type { DeliveryTracking } from './delivery-bounds.ts';
import type { AcknowledgementTimes } from './queue-counters.ts';
import type { SelectionContext } from './selections.ts';
import type { DropContext } from './settlements.ts';
import type { DeliveryOwner, GroupMember } from './unacked-deliveries.ts';

export interface ScheduledDispatcher extends DeliveryOwner {
  dispatch(now: number): boolean;
  resume(): void;
  takeOps(now: number): readonly Op[];
}

/** Receives a dispatcher's notifications of new work. */
export interface DispatcherContext extends DropContext, SelectionContext {
  /** The member has something new to deliver. */
  ready(member: GroupMember): void;
  /** The dispatcher may have messages to dispatch, and operations to propose as a result. */
  busy(dispatcher: ScheduledDispatcher): void;
  /** The dispatcher may have operations to propose. */
  hasOps(dispatcher: ScheduledDispatcher): void;
  /** Counts work: see `Broker.work`. */
  count(steps: number): void;
  /** Pair time (ms) until which a new member gets a share of the message groups. */
  sharesUntil: number;
  /** See `GroupDispatch.beginReadyLimits`. */
  limitsReady: boolean;
  readonly tracking: DeliveryTracking;
  readonly acknowledgementTimes: AcknowledgementTimes;
  /** A cursor of the dispatcher must go on in a later turn, after `resume`. */
  paused(dispatcher: ScheduledDispatcher): void;
  /** The dispatcher has a delayed message that is due at this pair time (ms). */
  delayed(dispatcher: ScheduledDispatcher, dueAt: number): void;
}
