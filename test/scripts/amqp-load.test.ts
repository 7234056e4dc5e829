/**
 * The benchmark's load generator for AMQP counts what a pair has done.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { AmqpLoad, type AmqpShape } from '../../scripts/bench/amqp-load.ts';
import { AmqpPair } from '../support/memory/amqp-pair.ts';

async function started(shape: AmqpShape): Promise<{ pair: AmqpPair; load: AmqpLoad; errors: Error[] }> {
  // Less credit than a transaction needs.
  const pair = await AmqpPair.start({ amqp: { credit: 4 } });
  const errors: Error[] = [];
  const dial = (data: (bytes: Buffer) => void): ((bytes: Uint8Array) => void) => {
    const socket = pair.serving.port.connect({ data, closed: () => undefined }, 'amqp');
    return (bytes) => socket.send(Buffer.from(bytes));
  };
  const load = new AmqpLoad(
    {
      dial,
      addressOf: (n) => `/queue/q${n}`,
      name: 'test',
      now: () => pair.clock.now(),
      onError: (error) => errors.push(error),
    },
    shape,
  );
  return { pair, load, errors };
}

const SHAPE: AmqpShape = { producers: 2, window: 8, payload: 256, batch: null };

test.each([null, 10])(
  'with batches of %s, every message is accepted and received once, in order',
  async (batch) => {
    const { pair, load, errors } = await started({ ...SHAPE, batch });
    // More than the consumers' first credit.
    expect(await pair.until(() => errors.length > 0 || load.counts.received > 2_200, 15_000)).toBe(true);
    load.stopSending();
    await pair.run(1_000);
    const { sent } = load.counts;
    expect([errors, load.counts]).toEqual([[], { sent, accepted: sent, received: sent, outOfOrder: 0 }]);
    expect([pair.lengthOf('q0'), pair.lengthOf('q1'), Math.min(...load.latenciesMs) > 0]).toEqual([
      0,
      0,
      true,
    ]);
  },
);

test('a backlog has exactly its number of messages, and no consumer takes them', async () => {
  const { pair, load, errors } = await started({ ...SHAPE, producers: 1, backlog: 21 });
  await pair.run(2_000);
  expect([errors, load.counts.accepted, pair.lengthOf('q0')]).toEqual([[], 21, 21]);
});
