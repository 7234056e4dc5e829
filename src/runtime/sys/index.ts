/**
 * The figures that the active server publishes below `$SYS/`. They are never replicated, written to the
 * journal or acknowledged. Connected clients get them with QoS 0, and after a failover the other server
 * publishes its own.
 */
export { LoadAverage } from './load-average.ts';
export { type SysPairView, type SysSnapshot } from './topics.ts';
export { SysPublisher } from './sys-publisher.ts';
export { TrafficCounters } from './traffic-counters.ts';
