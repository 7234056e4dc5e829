/** What the stores of format 7 have besides: an XA branch in each stage, and a named dead-letter queue. */
import { deepEqual } from 'node:assert/strict';
import type { ServerName } from '../../../src/base/index.ts';
import { ACK } from '../../../src/core/openwire/index.ts';
import { XaClient, xidOf } from '../../support/clients/xa-client.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { USER } from './contents.ts';

const LOGIN = { userName: USER.username, password: USER.password };
const [PREPARED, DECIDED, COMMITTED, JOINED] = ['prepared', 'decided', 'committed', 'joined'].map(xidOf);

export async function fillXa(pair: PairUnderTest, active: ServerName, port: number): Promise<void> {
  const [client, other] = [await XaClient.real(port, LOGIN), await XaClient.real(port, LOGIN)];
  await client.prepare(COMMITTED, {
    sends: [
      ['bills', 'bill 1'],
      ['bills', 'bill 2'],
    ],
  });
  await client.ask(COMMITTED, 'commitPrepared');
  await client.prepare(PREPARED, {
    receives: (await client.consume('bills', 1)).slice(0, 1),
    sends: [['receipts', 'receipt 1']],
  });
  await client.prepare(DECIDED, { sends: [['receipts', 'receipt 0']] });
  await pair.client(active).post('/transactions', { type: 'rollback', xid: DECIDED, why: 'a test' });
  for (const one of [client, other]) await one.work(JOINED, { sends: [['receipts', 'receipt 2']] });
  const settings = { deadLetterQueue: 'failed', prefetchMax: 5 };
  await pair.client(active).post('/declared-queues', { type: 'create', name: 'refunds', settings });
  const failing = await XaClient.real(port, LOGIN);
  await failing.sendAndWait(null, 'refunds', 'refund 1');
  failing.acknowledge(null, (await failing.consume('refunds', 1))[0], { ackType: ACK.poison });
  await pair.until('the dead letter', async () => {
    const { queues } = await pair.client(active).get('/declared-queues', {});
    return queues.find(({ name, messages }) => name === 'failed' && messages === 1) ?? null;
  });
}

export async function expectXa(pair: PairUnderTest, active: ServerName, port: number): Promise<void> {
  const returned = await pair.client(active).post('/declared-queues', { type: 'return', name: 'failed' });
  const { queues, details } = await pair
    .client(active)
    .get('/declared-queues', { name: 'refunds', only: 'yes' });
  deepEqual([returned.messages, queues[0].messages, details.prefetchMax], [1, 1, 5]);
  const [client, reader] = [await XaClient.real(port, LOGIN), await XaClient.real(port, LOGIN)];
  await client.consume('bills', 1);
  deepEqual([client.texts, await client.recover()], [['bill 2*'], [PREPARED, DECIDED]]);
  deepEqual(await client.prepare(JOINED, { sends: [['receipts', 'receipt 3']] }), 101);
  for (const [xid, answer] of [
    [COMMITTED, 'ok'],
    [DECIDED, 6],
    [PREPARED, 'ok'],
  ])
    deepEqual(await client.ask(xid, 'commitPrepared'), answer);
  await reader.consume('receipts', 1);
  deepEqual(reader.texts, ['receipt 1']);
}
