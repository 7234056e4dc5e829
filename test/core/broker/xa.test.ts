/** Prepared XA branches in the state. Source: docs/clients/xa.md. */
import { expect, test } from 'vitest';
import { LIMITS } from '../../../src/base/index.ts';
import { Broker, fromDeadLetter, type Op, type Submission } from '../../../src/core/broker/index.ts';
import type { Entry } from '../../../src/core/replication/index.ts';
import { JournalMessageReader } from '../../../src/rescue/journal-message-reader.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import {
  bodyOf,
  Committer,
  contentOf,
  MemoryStore,
  open,
  publish,
  queueOf,
  subscribe,
} from '../../support/memory/broker-harness.ts';

const SENDER = { container: 'program', connection: 1, window: 1 };
const ORDERS = { seq: 1, index: 0 };

const send = (address: string, text: string, id: string | null = null): Submission => ({
  content: contentOf(address, text),
  duplicateId: id === null ? null : { kind: 'explicit', text: id },
});
const prepare = (xid: string, sends: readonly Submission[], numbers: number[] = []): Op => ({
  ...{ type: 'xaPrepare', xid, user: null, request: 0, sender: SENDER, at: 1, sends, rejects: [] },
  settles: numbers.length === 0 ? [] : [{ queue: ORDERS, numbers }],
});
const resolve = (xid: string, decision: 'commit' | 'rollback', more: object = {}): Op => ({
  ...{ type: 'xaResolve', xid, decision, isHeuristic: false, sends: 2, keepsSends: false, at: 2 },
  ...more,
});

const part = (xid: string, more: object = {}): Op => ({
  type: 'xaCommitPart',
  xid,
  isHeuristic: false,
  sends: 1,
  at: 2,
  ...more,
});

function withOrders(bounds: object = {}, terms: object = {}) {
  const store = new MemoryStore();
  const committer = new Committer();
  const { name, settings } = plainQueue('orders');
  committer.broker.load(store);
  committer.commit({
    type: 'defineQueue',
    origin: 'operator',
    name,
    terms,
    settings: { ...settings, bounds: { ...settings.bounds, ...bounds } },
  });
  committer.commit(publish('$queue/orders', 'a'), publish('$queue/orders', 'b'));
  const texts = (queue: string): string[] =>
    Array.from(committer.broker.queues.get(queue)?.queue.since(0) ?? [], ({ message }) =>
      String(message.payload),
    );
  const restarted = (): Broker => {
    const broker = new Broker();
    store.checkpoint(committer.broker);
    broker.load(store);
    return broker;
  };
  const outcomes = (...ops: Op[]) =>
    committer.commit(...ops).map((one) => ('why' in one ? one.why : one.type));
  return { broker: committer.broker, outcomes, texts, restarted };
}

const stagesIn = (broker: Broker) => [0, 1].map((number) => broker.queue('orders')?.source.stageOf(number));

test('a lock outlasts a restart, and no second branch gets the message', () => {
  const { broker, outcomes, restarted } = withOrders();
  expect(outcomes(prepare('x', [], [0]), prepare('y', [], [0]), prepare('x', [], [1]))).toEqual([
    'accepted',
    'gone',
    'gone',
  ]);
  expect([stagesIn(restarted()), restarted().digest()]).toEqual([['prepared', 'available'], broker.digest()]);
  expect(outcomes(resolve('x', 'rollback'), resolve('x', 'commit'))).toEqual(['accepted', 'absent']);
  expect([stagesIn(broker), restarted().branches.get('x')?.stage]).toEqual([
    ['available', 'available'],
    'completed',
  ]);
});

test('dropOldest passes over locked messages, even above its limit, and a rollback returns them', () => {
  const { broker, outcomes, texts, restarted } = withOrders(
    { messages: 2, whenFull: 'dropOldest' },
    { keepsPrepared: true },
  );
  outcomes(prepare('x', [], [0]), publish('$queue/orders', 'c'));
  expect(texts('orders')).toEqual(['a', 'c']);
  outcomes(prepare('y', [], [2]), publish('$queue/orders', 'd'), publish('$queue/orders', 'e'));
  outcomes(resolve('x', 'rollback'));
  expect([texts('orders'), restarted().digest()]).toEqual([['a', 'c', 'e'], broker.digest()]);
});

