/** Measures what a consumer gets while producers offer twice as much as the pair can carry. */
import type { Bench } from '../bench.ts';
import { startedAmqpPair } from '../brokers.ts';
import { offerTo, peakOf, PROTOCOLS } from '../overload-traffic.ts';

export const overload: Bench = {
  name: 'overload',
  question: 'How much of its peak rate does a consumer get at twice the load that the pair can carry?',
  setup:
    'Messages of 256 B, and up to 64 unacknowledged ones for each producer. MQTT: 2,000 devices and one durable subscriber with the default window of 100. AMQP: 200 producers and one consumer of their queue, with a credit of 100. The offered rate rises by half until the consumer gets less than half of it; its best rate is the peak. Then twice the peak is offered. The load generator shares the machine.',
  unit: 'messages per second; per cent of the peak',
  columns: { peak: '1/s', acknowledged: '1/s', delivered: '1/s', share: '%', lost: '' },
  needsBuild: true,
  takesOthers: false,
  runs: 1,
  options: { seconds: { default: '8', text: 'measured seconds at twice the peak' } },
  async run(session) {
    const pair = await startedAmqpPair(session);
    await session.alternate(
      PROTOCOLS.map((protocol) => ({
        name: `twice the peak, ${protocol}`,
        measure: async () => {
          const offer = offerTo(session, pair, protocol);
          const peak = session.options.isQuick ? (await offer(2_000, 1)).delivered : await peakOf(offer, 2);
          const carried = await offer(2 * peak, session.either(session.number('seconds'), 1));
          if (carried.lost > 0) process.exitCode = 1;
          return { figures: { peak, ...carried, share: (100 * carried.delivered) / peak } };
        },
      })),
    );
  },
};
