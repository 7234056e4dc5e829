/** What the stores of format 7 have besides: an XA branch in each stage. */
import { deepEqual } from 'node:assert/strict';
import type { ServerName } from '../../../src/base/index.ts';
import { XaClient, xidOf } from '../../support/clients/xa-client.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { USER } from './contents.ts';

const LOGIN = { userName: USER.username, password: USER.password };
const [PREPARED, DECIDED, COMMITTED, JOINED] = ['prepared', 'decided', 'committed', 'joined'].map(xidOf);

export async function fillXa(pair: PairUnderTest, active: ServerName, port: number): Promise<void> {
  await pair.client(active).post('/store-upgrade', { raiseFormat: true });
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
}

export async function expectXa(port: number): Promise<void> {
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
