/**
 * Faults of a server process. The kernel of its machine continues: it closes connections, releases the lock,
 * and keeps what was written.
 */
import type { FaultAction } from './fault.ts';

export const crash: FaultAction = ({ machine, later }) => {
  machine.crash();
  later(() => machine.start());
};

/**
 * Freezes the broker. Its keeper releases the lock after missing several heartbeats. Source: PROTOCOL.md §2
 * Keeper.
 */
export const freezeProcess: FaultAction = ({ machine, later }) => {
  machine.freeze('process');
  later(() => machine.thaw());
};

const LONG_TURN_MS = { min: 500, max: 8_000 };

/**
 * Blocks the event loop, as an expensive client or command could. Timers that are due run before anything is
 * read.
 */
export const longTurn: FaultAction = ({ machine, random }) =>
  machine.longTurn(LONG_TURN_MS.min + random.unit() * (LONG_TURN_MS.max - LONG_TURN_MS.min));
