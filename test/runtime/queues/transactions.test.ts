/**
 * Transactions and duplicate detection. Source: docs/QUEUES.md; docs/operate/upgrade.md.
 *
 * @module-tag slow
 */
import { describe, expect, test, vi } from 'vitest';
import type { CheckpointTracker } from '../../../src/core/broker/checkpoint/checkpoint-tracker.ts';
import { KINDS } from '../../../src/core/broker/checkpoint/keys.ts';
import { DuplicateIds } from '../../../src/core/broker/duplicate-ids.ts';
import { decodeOps, PAGING, type DuplicateId, type Op } from '../../../src/core/broker/index.ts';
import type { Entry } from '../../../src/core/replication/index.ts';
import { JournalMessageReader } from '../../../src/rescue/journal-message-reader.ts';
import { bodyOf, open, publish, subscribe } from '../../support/memory/broker-harness.ts';
import {
  DestinationServer,
  limitsFor,
  numbered,
  Receiver,
  SENDER,
  submission,
} from './destination-harness.ts';

const explicit = (text: string): { id: DuplicateId } => ({ id: { kind: 'explicit', text } });
const resend = (text: string): { id: DuplicateId } => ({ id: { kind: 'resend', text } });
const SECOND = { ...SENDER, connection: 2 };

/** Returns an open transaction that moves all messages of A to another queue. */
function move(server: DestinationServer, to = 'B') {
  const reader = server.receiver('A');
  server.handle(to);
  const transaction = server.destinations.beginTransaction();
  for (const { unacked, text } of reader.take()) {
    transaction.acknowledge(unacked);
    transaction.send(submission(`$queue/${to}`, text));
  }
  return { reader, transaction };
}