test('a commit works although its message was dropped or purged', () => {
  const { broker, outcomes, texts, restarted } = withOrders({ messages: 2, whenFull: 'dropOldest' });
  outcomes(prepare('x', [], [0]), prepare('y', [], [1]), publish('$queue/orders', 'c'));
  expect(restarted().queue('orders')?.source.undelivered).toBe(1);
  expect([outcomes(resolve('x', 'commit')), texts('orders')]).toEqual([['accepted'], ['b', 'c']]);
  outcomes({ type: 'purgeQueue', queue: ORDERS }, publish('$queue/orders', 'd'));
  expect([outcomes(resolve('y', 'commit')), texts('orders'), restarted().digest()]).toEqual([
    ['accepted'],
    ['d'],
    broker.digest(),
  ]);
});

test('messages get their subscribers and their check for duplicates at the commit, and overfill what refuses', () => {
  const { broker, outcomes } = withOrders();
  outcomes(
    prepare('x', [send('news', 'x', 'id'), send('news', 'y')]),
    prepare('y', [send('news', 'again', 'id')]),
  );
  outcomes(
    open('late', { queue: { messages: 1, bytes: 1e6, whenFull: 'refuse' } }),
    subscribe('late', 'news'),
  );
  outcomes(publish('news', 'first'), resolve('x', 'commit'), resolve('y', 'commit'));
  expect(queueOf(broker.sessionOf('late')).map((line) => /first|again|x|y/.exec(line)?.[0])).toEqual([
    'first',
    'x',
    'y',
  ]);
});

test('a commit that has begun outlasts a restart, and can be neither undone nor doubled', () => {
  const { broker, outcomes, texts, restarted } = withOrders();
  const sends = [...'cdec'].map((text) => send('$queue/orders', text, text));
  outcomes(prepare('x', sends, [0]), prepare('y', []));
  const { bytes } = broker.branches.use;
  for (const expected of ['bc', 'bcd']) {
    outcomes(part('x', { isHeuristic: expected === 'bc' }));
    const other = restarted();
    expect([texts('orders').join(''), other.digest(), other.branches.use.bytes]).toEqual([
      expected,
      broker.digest(),
      bytes,
    ]);
    expect(Array.from(other.branches.unresolved(), ({ stage }) => stage)).toEqual(['committing', 'prepared']);
    expect(other.branches.using(other.queues.get('orders'))?.xid).toBe('x');
  }
  expect(outcomes(resolve('x', 'rollback'), prepare('x', []), part('x', { sends: 2 }))).toEqual([
    'absent',
    'gone',
    'absent',
  ]);
  expect(outcomes(resolve('x', 'commit'), resolve('x', 'commit'), part('x'))).toEqual([
    'accepted',
    'absent',
    'absent',
  ]);
  expect([texts('orders').join(''), restarted().digest(), broker.branches.get('x')?.stage]).toEqual([
    'bcde',
    broker.digest(),
    'heuristic',
  ]);
});

test('each message of a part has its own op ID, and the cost of a part is that of its sends', () => {
  const { broker, outcomes } = withOrders();
  outcomes(prepare('x', Array(100).fill(send('$queue/orders', 'c'))));
  expect(broker.costOf(part('x', { sends: 2 }))).toBeLessThan(10);
  outcomes(part('x', { sends: 2 }), part('x', { sends: 2 }), resolve('x', 'commit', { sends: 96 }));
  const indexes = Array.from(broker.queues.get('orders').queue.since(2), ({ message }) => message.opId.index);
  expect(indexes).toEqual([...Array(100).keys()]);
});

test('a rollback after force-active keeps the sends as dead letters', () => {
  const { broker, outcomes, texts } = withOrders();
  outcomes(
    prepare('x', [send('$queue/orders', 'reply'), send('news', 'event')]),
    resolve('x', 'rollback', { keepsSends: true }),
  );
  const [{ message }] = broker.queues.get('DLQ.orders').queue.since(0);
  expect([texts('orders'), texts('DLQ.orders'), texts('DLQ.xa-topics')]).toEqual([
    ['a', 'b'],
    ['reply'],
    ['event'],
  ]);
  expect(fromDeadLetter(message.content).letter?.why).toContain('force-active');
});

