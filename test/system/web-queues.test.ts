/**
 * The pages Queues and Forwards and a session's messages, in a real browser. The tests share one pair, and each
 * continues from the one before.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { axeViolations } from '../support/browser/axe.ts';
import { button, card, command, hasCount, isTooWide, link, rowsIn } from '../support/browser/locators.ts';
import { closeBrowser, emptyPage, pageAddress, picture, signedIn } from '../support/browser/pages.ts';
import { freePort } from '../support/free-ports.ts';
import { PairUnderTest } from '../support/processes/pair.ts';
import { forwardsSetting, kill, waitForStatus } from './forwarding/operations.ts';

const HOSTILE_NAME = '<img src=x onerror=alert(1)> 100%25/ü 🚚?';
const MARKUP = '<script>alert(1)</script><img src=x onerror=alert(2)>';

let pair: PairUnderTest;
let plant: MqttClient;
const clients: MqttClient[] = [];

/** The historian refuses readings without a value until `isStrict` is false. */
const historian = { isStrict: true, taken: [] as unknown[] };
const service = createServer((request, response) => {
  void text(request).then((body) => {
    if (historian.isStrict && body.includes('n/a')) return response.writeHead(422).end('not a number');
    historian.taken.push(
      ...(JSON.parse(body || '[]') as { payload: unknown }[]).map(({ payload }) => payload),
    );
    return response.end();
  });
});

async function client(clientId: string, options: IClientOptions = {}): Promise<MqttClient> {
  const url = `mqtt://127.0.0.1:${pair.ports.primary.mqtt}`;
  const one = await connectAsync(url, { clientId, protocolVersion: 5, reconnectPeriod: 0, ...options });
  clients.push(one.on('error', () => undefined));
  return one;
}

/** Refuses this many messages, and keeps the next one without an answer. */
async function reader(clientId: string, queue: string, refusals: number): Promise<void> {
  let left = refusals;
  const one = await client(clientId, {
    keepalive: 0,
    properties: { receiveMaximum: 1 },
    customHandleAcks: (_topic, _payload, _packet, done) => void (left-- > 0 && done(0x99)),
  });
  // MQTT.js reads nothing after a message that it has not answered, and the SUBACK may follow that message.
  one.subscribe(`$queue/${queue}`, { qos: 1 });
}

const publish = (topic: string, payload: string | Buffer): Promise<unknown> =>
  plant.publishAsync(topic, payload, { qos: 1 });

beforeAll(async () => {
  await once(service.listen(0, '127.0.0.1'), 'listening');
  const forwards = {
    historian: {
      from: 'plant/+/temperature',
      to: `http://127.0.0.1:${(service.address() as AddressInfo).port}/in?key=s3cret`,
    },
    office: { from: 'plant/#', to: `mqtt://127.0.0.1:${await freePort()}` },
  };
  pair = await PairUnderTest.create([forwardsSetting(forwards)]);
  // A pair that is founded with queues would not ask about the format.
  await pair.startBoth();
  for (const name of ['secondary', 'primary'] as const) {
    pair.server(name).kill('SIGTERM');
    await pair.server(name).ended;
    pair.serverSettings[name].push(
      'queues={ alarms: { from: plant/+/alarm, messagesMax: 50 }, print-jobs: {} }',
    );
  }
  // After a failover, this one is in no profile.
  pair.serverSettings.primary.push(
    forwardsSetting({ ...forwards, quality: { ...forwards.historian, from: 'lab/#' } }),
  );
  expect((await pair.startBoth()).active).toBe('primary');
  plant = await client('line-2');
  await waitForStatus(pair, 'historian', ({ state }) => state === 'runs');
});

afterAll(async () => {
  await closeBrowser();
  for (const one of clients) one.end(true);
  service.close().closeAllConnections();
  await pair.close();
});

async function opened(address: string, width = 1280): Promise<Page> {
  const page = await signedIn(pair, 'primary', { width });
  page.on('dialog', (dialog) => expect.unreachable(`a script ran: ${dialog.message()}`));
  await page.goto(`${pageAddress(pair, 'primary')}#${address}`);
  return page;
}