describe('a transaction', () => {
  test.each(['open', 'proposed', 'committed', 'stored'].map((step, n) => [step, n] as const))(
    'that moves messages has each in one queue if the server fails when it is %s',
    async (_, step) => {
      const server = await DestinationServer.start();
      server.send('A', numbered(10));
      const { transaction } = move(server);
      server.checkpoint();
      if (step >= 1) transaction.commit(SENDER, () => undefined);
      if (step >= 1) expect(server.serving.proposals.ops).toEqual(['transact']);
      if (step >= 2) server.commit();
      if (step >= 3) server.checkpoint();
      await server.failOver();
      expect([server.textsIn('A'), server.textsIn('B')]).toEqual(
        step >= 2 ? [[], numbered(10)] : [numbered(10), []],
      );
    },
  );

  test('that is rolled back sends nothing, and its messages return in order and counted', async () => {
    const server = await DestinationServer.start();
    server.send('A', numbered(3));
    const { reader, transaction } = move(server);
    transaction.rollback();
    server.serving.connections.deliverReady();
    expect([reader.texts(), server.serving.proposals.ops]).toEqual([['0:1', '1:1', '2:1'], ['requeue']]);
    server.commit();
    expect(server.textsIn('B')).toEqual([]);
  });

  test('is refused as a whole if its last message does not fit, but may use the space that it frees', async () => {
    const server = await DestinationServer.start({ autoQueues: limitsFor('*', { messagesMax: 3 }) });
    server.send('A', numbered(3));
    server.send('B', ['there']);
    const { reader, transaction } = move(server);
    expect(server.commitTransaction(transaction)).toBe('full');
    expect([server.textsIn('B'), reader.texts()]).toEqual([['there'], ['0:1', '1:1', '2:1']]);
    reader.close();
    expect(server.commitTransaction(move(server, 'A').transaction)).toBe('accepted');
    expect(server.textsIn('A')).toEqual(numbered(3));
    await server.failOver();
  });

  test('is refused if the session of an MQTT subscriber has no space for all of it', async () => {
    const server = await DestinationServer.start();
    server.commit(
      open('device', { queue: { messages: 2, bytes: 1e6, whenFull: 'refuse' } }),
      subscribe('device', 't'),
    );
    const outcomes = [3, 2].map((count) => {
      const transaction = server.destinations.beginTransaction();
      for (const text of numbered(count)) transaction.send(submission('t', text));
      return [server.commitTransaction(transaction), server.broker.sessionOf('device')?.queue.length];
    });
    expect(outcomes).toEqual([
      ['full', 0],
      ['accepted', 2],
    ]);
  });

  test.each(['purged', 'lost', 'unknown'])('has no effect if its message or queue is %s', async (what) => {
    const server = await DestinationServer.start();
    server.send('A', ['m']);
    const { reader, transaction } = move(server);
    if (what === 'purged')
      server.context.propose({ type: 'purgeQueue', queue: server.broker.queues.get('A')?.opId }, null);
    else if (what === 'lost') reader.close('lost');
    else transaction.send(submission('$queue/none', 'm'));
    expect(server.commitTransaction(transaction)).toBe(what === 'unknown' ? what : 'gone');
    expect([server.textsIn('A'), server.textsIn('B')]).toEqual([what === 'purged' ? [] : ['m'], []]);
    await server.failOver();
  });

  test.each(['clean', 'lost'] as const)(
    'keeps its messages from others if its consumer ends %s',
    async (end) => {
      const server = await DestinationServer.start();
      server.send('A', ['m']);
      const { reader, transaction } = move(server);
      const other = server.receiver('A');
      // A clean close comes before the commit, and a lost connection during it.
      if (end === 'clean') reader.close();
      transaction.commit(SENDER, () => undefined);
      reader.close(end);
      expect([other.texts(), server.textsIn('A'), server.textsIn('B')]).toEqual([[], [], ['m']]);
    },
  );

  test('is refused if its subscribers would get more messages than a server can apply at once', async () => {
    const server = await DestinationServer.start();
    const transaction = server.destinations.beginTransaction();
    for (const text of numbered(501)) transaction.send(submission('t', text));
    const selection = { filter: 't', selector: 'FALSE', isNoLocal: false, container: 'c', sharedAs: null };
    for (let n = 0; n < 1000; n += 1)
      new Receiver(
        server,
        (options) => server.destinations.subscriptions.consumeTopic(selection, options),
        {},
      );
    expect(server.commitTransaction(transaction)).toBe('copies');
  });

  test('is refused too if these subscribers have come while it waited for space', async () => {
    const server = await DestinationServer.start({ autoQueues: limitsFor('*', { messagesMax: 1 }) });
    server.send('B', ['a']);
    const transaction = server.destinations.beginTransaction({ alwaysWaits: true });
    for (const address of ['$queue/B', ...Array(501).fill('t')]) transaction.send(submission(address, 'm'));
    const done = vi.fn();
    transaction.commit(SENDER, done, { waitMs: 1_000 });
    const selection = { filter: 't', selector: 'FALSE', isNoLocal: false, container: 'c', sharedAs: null };
    for (let n = 0; n < 1000; n += 1)
      new Receiver(
        server,
        (options) => server.destinations.subscriptions.consumeTopic(selection, options),
        {},
      );
    server.commit({ type: 'purgeQueue', queue: server.broker.queues.get('B').opId });
    await server.run(100);
    expect(done.mock.calls).toMatchObject([[{ why: 'copies' }]]);
  });

  test.each([
    [0, 'accepted', 0],
    [1, 'deadLetters', 2],
  ])('that rejects 64 MiB and %i bytes is %s', async (more, outcome, left) => {
    const server = await DestinationServer.start();
    server.send('A', ['m'.repeat(32 * 2 ** 20), 'm'.repeat(32 * 2 ** 20 + more)]);
    const reader = server.receiver('A');
    const transaction = server.destinations.beginTransaction();
    for (const { unacked } of reader.take()) transaction.reject(unacked, 'no');
    expect(server.commitTransaction(transaction)).toBe(outcome);
    expect(server.textsIn('A').length).toBe(left);
  });

  test('rejects and fails messages with its commit, and settles those of a topic', async () => {
    const server = await DestinationServer.start();
    server.send('A', numbered(3));
    const selection = { filter: 't', selector: null, isNoLocal: false, container: 'c', sharedAs: null };
    const [reader, topic] = [
      server.receiver('A'),
      new Receiver(
        server,
        (options) => server.destinations.subscriptions.consumeTopic(selection, options),
        {},
      ),
    ];
    server.commit(publish('t', 'news'));
    const transaction = server.destinations.beginTransaction();
    transaction.reject(reader.next().unacked, 'no');
    transaction.reject(reader.next().unacked, 'no');
    transaction.fail(reader.next().unacked, 'later');
    transaction.acknowledge(topic.next().unacked);
    transaction.send(submission('$queue/A', 'new'));
    expect(server.commitTransaction(transaction)).toBe('accepted');
    expect([reader.texts(), server.textsIn('DLQ.A'), server.broker.stats().queuedMessages]).toEqual([
      ['2:1', 'new'],
      ['0', '1'],
      4,
    ]);
    server.checkpoint();
    await server.failOver();
  });
});

