/**
 * Consumers without a session: outcomes, selectors, browsers, priority, delay and groups. Source: docs/QUEUES.md.
 *
 * @module-tag slow
 */
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { KINDS } from '../../../src/core/broker/checkpoint/keys.ts';
import { fromDeadLetter, PAGING, type Message } from '../../../src/core/broker/index.ts';
import { LastOwners } from '../../../src/core/broker/queues/last-owners.ts';
import { subscribePacket } from '../../support/memory/connection-harness.ts';
import {
  DestinationServer,
  limitsFor,
  numbered,
  Receiver,
  submission,
  type Received,
} from './destination-harness.ts';

const WITHOUT_BACKOFF = { queueSettings: { '*': { redeliveryDelay: 0 } } };

describe('outcomes', () => {
  test('each outcome in one turn has its own effect, and requeued messages keep their position', async () => {
    const server = await DestinationServer.start();
    server.send('q', numbered(7));
    const reader = server.receiver('q', { credit: 6 });
    const { consumer } = reader;
    consumer.acknowledge(reader.next().unacked);
    consumer.reject(reader.next().unacked, 'no paper');
    const [released, failed, expired, twice] = reader.take().map(({ unacked }) => unacked);
    consumer.fail(failed, 'no ink');
    consumer.release(released);
    consumer.expire(expired);
    consumer.acknowledge(twice);
    consumer.release(twice);
    // Nothing is committed yet.
    reader.flow(9);
    expect(reader.texts()).toEqual(['2', '3:1', '6']);
    server.commit();
    expect([server.textsIn('q'), server.textsIn('DLQ.q'), server.drops.of('q').expired]).toEqual([
      ['2', '3', '6'],
      ['1'],
      1,
    ]);
    await server.failOver();
  });

  test.each([
    ['clean', ['0', '1'], ['0:1', '1:1']],
    ['interrupted', ['0:1', '1:1'], ['0:1', '1:1']],
    ['lost', ['0:2', '1:1'], ['0:2', '1:1']],
  ] as const)(
    'after two consumers that end %s, the next gets %j, and after a failover %j',
    async (end, next, later) => {
      const server = await DestinationServer.start(WITHOUT_BACKOFF);
      server.send('q', numbered(2));
      for (const _ of [1, 2]) server.receiver('q').close(end);
      expect(server.receiver('q').texts()).toEqual(next);
      server.checkpoint();
      await server.failOver();
      server.send('q', ['new']);
      expect(server.receiver('q').texts()).toEqual([...later, 'new']);
    },
  );

  test('a message that fails 19 times, and once more after a takeover, is a dead letter', async () => {
    const server = await DestinationServer.start(WITHOUT_BACKOFF);
    server.send('q', ['poison']);
    const reader = server.receiver('q');
    for (let n = 0; n < 19; n += 1) {
      const { unacked, deliveryCount } = reader.next();
      expect(deliveryCount).toBe(n);
      reader.consumer.fail(unacked, 'it threw');
      // Several failures are uncommitted at a time.
      if (n % 4 === 2) server.commit();
      else server.serving.connections.deliverReady();
      if (n === 10) server.checkpoint();
    }
    await server.failOver();
    const next = server.receiver('q');
    const { unacked, deliveryCount } = next.next();
    next.consumer.fail(unacked, 'it threw');
    server.commit();
    expect([deliveryCount, next.texts(), server.textsIn('q'), server.textsIn('DLQ.q')]).toEqual([
      19,
      [],
      [],
      ['poison'],
    ]);
  });

  test('of 1,000 prefetched messages, only the one that kills its consumer 20 times is a dead letter', async () => {
    const server = await DestinationServer.start({ ...WITHOUT_BACKOFF, paging: PAGING });
    server.send('q', numbered(1000));
    for (let n = 0; n < 20; n += 1) {
      server.receiver('q').close('lost');
      if (n !== 9) continue;
      server.checkpoint();
      await server.failOver();
    }
    expect(server.textsIn('DLQ.q')).toEqual(['0']);
    expect(server.receiver('q').texts()).toEqual(
      numbered(1000)
        .slice(1)
        .map((text) => `${text}:1`),
    );
  });

  test.each([1, 9])(
    'a message that is released again and again becomes a dead letter, with a credit of %i, but not by a consumer that stops',
    async (credit) => {
      const server = await DestinationServer.start({ autoQueues: limitsFor('*', { failuresMax: 2 }) });
      server.send('q', ['poison', 'next']);
      const reader = server.receiver('q', { credit: 0 });
      const releases = (flow: number): number => {
        for (let count = 0; count < 50; count += 1) {
          reader.flow(flow);
          if (reader.received[0]?.text !== 'poison') return count;
          for (const { unacked } of reader.take()) reader.consumer.release(unacked);
          server.serving.proposals.commit();
        }
        return Infinity;
      };
      expect([releases(2), releases(credit)]).toEqual([Infinity, 21]);
      server.commit();
      expect(server.textsIn('DLQ.q')).toEqual(['poison']);
    },
  );

  test('annotations come with the next delivery, also after a restore', async () => {
    const server = await DestinationServer.start();
    server.send('q', ['m']);
    const reader = server.receiver('q');
    reader.consumer.fail(reader.next().unacked, null, Buffer.from('note'));
    server.commit();
    expect(reader.next()).toMatchObject({ deliveryCount: 0, annotations: Buffer.from('note') });
    server.checkpoint();
    await server.failOver();
    expect(server.receiver('q').next().annotations).toEqual(Buffer.from('note'));
  });

  test('a presettled message is sent when its removal is committed, and returns if its consumer has closed', async () => {
    const server = await DestinationServer.start();
    server.send('q', numbered(3));
    const reader = server.receiver('q', { mode: 'presettled', credit: 0 });
    reader.flow(2, true);
    expect([reader.texts(), reader.isDraining]).toEqual([[], true]);
    server.commit();
    expect([reader.texts(), server.textsIn('q')]).toEqual([['0', '1'], ['2']]);
    reader.flow(1);
    reader.close();
    expect([reader.texts(), server.textsIn('q')]).toEqual([[], ['2']]);
    await server.failOver();
  });

  test('an expired message becomes a dead letter if its queue says so', async () => {
    const server = await DestinationServer.start({
      autoQueues: limitsFor('q*', { whenExpired: 'deadLetter' }),
    });
    for (const name of ['q', 'other'])
      server.send(name, ['old'], { expiresAt: server.context.pairClock.now() + 5 });
    await server.run(2000);
    const letter = server.broker.queues.get('DLQ.q')?.queue.from(0)?.message.content;
    expect(letter && fromDeadLetter(letter).letter?.why).toBe('it has expired');
    expect([server.drops.of('q').expired, server.drops.of('other').expired, server.textsIn('q')]).toEqual([
      0,
      1,
      [],
    ]);
  });

  test('an MQTT reader and a consumer take turns', async () => {
    const server = await DestinationServer.start();
    const reader = server.receiver('q');
    const client = server.serving.connected('device');
    client.send(subscribePacket(1, '$queue/q'));
    server.commit();
    client.received();
    server.send('q', numbered(4));
    expect([reader.texts(), client.packets().length]).toEqual([['0', '2'], 2]);
  });
});

