/**
 * The web console when it is needed most: who is flooding the pair, the last day after a restart, the manual while servers
 * are dead, and signing out. Source: docs/operate/web-console.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { connectAsync } from 'mqtt';
import type { Page } from 'playwright-core';
import rhea from 'rhea';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { axeViolations } from '../support/browser/axe.ts';
import { closeBrowser, pageAddress, signedIn } from '../support/browser/pages.ts';
import { saveScreenshot } from '../support/browser/chromium.ts';
import { OpenWireClient } from '../support/memory/openwire-client.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { StompSocket } from '../support/processes/stomp-socket.ts';
import { freshPair } from '../support/processes/traffic.ts';

afterAll(closeBrowser);

/** These are not for the manual. */
const picture = (page: Page, name: string): Promise<void> =>
  saveScreenshot(page, new URL('../../run/pictures', import.meta.url).pathname, name);

const open = (page: Page, name: string): Promise<void> =>
  page.getByRole('link', { name, exact: true }).first().click();

const kill = (pair: PairUnderTest, name: ServerName): Promise<unknown> => (
  pair.server(name).kill('SIGKILL'),
  pair.server(name).ended
);

/** Checks the page with axe, and at a phone's width. */
async function inspect(page: Page, name: string): Promise<void> {
  expect(await axeViolations(page), name).toEqual([]);
  await picture(page, `outage-${name}`);
  await page.setViewportSize({ width: 380, height: 800 });
  expect(await page.evaluate(() => document.documentElement.scrollWidth), name).toBe(380);
  await picture(page, `outage-${name}-phone`);
  await page.setViewportSize({ width: 1280, height: 900 });
}

