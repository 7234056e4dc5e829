/** Checks how the server closes a connection after an MQTT 5 violation. Source: MQTT 5.0 §4.13. */
import { expect } from 'vitest';

const code = (reason: number): string => `0x${reason.toString(16).padStart(2, '0')}`;

/** The last packet was a DISCONNECT with one of these reasons, and the connection is closed. */
export function expectDisconnect(received: readonly string[], ...reasons: readonly number[]): void {
  expect(reasons.map((reason) => [`disconnect ${code(reason)}`, 'closed'])).toContainEqual(
    received.slice(-2),
  );
}

/**
 * The CONNECT was refused with one of these reasons, or without an answer, which the specification allows.
 */
export function expectRefusal(received: readonly string[], ...reasons: readonly number[]): void {
  expect([['closed'], ...reasons.map((reason) => [`connack ${code(reason)}`, 'closed'])]).toContainEqual(
    received,
  );
}
