/**
 * The everyday jobs of a queue administrator in a real browser, with 1,000 queues and 25,000 orders. The tests share one
 * pair, and each continues from the one before. Source: docs/operate/web-console.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connectAsync } from 'mqtt';
import type { Locator, Page } from 'playwright-core';
import rhea, { type Connection, type Message } from 'rhea';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { countText, SERVERS } from '../../src/base/index.ts';
import { axeViolations } from '../support/browser/axe.ts';
import { button, card, command, hasCount, isTooWide, link, rowsIn } from '../support/browser/locators.ts';
import { closeBrowser, pageAddress, picture, signedIn } from '../support/browser/pages.ts';
import { freePorts } from '../support/free-ports.ts';
import { PairUnderTest, shippedTimeouts } from '../support/processes/pair.ts';

const [QUEUES, ORDERS, HELD] = [1_000, 25_000, 600];
const PASSWORD = 'correct horse battery';
const SCREENS = new URL('../../run/pictures', import.meta.url).pathname;

let pair: PairUnderTest;
let port: number;

const connect = (name: string): Connection =>
  rhea
    .create_container({ id: name })
    .on('error', () => undefined)
    .connect({ host: '127.0.0.1', port, reconnect: false, username: 'shop', password: PASSWORD })
    .on('disconnected', () => undefined);

const order = (n: number): Message => ({
  durable: true,
  message_id: `ID:baf156e0-7a8c-4a5b-949a-dc1186812ffa:1:1:1-${n}`,
  application_properties: { region: n % 200 === 0 ? 'north' : 'south', qty: rhea.types.wrap_int(n % 9) },
  body: JSON.stringify({ order: `A-${n}`, item: 'pump' }),
});

async function send(from: Connection, address: string, count: number): Promise<void> {
  const sender = from.open_sender(address);
  let [sent, accepted] = [0, 0];
  sender.on('sendable', () => {
    while (sent < count && sender.sendable()) sender.send(order(sent++));
  });
  await new Promise<void>((resolve) => void sender.on('accepted', () => ++accepted === count && resolve()));
}

beforeAll(async () => {
  pair = await PairUnderTest.create([
    ...shippedTimeouts('default'),
    'listeners.amqp.enabled=true',
    'queues={ ORDERS.REVIEW: {}, ORDERS.ARCHIVE: {}, SMALL: { messagesMax: 10 } }',
    'queueSettings={ "ORDERS.*": { sizeMax: 5368709120 } }',
    'triggers={ late: { on: named-queue, when: { queue: "ORDERS.*", age: { above: 900 } }, for: 60000, message: { topic: alerts } } }',
  ]);
  port = await freePorts(2);
  for (const [n, name] of SERVERS.entries())
    pair.serverSettings[name].push(`listeners.amqp.port=${port + n}`);
  expect((await pair.startBoth()).active).toBe('primary');
  expect(await pair.run('user add', 'primary', ['shop', '--password-stdin'], PASSWORD)).toMatchObject({
    code: 0,
  });
  // This consumer takes its messages, and hangs.
  connect('billing')
    .open_receiver({ source: 'ORDERS.NEW', autoaccept: false, credit_window: 0 })
    .add_credit(HELD);
  const audit = connect('audit');
  await once(
    audit.open_receiver({
      name: 'prices',
      source: { address: 'topic://prices', durable: 2, expiry_policy: 'never' },
    }),
    'receiver_open',
  );
  audit.close();
  await once(audit, 'connection_close');
  const shop = connect('web-shop');
  await send(shop, 'ORDERS.NEW', ORDERS);
  await send(shop, 'topic://prices', 400);
  const others = Array.from({ length: QUEUES - 5 }, (_, n) => `APP.Q${n}`);
  while (others.length > 0) {
    const app = connect(`app-${others.length}`);
    await Promise.all(others.splice(0, 100).map((name, n) => send(app, name, 1 + (n % 3))));
    app.close();
  }
});

afterAll(async () => {
  await closeBrowser();
  await pair.close();
});

async function opened(queue: string): Promise<Page> {
  const page = await signedIn(pair, 'primary');
  await page.goto(`${pageAddress(pair, 'primary')}#queues/${encodeURIComponent(queue)}`);
  return page;
}

/** Checks the page at a phone's and at a desk's width, and saves a screenshot of each. */
async function inspect(page: Page, name: string): Promise<void> {
  for (const width of [380, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    const fullPage = (await page.getByRole('dialog').count()) === 0;
    await page.screenshot({
      path: `${SCREENS}/jobs-${name}-${width}.png`,
      fullPage,
      clip: { x: 0, y: 0, width, height: 4_500 },
    });
    expect.soft(await isTooWide(page), name).toBe(false);
  }
  expect.soft(await axeViolations(page), name).toEqual([]);
}

async function find(place: Locator, by: string, text: string): Promise<void> {
  await place.getByLabel('Find by').selectOption(by);
  await place.getByLabel('What to find').fill(text);
  await button(place, 'Find').click();
}

async function transfer(place: Locator, label: string, to: string, act: string): Promise<void> {
  await button(place, label).click();
  await place.getByLabel('To the queue').fill(to);
  await button(place, act).click();
}

const depthOf = async (name: string): Promise<number | undefined> =>
  (await pair.client('primary').get('/declared-queues', { name, only: 'yes' })).queues[0]?.messages;

/** Holds back the steps of tasks, as a slow line would. Returns a function that lets them pass. */
async function holdSteps(page: Page): Promise<() => void> {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.route('**/queue-messages', async (route) => {
    await released;
    await route.fallback();
  });
  return release;
}

test('the stuck queue is on the front page, its cause is one click away, and one order is found and moved', async () => {
  const page = await signedIn(pair, 'primary');
  await page.locator('.problems li', { hasText: /ORDERS\.NEW.*has acknowledged none/ }).waitFor();
  await link(page, 'all 1,000 queues').waitFor();
  await inspect(page, 'now');
  await link(page, 'Open queue: Queue ORDERS.NEW').click();
  await page
    .getByLabel('State of the queue')
    .getByText(/"billing" \(user "shop", .*\) holds 600 messages/)
    .waitFor();
  await card(page, 'Consumers')
    .getByRole('row', { name: /billing shop 127.* never 0 600/ })
    .waitFor();
  await card(page, 'Producers')
    .getByRole('row', { name: /web-shop shop .* 25,000/ })
    .waitFor();
  await card(page, 'History').getByText('queued 25,000').waitFor();
  await card(page, 'Settings')
    .getByRole('row', { name: /5 GiB .*ORDERS\.\*/ })
    .waitFor();

  const messages = card(page, 'Messages');
  await find(messages, 'text', ' A-23456 ');
  await messages.getByText('Found 1 with "A-23456" among 25,000 messages.').waitFor();
  await picture(page, 'queue');
  await rowsIn(messages).getByRole('button').click();
  await messages.getByText('qty = 2 (int)').waitFor();
  expect(await page.getByRole('main').innerText()).not.toMatch(/topic|QoS|payload/i);
  await inspect(page, 'queue');
  await transfer(messages, 'Move the match …', 'ORDERS.REVEIW', 'Move 1 message');
  await page.getByRole('dialog').getByText('There is no queue').waitFor();
  await inspect(page, 'move');
  await page.getByLabel('To the queue').fill('ORDERS.REVIEW ');
  await button(page, 'Move 1 message').click();
  await messages.getByText('1 message was moved to ORDERS.REVIEW.').waitFor();
  await hasCount(messages, '24,999 messages');

  await link(page, 'all queues').click();
  await page.getByText('The first 100 of 1,000 queues').waitFor();
  await inspect(page, 'list');
  await button(page, 'queue').click();
  await rowsIn(page.getByRole('main')).first().getByText('APP.Q0').waitFor();
  await page.getByLabel('Order', { exact: true }).selectOption('worst');
  await page.getByRole('searchbox').fill('orders.*');
  await card(page, '3 queues').waitFor();
  await picture(page, 'queues');
  await page.getByLabel('Filter').selectOption('not moving');
  await card(page, '2 queues').waitFor();
  await link(page, 'ORDERS.REVIEW').click();
  await find(messages, 'id', String(order(23_456).message_id));
  await messages.getByText('"A-23456"').waitFor();

  await link(page, 'Alerts').click();
  await page.getByText(/ORDERS\.\* has age above 15 min, for 1 min/).waitFor();
  await page.getByText('How to get alerts').click();
  await inspect(page, 'alerts');
});

test('the terminal lists the connected AMQP clients with their users', async () => {
  expect((await pair.run('clients list', 'primary')).output).toMatch(
    /billing {2}AMQP, connected from \S+ user shop/,
  );
});

test('a search stops and goes on, and a move leaves held messages and stops at a full queue', async () => {
  const page = await opened('ORDERS.NEW');
  const messages = card(page, 'Messages');
  await find(messages, 'selector', 'region = ');
  await messages
    .getByRole('status')
    .getByText(/selector/i)
    .waitFor();
  const release = await holdSteps(page);
  await find(messages, 'selector', "region = 'north'");
  await messages.getByRole('progressbar').waitFor();
  await button(messages, 'Stop').click();
  release();
  await messages.getByText('You have stopped it.').waitFor();
  await button(messages, 'Find').click();
  await messages.getByText(/Found 50 .* among the first 9,801 messages/).waitFor();
  await button(messages, 'Search further').click();
  await messages.getByText(/Found 100 .* starts with match 51/).waitFor();
  await transfer(messages, 'Move all matches …', 'SMALL', 'Move 125 messages');
  await page
    .getByRole('dialog')
    .getByText(/10 messages were moved to SMALL\. Consumers hold 3 .* is full/)
    .waitFor();
  await button(page, 'Move 112 messages').waitFor();
  await inspect(page, 'full');
  await page.getByLabel('To the queue').fill('DLQ.ORDERS.NEW');
  await button(page, 'Move 112 messages').click();

  const letters = card(page, 'Dead letters');
  await hasCount(letters, '112 messages');
  await button(letters, 'Show the messages').click();
  for (const row of [1, 3]) await rowsIn(letters).nth(row).getByRole('checkbox').check();
  await inspect(page, 'chosen');
  await command(letters, 'Delete 2 chosen …', 'Delete 2 dead letters');
  await hasCount(letters, '110 messages');
  await find(letters, 'text', 'A-2600');
  await command(letters, 'Move the match …', 'Move 1 dead letter');
  await letters.getByText('1 message was moved to ORDERS.NEW.').waitFor();
  expect([await depthOf('SMALL'), await depthOf('ORDERS.NEW')]).toEqual([10, 24_878]);
});

test('an export is imported without duplicates, through a stop and a bad line', async () => {
  const page = await opened('ORDERS.NEW');
  const [messages, dialog] = [card(page, 'Messages'), page.getByRole('dialog')];
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    command(messages, 'Export all …', 'Export 24,878 messages'),
  ]);
  expect(download.suggestedFilename()).toBe('ORDERS.NEW.jsonl');
  const lines = (await readFile(await download.path(), 'utf8')).trimEnd().split('\n');
  expect(lines).toHaveLength(24_878);

  await page.evaluate(() => (location.hash = '#queues/ORDERS.ARCHIVE'));
  await hasCount(messages, '0 messages');
  await button(messages, 'Import …').click();
  const upload = async (all: string[]): Promise<void> => {
    const buffer = Buffer.from(`\ufeff${all.slice(0, 3_000).join('\r\n')}`);
    await dialog
      .getByLabel('File of')
      .setInputFiles({ name: 'orders.jsonl', mimeType: 'text/plain', buffer });
    await button(dialog, 'Import the file').click();
  };
  let steps = 0;
  await page.route('**/queue-messages', async (route) => {
    if (++steps === 3) {
      await inspect(page, 'import');
      await button(dialog, 'Stop').click();
    }
    await route.fallback();
  });
  await upload(lines);
  await dialog.getByText('You have stopped it.').waitFor({ timeout: 120_000 });
  expect(await depthOf('ORDERS.ARCHIVE')).toBeLessThan(2_900);
  await upload(lines.with(2_900, '{ broken'));
  await dialog.getByText('Line 2901').waitFor();
  await upload(lines);
  await messages.getByText('100 messages were imported. 2,900 messages were skipped').waitFor();
  expect(await depthOf('ORDERS.ARCHIVE')).toBe(3_000);
});

