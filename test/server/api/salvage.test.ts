/** Messages that a server has set aside are published again as a client would publish them. */
import { expect, test } from 'vitest';
import { Broker, type Op, type OpOutcome } from '../../../src/core/broker/index.ts';
import { ReplicatedMetadata } from '../../../src/runtime/metadata/index.ts';
import { queuesFrom } from '../../../src/runtime/queues/index.ts';
import { ManualProposals } from '../../support/memory/connection-harness.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { amqpContent } from '../../core/translation/samples.ts';
import { EndpointHarness } from './endpoint-harness.ts';

function salvager(knowsHeaders = true) {
  const [broker, clock] = [new Broker(), new SimClock()];
  const proposals = new ManualProposals(broker);
  const proposeTogether = (ops: readonly Op[], done: (outcomes: readonly OpOutcome[]) => void): void => {
    const outcomes: OpOutcome[] = [];
    for (const op of ops) proposals.propose(op, (outcome) => outcomes.push(outcome));
    proposals.commitOnce();
    done(outcomes);
  };
  const [queue] = queuesFrom({
    orders: { from: [], messagesMax: 5, sizeMax: 1e6, whenFull: 'refuse', failuresMax: 3 },
  });
  if (queue !== undefined) proposals.propose({ type: 'declareQueue', ...queue }, null);
  const operator = new EndpointHarness({
    ...{ broker, clock, profile: { mqtt: { packetSizeMax: 1_000 }, amqp: { messageSizeMax: 1_024 } } },
    metadata: new ReplicatedMetadata({ broker, proposals, clock, now: () => 1 }),
    changes: { serialised: (_: string, act: () => unknown) => act() },
    replication: {
      pipeline: { isDiskFull: () => false, proposeTogether },
      formats: { mayPropose: () => knowsHeaders },
    },
  });
  const sent = (topic: string, more = {}) =>
    operator.request('POST /salvage', {
      claimId: 'c',
      endedBy: null,
      messages: [
        {
          ...{ place: { seq: 1, index: 0 }, topic, payload: Buffer.from('m'), qos: 1, isRetained: false },
          ...{ properties: Buffer.alloc(0), expiresAt: null },
          ...more,
        },
      ],
    });
  return { broker, sent };
}

test('a message for a queue returns to the queue, and one below $SYS is refused', async () => {
  const { broker, sent } = salvager();
  expect(await sent('$SYS/broker/x')).toMatchObject({ kind: 'refused', code: 'LS_SALVAGE_TOPIC' });
  expect(await sent('$queue/orders')).toEqual({ kind: 'done', published: 1, refused: 0 });
  expect(broker.queues.get('orders')?.queue.length).toBe(1);
});

test('an AMQP message keeps its format, or is translated if the pair does not use that format', async () => {
  const { payload, header } = amqpContent({ body: 'text', priority: 7 });
  const storedBy = async ({ broker, sent }: ReturnType<typeof salvager>) => {
    await sent('$queue/orders', { payload, header });
    return broker.queues.get('orders')?.queue.from(0)?.message.content;
  };
  expect(await storedBy(salvager(true))).toMatchObject({ payload, header });
  expect(await storedBy(salvager(false))).toMatchObject({ payload: Buffer.from('text'), header: undefined });
});