describe('selectors and browsers', () => {
  test('consumers with different selectors get each message once, also one that another gives back', async () => {
    const server = await DestinationServer.start();
    for (const [n, colour] of ['red', 'blue', 'red', 'green'].entries())
      server.send('q', [`${n}`], { set: { colour } });
    const red = server.receiver('q', { selector: "colour = 'red'" });
    const notBlue = server.receiver('q', { selector: "colour <> 'blue'" });
    expect([red.received.map(({ text }) => text), notBlue.texts()]).toEqual([['0', '2'], ['3']]);
    red.consumer.acknowledge(red.next().unacked);
    // The acknowledgement is not committed yet.
    red.consumer.close('clean');
    expect([server.receiver('q').texts(), notBlue.texts()].flat().sort()).toEqual(['1', '2']);
  });

  test('a selector reads a backlog of 100,000 once, in short turns, and then only what is new or requeued', async () => {
    const server = await DestinationServer.start({ paging: { ...PAGING, memoryBytes: 0 } });
    server.destinations.ensureQueue('q');
    const backlog = Array(1000).fill(submission('$queue/q', 'a', { set: { kind: 'A' } }));
    for (let n = 0; n < 100; n += 1) server.submit(backlog);
    server.send('q', ['b1'], { set: { kind: 'B' } });
    server.checkpoint();
    const pages = server.store.entries().filter(({ key }) => key[0] === KINDS.page).length;
    server.store.takeReads(KINDS.page);
    const [a, b] = [
      server.receiver('q', { selector: "kind = 'A'", credit: 1 }),
      server.receiver('q', { selector: "kind = 'B'" }),
    ];
    b.flow(10, true);
    expect([b.texts(), b.isDraining, server.store.takeReads(KINDS.page) < pages / 20]).toEqual([
      [],
      true,
      true,
    ]);
    await server.run(0);
    expect([b.texts(), b.isDraining]).toEqual([['b1'], false]);
    // Without a cache, each turn also reads the first page and its own again.
    expect(server.store.takeReads(KINDS.page)).toBeLessThan(pages * 1.7);
    b.flow(10);
    a.consumer.fail(a.next().unacked, 'it threw');
    server.send('q', ['b2'], { set: { kind: 'B' } });
    await server.run(0);
    expect(b.texts()).toEqual(['b2']);
    expect(server.store.takeReads(KINDS.page)).toBeLessThan(20);
  });

  test('a browser shows what is not acknowledged, once, and removes nothing', async () => {
    const server = await DestinationServer.start();
    for (const n of numbered(4)) server.send('q', [n], { set: { n } });
    const reader = server.receiver('q', { credit: 2 });
    reader.consumer.acknowledge(reader.next().unacked);
    const browser = server.receiver('q', { mode: 'browse', credit: 0 });
    browser.flow(9, true);
    expect([browser.texts(), browser.isDraining]).toEqual([['1', '2', '3'], false]);
    reader.close();
    browser.flow(9, true);
    expect([browser.texts(), browser.isDraining]).toEqual([[], false]);
    expect(server.receiver('q', { mode: 'browse', selector: "n = '2'" }).texts()).toEqual(['2']);
    expect(server.receiver('q').texts()).toEqual(['1', '2', '3']);
  });
});

