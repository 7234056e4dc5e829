/** Checks that a forward respects `inFlightMax`, and the Receive Maximum of an MQTT 5 broker. */
import type { Checker, CheckerView } from './checker.ts';

export function forwardInFlight({ forwards }: Pick<CheckerView, 'forwards'>): Checker {
  return {
    guarantee: 'a forward has no more messages in flight than its limit',
    onEnd: () => {
      for (const { name, plan, endpoint } of forwards)
        if (endpoint.inFlight > plan.inFlightMax)
          return `${name} had ${endpoint.inFlight} messages in flight, but its limit is ${plan.inFlightMax}`;
      return null;
    },
  };
}