describe('duplicate detection', () => {
  test('a send with an explicit ID that was rolled back or refused is stored once when it is repeated', async () => {
    const server = await DestinationServer.start({ autoQueues: limitsFor('*', { messagesMax: 2 }) });
    server.handle('q');
    const sending = (...ids: string[]) => {
      const transaction = server.destinations.beginTransaction();
      for (const id of ids) transaction.send(submission('$queue/q', id, explicit(id)));
      return transaction;
    };
    sending('a').rollback();
    expect(server.commitTransaction(sending('a', 'b', 'c'))).toBe('full');
    server.commitTransaction(sending('a', 'a'));
    server.checkpoint();
    await server.failOver();
    expect(server.commitTransaction(sending('a', 'b'), { ...SECOND, container: 'restarted' })).toBe(
      'duplicate',
    );
    expect([server.textsIn('q'), server.send('other', ['a'], explicit('a'))]).toEqual([
      ['a', 'b'],
      ['accepted'],
    ]);
  });

  test.each([false, true])(
    'a resend is known only from another connection of its container (stored: %s)',
    async (isStored) => {
      const server = await DestinationServer.start();
      for (const _ of [1, 2]) expect(server.send('q', ['m'], resend('ID:1'))).toEqual(['accepted']);
      if (isStored) server.checkpoint();
      await server.failOver();
      const outcomes = [
        server.send('q', ['m'], resend('ID:1'), SECOND),
        server.send('q', ['m'], resend('ID:1'), { ...SECOND, container: 'other' }),
        server.send('elsewhere', ['m'], resend('ID:1'), SECOND),
      ];
      expect([outcomes.flat(), server.textsIn('q').length]).toEqual([
        ['duplicate', 'accepted', 'accepted'],
        3,
      ]);
    },
  );

  test('IDs with long addresses are forgotten sooner, so that they take no more memory', () => {
    const ids = new DuplicateIds({} as CheckpointTracker); // It is not used without a checkpoint.
    const address = 'a'.repeat(60_000);
    const sent = numbered(1000).map((id) => submission(address, id, explicit(id)));
    sent.forEach((one, n) => ids.add(SENDER, one, { seq: n + 1, index: 0 }, 0));
    expect(sent.findIndex((one) => ids.has(SECOND, one))).toBe(201);
  });

  test('an explicit ID is kept for a day', () => {
    const ids = new DuplicateIds({} as CheckpointTracker); // It is not used without a checkpoint.
    const known = [0, 24, 25].map((hours, n) => {
      ids.add(SENDER, submission('t', 'm', explicit(`${n}`)), { seq: n + 1, index: 0 }, hours * 3_600_000);
      return ids.has(SECOND, submission('t', 'm', explicit('0')));
    });
    expect(known).toEqual([true, true, false]);
  });

  test('a container keeps as many IDs as its window, and loses them after ten minutes', async () => {
    const server = await DestinationServer.start({ paging: PAGING });
    const storedIds = (): number => {
      server.checkpoint();
      return server.store.entries().filter(({ key }) => key[0] === KINDS.duplicateId).length;
    };
    const send = (ids: string[], sender = SENDER): string[] =>
      server.submit(
        ids.map((id) => submission('t', id, resend(id))),
        sender,
      );
    send(numbered(700));
    expect(storedIds()).toBe(500);
    send(numbered(10, 'more'));
    await server.failOver();
    // A smaller window forgets nothing of the first connection.
    expect(send(['new', '211', '699', '209'], { ...SECOND, window: 1 })).toEqual([
      'accepted',
      'duplicate',
      'duplicate',
      'accepted',
    ]);
    await server.run(601_000);
    send(numbered(250), { ...SENDER, container: 'other', window: 3 });
    expect(storedIds()).toBe(3);
    await server.failOver();
  });
});

