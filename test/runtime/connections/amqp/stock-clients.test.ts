/** What Apache.NMS.AMQP and clients with a single thread need. */
import { expect, test } from 'vitest';
import { amqpTarget, RELEASED, type AmqpOpen } from '../../../../src/core/amqp/index.ts';
import type { AmqpOptions } from '../../../../src/runtime/connections/index.ts';
import { AmqpPair, type FrameClient } from '../../../support/memory/amqp-pair.ts';

const NMS: Partial<AmqpOpen> = { properties: new Map() };
const RHEA: Partial<AmqpOpen> = { properties: new Map(), desired: [] };
const PROTON: Partial<AmqpOpen> = { ...RHEA, channelMax: 32_767 };

async function temporaryQueue(client: FrameClient, had: string): Promise<string> {
  const name = `apache-nms:temp-queue-creator${had}`;
  const { target } = client.answerTo(
    await client.sender(null, { name, target: amqpTarget({ isDynamic: true }) }),
  );
  return (target?.type === 'target' && target.address) || 'none';
}

test('NMS gets its temporary queue again after a takeover, and its producer for one that has ended', async () => {
  const pair = await AmqpPair.start();
  const open = { ...NMS, containerId: 'requester' };
  const address = await temporaryQueue(await pair.connect(open), 'ID:host:1:1');
  await pair.takeOver('switchover');
  const requester = await pair.connect(open);
  expect(await temporaryQueue(requester, address)).toBe(address);
  requester.close();
  const responder = await pair.connect(NMS);
  expect(responder.answerTo(await responder.sender(address)).target).toMatchObject({ address });
});

test.each([
  ['released after an exception', RELEASED],
  ['settled without an outcome', null],
])('a message that NMS has %s returns as failed', async (_, outcome) => {
  const pair = await AmqpPair.start();
  await pair.fill('q', '1');
  const client = await pair.connect(NMS);
  await client.consume('q');
  client.dispose(0, outcome);
  expect(await client.answers()).toEqual(['transfer h0 #1 "1" delivery-count=1']);
});

test('a close of NMS marks all messages, and fails the oldest only if the consumer has settled none', async () => {
  const pair = await AmqpPair.startWithoutBackoff();
  await pair.fill('q', 'done', 'bad', 'prefetched');
  const client = await pair.connect(NMS);
  for (const handle of [0, 1, 2, 3]) {
    await client.consume('q');
    if (handle === 0) client.dispose(0);
    client.detach(handle);
  }
  await client.consume('q');
  expect(client.received.slice(-2).map(({ message }) => message['delivery_count'])).toEqual([3, 1]);
});

const SHORT = { idleTimeout: 1_000, workTimeout: 4_000 };

test.each<[string, Partial<AmqpOpen>, Partial<AmqpOptions>, number, number]>([
  ['a client with a message, by default', RHEA, {}, 1, 90],
  ['the same with a short idle time-out', RHEA, { idleTimeout: 1_000 }, 1, 2],
  ['a client without messages', RHEA, SHORT, 0, 2],
  ['a client with several', RHEA, SHORT, 3, 4],
  ['Proton with several', PROTON, SHORT, 3, 12],
  ['Proton without messages', PROTON, SHORT, 0, 4],
  ['Qpid JMS', {}, SHORT, 1, 2],
  ['NMS', NMS, SHORT, 1, 2],
])('how long it may be silent: %s', async (_, open, amqp, messages, seconds) => {
  const pair = await AmqpPair.start({ amqp });
  await pair.fill('q', ...Array<string>(messages).fill('job'));
  const client = await pair.connect(open);
  client.isSilent = true;
  await client.consume('q');
  await pair.run(seconds * 1000 - 600);
  expect(client.isEnded).toBe(false);
  await pair.run(500);
  expect(client.isEnded).toBe(true);
});

test('its time for work does not protect the ID of a silent client', async () => {
  const pair = await AmqpPair.start({ amqp: SHORT });
  await pair.fill('q', 'job');
  const silent = await pair.connect({ ...PROTON, containerId: 'till' });
  silent.isSilent = true;
  await silent.consume('q');
  await pair.run(1_000);
  await pair.connect({ containerId: 'till' });
  expect(silent.isEnded).toBe(true);
});
