/**
 * Forwards to another MQTT broker, with all kinds of failure of the broker and the network.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { userProperty } from '../../../../src/core/broker/index.ts';
import { REASON } from '../../../../src/core/mqtt/index.ts';
import { publishPacket } from '../../../support/memory/connection-harness.ts';
import { forwardHarness, MINUTE_MS, numbered, publishAll } from './forward-harness.ts';

test('messages arrive in order, and leave the queue', async () => {
  const { clock, remote, pair } = await forwardHarness({ topic: 'site/{{topic}}' });
  publishAll(pair, numbered(500));
  await clock.run(2_000);
  expect(remote.published).toEqual(numbered(500, 0, 'site/plant/a'));
  expect(pair.waiting()).toBe(0);
});

test('the line is cut for a day: every message arrives, in order', async () => {
  const { clock, remote, pair } = await forwardHarness();
  await clock.run(1_000);
  remote.isReachable = false;
  remote.disconnect();
  for (let n = 0; n < 1_440; n += 1) {
    pair.publish('plant/a', String(n));
    await clock.run(MINUTE_MS);
  }
  expect(pair.waiting()).toBe(1_440);
  remote.isReachable = true;
  await clock.run(2 * MINUTE_MS);
  expect(remote.published).toEqual(numbered(1_440));
  expect(pair.waiting()).toBe(0);
});

test('a limit is reached while the line is cut: it goes on with what is left', async () => {
  const { clock, remote, pair } = await forwardHarness({ limits: { messagesMax: 100, full: 'dropOldest' } });
  await clock.run(1_000);
  remote.isReachable = false;
  remote.disconnect();
  publishAll(pair, numbered(1_000));
  await clock.run(5_000);
  expect(pair.waiting()).toBe(100);
  remote.isReachable = true;
  await clock.run(MINUTE_MS);
  publishAll(pair, numbered(10, 1_000));
  await clock.run(1_000);
  expect(remote.published).toEqual(numbered(110, 900));
});

test('the other broker does not exist yet: it is tried again until it does', async () => {
  const { clock, remote, pair } = await forwardHarness(
    {},
    (destination) => (destination.isReachable = false),
  );
  publishAll(pair, numbered(3));
  await clock.run(10 * MINUTE_MS);
  remote.isReachable = true;
  await clock.run(2 * MINUTE_MS);
  expect(remote.published).toEqual(numbered(3));
});

test('one PUBACK never comes: the others do not wait for ever', async () => {
  const { clock, remote, pair } = await forwardHarness();
  let isLost = false;
  remote.onPublish = ({ payload }) => {
    if (isLost || payload.toString() !== '50') return REASON.success;
    isLost = true;
    return 'silence';
  };
  publishAll(pair, numbered(1_000));
  await clock.run(2 * MINUTE_MS);
  expect([...new Set(remote.published)].sort()).toEqual(numbered(1_000).sort());
  expect(pair.waiting()).toBe(0);
});

test('the other broker takes ten messages at a time: it never gets an eleventh', async () => {
  for (const qos of ['1', '2'] as const) {
    const { clock, remote, pair } = await forwardHarness({ mqtt: { qos } }, (destination) => {
      destination.connack = { receiveMax: 10 };
      destination.ackDelayMs = 20;
    });
    publishAll(pair, numbered(300));
    await clock.run(20_000);
    expect(remote.published).toEqual(numbered(300));
    expect(remote.inFlight).toBe(10);
  }
});

test.each([false, true])(
  'the connection breaks at any packet of a handshake with QoS 2, with a takeover (%s): each message arrives once',
  async (hasTakeover) => {
    for (let at = 1; ; at += 1) {
      const { clock, remote, pair } = await forwardHarness({ mqtt: { qos: '2' } });
      await clock.run(1_000);
      let left = at;
      let takeover: Promise<void> | null = null;
      remote.breaks = () => {
        left -= 1;
        if (left === 0 && hasTakeover) takeover = pair.failOver(at % 2 === 0);
        return left === 0;
      };
      publishAll(pair, numbered(3));
      await clock.run(10_000);
      await takeover;
      await clock.run(10_000);
      publishAll(pair, numbered(3, 3));
      await clock.run(10_000);
      expect(remote.published, `broken at packet ${at}`).toEqual(numbered(6));
      expect(pair.waiting()).toBe(0);
      if (left > 0) return expect(at).toBeGreaterThan(10);
    }
  },
);

test.each(['5', '3.1.1'] as const)(
  'a message whose answers are lost does not use up the limit of the other broker (MQTT %s)',
  async (version) => {
    const { clock, remote, pair } = await forwardHarness({ mqtt: { qos: '2', version } });
    remote.receivedMax = 1;
    let answersToLose = 5;
    remote.losesResponse = () => (answersToLose -= 1) >= 0;
    publishAll(pair, numbered(5));
    await clock.run(2 * MINUTE_MS);
    expect([...new Set(remote.published)].sort()).toEqual(numbered(5));
    expect(pair.waiting()).toBe(0);
  },
);

test.each(['5', '3.1.1'] as const)(
  'fifty cuts, a third of them with a takeover: each message with QoS 2 arrives once and in order (MQTT %s)',
  async (version) => {
    const { clock, remote, pair } = await forwardHarness({ mqtt: { qos: '2', version } });
    for (let round = 0; round < 50; round += 1) {
      publishAll(pair, numbered(40, round * 40));
      await clock.run(7 + (round % 11) * 3);
      remote.disconnect();
      if (round % 3 === 0) await pair.failOver(round % 2 === 0);
      await clock.run(400);
    }
    await clock.run(MINUTE_MS);
    expect(remote.published).toEqual(numbered(2_000));
  },
);

test('fifty cuts: a message with QoS 1 is repeated only if its answer was lost', async () => {
  const { clock, remote, pair } = await forwardHarness();
  for (let round = 0; round < 50; round += 1) {
    publishAll(pair, numbered(40, round * 40));
    await clock.run(2_000);
    remote.disconnect();
    await clock.run(1);
  }
  await clock.run(MINUTE_MS);
  expect(remote.published).toEqual(numbered(2_000));
});

test('the servers commit slowly: a message that was confirmed is not repeated on the next connection', async () => {
  const { clock, remote, pair } = await forwardHarness();
  await clock.run(1_000);
  publishAll(pair, numbered(5));
  await clock.run(2);
  pair.commitMs = 3_000;
  await clock.run(1_000);
  expect([remote.published, pair.waiting()]).toEqual([numbered(5), 5]);
  remote.disconnect();
  await clock.run(MINUTE_MS);
  expect([remote.published, pair.waiting()]).toEqual([numbered(5), 0]);
});

test('the line breaks while messages are sent: repeated ones have DUP set, and the first ones have not', async () => {
  const { clock, remote, pair } = await forwardHarness({}, (destination) => (destination.ackDelayMs = 10));
  await clock.run(1_000);
  publishAll(pair, numbered(100));
  await clock.run(60);
  remote.disconnect();
  await clock.run(MINUTE_MS);
  const first = remote.packets.filter(
    ({ payload }, n) => remote.published.indexOf(`plant/a=${payload.toString()}`) === n,
  );
  const again = remote.packets.filter((packet) => !first.includes(packet));
  expect(again.length).toBeGreaterThan(0);
  expect(again.every(({ isDup }) => isDup)).toBe(true);
  expect(first.some(({ isDup }) => isDup)).toBe(false);
});

test('a retained message is sent once through twenty reconnects, and its deletion during a cut arrives', async () => {
  const { clock, remote, pair } = await forwardHarness();
  pair.publish('plant/state', 'on', { isRetained: true });
  for (let round = 0; round < 20; round += 1) {
    await clock.run(5_000);
    remote.disconnect();
  }
  await clock.run(5_000);
  expect(remote.published).toEqual(['plant/state=on']);
  expect(remote.retained.get('plant/state')).toBe('on');
  remote.isReachable = false;
  remote.disconnect();
  pair.publish('plant/state', '', { isRetained: true });
  await clock.run(5_000);
  remote.isReachable = true;
  await clock.run(MINUTE_MS);
  expect(remote.retained.has('plant/state')).toBe(false);
});

test('what was retained before the forward is sent if the forward says so', async () => {
  const { clock, remote, pair } = await forwardHarness({ from: ['other/#'] });
  for (let n = 0; n < 1_500; n += 1) pair.publish(`plant/${n}`, 'on', { isRetained: true });
  await clock.run(1_000);
  const forward = { from: ['plant/#'], to: ['mqtt://far'], retained: 'all' } as const;
  await pair.change({ far: forward });
  await clock.run(5_000);
  // A server that takes over does not send them again.
  await pair.failOver();
  await clock.run(5_000);
  expect(remote.published).toHaveLength(1_500);
  expect(remote.retained.size).toBe(1_500);
});

test('rateMax is kept in any second, and reached', async () => {
  const { clock, remote, pair } = await forwardHarness({ rateMax: 50 });
  publishAll(pair, numbered(500));
  await clock.run(12_000);
  const times = remote.packets.map(({ at }) => at);
  expect(times).toHaveLength(500);
  for (const from of times)
    expect(times.filter((at) => at >= from && at < from + 1_000).length).toBeLessThanOrEqual(50);
});

/** A forward with a backlog of this length, and a client that publishes 500 messages per second. */
async function catchingUp(catchUpRate: number, backlog: number) {
  const { clock, remote, pair } = await forwardHarness({ catchUpRate });
  await clock.run(1_000);
  const sensor = pair.serving.connected('sensor');
  await clock.run(10);
  // The whole queue is a backlog for the next connection.
  if (backlog > 0) remote.disconnect();
  publishAll(pair, numbered(backlog));
  const publishFor = async (ms: number): Promise<void> => {
    for (let n = 0; n < ms / 2; n += 1) {
      sensor.send(publishPacket('plant/b', 'new'));
      await clock.run(2);
    }
  };
  return { clock, far: remote, pair, publishFor };
}

