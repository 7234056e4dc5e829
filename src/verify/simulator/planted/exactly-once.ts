/**
 * A bug in exactly-once delivery: a new active server forgets its clients' QoS 2 state. Source: PROTOCOL.md §1
 * (state); MQTT-4.3.3-2.
 */
import { PUBLISHERS } from '../clients/publisher.ts';
import type { SimHost } from '../pair/host.ts';
import type { Plant } from '../pair/plant.ts';
import { arbiterWith } from './wrappers.ts';

/**
 * A server that becomes active forgets which QoS 2 messages it has received, so it treats a repeat as a new
 * message.
 */
export const qos2DuplicateLetThrough = (): Plant => ({
  arbiter: (arbiter, host) => {
    let epoch = 0;
    return arbiterWith(arbiter, {
      // An active server's first commit is its claim's own entry. All earlier entries are applied by then.
      committed: (stamp) => {
        if (stamp.epoch > epoch) forgetReceived(host);
        epoch = stamp.epoch;
        arbiter.committed(stamp);
      },
    });
  },
});

function forgetReceived({ server }: SimHost): void {
  for (const clientId of PUBLISHERS) server?.broker.sessionOf(clientId)?.qos2.received.clear();
}