describe('the operations', () => {
  const queue = { seq: 1, index: 2 };
  const sends = [submission('t', 'a', resend('1')), submission('t', 'b', explicit('2'))];
  const ops: Op[] = [
    { type: 'submit', sender: SENDER, at: 7, ...submission('t', 'm') },
    {
      type: 'transact',
      sender: SENDER,
      at: 8,
      sends,
      settles: [{ queue, numbers: [3] }],
      rejects: [
        { queue, numbers: [4], why: 'no' },
        { queue, numbers: [5], why: 'no', annotations: Buffer.from('x') },
      ],
    },
    { type: 'endIdleQueue', queue },
    { type: 'markUnused', queue, since: 9 },
    {
      type: 'requeue',
      queue,
      numbers: [3],
      why: '',
      isCounted: false,
      isFinal: false,
      at: 1,
      annotations: Buffer.from('x'),
    },
    {
      type: 'defineQueue',
      name: 's',
      origin: 'subscription',
      isAdopting: false,
      settings: {
        readers: 'clients',
        filters: ['t'],
        qos: 1,
        bounds: { messages: 9, bytes: 99, whenFull: 'refuse' },
        failuresMax: 2,
      },
      terms: {
        ...{ owner: { container: 'c', user: 'u' }, subscription: { name: 'n', isGlobal: true } },
        ...{ selector: 'a = 1', isNoLocal: true, keepsExpired: true, unusedSince: 5 },
      },
    },
  ];

  test('and their keys have bytes that never change', async () => {
    expect([...decodeOps(bodyOf(...ops))]).toEqual(ops);
    const server = await DestinationServer.start();
    server.send('q', ['m'], { ...resend('1'), amqp: { priority: 9 } });
    server.checkpoint();
    const stored = server.store
      .entries()
      .filter(({ key }) => key[0] === KINDS.duplicateId || key[0] === KINDS.priorities)
      .map(({ key, value }) => `${key.toString('hex')} ${value.toString('hex')}`);
    expect([...ops.map((op) => bodyOf(op).toString('hex')), ...stored]).toMatchInlineSnapshot(`
      [
        "1f0400000073686f700100000000000000f40100000700000000000000010100000074010000006d00",
        "230400000073686f700100000000000000f4010000080000000000000002000000010100000074010000006101010000003101010000007401000000620201000000320100000001000000000000000200000001000000030000000000000002000000010000000000000002000000010000000400000000000000020000006e6f00010000000000000002000000010000000500000000000000020000006e6f01010000007800",
        "1e010000000000000002000000",
        "240100000000000000020000000a00000000000000",
        "220100000000000000020000000100000003000000000000000000000000010000000000000001010000007800",
        "1c010000007300010109000000630000000000000002000100000001000000740003010a000000010000006301000000750206000000010000006e01030500000061203d2031040000000005000000000608000000050000000000000000",
        "0f000000000000000300000001 010400000073686f700100000031080000002471756575652f71010000000000000000b4c5dab8010000",
        "12000000000000000300000000 01000000090100000000000000",
      ]
    `);
  });

  test('change the digest with terms, failures, annotations and duplicate IDs', async () => {
    const digestWith = async ({ keepsExpired = false, isCounted = false, note = 'a', id = '1' }) => {
      const server = await DestinationServer.start({
        autoQueues: limitsFor('*', { whenExpired: keepsExpired ? 'deadLetter' : 'drop' }),
      });
      server.send('q', ['m'], explicit(id));
      const { opId = queue } = server.broker.queues.get('q') ?? {};
      const failure = { numbers: [0], why: '', isCounted, isFinal: false, annotations: Buffer.from(note) };
      server.commit({ type: 'requeue', queue: opId, at: 1, ...failure });
      return server.broker.digest();
    };
    const changes = [{}, {}, { keepsExpired: true }, { isCounted: true }, { note: 'b' }, { id: '2' }];
    expect(new Set(await Promise.all(changes.map(digestWith))).size).toBe(5);
  });

  test('count each send of a transaction and its recipients in their cost', async () => {
    const server = await DestinationServer.start();
    server.handle('q');
    const costOf = (count: number): number => {
      const all = numbered(count).map((text) => submission('$queue/q', text));
      return server.broker.costOf({
        type: 'transact',
        sender: SENDER,
        at: 0,
        sends: all,
        settles: [],
        rejects: [],
      });
    };
    expect(costOf(101) - costOf(1)).toBe(200);
  });

  test('show a message to salvage once if it had to wait, and each of two with the same bytes', async () => {
    const server = await DestinationServer.start({ autoQueues: limitsFor('*', { messagesMax: 2 }) });
    server.send('B', ['a', 'b']);
    const single = submission('$queue/B', 'twin');
    expect(server.submit([single])).toEqual(['full']);
    const transaction = server.destinations.beginTransaction({ alwaysWaits: true });
    transaction.send(submission('$queue/B', 'twin'));
    const outcomes: string[] = [];
    // As if another sender had taken the space after the check.
    vi.spyOn(server.context.spaceGate, 'whyFull').mockReturnValueOnce(null);
    transaction.commit(SENDER, ({ type }) => outcomes.push(type), { waitMs: 1_000 });
    await server.run(20);
    const { bodies } = server.serving.proposals;
    const afterRefusals = bodies.length;
    server.commit({ type: 'purgeQueue', queue: server.broker.queues.get('B').opId });
    await server.run(100);
    expect([...outcomes, ...server.submit([single])]).toEqual(['accepted', 'accepted']);

    const salvaged = (from: number): string[] => {
      const reader = new JournalMessageReader();
      return bodies
        .slice(from)
        .flatMap((body, n) => reader.read({ kind: 'batch', body, seq: from + n + 1 } as Entry))
        .map(({ content }) => String(content.payload));
    };
    expect(salvaged(0)).toEqual(['a', 'b', 'twin', 'twin']);
    expect(salvaged(afterRefusals)).toEqual(['twin', 'twin']);
  });

  test('show their messages to salvage', () => {
    const found = new JournalMessageReader().read({
      kind: 'batch',
      body: bodyOf(...ops.slice(0, 2), publish('t', 'c')),
      seq: 1,
    } as Entry);
    expect(found.map(({ place, content }) => `${place.index} ${String(content.payload)}`)).toEqual([
      '0 m',
      '1 a',
      '2 b',
      '3 c',
    ]);
  });
});