test('the history loses its oldest outcomes, the same ones after a restart, and never a heuristic one', () => {
  const { broker, outcomes, restarted } = withOrders();
  const join = (n: number): Op => ({ type: 'xaJoin', xid: String(n).padEnd(60_000, ':') });
  outcomes(
    prepare('h', []),
    resolve('h', 'commit', { isHeuristic: true }),
    prepare('c', []),
    resolve('c', 'commit'),
  );
  for (let n = 0; n < 270; n += 1) outcomes(join(n));
  const other = new Committer(restarted(), broker.appliedSeq);
  expect(other.broker.branches.get('c')).not.toBeNull();
  for (let n = 270; n < 290; n += 1) {
    outcomes(join(n));
    other.commit(join(n));
  }
  expect([broker.branches.get('c'), broker.branches.get('h')?.stage, broker.digest()]).toEqual([
    null,
    'heuristic',
    other.broker.digest(),
  ]);
  expect(broker.branches.historyBytes).toBeLessThanOrEqual(LIMITS.xaHistoryBytes);
});

test('a trim forgets the oldest outcomes, and keeps the branches that are joined or unresolved', () => {
  const { broker, outcomes, restarted } = withOrders();
  outcomes(
    { type: 'xaJoin', xid: 'j' },
    prepare('p', []),
    prepare('h', []),
    resolve('h', 'commit', { isHeuristic: true }),
  );
  for (const xid of 'abc') outcomes(prepare(xid, []), resolve(xid, 'commit'));
  const knownAfter = (xaOutcomes: number): string => {
    restarted();
    outcomes({ type: 'trimHistories', resendIds: 0, xaOutcomes });
    expect(restarted().digest()).toBe(broker.digest());
    return [...'jphabc'].filter((xid) => broker.branches.get(xid) !== null).join('');
  };
  expect([0, 2, 9].map(knownAfter)).toEqual(['jphabc', 'jphc', 'jph']);
});

test('salvage offers the sends of a committed branch once, none after a rollback, and the others as in doubt', () => {
  const reader = new JournalMessageReader();
  const entries = [
    [prepare('committed', [send('t', 'c1'), send('t', 'c2')]), prepare('undone', [send('t', 'u')])],
    // The first attempt was refused.
    [prepare('open', [send('t', 'o')]), prepare('open', [send('t', 'o')]), resolve('undone', 'rollback')],
    [resolve('earlier', 'commit'), resolve('committed', 'commit'), publish('t', 'p')],
  ];
  const found = entries.flatMap((ops, n) =>
    reader.read({ kind: 'batch', body: bodyOf(...ops), seq: n + 1 } as Entry),
  );
  const lines = [...found, ...reader.unfinished()].map(
    ({ place, content, isInDoubt }) =>
      `${place.seq}.${place.index} ${String(content.payload)}${isInDoubt ? '?' : ''}`,
  );
  expect([lines, reader.earlierCommits]).toEqual([['3.2 c1', '3.3 c2', '3.4 p', '2.1 o?'], ['earlier']]);
});

test('salvage offers each send of a commit in parts once, even if the entries end before it does', () => {
  const reader = new JournalMessageReader();
  const sendsOf = (xid: string): Submission[] => [1, 2, 3].map((n) => send('t', `${xid}${n}`));
  const body = bodyOf(
    ...[prepare('a', sendsOf('a')), prepare('b', sendsOf('b')), part('earlier'), part('earlier')],
    ...[part('a'), part('b'), resolve('a', 'commit')],
  );
  const found = [...reader.read({ kind: 'batch', body, seq: 1 } as Entry), ...reader.unfinished()];
  expect(found.map(({ content, isInDoubt }) => isInDoubt ?? String(content.payload)).join()).toBe(
    'a1,b1,a2,a3,b2,b3',
  );
  expect(reader.earlierCommits).toEqual(['earlier']);
});
