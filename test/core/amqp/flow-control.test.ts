/** Credit, windows and unfinished messages, where other brokers have had bugs. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CONDITION, encodeAmqpFrame } from '../../../src/core/amqp/index.ts';
import type { ServerFrame } from './frame-checker.ts';
import { failed, only, RawAmqpClient } from './raw-client.ts';
import { begun, connect, TestEngine } from './test-engine.ts';

const step = fc.oneof(
  fc.record({
    type: fc.constant('flow'),
    credit: fc.oneof(fc.nat(4), fc.constantFrom(1000, 2 ** 30)),
    drain: fc.boolean(),
    window: fc.constantFrom(0, 1, 3, 1000),
  }),
  fc.record({ type: fc.constant('message'), size: fc.constantFrom(10, 1200) }),
  fc.record({ type: fc.constantFrom('serverReads', 'clientReads') }),
);

// Source: rabbitmq-server#15883, rhea#201, rhea#204.
test('in any order of flows, drains and messages, across 2³², the server sends what was granted and no more', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 6 }),
      fc.array(step, { maxLength: 60, size: 'max' }),
      (before, steps) => {
        const firstSerial = 2 ** 32 - before;
        const server = new TestEngine((bytes) => client.receive(bytes), { firstSerial });
        const client: RawAmqpClient = new RawAmqpClient((bytes) => server.run(bytes));
        client.open({ frameSizeMax: 512 }).begin().receiver(0, 'q').take();
        // Both directions are delayed. The counts start at 0 and don't wrap around.
        const toServer: (() => void)[] = [];
        const toClient: ServerFrame[] = [];
        const granted = { messages: 0, frames: 100_000 };
        const sent = { messages: 0, frames: 0, isUnfinished: false };
        const seen = { messages: 0, frames: 0, limit: 0, isDraining: false, payloads: [] as Buffer[] };
        const queued: Buffer[] = [];
        const serial = (count: number): number => (firstSerial + count) % 2 ** 32;
        const advanced = (count: number, to: number | null): number =>
          count + (((to ?? 0) - serial(count)) >>> 0);

        const collect = (): void => {
          server.run();
          for (const frame of client.take()) {
            toClient.push(frame);
            if (frame.type === 'flow') {
              expect(sent.isUnfinished).toBe(false);
              const count = advanced(sent.messages, frame.deliveryCount);
              expect(count).toBe(Math.max(granted.messages, sent.messages));
              sent.messages = count;
            }
            if (frame.type !== 'transfer') continue;
            expect(sent.frames).toBeLessThan(granted.frames);
            if (!sent.isUnfinished) expect(sent.messages++).toBeLessThan(granted.messages);
            sent.frames += 1;
            sent.isUnfinished = frame.hasMore;
          }
        };
        const flow = (credit: number, drain: boolean, window: number): void => {
          const { messages, frames } = seen;
          seen.limit = messages + credit;
          seen.isDraining = drain;
          toServer.push(() => {
            granted.messages = messages + credit;
            granted.frames = frames + window;
            const counts = { deliveryCount: serial(messages), nextIncomingId: serial(frames) };
            client.flow({ handle: 0, credit, drain, incomingWindow: window, ...counts });
            collect();
          });
        };
        const clientReads = (): void => {
          const frame = toClient.shift();
          if (frame?.type === 'flow') seen.messages = advanced(seen.messages, frame.deliveryCount);
          if (frame?.type !== 'transfer') return;
          seen.frames += 1;
          seen.payloads.push(frame.payload);
          if (!frame.hasMore) seen.messages += 1;
        };
        const settle = (): void => {
          while (toServer.length > 0) toServer.shift()?.();
          while (toClient.length > 0) clientReads();
        };

        for (const one of steps) {
          if (one.type === 'flow') flow(one.credit, one.drain, one.window);
          else if (one.type === 'message') {
            queued.push(Buffer.alloc(one.size, queued.length));
            server.fill('q', ...queued.slice(-1));
            collect();
          } else if (one.type === 'serverReads') toServer.shift()?.();
          else clientReads();
        }
        settle();
        // Only the window opens. The last flow's credit and drain must then take full effect.
        granted.frames = Infinity;
        client.flow();
        collect();
        settle();
        if (seen.isDraining || server.queue('q').length > 0)
          expect(seen.messages).toBeGreaterThanOrEqual(seen.limit);
        flow(100, true, 1000);
        settle();
        expect(seen.messages).toBe(seen.limit);
        expect(Buffer.concat(seen.payloads).equals(Buffer.concat(queued))).toBe(true);
      },
    ),
    { numRuns: 300 },
  );
});

// Source: go-amqp#25, amqpnetlite#242.
test('with a window of one frame and flows without a handle, three links take turns with messages of five frames', () => {
  const { server, client } = connect();
  const message = (link: number, n: number): Buffer => Buffer.alloc(2200, `${link}${n}`);
  client.window = 0;
  client.open({ frameSizeMax: 512 }).begin();
  for (const link of [0, 1, 2]) {
    server.fill(`q${link}`, message(link, 0), message(link, 1));
    client.receiver(link, `q${link}`).flow({ handle: link, credit: 10 });
  }
  expect(only('transfer', client.take())).toEqual([]);
  client.window = 1;
  for (const n of [0, 1])
    for (const link of [0, 1, 2]) {
      const rounds = Array.from({ length: 5 }, () => only('transfer', client.flow().take()));
      expect(rounds).toMatchObject(
        [true, true, true, true, false].map((hasMore) => [{ handle: link, hasMore }]),
      );
      expect(Buffer.concat(rounds.flat().map(({ payload }) => payload))).toEqual(message(link, n));
    }
});

// Source: artemis#5355.
test("a connection that is cut in any of a message's 20 frames leaves no message and no memory", () => {
  const frames = Array.from({ length: 20 }, (_, n) =>
    encodeAmqpFrame(
      0,
      { type: 'transfer', handle: 0, deliveryId: 0, tag: Buffer.from('t'), hasMore: n < 19 },
      Buffer.alloc(100),
    ),
  );
  const bytes = Buffer.concat(frames);
  const cutAt = (size: number): readonly number[] => {
    const { server, client } = begun(({ client }) => client.sender(0, 'q'));
    client.sendBytes(bytes.subarray(0, size));
    server.connection.lose();
    return [server.queue('q').length, server.heldBytes];
  };
  let start = 0;
  for (const { length } of frames) {
    for (const within of [0, 4, 12, length - 1]) expect(cutAt(start + within)).toEqual([0, 0]);
    start += length;
  }
  expect(cutAt(start)).toEqual([1, 0]);
});

test('unfinished messages beyond the budget end the link that passes it', () => {
  const { server, client } = begun(({ client }) => client.sender(0, 'q').sender(1, 'q'), { budgetBytes: 5 });
  client
    .transfer(0, 'abc', { hasMore: true })
    .transfer(1, 'de', { hasMore: true })
    .more(1, 'f', { hasMore: true });
  expect(client.take()).toMatchObject([{ handle: 1, ...failed('detach', CONDITION.resourceLimitExceeded) }]);
  client.more(0, 'gh');
  expect([server.texts('q'), server.heldBytes]).toEqual([['abcgh'], 0]);
});
