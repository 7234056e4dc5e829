/** Each checker finds its kind of error. planted.test.ts has those that need a whole run. */
import { expect, test } from 'vitest';
import { atMostOnce } from '../../../src/verify/simulator/checkers/at-most-once.ts';
import { publisherOrder } from '../../../src/verify/simulator/checkers/publisher-order.ts';
import { willsPublished } from '../../../src/verify/simulator/checkers/wills-published.ts';
import type { WillLog } from '../../../src/verify/simulator/clients/will-client.ts';
import {
  SimTraffic,
  type ReceivedMessage,
  type SentMessage,
} from '../../../src/verify/simulator/clients/traffic.ts';
import { PLANTED } from '../../../src/verify/simulator/planted/index.ts';
import { SimPair } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { simulate } from '../../../src/verify/simulator/runs/simulate.ts';

const message = (id: string): SentMessage => ({
  id,
  publisher: 'mortal',
  number: 1,
  topic: 'wills/mortal',
  payload: `${id}|`,
  qos: 1,
  isRetained: false,
  sentAt: 10,
  isSentAgain: false,
  isAcknowledged: false,
  canBeRefused: false,
  isRefused: false,
});

/**
 * Returns the checker's result for a will that was left at 50. A consumer subscribed at 20, and has received
 * this.
 */
function saidOf(end: WillLog['end'], received: readonly string[]): string | null | undefined {
  const traffic = new SimTraffic({
    note: () => undefined,
    received: () => undefined,
    reportViolation: () => undefined,
  });
  const consumer = traffic.consumer('durable', true, 1);
  consumer.subscribedAt = 20;
  for (const id of received) consumer.received.add(id);
  const wills = [{ message: message('mortal:1'), endedAt: 50, end, unackedWills: ['mortal:0'] }];
  const noQueues = { queues: [], managedQueue: null, forwards: [], wasDiskFull: () => false };
  return willsPublished({
    pair: new SimPair({ seed: 1 }),
    traffic,
    willClients: [{ wills }],
    ...noQueues,
  }).onEnd?.();
}

test('a will that is not published after a death is missed, and one that is after a farewell is seen (MQTT-3.1.2-8, MQTT-3.14.4-3)', () => {
  expect(saidOf('died', ['mortal:1'])).toBe(null);
  expect(saidOf('died', ['mortal:0'])).toBe(null);
  expect(saidOf('died', ['mortal:2'])).toContain('never reached durable');
  expect(saidOf('died', [])).toContain('never reached durable');
  expect(saidOf('farewell', [])).toBe(null);
  expect(saidOf('farewell', ['mortal:1'])).toContain('sent a DISCONNECT');
});

test('a message with QoS 0 that comes once more is seen (MQTT-4.3.1-1)', () => {
  const traffic = new SimTraffic({
    note: () => undefined,
    received: () => undefined,
    reportViolation: () => undefined,
  });
  const received: ReceivedMessage = {
    consumer: traffic.consumer('clean', false, 1),
    message: message('p1:1'),
    payload: 'p1:1|',
    topic: 'plain/p1',
    qos: 0,
    isRetained: false,
    isFirst: true,
    session: 1,
  };
  const checker = atMostOnce();
  expect(checker.onReceived?.(received)).toBe(null);
  expect(checker.onReceived?.({ ...received, isFirst: false })).toContain('once more');
  expect(checker.onReceived?.({ ...received, isFirst: false, qos: 1 })).toBe(null);
});

test('a message that comes after a later one is seen, but not where a session was taken over and the former client is slower (MQTT-4.6.0-5)', () => {
  const traffic = new SimTraffic({
    note: () => undefined,
    received: () => undefined,
    reportViolation: () => undefined,
  });
  const consumer = traffic.consumer('clean', false, 1);
  const checker = publisherOrder();
  const got = (number: number, session: number) =>
    checker.onReceived?.({
      consumer,
      message: { ...message(`p1:${number}`), number },
      payload: `p1:${number}|`,
      topic: 'plain/p1',
      qos: 1,
      isRetained: false,
      isFirst: true,
      session,
    });
  expect([got(1, 1), got(3, 2), got(4, 2), got(2, 1)]).toEqual([null, null, null, null]);
  expect(got(3, 2)).toContain('3 after 4');
});

test('a repeat after a refusal that got lost may come late: only where there was no room, and the publisher speaks MQTT 5', () => {
  const traffic = new SimTraffic({
    note: () => undefined,
    received: () => undefined,
    reportViolation: () => undefined,
  });
  const consumer = traffic.consumer('durable', true, 1);
  consumer.subscribedAt = 0;
  const late = (canBeRefused: boolean, code: string) => {
    const checker = publisherOrder();
    checker.onLog?.({ level: 'warn', text: '', code });
    const got = (number: number, isSentAgain: boolean) =>
      checker.onReceived?.({
        consumer,
        message: { ...message(`p5:${number}`), number, isSentAgain, canBeRefused },
        payload: '',
        topic: 'plain/p5',
        qos: 1,
        isRetained: false,
        isFirst: true,
        session: 1,
      });
    return [got(2, false), got(1, true)];
  };
  expect(late(true, 'LS_ROOM_SHORT')).toEqual([null, null]);
  expect(late(false, 'LS_ROOM_SHORT')[1]).toContain('1 after 2');
  expect(late(true, 'LS_TAIL_CUT')[1]).toContain('1 after 2');
});

test('an acknowledgement before its sync shows at the commit, at a store that the record names (Ack)', async () => {
  for (const plant of ['appendBeforeSync', 'acknowledgedOnReceipt'] as const) {
    const { broken } = await simulate(1, {
      safetyMs: 20_000,
      faults: ['slowDisk'],
      plant: PLANTED[plant].plant(),
    });
    expect(broken?.promise).toBe('every store in the record has all committed entries');
  }
});
