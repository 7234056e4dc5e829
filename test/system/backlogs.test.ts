/**
 * An absent device fills its share of a real, small file system. Source: docs/operate/recovery.md, "A backlog is full".
 *
 * @module-tag integration
 */
import type { MqttClient } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { canMount, smallDisks } from '../support/machines/small-disks.ts';
import { freshPair } from '../support/processes/traffic.ts';

const [DISK_MB, MESSAGE_BYTES] = [120, 50_000] as const;
const QUOTA_EXCEEDED = 0x97;

test.runIf(canMount)(
  'only its messages are refused, a takeover and a full synchronisation work, and it then gets them all',
  async () => {
    const pair = await freshPair([
      'journal.segmentSize=4 MiB',
      'journal.retain=4 MiB',
      'mqtt.pendingSizeMax=1 MiB',
    ]);
    const disks = await smallDisks(pair, DISK_MB);
    const { active, passive } = await pair.startBoth();
    const client = (clientId: string): MqttClient => {
      const properties = { sessionExpiryInterval: 3_600 };
      const one = connect(pair, { protocolVersion: 5, clientId, clean: false, properties });
      onTestFinished(() => one.endAsync(true));
      return one;
    };
    const [device, reader, publisher] = [client('device'), client('reader'), client('publisher')];
    await Promise.all([device, reader, publisher].map(connected));
    await device.subscribeAsync('absent', { qos: 1 });
    await device.endAsync();
    await reader.subscribeAsync('live', { qos: 1 });
    const acknowledged: number[] = [];
    let next = 0;
    /** Returns false if the message is refused. */
    const publish = async (topic: string): Promise<boolean> => {
      const number = (next += 1);
      try {
        await publisher.publishAsync(topic, String(number).padEnd(MESSAGE_BYTES), { qos: 1 });
      } catch (refusal) {
        expect(refusal).toMatchObject({ code: QUOTA_EXCEEDED });
        return false;
      }
      if (topic === 'absent') acknowledged.push(number);
      return true;
    };
    const problems = async (): Promise<string> =>
      (await pair.run('problems --on', active)).output.replaceAll(/\s+/g, ' ');

    while (acknowledged.length * MESSAGE_BYTES < 0.2 * DISK_MB * 1e6)
      expect(await publish('absent')).toBe(true);
    await expect
      .poll(problems)
      .toMatch(/Backlog of the session "device".*share of the \w+'s disk.*lockstep clients end/);
    await expect
      .poll(async () => {
        while (await publish('absent'));
        return problems();
      })
      .toMatch(/It has reached its share .* new messages for it are refused/);
    expect(acknowledged.length * MESSAGE_BYTES).toBeLessThan(0.45 * DISK_MB * 1e6);
    expect((await fetch(`http://127.0.0.1:${pair.ports[active].admin}/health/problems`)).status).toBe(503);

    pair.server(active).kill('SIGKILL');
    await pair.waitForState(passive, 'STANDALONE');
    for (let n = 0; n < 400; n += 1) expect(await publish('live')).toBe(true);
    while (await publish('absent'));
    // The journal then no longer has what the other server has missed.
    await expect.poll(() => disks.journalBytes(passive)).toBeLessThan(300 * MESSAGE_BYTES);
    const returned = pair.start(active);
    await returned.line(/full synchronisation/i);
    await pair.waitUntilProtected();

    const received = new Set<number>();
    client('device')
      .on('error', () => undefined)
      .on('message', (_, payload) => received.add(parseInt(String(payload))));
    await expect.poll(() => acknowledged.filter((number) => !received.has(number))).toEqual([]);
    await expect.poll(() => publish('absent')).toBe(true);
    await expect.poll(problems).not.toContain('Backlog');
    expect(pair.transcript()).not.toMatch(/LS_ROOM_SHORT|LS_SERVER_STOPPED/);
  },
);
