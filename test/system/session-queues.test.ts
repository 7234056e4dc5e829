/**
 * A device that is away with a full queue is shown, and is no reason for a monitor to warn. Source:
 * docs/operate/status.md.
 *
 * @module-tag integration
 */
import { connectAsync } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { axeViolations } from '../support/browser/axe.ts';
import { card, isTooWide } from '../support/browser/locators.ts';
import { closeBrowser, signedIn } from '../support/browser/pages.ts';
import { PairUnderTest, shippedTimeouts } from '../support/processes/pair.ts';

const SOON = { timeout: 40_000, interval: 250 };
const DEVICE = '<b>scanner-7</b>';

test(
  'the list names a session with a long queue as info, also after a switchover, until it is read',
  { tags: ['long'] },
  async () => {
    const pair = await PairUnderTest.create([
      ...shippedTimeouts('default'),
      'mqtt.queueMessagesMax=100',
      'mqtt.queueWhenFull=dropOldest',
    ]);
    onTestFinished(() => Promise.all([closeBrowser(), pair.close()]).then(() => undefined));
    const health = async (): Promise<number> =>
      (await fetch(`http://127.0.0.1:${pair.ports.primary.admin}/health/problems`)).status;
    const list = () => pair.client('primary').get('/problems');
    const causes = async () => (await list()).info?.flatMap((one) => one.causes);
    const connect = (server: 'primary' | 'secondary') =>
      connectAsync(`mqtt://127.0.0.1:${pair.ports[server].mqtt}`, {
        clientId: DEVICE,
        clean: false,
        reconnectPeriod: 0,
      });
    pair.start('primary');
    pair.start('secondary');
    await expect.poll(health, SOON).toBe(200);
    const device = await connect('primary');
    await device.subscribeAsync('jobs', { qos: 1 });
    await device.endAsync();
    const sender = await connectAsync(`mqtt://127.0.0.1:${pair.ports.primary.mqtt}`, { reconnectPeriod: 0 });
    await Promise.all(Array.from({ length: 100 }, () => sender.publishAsync('jobs', 'x', { qos: 1 })));
    await sender.endAsync();

    await expect.poll(causes, SOON).toEqual(['sessionQueueLong', 'sessionQueueFull']);
    const { code, output } = await pair.run('problems --on', 'secondary');
    expect(output).toMatch(/No open problems\.\n\nMQTT sessions {2}\(info\)\n.*scanner-7.* \(100 messages/);
    expect([code, await health(), (await list()).problems]).toEqual([0, 200, []]);
    expect((await pair.run('clients list --all --sort longest --on', 'primary')).output).toContain(DEVICE);
    expect(await pair.run('problems --nagios --on', 'primary')).toMatchObject({ code: 0 });
    expect((await pair.run('status --json --on', 'primary')).output).not.toContain('MQTT sessions');

    const page = await signedIn(pair, 'primary', { width: 380, height: 800 });
    await card(page, 'For your information').getByText(`The queue of "${DEVICE}" is full.`).waitFor();
    expect([await isTooWide(page), await axeViolations(page)]).toEqual([false, []]);

    expect(await pair.run('switchover --on', 'primary')).toMatchObject({ code: 0 });
    await expect.poll(causes, SOON).toEqual(['sessionQueueLong', 'sessionQueueFull']);
    const reader = await connect('secondary');
    await expect.poll(causes, SOON).toBeUndefined();
    await reader.endAsync();
  },
);