describe('priority and delay', () => {
  test.each([false, true])(
    'messages leave by priority, and in order within one (after a restore: %s)',
    async (isRestored) => {
      const server = await DestinationServer.start();
      for (const text of ['1a', '4a', '9a', '4b', '9b'])
        server.send('q', [text], { amqp: { priority: Number(text[0]) } });
      server.checkpoint();
      if (isRestored) await server.failOver();
      const reader = server.receiver('q', { credit: 3 });
      const [first] = reader.received;
      expect(reader.take().map(({ text }) => text)).toEqual(['9a', '9b', '4a']);
      reader.consumer.release(first.unacked);
      server.send('q', ['7a'], { amqp: { priority: 7 } });
      reader.flow(9);
      expect(reader.take().map(({ text }) => text)).toEqual(['9a', '7a', '4b', '1a']);
      server.commit({ type: 'endQueue', name: 'q' });
      server.checkpoint();
      expect(server.store.entries().filter(({ key }) => key[0] === KINDS.priorities)).toEqual([]);
    },
  );

  test('an urgent message passes a backlog without a search, and neither it nor delays keep messages in memory', async () => {
    const server = await DestinationServer.start({ paging: { ...PAGING, memoryBytes: 0 } });
    const reader = server.receiver('q');
    const deliverAt = server.context.pairClock.now() + 60_000;
    server.send('q', numbered(20_000), { amqp: { deliverAt } });
    await server.run(0);
    server.checkpoint();
    server.store.takeReads(KINDS.page);
    server.send('q', ['urgent'], { amqp: { priority: 9 } });
    expect([reader.texts(), server.store.takeReads(KINDS.page) < 3]).toEqual([['urgent'], true]);
    expect(server.broker.stats().queuedMemoryBytes).toBeLessThan(200_000);
    await server.run(60_020);
    expect(reader.texts()).toEqual(numbered(999));
  });

  test('a delayed message is not early, holds up no other, and is due after a failover', async () => {
    const server = await DestinationServer.start();
    const now = server.context.pairClock.now();
    for (const delay of [5000, 2000]) server.send('q', [`${delay}`], { amqp: { deliverAt: now + delay } });
    server.send('q', ['now']);
    const reader = server.receiver('q');
    await server.run(1999);
    expect([reader.received.length, server.receiver('q', { mode: 'browse' }).texts()]).toEqual([1, ['now']]);
    await server.run(21);
    expect(reader.received.map(({ text }) => text)).toEqual(['now', '2000']);
    for (const { unacked } of reader.take()) reader.consumer.acknowledge(unacked);
    server.commit();
    server.checkpoint();
    await server.failOver();
    const next = server.receiver('q');
    await server.run(2900);
    expect(next.texts()).toEqual([]);
    await server.run(100);
    expect(next.take().map(({ text }) => text)).toEqual(['5000']);
  });
});