/** Each client sends to `plant/oven`, and the first three receive from it. */
async function sendInAllProtocols(ports: Readonly<Record<'mqtt' | 'amqp' | 'stomp' | 'openwire', number>>) {
  const mqtt = await connectAsync({
    host: '127.0.0.1',
    port: ports.mqtt,
    clientId: 'mqtt  one',
    reconnectPeriod: 0,
  });
  onTestFinished(() => mqtt.endAsync(true));
  await mqtt.on('error', () => undefined).subscribeAsync('plant/#', { qos: 1 });
  const stomp = await StompSocket.connect(ports.stomp, { 'accept-version': '1.2', 'client-id': 'stomp-1' });
  await stomp.ask('SUBSCRIBE', { id: 1, destination: '/topic/plant.oven' });
  const amqp = rhea
    .create_container({ id: 'amqp-1' })
    .connect({ host: '127.0.0.1', port: ports.amqp, reconnect: false });
  amqp.on('disconnected', () => undefined);
  onTestFinished(() => amqp.close());
  const capabilities = ['topic'];
  await once(amqp.open_receiver({ source: { address: 'plant/oven', capabilities } }), 'receiver_open');
  const sender = amqp.open_sender({ target: { address: 'plant/oven', capabilities } });
  await once(sender, 'sendable');
  const socket = connect(ports.openwire, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  const port = { connect: ({ data }) => (socket.on('data', data), { send: (bytes) => socket.write(bytes) }) };
  const openWire = new OpenWireClient({ serving: { port } });
  const connectionId = { kind: 'ConnectionId', connection: openWire.id };
  await expect
    .poll(openWire.ask({ kind: 'ConnectionInfo', connectionId, clientId: 'openwire-1' }))
    .toBe('ok');

  for (let n = 0; n < 3; n += 1) await mqtt.publishAsync('plant/oven', 'x'.repeat(5_000), { qos: 1 });
  await mqtt.publishAsync('$queue/night  shift', 'waits', { qos: 1 });
  for (let n = 0; n < 10; n += 1) sender.send({ body: 'a' });
  for (let n = 0; n < 20; n += 1) await stomp.ask('SEND', { destination: '/topic/plant.oven' }, 's');
  const answers = Array.from({ length: 400 }, () =>
    openWire.ask(openWire.message('topic://plant.oven', 'o')),
  );
  await expect.poll(answers.at(-1)).toBe('ok');
}

test('the busiest client of each protocol is one look away, and the rates outlast a restart of both servers', async () => {
  const { pair, active, passive, portsOf } = await listeningPair(['amqp', 'stomp', 'openwire']);
  const lockstep = async (...words: string[]): Promise<string> =>
    (await pair.run(`${words.join(' ')} --on`, passive)).output;
  await pair.client(active).post('/declared-queues', { type: 'create', name: 'night  shift', settings: {} });
  const [amqp, stomp, openwire] = ['amqp', 'stomp', 'openwire'].map(
    (kind) => portsOf(kind)[SERVERS.indexOf(active)],
  );
  await sendInAllProtocols({ mqtt: pair.ports[active].mqtt, amqp, stomp, openwire });

  const page = await signedIn(pair, passive);
  await open(page, 'busiest clients');
  const clients = page.locator('table', { hasText: 'subscriptions' }).locator('tbody tr');
  await clients.first().filter({ hasText: 'openwire-1' }).waitFor();
  await page.getByRole('button', { name: 'receives' }).click();
  await clients.last().filter({ hasText: 'openwire-1' }).waitFor();
  await page.getByLabel('Order').selectOption('total-in');
  await expect
    .poll(() => clients.allInnerTexts())
    .toEqual(
      [
        /^openwire-1 OpenWire.*400 messages/s,
        /^stomp-1 STOMP.*20 messages.*433 messages/s,
        /^amqp-1 AMQP.*10 messages.*433 messages/s,
        /^mqtt {2}one.*4 messages.*433 messages/s,
      ].map((row) => expect.stringMatching(row)),
    );
  await page.locator('.sheet', { hasText: 'Busiest users' }).getByText('434 messages').waitFor();
  await inspect(page, 'clients');
  await page.getByLabel('Order').selectOption('total-bytes-in');
  await clients.first().filter({ hasText: 'mqtt one' }).getByRole('link').click();
  await page.getByText('MQTT 3.1.1').waitFor();
  await page.locator('.sheet', { hasText: 'Where it sends most' }).getByText('plant/oven').waitFor();
  await inspect(page, 'client');
  await open(page, 'Topics');
  await page.getByRole('cell', { name: /^openwire-1.*stomp-1.*amqp-1.*and 1 more/ }).waitFor();
  await inspect(page, 'topics');
  await open(page, 'plant.oven');
  await page
    .locator('.sheet', { hasText: 'Busiest senders' })
    .getByRole('row', { name: /^mqtt one.*3 messages/ })
    .waitFor();
  await inspect(page, 'topic');
  expect(await lockstep('clients top --sort total-in')).toMatch(
    /^client .*\nopenwire-1 .* OpenWire .* 400 .*\nstomp-1 .*\namqp-1 .*\n'mqtt {2}one' .*\n\nuser .*\n\(anonymous\) +4 /,
  );
  expect(await lockstep('clients show stomp-1')).toMatch(
    /^in +20 messages, .*^sent to +plant\/oven: 20 messages/ms,
  );
  const metrics = await pair
    .client(active)
    .proxy({ method: 'GET', path: '/metrics', query: {}, isText: true }, null);
  expect(metrics).not.toMatch(/openwire-1|plant\/oven/);

  await pair.until('the first sample', async () => {
    const { points } = await pair.client(active).get('/queue-history', { name: 'night  shift' });
    return points?.some(({ received }) => received > 0) === true ? true : null;
  });
  for (const name of [passive, active]) {
    pair.server(name).kill('SIGTERM');
    await pair.server(name).ended;
  }
  await pair.startBoth();
  expect(await lockstep('rates')).toMatch(/^from +in\/s +out\/s [^]* 4 {2}#+\n/);
  await open(page, 'History');
  const chart = page.locator('figure', { hasText: 'Connected clients' });
  await chart.getByText('clients 4').waitFor();
  expect(await chart.locator('.scale span').allInnerTexts()).toEqual(['4', '2', '0']);
  await chart.getByRole('slider').hover();
  await chart.locator('.key', { hasText: /^at .*\d\d:\d\d:clients –$/ }).waitFor();
  await chart.getByRole('slider').press('End');
  await chart.locator('.key', { hasText: /^at .*clients \d$/ }).waitFor();
  await page.getByLabel('Period').selectOption('hour');
  await inspect(page, 'history');
  await open(page, 'Now');
  await page.getByRole('slider', { name: 'clients' }).hover();
  await page
    .locator('.number .key', { hasText: /^at \d\d:\d\d:\d\d/ })
    .first()
    .waitFor();
  await inspect(page, 'now');

  await open(page, 'Queues');
  await page.getByRole('link', { name: 'night shift' }).first().click();
  await page
    .locator('figure', { hasText: 'Messages per second' })
    .getByText(/^in 0\.\d/)
    .waitFor();
  await inspect(page, 'queue');
  await page.getByRole('button', { name: 'Purge' }).first().click();
  const label = page.getByRole('dialog').getByText('to confirm');
  expect(await label.innerText()).toBe('Type night  shift to confirm');
  await label.fill('night  shift');
  await page
    .getByRole('dialog')
    .getByRole('button', { name: /^Delete/ })
    .click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
});

async function fingerprintAt(port: number): Promise<string> {
  const socket = connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const { fingerprint256 } = socket.getPeerCertificate();
  socket.destroy();
  return fingerprint256;
}

async function readManual(page: Page): Promise<void> {
  const [search, top] = [page.getByRole('searchbox'), () => page.evaluate(() => Math.round(scrollY))];
  const isAtTop = (name: string): Promise<void> =>
    expect
      .poll(async () => Math.round((await page.getByRole('heading', { name }).boundingBox())?.y ?? 9))
      .toBeLessThan(3);
  await search.pressSequentially('standby down');
  await page.waitForTimeout(2000);
  await page.locator('.manual a').first().filter({ hasText: 'The standby is down' }).waitFor();
  await inspect(page, 'search');
  await page.locator('.manual a').first().click();
  await isAtTop('The standby is down');
  await open(page, 'test the network between the servers');
  await page.getByRole('heading', { name: 'Faults and recovery' }).waitFor();
  for (let round = 0; round < 2; round += 1) {
    await page.getByRole('link', { name: 'switchover', exact: true }).first().click();
    await isAtTop('Automatic switchover');
  }
  const link = page.getByRole('link', { name: 'set aside', exact: true });
  await link.scrollIntoViewIfNeeded();
  const left = await top();
  await link.click();
  await isAtTop('Messages that were set aside');
  await page.goBack();
  await expect.poll(top).toBe(left);
  while (!page.url().includes('search=')) await page.goBack();
  await expect.poll(() => search.inputValue()).toBe('standby down');

  for (const name of ['internals/states', 'web-console']) {
    await page.evaluate((hash) => (location.hash = hash), `#manual/${name}`);
    await page
      .getByRole('heading', { name: name === 'web-console' ? 'Web console' : 'The six states' })
      .waitFor();
    await expect
      .poll(() =>
        page
          .locator('.manual img')
          .first()
          .evaluate((image: HTMLImageElement) => image.naturalWidth),
      )
      .toBeGreaterThan(800);
    await inspect(page, name.replace('/', '-'));
  }
  await open(page, 'Grey numbers');
  await page.getByRole('heading', { name: 'no-answer.png' }).waitFor();
  await page.setViewportSize({ width: 380, height: 800 });
  await page.evaluate(() => (location.hash = '#manual/mqtt.qosMax'));
  await page.getByRole('heading', { name: 'mqtt.qosMax' }).waitFor();
  const ends = await page
    .locator('.manual td')
    .evaluateAll((cells) => cells.map((cell) => cell.getBoundingClientRect().right));
  expect([ends.length > 2, Math.max(...ends) < 380]).toEqual([true, true]);
  await picture(page, 'outage-option-phone');
  await page.setViewportSize({ width: 1280, height: 900 });
}

test(
  'over HTTPS with two certificates, the manual and the session outlast a failover, and signing out ends the session',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair();
    const addressOf = (name: ServerName): string => `https://127.0.0.1:${pair.ports[name].web}`;
    for (const name of SERVERS)
      pair.serverSettings[name].push(
        `web.address=${addressOf(name)}`,
        `peer.webAddress=${addressOf(otherServer(name))}`,
      );
    const { active, passive } = await pair.startBoth();
    expect(await fingerprintAt(pair.ports[active].web)).not.toBe(
      await fingerprintAt(pair.ports[passive].web),
    );
    const passOf = (page: Page) => page.evaluate(() => sessionStorage.getItem('lockstep pass'));
    const statusAt = async (name: ServerName, pass: string | null): Promise<number> =>
      (await fetch(`${pageAddress(pair, name)}whoami`, { headers: { authorization: `Bearer ${pass}` } }))
        .status;
    const signOut = async (page: Page): Promise<void> => {
      await page.getByRole('button', { name: 'ann' }).click();
      await page.getByRole('button', { name: 'Sign out' }).click();
    };

    const leaver = await signedIn(pair, passive);
    const ended = await passOf(leaver);
    await leaver.locator('.verdict h1', { hasText: 'PROTECTED' }).waitFor();
    await Promise.all([leaver.waitForResponse('**/sign-out'), signOut(leaver)]);
    for (const name of SERVERS) expect(await statusAt(name, ended)).toBe(401);

    // Its server dies before it has sent the manual.
    const page = await signedIn(pair, active);
    await page.route(`${addressOf(active)}/manual*`, (route) => route.abort());
    await page.reload();
    await page.getByRole('region', { name: passive }).waitFor();
    await kill(pair, active);
    await page.locator('.verdict h1', { hasText: 'ALONE' }).waitFor();
    await page.locator('.verdict').getByRole('link', { name: 'Read more' }).click();
    await page.getByRole('heading', { name: 'The standby is down' }).waitFor();
    await open(page, 'Manual');
    await readManual(page);
    expect(await statusAt(passive, ended)).toBe(401);

    const pass = await passOf(page);
    await open(page, "Continue at that server's address");
    await page.waitForURL(`${addressOf(passive)}/#manual/mqtt.qosMax`);
    await page.getByRole('heading', { name: 'mqtt.qosMax' }).waitFor();
    expect([await passOf(page), await statusAt(passive, pass)]).toEqual([pass, 200]);

    await open(page, 'Now');
    await kill(pair, passive);
    await open(page, 'Manual');
    await page.getByRole('searchbox').fill('both servers down');
    await open(page, 'Emergency: no server is active');
    await page.getByRole('heading', { name: 'Why a server waits' }).waitFor();
    await signOut(page);
    await page.getByText('no server has confirmed it yet').waitFor();
    await pair.startBoth();
    await page.getByText('no server has confirmed it yet').waitFor({ state: 'detached' });
    // One server may have confirmed it before the two were connected.
    for (const name of SERVERS)
      for (const one of [ended, pass]) await expect.poll(() => statusAt(name, one)).toBe(401);
  },
);
