/**
 * Checks that the first copies of each publisher's messages arrive in the order in which they were sent.
 * Errors of the client don't count: if the connection of MQTT.js breaks while it sends messages again, it may
 * skip one and send it after later ones. Source: MQTT-4.6.0-1, MQTT-4.6.0-5.
 */
import type { WireEvent } from './wire.ts';

/**
 * `received`: the numbers of one publisher's messages, in the order of their arrival. `wire`: this
 * publisher's events, in order.
 */
export function orderViolations(received: readonly number[], wire: readonly WireEvent[]): string[] {
  const violations: string[] = [];
  const had = new Set<number>();
  let highest = 0;
  for (const number of received) {
    if (!had.has(number) && number < highest && !wasLeftOut(number, highest, wire))
      violations.push(`${number} came after ${highest}`);
    had.add(number);
    highest = Math.max(highest, number);
  }
  return violations;
}

/**
 * Returns true if the client sent `later` on some connection without first sending `earlier`, which was not
 * acknowledged.
 */
function wasLeftOut(earlier: number, later: number, wire: readonly WireEvent[]): boolean {
  const sentOn = new Set<number>();
  for (const { what, number, connection } of wire) {
    if (number === earlier && what === 'acked') return false;
    if (number === earlier) sentOn.add(connection);
    if (number === later && what === 'sent' && !sentOn.has(connection)) return true;
  }
  return false;
}
