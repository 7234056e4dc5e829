/**
 * The disks are full: publishers must wait, and subscribers free space. Source: PROTOCOL.md §2
 * Ack, Shrink.
 *
 * @module-tag integration
 */
import { appendFile, rm, writeFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { connect, connected, checkDelivery, Publisher, Subscriber } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { canMount, smallDisks, type SmallDisks } from '../support/machines/small-disks.ts';
import { freshPair } from '../support/processes/traffic.ts';

const MB = 1_000_000;
const DISK_MB = 100;
const BACKLOG_MB = 25;
const MESSAGE_BYTES = 50_000;
/** Maximum number of unacknowledged messages. */
const WINDOW = 20;
const SETTINGS = ['log.file=', 'journal.segmentSize=4 MiB', 'mqtt.pendingSizeMax=1 MiB'];

type Full = Readonly<{ pair: PairUnderTest; disks: SmallDisks; publisher: Publisher }>;

/** An offline client has many messages, and other files have taken the rest of both disks. */
async function full(): Promise<Full> {
  const pair = await freshPair([...SETTINGS, 'journal.retain=4 MiB']);
  const disks = await smallDisks(pair, DISK_MB);
  await pair.startBoth();
  const subscriber = await Subscriber.subscribe(pair);
  await subscriber.client.endAsync(true);
  const publisher = new Publisher(pair, 'publisher');
  onTestFinished(() => publisher.end());
  await connected(publisher.client);
  await publishes(publisher, () => publisher.sent * MESSAGE_BYTES >= BACKLOG_MB * MB);
  await publisher.finish();
  const fill = async (name: 'primary' | 'secondary'): Promise<void> => {
    // A server stops if another program takes the space that a running checkpoint needs.
    await expect.poll(() => disks.journalBytes(name)).toBeLessThan(13 * MB);
    expect(disks.journalBytes(name)).toBeGreaterThan(0);
    while (!pair.server(name).lines.some((line) => line.includes('[LS_ROOM_SHORT]'))) {
      const spare = (await disks.free(name)) - 11 * MB;
      if (spare > 0) await appendFile(`${disks.seen(name)}/foreign`, Buffer.alloc(spare));
      await setTimeout(50);
    }
  };
  await Promise.all([fill('primary'), fill('secondary')]);
  publisher.publish(MESSAGE_BYTES);
  return { pair, disks, publisher };
}

async function publishes(publisher: Publisher, isEnough: () => boolean): Promise<void> {
  while (!isEnough()) {
    if (publisher.sent - publisher.acked.size < WINDOW) publisher.publish(MESSAGE_BYTES);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/**
 * The offline client gets everything that was acknowledged. Then the publisher continues, with as much as
 * fits on half a disk.
 */
async function drains({ pair, publisher }: Full): Promise<void> {
  const subscriber = new Subscriber(pair, 'subscriber');
  onTestFinished(() => subscriber.client.endAsync(true));
  await subscriber.drained([publisher], 60_000).catch((failure: unknown) => {
    throw new Error(`${String(failure)}\n${pair.transcript()}`, { cause: failure });
  });
  const enough = publisher.acked.size + (DISK_MB * MB) / 2 / MESSAGE_BYTES;
  await publishes(
    publisher,
    () => publisher.acked.size >= enough || pair.transcript().includes('[LS_SERVER_STOPPED]'),
  );
  await publisher.finish();
  await subscriber.drained([publisher]);
  expect(checkDelivery([publisher], subscriber), pair.transcript()).toMatchObject({
    lost: 0,
    unexpected: 0,
    outOfOrder: 0,
  });
}

test.runIf(canMount)(
  'both disks are full: publishers wait or are told so, both servers go on, and the subscriber makes room (Ack)',
  async () => {
    const site = await full();
    const { pair, disks, publisher } = site;
    for (const name of ['primary', 'secondary'] as const) {
      expect(await disks.free(name), pair.transcript()).toBeGreaterThan(5 * MB);
      expect(await disks.free(name)).toBeLessThan(40 * MB);
    }
    expect(publisher.sent - publisher.acked.size).toBe(1);
    const modern = connect(pair, { protocolVersion: 5, clientId: 'modern' });
    onTestFinished(() => modern.endAsync(true));
    await connected(modern);
    await expect(modern.publishAsync('orders/modern', 'x', { qos: 1 })).rejects.toMatchObject({ code: 0x97 });
    expect(pair.transcript()).toContain('[LS_ROOM_SHORT]');
    await drains(site);
    await pair.waitUntilProtected();
    expect(pair.transcript()).not.toContain('[LS_SERVER_STOPPED]');
  },
);

test.runIf(canMount)(
  'servers that start on disks without room for publishers serve those who take, and then publishers too (Claim)',
  { tags: ['long'] },
  async () => {
    const site = await full();
    const { pair } = site;
    for (const name of ['primary', 'secondary'] as const) {
      pair.server(name).kill('SIGKILL');
      await pair.server(name).ended;
    }
    await pair.startBoth();
    await drains(site);
    expect(pair.transcript()).not.toContain('[LS_SERVER_STOPPED]');
  },
);

test.runIf(canMount)(
  'the disk of the active alone is full: publishers go on at the other server after a minute, and both are named again when there is room (Yield, Shrink)',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair(SETTINGS);
    const disks = await smallDisks(pair, DISK_MB);
    const { active, passive } = await pair.startBoth();
    const foreign = `${disks.seen(active)}/foreign`;
    await writeFile(foreign, Buffer.alloc((await disks.free(active)) - 8 * MB));
    await pair.server(active).line(/\[LS_ROOM_SHORT\]/);
    const publisher = new Publisher(pair, 'publisher');
    onTestFinished(() => publisher.end());
    await connected(publisher.client);
    publisher.publish(MESSAGE_BYTES);
    for (const server of [active, passive]) {
      const { code, output } = await pair.run('status --json', server);
      expect(output.replaceAll(/\s+/g, ' ')).toContain(
        `publishers are waiting because of ${active}: the disk of`,
      );
      expect(code).toBe(10);
    }
    expect(publisher.acked.size).toBe(0);
    const from = pair.server(passive).lines.length;
    await pair.until(
      'the switchover',
      async () => ((await pair.state(passive)) === 'ACTIVE' ? true : null),
      120_000,
    );
    await publisher.finish();
    expect(pair.server(passive).lines.slice(from).join('\n')).toContain('has a problem that');
    await rm(foreign);
    await pair.waitUntilProtected();
  },
);
