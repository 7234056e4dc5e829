/**
 * `npm run pictures`: takes the manual's pictures of the web console that show a pair with traffic. The browser tests
 * take the others: see docs/internals/testing.md.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectAsync, type MqttClient } from 'mqtt';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import type { ServerName } from '../src/base/index.ts';
import { openChromium, saveScreenshot } from '../test/support/browser/chromium.ts';
import { PairUnderTest } from '../test/support/processes/pair.ts';

const DIRECTORY = join(import.meta.dirname, '../docs/pictures');
const MACHINES = ['press-1', 'press-2', 'oven-1', 'oven-2', 'scale-1'];
/** The charts cover ten minutes. A quarter of that is enough to show a line. */
const TRAFFIC_MS = 150_000;

const cleanUps: (() => unknown)[] = [];
const pair = await PairUnderTest.create();
try {
  const { active } = await pair.startBoth();
  await startTraffic(active);
  const browser = await openChromium();
  cleanUps.push(() => browser.close());
  await takePictures(browser, active);
} finally {
  for (const cleanUp of cleanUps.reverse()) await cleanUp();
  await pair.close();
}

async function connect(active: ServerName, clientId: string): Promise<MqttClient> {
  const { primary, secondary } = pair.ports;
  const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`, {
    clientId,
    clean: false,
    reconnectPeriod: 200,
    servers: [primary, secondary].map(({ mqtt }) => ({ host: '127.0.0.1', port: mqtt })),
  });
  cleanUps.push(() => client.endAsync(true));
  return client;
}

/** Five machines publish to one subscriber that is online and one that is offline. */
async function startTraffic(active: ServerName): Promise<void> {
  const machines = await Promise.all(MACHINES.map((clientId) => connect(active, clientId)));
  const historian = await connect(active, 'historian');
  await historian.subscribeAsync('line/#', { qos: 1 });
  const scanner = await connect(active, 'scanner-7');
  await scanner.subscribeAsync('line/+/orders', { qos: 1 });
  await scanner.endAsync();
  const timer = setInterval(() => {
    const machine = machines[Math.floor(Math.random() * machines.length)];
    machine?.publish('line/2/temperature', '20.4', { qos: 1 });
    if (Math.random() < 0.1) machine?.publish('line/2/orders', 'next', { qos: 1 });
  }, 8);
  cleanUps.push(() => clearInterval(timer));
}

async function takePictures(browser: Browser, active: ServerName): Promise<void> {
  const signIn = async (options: BrowserContextOptions = {}): Promise<Page> => {
    const viewport = { width: 1280, height: 900 };
    const page = await browser.newPage({ viewport, reducedMotion: 'reduce', ...options });
    const { url } = await pair.client(active, 'ann').post('/web-link', {});
    await page.goto(url ?? '');
    await page.getByRole('navigation', { name: 'Pages' }).waitFor();
    return page;
  };
  const [page, dark] = [await signIn(), await signIn({ colorScheme: 'dark' })];
  await sleep(TRAFFIC_MS);
  await saveScreenshot(page, DIRECTORY, 'now');
  await saveScreenshot(await signIn({ viewport: { width: 380, height: 900 } }), DIRECTORY, 'now-phone');
  await page.getByRole('link', { name: 'Clients', exact: true }).click();
  await page.getByRole('link', { name: 'scanner-7' }).waitFor();
  await saveScreenshot(page, DIRECTORY, 'clients');
  pair.server(active).kill('SIGKILL');
  await dark.locator('.verdict h1', { hasText: 'ALONE' }).waitFor();
  await dark.getByText('6 clients, 6 before').waitFor();
  await dark.getByText('interruption').first().waitFor();
  await saveScreenshot(dark, DIRECTORY, 'alone');
}
