/**
 * A program sends a received message again, with the same duplicate ID or with another.
 *
 * @module-tag slow
 */
import { describe, expect, test } from 'vitest';
import { required } from '../../../../src/base/index.ts';
import { ACK, type OpenWireMessage } from '../../../../src/core/openwire/index.ts';
import { decodeEntries, encodeEntries } from '../../../../src/core/openwire/primitives.ts';
import { AmqpPair, NOT_JMS, textMessage, type MessageFields } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';
import { frame, StompClient } from '../../../support/memory/stomp-client.ts';

/** `sendOn`: sends the delivery of this number as its client would, with `id` in place of all its properties. */
type Program = Readonly<{
  count: () => number;
  markOf: (n: number) => unknown;
  sendOn: (n: number, to: string, id?: string) => Promise<unknown>;
}>;

const withId = (id: string) => encodeEntries([['_AMQ_DUPL_ID', id]]);
/** It has neither a timestamp nor a message-id. */
const bare = (id?: string): MessageFields => ({
  durable: true,
  body: 'job',
  ...(id === undefined ? {} : { application_properties: { _AMQ_DUPL_ID: id } }),
});
const keptByJava = ({ originalTransactionId, brokerInTime, brokerOutTime, properties }: OpenWireMessage) => ({
  ...{ originalTransactionId, brokerInTime, brokerOutTime, properties },
});

/** Each takes `queue://NAME` or `topic://NAME`. */
const PROGRAMS: Record<string, (pair: AmqpPair, from: string) => Promise<Program>> = {
  amqp: async (pair, from) => {
    const client = await pair.connect(NOT_JMS);
    await client.consume(from);
    const messageOf = (n: number) => required(client.received[n], 'a delivery').message;
    return {
      count: () => client.received.length,
      markOf: (n) => (messageOf(n)['message_annotations'] as MessageFields)['x-opt-lockstep-received'],
      sendOn: async (n, to, id) =>
        client.sendAll(await client.sender(to), [{ ...messageOf(n), ...bare(id) }]),
    };
  },
  openwire: async (pair, from) => {
    const client = await OpenWireClient.connect(pair);
    await client.consume(from);
    const keptOf = (n: number) => keptByJava(required(client.messages[n], 'a delivery'));
    return {
      count: () => client.messages.length,
      markOf: (n) => keptOf(n).originalTransactionId,
      sendOn: (n, to, id) =>
        client.request(client.message(to, 'job', { ...keptOf(n), ...(id && { properties: withId(id) }) })),
    };
  },
  stomp: async (pair, from) => {
    const client = await StompClient.connect(pair);
    const destination = (address: string) => `destination:/${address.replace('://', '/')}`;
    await client.send(frame(`SUBSCRIBE|id:1|ack:client|${destination(from)}`));
    const messageOf = (n: number) => required(client.messages[n], 'a delivery');
    return {
      count: () => client.messages.length,
      markOf: (n) => messageOf(n).headers['lockstep-received'],
      sendOn: (n, to, id) => {
        const own = [destination(to), ...(id === undefined ? [] : [`_AMQ_DUPL_ID:${id}`])];
        return client.send(frame(['SEND', ...own, ...messageOf(n).lines].join('|'), 'job'));
      },
    };
  },
};

