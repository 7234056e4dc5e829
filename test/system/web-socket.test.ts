/**
 * A client's WebSocket is a stream of bytes: its messages may have any length, and limits apply to packets.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { generate, parser, type Packet } from 'mqtt-packet';
import rhea from 'rhea';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { openChromium } from '../support/browser/chromium.ts';
import { connect } from '../support/clients/mqtt-js.ts';
import { forms } from '../support/forms.ts';
import { freePort } from '../support/free-ports.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

async function alone(sets: readonly string[] = []): Promise<PairUnderTest> {
  const pair = await freshPair(['listeners.ws.enabled=true', ...sets]);
  await pair.start('primary', ['--new-pair']).line(/switched to STANDALONE/);
  return pair;
}

const CONNECT = generate({ cmd: 'connect', protocolVersion: 4, clientId: 'page' });
const publish = (n: number, bytes: number): Buffer =>
  generate({
    cmd: 'publish',
    topic: 'a',
    payload: Buffer.alloc(bytes),
    qos: 1,
    messageId: n + 1,
    dup: false,
    retain: false,
  });

/** Sends everything in one message, and collects the answers. */
async function sendAtOnce(pair: PairUnderTest, packets: readonly Buffer[]) {
  const socket = new WebSocket(`ws://127.0.0.1:${pair.ports.primary.ws}`, 'mqtt');
  onTestFinished(() => socket.terminate());
  const answers: Packet['cmd'][] = [];
  const reader = parser().on('packet', ({ cmd }) => answers.push(cmd));
  socket.on('message', (bytes: Buffer) => reader.parse(bytes));
  await once(socket, 'open');
  socket.send(Buffer.concat(packets));
  return { socket, answers };
}

const peakBytesOf = async (pid: number): Promise<number> =>
  1024 * Number(/VmHWM:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1]);

for (const { count, tags } of forms(40, 1_000))
  test(`${count} MB of packets in one message are all acknowledged`, { tags }, async () => {
    // The client masks the whole message before it sends the CONNECT in it.
    const pair = await alone(['mqtt.connectTimeout=10 min']);
    const packets = Array.from({ length: count * 10 }, (_, n) => publish(n, 100_000));
    const { answers } = await sendAtOnce(pair, [CONNECT, ...packets]);
    await expect.poll(() => answers.filter((cmd) => cmd === 'puback').length).toBe(packets.length);
    expect(await peakBytesOf(pair.server('primary').pid)).toBeLessThan(600e6);
  });

test('a packet above mqtt.packetSizeMax ends the connection as over TCP', async () => {
  const pair = await alone(['mqtt.packetSizeMax=1000']);
  const { socket, answers } = await sendAtOnce(pair, [CONNECT, publish(0, 900), publish(1, 900)]);
  await expect.poll(() => answers).toEqual(['connack', 'puback', 'puback']);
  socket.send(publish(2, 1_000));
  await once(socket, 'close');
  await pair.server('primary').line(/LS_MQTT_PACKET_SIZE/);
});

test('an AMQP client may put more than amqp.messageSizeMax into one message', async () => {
  const port = await freePort();
  await alone([
    'listeners.amqpws.enabled=true',
    `listeners.amqpws.port=${port}`,
    'amqp.messageSizeMax=100 KiB',
  ]);
  /** Joins all writes of a turn, as a library in a browser may. */
  class Joining extends WebSocket {
    readonly #pieces: Buffer[] = [];
    override send(bytes: Buffer): void {
      if (this.#pieces.push(Buffer.from(bytes)) === 1)
        setImmediate(() => super.send(Buffer.concat(this.#pieces.splice(0))));
    }
  }
  const details = rhea.websocket_connect(Joining)(`ws://127.0.0.1:${port}`, ['amqp'], {});
  const connection = rhea
    .create_container()
    .connect({ connection_details: details, reconnect: false } as never);
  onTestFinished(() => connection.on('disconnected', () => undefined).close());
  const sender = connection.open_sender({ target: { address: 'orders', capabilities: ['queue'] } });
  await once(sender, 'sendable');
  let accepted = 0;
  sender.on('accepted', () => (accepted += 1));
  for (let n = 0; n < 50; n += 1) sender.send({ body: rhea.message.data_section(Buffer.alloc(90_000)) });
  await expect.poll(() => accepted).toBe(50);
});

for (const qos of [0, 1])
  test(
    `Chromium publishes 3,000 messages in one loop with QoS ${qos}, and all arrive`,
    { tags: qos === 0 ? [] : ['long'] },
    async () => {
      const pair = await alone();
      const subscriber = connect(pair);
      onTestFinished(() => subscriber.endAsync(true));
      const topics: string[] = [];
      await subscriber.on('message', (topic) => topics.push(topic)).subscribeAsync('table/#', { qos: 1 });
      const browser = await openChromium();
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      await page.addScriptTag({
        path: join(dirname(createRequire(import.meta.url).resolve('mqtt')), '../dist/mqtt.min.js'),
      });
      await page.evaluate(`mqtt.connectAsync('ws://127.0.0.1:${pair.ports.primary.ws}/mqtt', { reconnectPeriod: 0 }).then((client) => {
    for (let n = 0; n < 3000; n += 1) client.publish('table/' + n, 'x'.repeat(500), { qos: ${qos} });
  })`);
      await expect.poll(() => topics.length).toBe(3_000);
      expect(topics).toEqual(Array.from({ length: 3_000 }, (_, n) => `table/${n}`));
    },
  );
