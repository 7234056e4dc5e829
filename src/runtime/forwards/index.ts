/** Forwards: this server sends messages to other systems, and publishes what they send back. */
export {
  type ForwardDesk,
  type ForwardSight,
  type ForwardState,
  type Moved,
  type StandbyReport,
  type Word,
} from './desk.ts';
export { Desk } from './forward-desk.ts';
export { queueOf } from './flow.ts';
export { Forwards, queuesOf } from './forwards.ts';