describe('message groups', () => {
  const sendGrouped = (server: DestinationServer, ...texts: string[]): void => {
    for (const text of texts) server.send('q', [text], { amqp: { groupId: text.charAt(0) } });
  };

  test('a group stays with its consumer, other groups pass it, and it moves in order when that consumer closes', async () => {
    const server = await DestinationServer.start();
    const [one, two] = [server.receiver('q', { credit: 2 }), server.receiver('q')];
    sendGrouped(server, 'a1', 'a2', 'a3', 'b1', 'a4', 'b2');
    expect([one.texts(), two.texts()]).toEqual([
      ['a1', 'a2'],
      ['b1', 'b2'],
    ]);
    one.flow(1);
    expect(one.texts()).toEqual(['a3']);
    one.close();
    expect(two.texts()).toEqual(['a1', 'a2', 'a3', 'a4']);
  });

  /** Acknowledges what the reader has received, and returns the texts. */
  const worked = (server: DestinationServer, reader: Receiver): string[] => {
    for (const { unacked } of reader.received) reader.consumer.acknowledge(unacked);
    server.commit();
    return reader.texts();
  };

  test('a group stays with a consumer that has acknowledged everything, even without credit, until it closes', async () => {
    const server = await DestinationServer.start();
    const [one, two] = [server.receiver('q', { credit: 3 }), server.receiver('q')];
    for (const text of ['a1', 'a2', 'a3']) {
      sendGrouped(server, text);
      expect(worked(server, one)).toEqual([text]);
    }
    sendGrouped(server, 'a4', 'b1', 'a5');
    expect(worked(server, two)).toEqual(['b1']);
    one.close();
    expect(worked(server, two)).toEqual(['a4', 'a5']);
    const three = server.receiver('q');
    sendGrouped(server, 'c1', 'a6', 'b2');
    expect([two.texts(), three.texts()].map((texts) => texts.filter((text) => text !== 'c1'))).toEqual([
      ['a6', 'b2'],
      [],
    ]);
  });

  /** After a takeover, one consumer has returned and got these messages. */
  async function takenOver(...texts: string[]): Promise<[DestinationServer, Receiver]> {
    const server = await DestinationServer.start();
    server.handle('q');
    sendGrouped(server, ...texts);
    server.checkpoint();
    await server.failOver();
    return [server, server.receiver('q')];
  }

  test('after a takeover, later consumers get their share of the groups, each when its messages are settled', async () => {
    const [server, one] = await takenOver('a1', 'b1', 'c1');
    const [stopped, two, three] = [
      server.receiver('q', { credit: 0 }),
      server.receiver('q'),
      server.receiver('q', { credit: 0 }),
    ];
    three.flow(10);
    sendGrouped(server, 'a2', 'b2', 'c2', 'a3');
    expect([two.texts(), three.texts()]).toEqual([[], []]);
    expect(worked(server, one)).toEqual(['a1:1', 'b1:1', 'c1:1', 'c2']);
    expect([stopped.texts(), two.texts(), three.texts()]).toEqual([[], ['a2', 'a3'], ['b2']]);
  });

  test.each([
    ['a single group', ['a'], 0, []],
    ['a consumer that is back in time', ['a', 'b'], 299_000, ['a']],
    ['one that comes later', ['a', 'b'], 301_000, []],
  ])('what moves after a takeover: %s', async (_, groups, ms, moved) => {
    const [server, one] = await takenOver(...groups);
    worked(server, one);
    await server.run(ms);
    const two = server.receiver('q');
    sendGrouped(server, ...groups);
    expect(two.texts()).toEqual(moved);
  });

  test('a consumer that needs more of a moving group gets it after 30 s, and the group moves afterwards', async () => {
    const [server, one] = await takenOver('a1', 'b1');
    const two = server.receiver('q');
    sendGrouped(server, 'a2');
    await server.run(30_100);
    expect(worked(server, one)).toEqual(['a1:1', 'b1:1', 'a2']);
    sendGrouped(server, 'a3');
    expect(two.texts()).toEqual(['a3']);
  });

  test.each(['previous', 'next'])(
    'a moving group stays in order if its %s consumer closes',
    async (which) => {
      const [server, one] = await takenOver('a1', 'b1');
      const two = server.receiver('q');
      sendGrouped(server, 'a2');
      (which === 'previous' ? one : two).close();
      expect(worked(server, which === 'previous' ? two : one)).toEqual(['a1:1', 'b1:1', 'a2']);
    },
  );

  test('a group moves when the transaction of its closed consumer ends', async () => {
    const server = await DestinationServer.start();
    const [one, two] = [server.receiver('q', { credit: 1 }), server.receiver('q')];
    sendGrouped(server, 'a1', 'a2');
    const transaction = server.destinations.beginTransaction();
    transaction.acknowledge(one.next().unacked);
    one.close();
    expect(two.texts()).toEqual([]);
    server.commitTransaction(transaction);
    expect(two.texts()).toEqual(['a2']);
  });

  test('a group moves if its next message is too long for its consumer', async () => {
    const server = await DestinationServer.start();
    const handle = server.handle('q');
    const fits = ({ payload }: Message): boolean => payload.length < 3;
    const one = new Receiver(server, (options) => handle.consume({ ...options, fits }, null), {});
    const two = server.receiver('q');
    sendGrouped(server, 'a1');
    expect(worked(server, one)).toEqual(['a1']);
    sendGrouped(server, 'a2, long', 'a3');
    expect(two.texts()).toEqual(['a2, long', 'a3']);
  });

  test.each([
    { isDurable: true, isShared: false },
    { isDurable: false, isShared: false },
    { isDurable: true, isShared: true },
    { isDurable: false, isShared: true },
  ])('a subscription remembers groups only if it is shared: %o', async ({ isDurable, isShared }) => {
    const server = await DestinationServer.start();
    const { destinations } = server;
    const remember = vi.spyOn(LastOwners.prototype, 'set');
    onTestFinished(() => remember.mockRestore());
    const name = { owner: { container: 'c', user: null }, name: 's', isGlobal: false };
    const selection = { filter: 't', selector: null, isNoLocal: false };
    const local = { ...selection, container: 'c', sharedAs: isShared ? name : null };
    const reader = isDurable
      ? server.receiver(
          server.handle((callbacks) =>
            destinations.subscriptions.open({ ...name, ...selection, isShared }, callbacks),
          ),
          { credit: 1 },
        )
      : new Receiver(server, (options) => destinations.subscriptions.consumeTopic(local, options), {
          credit: 1,
        });
    server.submit(
      ['a1', 'b1', 'a2'].map((text) => submission('t', text, { amqp: { groupId: text.charAt(0) } })),
    );
    expect(worked(server, reader)).toEqual(['a1']);
    reader.flow(2);
    expect([worked(server, reader), remember.mock.calls.length]).toEqual([['b1', 'a2'], isShared ? 3 : 0]);
  });

  test('the consumers of the last 10,000 groups are remembered, and never more than 20,000', () => {
    const owners = new LastOwners<string>();
    const ids = numbered(35_000);
    for (const id of ids) owners.set(id, 'one');
    const known = ids.filter((id) => owners.get(id) !== null);
    expect([known.slice(-10_000), known.length < 20_000]).toEqual([ids.slice(-10_000), true]);
    owners.set('25000', 'two');
    owners.forget('two');
    expect([owners.get('25000'), owners.get('25001')]).toEqual([null, 'one']);
  });
});