describe.each(Object.entries(PROGRAMS))('a program with %s', (_, connect) => {
  test.each(['queue://q', 'topic://t'])(
    'sends a message back to %s, once for each round',
    async (address) => {
      const pair = await AmqpPair.start();
      const program = await connect(pair, address);
      await pair.fill(address, bare('1'), bare('1'));
      for (const n of [0, 0, 1, 1, 2]) await program.sendOn(n, address);
      expect(program.count()).toBe(4);
    },
  );

  test('removes duplicates with an ID that it sets or changes', async () => {
    const pair = await AmqpPair.start();
    const timed = { ...textMessage('job'), creation_time: new Date(5) };
    await pair.fill('raw', bare(), timed, bare('a'), { ...timed, ...bare('b') });
    const relay = await connect(pair, 'queue://raw');
    for (const n of [0, 1, 2, 3]) await relay.sendOn(n, 'queue://orders', 'order-1');
    expect(pair.lengthOf('orders')).toBe(1);
  });

  test('gets the same mark from the other server, which knows the send from before the failover', async () => {
    const pair = await AmqpPair.start();
    await pair.fill('q', bare('1'));
    const before = await connect(pair, 'queue://q');
    await before.sendOn(0, 'queue://q');
    await pair.takeOver('crash');
    const after = await connect(pair, 'queue://q');
    expect(after.markOf(0)).toEqual(before.markOf(0));
    expect(after.markOf(1)).not.toEqual(before.markOf(0));
    await after.sendOn(0, 'queue://q');
    expect(after.count()).toBe(2);
  });

  test('sends dead letters back once, and can give them an ID of its own', async () => {
    const pair = await AmqpPair.start();
    await pair.fill('q', bare('1'), bare());
    const java = await OpenWireClient.connect(pair);
    await java.consume('q');
    await java.request(java.ack(java.messages, { ackType: ACK.poison }));
    const program = await connect(pair, 'queue://DLQ.q');
    for (const n of [0, 0]) await program.sendOn(n, 'queue://q');
    expect(java.messages).toHaveLength(3);
    for (const n of [0, 1]) await program.sendOn(n, 'queue://repaired', 'new');
    expect(pair.lengthOf('repaired')).toBe(1);
  });
});

test('a dead letter arrives if only its properties were copied, and is stored so that it gets a mark', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', bare('1'));
  const java = await OpenWireClient.connect(pair);
  await java.consume('q');
  await java.request(java.ack(java.messages, { ackType: ACK.poison }));
  const reader = await OpenWireClient.connect(pair);
  await reader.consume('DLQ.q');
  const { properties } = required(reader.messages[0], 'a dead letter');
  expect(decodeEntries(properties).get('_AMQ_DUPL_ID')).toBe('1');
  const [one, other] = ['one', 'other'].map((text) => reader.message('q', text, { properties }));
  for (const copy of [one, one, other]) await reader.request(required(copy, 'a copy'));
  expect(java.texts).toEqual(['job', 'one', 'other']);
});

test('what an earlier release has delivered arrives once', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', bare('1'));
  const [java, stomp] = [await OpenWireClient.connect(pair), await StompClient.connect(pair)];
  for (const _ of [1, 2]) {
    await pair.fill('q', { ...bare('1'), message_annotations: { 'x-opt-lockstep-received': '7/0' } });
    await java.request(java.message('q', 'job', { properties: withId('1'), brokerInTime: 5 }));
    await stomp.send(
      frame('SEND|destination:/queue/q|_AMQ_DUPL_ID:1|message-id:ID-7|timestamp:5|expires:0|priority:4'),
    );
    expect(pair.lengthOf('q')).toBe(4);
  }
});

test('an ID counts in a message that ActiveMQ has delivered, but not in one of the mover', async () => {
  const pair = await AmqpPair.start();
  const [relay, mover] = [await OpenWireClient.connect(pair), new OpenWireClient(pair)];
  const fields = (at: number) => ({ properties: withId('1'), brokerInTime: at, brokerOutTime: at });
  for (const at of [5, 6]) await relay.request(relay.message('q', 'job', fields(at)));
  expect(pair.lengthOf('q')).toBe(1);
  mover.write({ kind: 'BrokerInfo' });
  await mover.logIn();
  const { transactionId, commit } = mover.begin();
  for (const at of [5, 5]) mover.write(mover.message('q', 'job', { ...fields(at), transactionId }));
  expect(await mover.request(commit)).toBe('ok');
  expect(pair.lengthOf('q')).toBe(3);
});