const browseEvents = async (): Promise<number> =>
  ((await pair.client('primary').events()) ?? []).filter(
    ({ type, fields }) => type === 'order' && fields.order === 'browse',
  ).length;

test('an operator creates a queue, pages through its messages without consuming them, and returns a dead letter', async () => {
  const page = await opened('queues');
  const dialog = page.getByRole('dialog');
  await button(page, 'Create a queue …').click();
  await dialog.waitFor();
  await page.keyboard.type('orders');
  await dialog.getByLabel('Maximum messages').fill('many');
  await button(dialog, 'Create the queue').click();
  await dialog.getByRole('status').getByText('messagesMax').waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await dialog.getByLabel('Maximum messages').fill('1,000,000');
  await dialog.getByLabel('Maximum size', { exact: true }).fill('64 MiB');
  await page.keyboard.press('Enter');
  await page.getByRole('row', { name: '64 MiB queue create or set' }).waitFor();

  const items = ['pump P-40', 'valve V-12', 'seal kit', 'motor M-7'];
  for (let n = 0; n < 25; n++)
    await plant.publishAsync(
      '$queue/orders',
      JSON.stringify({ order: 4711 + n, item: items[n % 4], count: 1 + ((n * 7) % 12) }),
      { qos: 1, properties: { contentType: 'application/json', userProperties: { source: 'erp' } } },
    );
  for (const line of [1, 2, 2, 3]) await publish(`plant/${line}/alarm`, 'oven door open');
  await reader('packer-1', 'orders', 2);
  const [messages, letters] = [card(page, 'Messages'), card(page, 'Dead letters')];
  await hasCount(letters, '2 messages');
  await reader('packer-2', 'orders', 0);
  await link(page, 'packer-2').waitFor();
  expect(await browseEvents()).toBe(0);

  await button(messages, 'Show the messages').click();
  await messages.getByText('"order":4713').waitFor();
  expect(await rowsIn(messages).count()).toBe(20);
  await button(messages, 'Next page').click();
  await messages.getByText('"order":4735').waitFor();
  expect(await rowsIn(messages).count()).toBe(3);

  // By keyboard: the open message takes the focus, and gives it back.
  await button(letters, 'Show the messages').press('Enter');
  const first = rowsIn(letters).first().getByRole('button');
  await first.press('Enter');
  await letters.getByText('"order": 4711').waitFor();
  await letters.getByText('source = erp').waitFor();
  await letters.locator('h3:focus').waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await first.and(page.locator(':focus')).waitFor();
  expect(await browseEvents()).toBe(3);
  await hasCount(messages, '23 messages');

  await page.goBack();
  await link(page, 'orders').waitFor();
  await page.goForward();
  await button(letters, 'Show the messages').click();
  await first.click();
  await command(
    letters,
    'Return …',
    (await first.getAttribute('aria-label'))?.replace('M', 'Return m') ?? '',
  );
  await letters.getByText('1 message was returned.').waitFor();
  await hasCount(messages, '24 messages');
  await command(letters, 'Delete all …', 'Delete 1 dead letter', 'orders');
  await hasCount(letters, '0 messages');

  await link(page, 'Now').click();
  await link(page, 'alarms').click();
  await page.getByText('To change or remove the queue, edit the profile').waitFor();
  expect(await page.locator('.top button').allTextContents()).toEqual([
    'Pause …',
    'Send a message …',
    'Add an alert …',
    'Purge …',
  ]);
});

