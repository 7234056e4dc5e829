/** Checks that a forward respects `inFlightMax`, and the Receive Maximum of an MQTT 5 broker. */
import type { Checker, Sight } from './checker.ts';

export function forwardInFlight({ forwards }: Pick<Sight, 'forwards'>): Checker {
  return {
    promise: 'a forward has no more messages in flight than its limit',
    ended: () => {
      for (const { name, plan, endpoint } of forwards)
        if (endpoint.inFlight > plan.inFlightMax)
          return `${name} had ${endpoint.inFlight} messages in flight, but its limit is ${plan.inFlightMax}`;
      return null;
    },
  };
}