test('a durable subscription has the same commands, and a shared one of MQTT its numbers', async () => {
  const page = await opened('subscription#audit#prices');
  const messages = card(page, 'Messages');
  await command(page.getByRole('main'), 'Pause …', 'Pause subscription#audit#prices');
  await page.getByText('An operator has paused delivery.').waitFor();
  await transfer(messages, 'Copy all …', 'ORDERS.REVIEW', 'Copy 400 messages');
  await messages.getByText('400 messages were copied').waitFor();
  await inspect(page, 'subscription');
  await find(messages, 'selector', 'qty < 3');
  await command(messages, 'Delete all matches …', 'Delete 135 messages', 'subscription#audit#prices');
  await hasCount(messages, '265 messages');

  const worker = await connectAsync({
    host: '127.0.0.1',
    port: pair.ports.primary.mqtt,
    clientId: 'worker',
    clean: false,
    username: 'shop',
    password: PASSWORD,
  });
  await worker.subscribeAsync('$share/workers/jobs/#', { qos: 1 });
  await link(page, 'all queues').click();
  await page.getByRole('searchbox').fill('workers');
  await link(page, '$share/workers/jobs/#').click();
  await link(page, 'worker').waitFor();
  await page.getByText('has no commands').waitFor();
  await worker.endAsync();
});