test('a forward is tried, paused and resumed, and its messages are skipped, returned and deleted', async () => {
  for (let n = 0; n < 120; n++)
    await publish(`plant/${1 + (n % 3)}/temperature`, n % 50 === 7 ? `n/a ${n}` : (180 + n / 10).toFixed(1));
  await waitForStatus(pair, 'historian', ({ aside, waiting }) => aside === 3 && waiting === 0);
  const page = await opened('forwards');
  const main = page.getByRole('main');
  await page.getByText('not connected since').waitFor();
  await picture(page, 'forwards');
  await link(page, 'office').click();
  await button(page, 'Try').click();
  await card(page, 'Connection test').locator('.wrong').nth(1).waitFor();

  await link(page, 'all forwards').click();
  await link(page, 'historian').click();
  await button(page, 'Try').click();
  await card(page, 'Connection test').getByText('works').nth(1).waitFor();
  await card(page, 'Forward').getByText('plant/+/temperature').waitFor();
  expect(await main.textContent()).not.toContain('s3cret');
  await command(main, 'Pause …', 'Pause historian');
  for (const value of ['201', '202', '203']) await publish('plant/1/temperature', value);
  const [backlog, aside] = [card(page, 'Backlog'), card(page, 'Set aside')];
  await hasCount(backlog, '3 messages');
  await button(backlog, 'Show the messages').click();
  await backlog.getByText('201', { exact: true }).waitFor();
  await command(backlog, 'Skip …', 'Set 1 message aside');
  await backlog.getByText('201', { exact: true }).waitFor({ state: 'detached' });

  await button(aside, 'Show the messages').click();
  const single = async (payload: string, label: string): Promise<void> => {
    const open = rowsIn(aside).filter({ hasText: payload }).getByRole('button');
    const number = await open.textContent();
    await open.click();
    await command(aside, `${label} …`, `${label} message ${number ?? ''}`);
    await aside.getByRole('region').waitFor({ state: 'detached' });
  };
  await single('n/a 7', 'Delete');
  await single('n/a 57', 'Return');
  await backlog.getByText('n/a 57').waitFor();
  await hasCount(aside, '2 messages');
  await hasCount(backlog, '3 messages');
  await picture(page, 'forward');
  expect(await axeViolations(page)).toEqual([]);
  await command(aside, 'Return all …', 'Return 2 messages');
  Object.assign(historian, { isStrict: false, taken: [] });
  await command(main, 'Resume …', 'Resume historian');
  await expect.poll(() => historian.taken.map(String)).toEqual(['202', '203', 'n/a 57', 'n/a 107', '201']);
});

test('hostile names and payloads stay text, have an address, and fit a phone', async () => {
  const page = await opened('queues', 390);
  const main = page.getByRole('main');
  const dialog = page.getByRole('dialog');
  await button(page, 'Create a queue …').click();
  await dialog.getByLabel('Name').fill(HOSTILE_NAME);
  await button(dialog, 'Create the queue').click();
  await page.getByRole('heading', { name: HOSTILE_NAME }).waitFor();
  await page.reload();
  await button(page, 'Send a message …').click();
  await dialog.getByLabel('Text').fill(MARKUP);
  const sent = page.waitForRequest(/\/publish/);
  await button(dialog, 'Send the message').click();
  expect((await sent).postDataJSON()).toMatchObject({ properties: { isText: true } });
  await page.getByText('The message was queued.').waitFor();
  const payloads = ['\u001b[2J\u202eevil', Buffer.from([0, 255, 60, 98, 62]), `${'x'.repeat(9_000)}END`];
  for (const payload of payloads) await publish(`$queue/${HOSTILE_NAME}`, payload);

  const messages = card(page, 'Messages');
  await button(messages, 'Show the messages').click();
  const shown = async (row: number): Promise<string | null> => {
    const open = rowsIn(messages).nth(row).getByRole('button');
    await open.click();
    await messages.getByRole('heading', { name: (await open.getAttribute('aria-label')) ?? '' }).waitFor();
    expect(await isTooWide(page)).toBe(false);
    return messages.getByRole('group', { name: 'Payload' }).textContent();
  };
  await rowsIn(messages).nth(3).waitFor();
  expect(await isTooWide(page)).toBe(false);
  expect(await shown(0)).toBe(MARKUP);
  expect(await shown(1)).toBe('\\u001b[2J\\u202eevil');
  expect(await shown(2)).toContain('00 ff 3c 62 3e');
  expect(await shown(3)).not.toContain('END');
  await button(messages, 'Show more of the payload').click();
  await messages.getByText('xEND').waitFor();
  expect(await main.locator('img, script').count()).toBe(0);
  expect(await axeViolations(page)).toEqual([]);

  await button(page, 'Change …').click();
  await dialog.getByLabel('Also collect').fill(' a b/+\n\n<i>/#');
  await button(dialog, 'Change the queue').click();
  await card(page, 'Queue').getByText('<i>/#').waitFor();
  await hasCount(messages, '4 messages');
  await command(main, 'Purge …', 'Delete 4 queued messages', HOSTILE_NAME);
  await page.getByText('4 messages were deleted.').waitFor();
  await command(main, 'Delete the queue …', 'Delete the queue', HOSTILE_NAME);
  await link(page, 'orders').waitFor();
  await link(page, HOSTILE_NAME).waitFor({ state: 'detached' });

  const away = await client(HOSTILE_NAME, { clean: false, properties: { sessionExpiryInterval: 600 } });
  await away.subscribeAsync('recipes/#', { qos: 1 });
  await away.endAsync();
  await publish('recipes/<b>', MARKUP);
  await link(page, 'Clients').click();
  await link(page, HOSTILE_NAME).click();
  await button(messages, 'Show the messages').click();
  expect(await shown(0)).toBe(MARKUP);
  expect(await main.locator('img, script').count()).toBe(0);
});

