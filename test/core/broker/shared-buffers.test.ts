/** What lasts keeps no larger buffer in memory than it needs. Source: docs/reference/limits.md. */
import { expect, test, vi } from 'vitest';
import { ByteReader, ByteWriter, ownCopy, required } from '../../../src/base/index.ts';
import { decodeCredential, encodeCredential } from '../../../src/core/access/user.ts';
import { KINDS } from '../../../src/core/broker/checkpoint/keys.ts';
import { Broker, PAGING, plainSubscription, type Op } from '../../../src/core/broker/index.ts';
import { parseConnect } from '../../../src/core/mqtt/parse-connect.ts';
import { PacketReader } from '../../../src/core/mqtt/reader.ts';
import {
  bytes,
  capacityFor,
  Committer,
  contentOf,
  open,
  pagedBroker,
  publish,
  queueOf,
  subscribe,
} from '../../support/memory/broker-harness.ts';

/** The memory that the views keep, beyond their own bytes. */
const wasted = (...views: readonly (Uint8Array | null | undefined)[]): number => {
  const all = views.map((view) => required(view, 'bytes that are kept'));
  const kept = [...new Set(all.map(({ buffer }) => buffer))];
  return (
    kept.reduce((sum, { byteLength }) => sum + byteLength, 0) -
    all.reduce((sum, { length }) => sum + length, 0)
  );
};

const queue = (messages: number): Op => ({
  type: 'declareQueue',
  name: 'orders',
  settings: { readers: 'clients', filters: [], qos: 1, bounds: capacityFor(messages), failuresMax: 0 },
});

test('an own copy has a buffer of its size', () => {
  for (const size of [0, 7, 100, 5000]) expect(wasted(ownCopy(Buffer.allocUnsafe(size)))).toBe(0);
});

test('retained messages, wills and annotations keep only their own bytes, even after a restart', () => {
  const { broker, store } = pagedBroker();
  const committer = new Committer(broker);
  const will = { ...contentOf('state', 'offline'), expirySeconds: null, delaySeconds: 0, failoverDelayMs: 0 };
  committer.commit(
    publish('order/1', 'shipped', { isRetained: true }),
    open('device', { will }),
    queue(10),
    publish('$queue/orders', 'x'),
  );
  const { opId } = required(broker.queues.get('orders'), 'the queue');
  const failure = { why: '', isCounted: true, isFinal: false, at: 1, annotations: bytes('cause') };
  committer.commit({ type: 'requeue', queue: opId, numbers: [0], ...failure });
  const check = (of: Broker): void => {
    expect(wasted(of.retainedAt('order/1')?.payload)).toBe(0);
    expect(wasted(of.willOf('device')?.will.payload)).toBeLessThan(64);
    expect(wasted(of.queue('orders')?.record?.annotationsOf(0))).toBe(0);
  };
  store.checkpoint(broker);
  check(broker);
  broker.load(store);
  check(broker);
});

test('the messages of a client that reads nothing share memory only with each other', () => {
  const { broker, store } = pagedBroker();
  const committer = new Committer(broker);
  const session = broker.openLocal('stalled', capacityFor(1000));
  broker.subscribeLocal(session, [plainSubscription('rare', 1)]);
  for (const count of [1, 3, 500]) {
    for (let n = 0; n < count; n += 1)
      committer.commit(publish('rare', `message ${n}`.repeat(9)), publish('other', 'x'));
    store.checkpoint(broker);
  }
  const payloads = [...session.queue.since(0)].map(({ message }) => message.payload);
  expect(wasted(...payloads)).toBe(0);
  expect(Buffer.from(payloads.at(-1) ?? []).toString()).toBe('message 499'.repeat(9));
});

test('a user keeps only its own bytes', () => {
  const writer = new ByteWriter();
  const password = { cost: { logN: 4, r: 8, p: 1 }, salt: Buffer.alloc(16), hash: Buffer.alloc(32) };
  encodeCredential(writer, { password, scram: null });
  const read = decodeCredential(new ByteReader(writer.take())).password;
  expect(wasted(read?.salt, read?.hash)).toBe(0);
});

test('a connection keeps only the bytes of its CONNECT', () => {
  const packet = Buffer.from('\0\x04MQTT\x04\xc6\0\0\0\x01c\0\x01t\0\x03off\0\x01u\0\x02pw', 'latin1');
  const connect = parseConnect(new PacketReader(4, packet, 0, packet.length));
  expect(connect.type === 'connect' && wasted(connect.password, connect.will?.payload)).toBe(0);
});

test('a standby forgets the drops of a queue that has ended', () => {
  const committer = new Committer();
  committer.commit(queue(1), publish('$queue/orders', 'a'), publish('$queue/orders', 'b'));
  committer.commit({ type: 'endQueue', name: 'orders' });
  expect(committer.broker.drops.take().size).toBe(0);
});

test('the copies of large messages for many sessions share their pages, and stay whole if the others have left', () => {
  const { broker, store } = pagedBroker(PAGING);
  const committer = new Committer(broker);
  const ids = Array.from({ length: 100 }, (_, n) => `device-${n}`);
  for (const id of ids) committer.commit(open(id), subscribe(id, 't'));
  const texts = Array.from({ length: 50 }, (_, n) => `${n}`.padEnd(20_000, 'x'));
  committer.commit(...texts.map((text) => publish('t', text)));
  expect(broker.freshBytes, 'a copy counts as a reference').toBeLessThan(10 * 50 * 20_000);
  for (const id of ids.slice(0, -1)) committer.commit(open(id, { isClean: true }));
  const changes = vi.spyOn(broker, 'changes');
  store.checkpoint(broker);
  expect(changes.mock.results[0].value.filter(({ key }) => key[0] === KINDS.page)).toHaveLength(1);
  const restarted = new Broker(PAGING);
  restarted.load(store);
  expect(restarted.digest()).toBe(broker.digest());
  expect(queueOf(restarted.sessionOf('device-99')).map((line) => line.split(':')[1])).toEqual(texts);
});