test('while clients publish, a backlog shrinks by catchUpRate; afterwards it goes at full speed', async () => {
  const { clock, far, pair, publishFor } = await catchingUp(100, 5_000);
  await publishFor(3_000);
  const before = pair.waiting();
  await publishFor(5_000);
  expect(before - pair.waiting()).toBeGreaterThan(450);
  expect(before - pair.waiting()).toBeLessThan(550);
  await clock.run(2_000);
  expect([pair.waiting(), far.published.length]).toEqual([0, 9_000]);
});

test('while clients publish, a backlog is sent in portions', async () => {
  const { far, publishFor } = await catchingUp(100, 5_000);
  await publishFor(3_000);
  const before = far.packets.length;
  await publishFor(5_000);
  const times = far.packets.slice(before).map(({ at }) => at);
  expect(times.length / new Set(times).size).toBeGreaterThan(20);
});

test('without a backlog, no message waits for a portion', async () => {
  const { far, publishFor } = await catchingUp(1, 0);
  for (let sent = 5; sent <= 200; sent += 5) {
    await publishFor(10);
    expect(far.published.length).toBeGreaterThan(sent - 5);
  }
});

test('each message has the time of its arrival, to the millisecond', async () => {
  const { clock, remote, pair } = await forwardHarness();
  const times = [1_900_000_000_007, 1_900_000_000_999, 1_900_000_001_000, 1_900_000_000_040];
  for (const arrivedAt of times) pair.publish('plant/a', 'x', { arrivedAt });
  await clock.run(1_000);
  expect(remote.packets.map(({ properties }) => userProperty(properties, 'lockstep-time'))).toEqual(
    times.map((at) => new Date(at).toISOString()),
  );
});

test('messages that come more slowly than rateMax never wait', async () => {
  const { clock, remote, pair } = await forwardHarness({ rateMax: 200 });
  await clock.run(1_000);
  for (let n = 0; n < 600; n += 1) {
    pair.publish('plant/a', String(n));
    await clock.run(7);
  }
  await clock.run(10);
  expect(remote.published).toHaveLength(600);
});

test('the other broker reads slowly: the connection stays, and little is in memory', async () => {
  const { clock, remote, pair } = await forwardHarness({}, (destination) => (destination.speed = 10));
  for (let n = 0; n < 30; n += 1)
    pair.publish('plant/a', String(n).padStart(n === 20 ? 1_000_000 : 100_000, '0'));
  for (let n = 0; n < 600; n += 1) {
    await clock.run(1_000);
    // One megabyte, and one more message.
    expect(remote.unread).toBeLessThan(2.1e6);
  }
  expect(remote.published).toHaveLength(30);
  // The first connection only makes the broker forget earlier sessions.
  expect(remote.connects).toHaveLength(2);
});
