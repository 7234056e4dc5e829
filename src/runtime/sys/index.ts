/**
 * The figures that the active server publishes below `$SYS/`. They are never replicated, written to the
 * journal or acknowledged. Connected clients get them with QoS 0, and after a failover the other server
 * publishes its own.
 */
export { Load } from './load.ts';
export { type PairSight, type SysSnapshot } from './contents.ts';
export { SysTopics } from './sys-topics.ts';
export { Traffic } from './traffic.ts';