test('a hung consumer is disconnected, and a pause, the chart and a move go on after the active server freezes', async () => {
  const page = await opened('ORDERS.NEW');
  const [main, messages, dialog] = [page.getByRole('main'), card(page, 'Messages'), page.getByRole('dialog')];
  await command(main, 'Pause …', 'Pause ORDERS.NEW');
  await command(card(page, 'Consumers'), 'Disconnect …', 'Disconnect');
  await card(page, 'Consumers').getByText('None is connected.').waitFor();
  await button(messages, 'Move all …').click();
  await page.getByLabel('To the queue').fill('ORDERS.ARCHIVE');
  const [count = 0, archived = 0] = [await depthOf('ORDERS.NEW'), await depthOf('ORDERS.ARCHIVE')];
  const move = button(page, `Move ${countText(count)} messages`);
  await move.waitFor();
  let steps = 0;
  await page.route('**/queue-messages', (route) => {
    if (++steps === 2) pair.server('primary').kill('SIGSTOP');
    return route.fallback();
  });
  await move.click();
  // The other server can take over only when the frozen one has lost its lock.
  await dialog.getByText('the active server has changed').waitFor({ timeout: 120_000 });
  pair.server('primary').kill('SIGKILL');
  await pair.waitForState('secondary', 'STANDALONE');
  await move.click();
  await expect
    .poll(() => messages.innerText(), { timeout: 150_000, interval: 1_000 })
    .toContain(`${countText(count)} messages were moved`);
  await hasCount(messages, '0 messages');
  const { queues } = await pair.client('secondary').get('/declared-queues', { search: 'ARCHIVE' });
  expect(queues[0]?.messages).toBe(archived + count);
  await page.getByLabel('Period').selectOption('day');
  await card(page, 'History').getByText('queued 25,000').waitFor();
  await page.emulateMedia({ colorScheme: 'dark' });
  await inspect(page, 'failover');
  await command(main, 'Resume …', 'Resume ORDERS.NEW');
  await page.getByText('An operator has paused delivery.').waitFor({ state: 'detached' });
});