test('with random consumers, outcomes and failovers, no message is lost, held twice, or repeated unmarked', async () => {
  const step = fc.tuple(fc.nat(13), fc.nat(999), fc.nat(999));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 30, maxLength: 120, size: 'max' }), async (steps) => {
      const server = await DestinationServer.start({ autoQueues: limitsFor('*', { failuresMax: 3 }) });
      const held = new Map<Receiver, Received[]>();
      const [sent, acknowledged, used] = [new Set<string>(), new Set<string>(), new Set<string>()];
      const collect = (): void => {
        for (const [reader, own] of held)
          for (const received of reader.take()) {
            const { text, deliveryCount, message } = received;
            const others = [...held].flatMap(([other, its]) => (other === reader ? [] : its));
            expect([...others, ...own].map((one) => one.text)).not.toContain(text);
            if (used.has(text)) expect(deliveryCount).toBeGreaterThan(0);
            expect(message.deliverAt ?? 0).toBeLessThanOrEqual(server.context.pairClock.now());
            if (message.groupId !== null)
              expect(others.map((one) => one.message.groupId)).not.toContain(message.groupId);
            own.push(received);
          }
      };
      for (const [kind, a, b] of steps) {
        const [reader, own = []] = [...held][a % held.size] ?? [];
        if (kind < 4) {
          const text = `m${sent.size}`;
          sent.add(text);
          const deliverAt = server.context.pairClock.now() + b;
          const amqp = [{ priority: b % 10 }, { deliverAt }, { groupId: `${b % 3}`, priority: 3 + (a % 2) }][
            kind
          ];
          server.send('q', [text], amqp ? { amqp } : { set: { n: `${b % 2}` } });
        } else if (kind === 4)
          held.set(server.receiver('q', { credit: b % 4, selector: a % 2 ? null : `n = '${b % 2}'` }), []);
        else if (kind === 5) reader?.flow(b % 5, b % 7 === 0);
        else if (kind === 6 && reader) {
          held.delete(reader);
          if (b % 3 > 0) for (const { text } of own) used.add(text);
          reader.close((['clean', 'lost', 'interrupted'] as const)[b % 3]);
        } else if (kind === 7) await server.run(b);
        else if (kind === 8) server.checkpoint();
        else if (kind === 9 && b % 3 === 0) {
          for (const { text } of [...held.values()].flat()) used.add(text);
          held.clear();
          await server.failOver();
        } else if (reader && own.length > 0) {
          const [{ text, unacked }] = own.splice(b % own.length, 1) as [Received];
          if (kind === 10) reader.consumer.release(unacked);
          else if (kind === 11) reader.consumer.fail(unacked, 'it threw');
          else reader.consumer.acknowledge(unacked);
          if (kind !== 10) used.add(text);
          if (kind !== 10 && kind !== 11) acknowledged.add(text);
          server.serving.connections.deliverReady();
        }
        collect();
      }
      for (const reader of held.keys()) reader.consumer.close('clean');
      const last = server.receiver('q');
      await server.run(1100);
      const rest = last.take().map(({ text }) => text);
      expect(rest.toSorted()).toEqual(server.textsIn('q').sort());
      expect(new Set([...rest, ...server.textsIn('DLQ.q'), ...acknowledged])).toEqual(sent);
      await server.failOver();
    }),
    { numRuns: Number(process.env['RUNS'] ?? 60), seed: 48 },
  );
});