test('a queue that is not moving is on the front page, and one of its messages is found and moved', async () => {
  const page = await opened('now');
  await publish('plant/4/alarm', 'belt stopped');
  await link(page, 'alarms').click();
  await page.getByText('No consumer is connected').waitFor();
  const messages = card(page, 'Messages');
  await messages.getByLabel('What to find').fill('belt');
  await page.keyboard.press('Enter');
  await messages.getByText('Found 1 with "belt" among 5 messages.').waitFor();
  await button(messages, 'Move the match …').click();
  await page.getByLabel('To the queue').fill('print-jobs');
  await button(page, 'Move 1 message').click();
  await messages.getByText('1 message was moved to print-jobs.').waitFor();
  await messages.getByText('Found none with "belt" among 4 messages.').waitFor();
});

test('the role look gets the lists, and a sentence instead of payloads and buttons', async () => {
  const password = 'correct horse battery';
  await pair.client('primary').post('/operators', { type: 'person', name: 'hall', role: 'look', password });
  const page = await emptyPage();
  await page.goto(`${pageAddress(pair, 'primary')}#queues/orders`);
  await page.getByLabel('Operator').fill('hall');
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
  for (const [list, name] of [
    ['Queues', 'orders'],
    ['Forwards', 'office'],
  ] as const) {
    await link(page, list).click();
    await link(page, name).click();
    await page.getByText('The messages are not shown. Your role is look.').first().waitFor();
    await page.getByText('The commands are not shown.').waitFor();
    expect(await page.getByRole('main').getByRole('button').filter({ hasNotText: 'Go to' }).count()).toBe(0);
  }
});

test('the pages report a failover and continue, also those that were not opened before', async () => {
  const page = await signedIn(pair, 'primary');
  await page.waitForFunction(() =>
    performance.getEntriesByType('resource').some(({ name }) => name.includes('/pages-')),
  );
  // The browser reaches no server at first, so the time without an answer is long enough to see.
  const standby = `${pageAddress(pair, 'secondary')}**`;
  await page.route(standby, (route) => route.abort());
  await kill(pair, 'primary');
  await link(page, 'Queues').click();
  await link(page, 'orders').click();
  const messages = card(page, 'Messages');
  await button(messages, 'Show the messages').click();
  await messages.getByText('Waiting for an active server').waitFor();
  await page.getByText('This page keeps trying.').waitFor();
  await page.unroute(standby);
  await page.getByText('the secondary took over at').waitFor();
  await messages.getByText('"order":4713').waitFor();
  await hasCount(messages, '24 messages');

  await link(page, 'Forwards').click();
  await link(page, 'quality').click();
  await command(page.getByRole('main'), 'End …', 'End quality', 'quality');
  await link(page, 'office').waitFor();
  await link(page, 'quality').waitFor({ state: 'detached' });
});
