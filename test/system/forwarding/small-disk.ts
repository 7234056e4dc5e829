/** The line is down, and the disks of the pair are too small for what is published. Needs root. */
import { writeFile } from 'node:fs/promises';
import { expect, onTestFinished } from 'vitest';
import { connected, checkDelivery, Publisher } from '../../support/clients/mqtt-js.ts';
import { RemoteMosquitto, RemoteSubscriber } from '../../support/servers/remote-mosquitto.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { smallDisks, type SmallDisks } from '../../support/machines/small-disks.ts';
import { freshPair } from '../../support/processes/traffic.ts';
import { LossyRelay } from './lossy-relay.ts';
import {
  waitUntilEmpty,
  EXACT,
  failOver,
  forwardsSetting,
  inboxOf,
  waitForReport,
  waitForStatus,
  sleep,
  until,
} from './operations.ts';

const MIB = 1024 * 1024;
const MESSAGE_BYTES = 50_000;

export type SmallSite = Readonly<{
  pair: PairUnderTest;
  disks: SmallDisks;
  bytes: number;
  line: LossyRelay;
  remote: RemoteMosquitto;
}>;

/** The line of the forward `cloud` is cut, and it may drop its oldest messages. The forward `near` works. */
export async function smallSite(megabytes: number, sets: readonly string[] = []): Promise<SmallSite> {
  const remote = await RemoteMosquitto.create();
  remote.start();
  const line = await LossyRelay.to(remote.port);
  const pair = await freshPair([
    ...['log.file=', ...sets],
    forwardsSetting({
      cloud: { from: 'orders/plant', to: `mqtt://127.0.0.1:${line.port}`, limits: { full: 'dropOldest' } },
      near: { from: 'orders/small', to: remote.address },
    }),
  ]);
  const disks = await smallDisks(pair, megabytes);
  await pair.startBoth();
  await waitUntilEmpty(pair);
  line.cut();
  return { pair, disks, bytes: megabytes * MIB, line, remote };
}

async function publisherOf(pair: PairUnderTest, id: string): Promise<Publisher> {
  const publisher = new Publisher(pair, id);
  onTestFinished(() => publisher.end());
  await connected(publisher.client);
  return publisher;
}

/** Publishes faster and faster. Each level of the time that is left is reported once, also through failovers. */
export async function warnedInTime({ pair, disks, bytes }: SmallSite): Promise<void> {
  const publisher = await publisherOf(pair, 'plant');
  const hoursTold = async (): Promise<number[]> =>
    (await waitForReport(pair, 'cloud', disks.seen)).map(({ hours }) => hours).filter((hours) => hours < 24);
  const room = bytes * 0.7;
  for (const [step, hours] of [16, 4, 1].entries()) {
    // The size follows the time that has passed, because timers are late on a busy machine.
    let last = performance.now();
    const timer = setInterval(() => {
      const now = performance.now();
      publisher.publish(Math.min(MIB / 2, Math.round((room * (now - last)) / (hours * 3_600_000))));
      last = now;
    }, 200);
    onTestFinished(() => clearInterval(timer));
    await until(pair, `report ${step + 1}`, async () => (await hoursTold()).length > step, 600_000);
    await failOver(pair);
    // Waits to see that no report is repeated, so there is no event to wait for. The server that has taken over
    // knows the rate after a minute, and checks every ten seconds.
    await sleep(80_000);
    clearInterval(timer);
  }
  const told = await hoursTold();
  console.info(`reported with ${told.join(', ')} hours left`);
  expect(told.map((hours) => [24, 8, 2].findLast((level) => hours < level))).toEqual([24, 8, 2]);
  expect((await waitForStatus(pair, 'cloud')).dropped).toBe(0);
  await publisher.finish();
  await publisher.end();
}

/** Publishes one and a half disks, in about `seconds`. Something else takes a fifth of the standby's disk. */
export async function overfilled(
  { pair, disks, bytes, line, remote }: SmallSite,
  seconds: number,
): Promise<void> {
  const { passive } = await pair.waitUntilProtected();
  await writeFile(`${disks.seen(passive)}/other`, Buffer.alloc(bytes / 5));
  const [near, cloud] = [
    new RemoteSubscriber(remote.port, 'orders/small'),
    new RemoteSubscriber(remote.port, 'orders/plant', { clientId: 'cloud' }),
  ];
  await Promise.all([near.ready, cloud.ready]);
  const [plant, small] = [await publisherOf(pair, 'plant'), await publisherOf(pair, 'small')];
  const count = (1.5 * bytes) / MESSAGE_BYTES;
  let keptLeast = Infinity;
  small.start(100);
  while (plant.sent < count && !pair.transcript().includes('LS_ROOM_SHORT')) {
    for (let n = 0; n < count / seconds / 10; n += 1) plant.publish(MESSAGE_BYTES);
    await Promise.all([
      sleep(100),
      until(pair, 'acknowledgements', () => plant.sent - plant.acked.size < 20),
    ]);
    const { dropped, waitingBytes } = await waitForStatus(pair, 'cloud');
    if (dropped > 0) keptLeast = Math.min(keptLeast, waitingBytes);
  }
  expect(pair.transcript()).not.toContain('LS_ROOM_SHORT');
  await Promise.all([plant.finish(), small.finish()]);
  console.info(`at least ${Math.round(keptLeast / MIB)} of ${bytes / MIB} MiB stayed queued`);
  expect(keptLeast).toBeGreaterThan(bytes / 10);
  expect(keptLeast).toBeLessThan(bytes);
  await until(pair, 'an event', async () =>
    (await waitForReport(pair, 'cloud', disks.seen)).some(
      ({ present, dropped }) => present === 'full' && dropped > 0,
    ),
  );

  line.heal();
  await waitUntilEmpty(pair);
  const numbers = (): number[] =>
    cloud.received.map((heard) => parseInt(heard.slice('orders/plant=plant:'.length)));
  await until(
    pair,
    'the last messages',
    () => numbers().at(-1) === plant.sent && near.received.length >= small.sent,
  );
  // The newest messages have stayed. A few that were under way may come before them.
  const newest = numbers().slice(-Math.floor(bytes / 10 / MESSAGE_BYTES));
  expect(newest).toEqual(newest.map((_, n) => plant.sent - newest.length + 1 + n));
  expect(checkDelivery([small], inboxOf(near.received.map((heard) => heard.split('=')[1] ?? '')))).toEqual(
    EXACT,
  );
  expect((await waitForStatus(pair, 'near')).dropped).toBe(0);
}