test('a consumer gets its messages, and its outcomes are proposed, without a call of the delivery loop', async () => {
  const server = await DestinationServer.start();
  const handle = server.handle('q');
  server.submit(numbered(2).map((text) => submission('$queue/q', text)));
  const receiver = new Receiver(server, (options) => handle.consume(options, null), { credit: 0 });
  const endOfTurn = () => server.clock.runUntil(() => false, 0);
  await endOfTurn();
  receiver.credit = 2;
  receiver.consumer.offer();
  await endOfTurn();
  expect(receiver.received.map(({ text }) => text)).toEqual(['0', '1']);
  for (const { unacked } of receiver.take()) receiver.consumer.acknowledge(unacked);
  await endOfTurn();
  expect(server.serving.proposals.ops).toContain('settleShared');
});

test('after a cancelled drain, a consumer without a connection gets what has become ready meanwhile', async () => {
  const server = await DestinationServer.start();
  server.send('q', ['0']);
  const receiver = server.receiver('q', { credit: 0 });
  server.commit();
  await server.serving.connections.drain();
  receiver.flow(1);
  await server.clock.runUntil(() => false, 10);
  expect(receiver.texts()).toEqual([]);
  server.serving.connections.undrain();
  await server.clock.runUntil(() => false, 10);
  expect(receiver.texts()).toEqual(['0']);
});

test('a message that a consumer has failed on has DUP for MQTT, even if another one has only prefetched it since', async () => {
  const server = await DestinationServer.start();
  server.send('q', ['0']);
  const receiver = server.receiver('q', { credit: 2 });
  receiver.consumer.fail(receiver.next().unacked, 'no ink');
  server.commit();
  receiver.consumer.release(receiver.next().unacked);
  receiver.close();
  const client = server.serving.connected('device');
  client.send(subscribePacket(1, '$queue/q'));
  server.commit();
  expect(client.packets()).toContain('$queue/q=0 q1 #1 d');
});
