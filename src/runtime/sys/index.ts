/**
 * The figures that the active server publishes below `$SYS/`. They are never replicated, written to the
 * journal or acknowledged. Connected clients get them with QoS 0, and after a failover the other server
 * publishes its own.
 */
export { LoadAverage } from './load.ts';
export { type SysPairView, type SysSnapshot } from './contents.ts';
export { SysPublisher } from './sys-topics.ts';
export { TrafficCounters } from './traffic.ts';
