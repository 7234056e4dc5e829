/**
 * A protected pair with four stuck queues, as each reader of the open problems sees it. The tests share one pair, and
 * each continues from the one before. Source: docs/operate/status.md.
 *
 * @module-tag integration
 */
import { appendFile, cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync, type MqttClient } from 'mqtt';
import rhea, { type Connection } from 'rhea';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { axeViolations } from '../support/browser/axe.ts';
import { button, card, isTooWide, link } from '../support/browser/locators.ts';
import { closeBrowser, pageAddress, picture, signedIn } from '../support/browser/pages.ts';
import { freePorts } from '../support/free-ports.ts';
import { PairUnderTest, shippedTimeouts } from '../support/processes/pair.ts';

const STUCK = ['INVOICES', 'ORDERS.NEW', 'ORDERS.PAID', 'SHIPPING'];
const SOON = { timeout: 40_000, interval: 250 };

let pair: PairUnderTest;
let monitor: MqttClient;
let billing: Connection;
const alerts: string[] = [];

const profileOf = (server: string): string => join(pair.home, 'profiles', server, 'peer.yaml');

async function lockstep(line: string, input = ''): Promise<string> {
  const { code, output } = await pair.run(
    `${line} --on`,
    'primary',
    ['--profile', join(pair.home, 'profiles')],
    input,
  );
  return `${code} ${output}`;
}

const orders = (count: number): string =>
  Array.from({ length: count }, (_, n) => `{"body":"pump","properties":{"order":"A-${n}"}}\n`).join('');

const health = (check: string): Promise<number[]> =>
  Promise.all(
    SERVERS.map(
      async (name) => (await fetch(`http://127.0.0.1:${pair.ports[name].admin}/health/${check}`)).status,
    ),
  );

beforeAll(async () => {
  pair = await PairUnderTest.create([
    ...shippedTimeouts('default'),
    'listeners.amqp.enabled=true',
    'queues={ INVOICES: {}, ORDERS.NEW: {}, ORDERS.PAID: {}, SHIPPING: { messagesMax: 50 } }',
  ]);
  const port = await freePorts(2);
  await cp('profiles/haprofile1', join(pair.home, 'profiles'), { recursive: true });
  for (const [n, name] of SERVERS.entries()) {
    pair.serverSettings[name].push(`listeners.amqp.port=${port + n}`);
    await appendFile(
      profileOf(name),
      'triggers:\n  all: { on: problem, when: { area: queue }, message: { topic: alerts, payload: "{{subject}}" } }\n',
    );
    pair.start(name, ['--profile', join(pair.home, 'profiles')]);
  }
  await vi.waitFor(async () => expect(await health('problems')).toEqual([200, 200]), SOON);
  monitor = await connectAsync(`mqtt://127.0.0.1:${pair.ports.primary.mqtt}`, { reconnectPeriod: 0 });
  await monitor
    .on('message', (_, payload) => alerts.push(payload.toString()))
    .on('error', () => undefined)
    .subscribeAsync('alerts', { qos: 1 });
  // It takes messages and hangs, also after each reconnection.
  billing = rhea
    .create_container({ id: 'billing' })
    .on('error', () => undefined)
    .connect({ host: '127.0.0.1', port })
    .on('disconnected', () => undefined);
  billing.open_receiver({ source: 'ORDERS.NEW', autoaccept: false });
  await lockstep('queue create ORDERS.REVIEW --parked --yes');
  for (const [name, count] of Object.entries({
    'ORDERS.NEW': 600,
    INVOICES: 10_000,
    'ORDERS.REVIEW': 10_000,
    'ORDERS.PAID': 42,
    'DLQ.ORDERS.PAID': 3,
    SHIPPING: 50,
  }))
    expect(await lockstep(`queue import ${name} -`, orders(count))).toMatch(/^0 /);
  await lockstep('queue pause ORDERS.PAID --yes');
});

afterAll(async () => {
  await Promise.all([closeBrowser(), pair.close()]);
  billing.set_reconnect(false);
  await monitor.endAsync(true);
});

test('alerts, the API, the terminal and the checks have the same four problems, and not the parked queue', async () => {
  await expect.poll(() => [...new Set(alerts)].sort(), SOON).toEqual(STUCK.map((name) => `Queue ${name}`));
  const { flow, problems } = await pair.client('secondary').get('/problems');
  expect([flow.word, problems.map(({ name }) => name).sort()]).toEqual(['STUCK', STUCK]);
  expect(await lockstep('problems')).toMatch(
    /^13 Pair: PROTECTED[^]*Messages: STUCK[^]*lockstep queue resume ORDERS.PAID/,
  );
  expect(await lockstep('problems --nagios')).toMatch(
    /^2 LOCKSTEP CRITICAL - PROTECTED, messages STUCK, 4 open problems: /,
  );
  expect(await lockstep('status --short')).toMatch(/^0 PROTECTED[^]*\nSTUCK: /);
  await expect.poll(() => health('problems'), SOON).toEqual([503, 503]);
  expect((await pair.client('primary').get('/history')).events.map(({ type }) => type)).not.toContain(
    'problem',
  );
  expect(await health('protected')).toEqual([200, 200]);
});

test.each([
  ['problems', 1280, 4],
  ['problems-phone', 380, 1],
])('the first screen shows what is wrong and where to click: %s', async (name, width, visible) => {
  const page = await signedIn(pair, 'primary', { width, height: 800 });
  await page.getByRole('heading', { name: 'STUCK' }).waitFor();
  await page.getByRole('heading', { name: 'PROTECTED' }).waitFor();
  const actions = card(page, '4 open problems').getByRole('link', { name: /^Open/ });
  await picture(page, name);
  const { y = Infinity, height = 0 } = (await actions.nth(visible - 1).boundingBox()) ?? {};
  expect(y + height).toBeLessThan(800);
  expect([await isTooWide(page), await axeViolations(page)]).toEqual([false, []]);
});

test('a problem links to its page of the manual, which is loaded only then; a search stays text', async () => {
  expect((await fetch(`${pageAddress(pair, 'primary')}manual.json`)).status).toBe(401);
  const page = await signedIn(pair, 'primary');
  const link = page
    .getByRole('listitem')
    .filter({ hasText: 'ORDERS.NEW' })
    .getByRole('link', { name: 'Read more' });
  await link.waitFor();
  const loaded = await page.evaluate(() => performance.getEntriesByType('resource').map(({ name }) => name));
  expect(loaded.join()).not.toContain('manual');
  await link.click();
  await page.getByRole('heading', { name: 'Why a queue is not moving' }).waitFor();
  const search = page.getByRole('searchbox');
  await search.fill('<img src=x>');
  await page.getByRole('heading', { name: '<img src=x>' }).waitFor();
  expect(await page.locator('img').count()).toBe(0);
  await search.fill('LS_LOCK_LOST');
  await page.getByRole('link', { name: 'LS_LOCK_LOST', exact: true }).click();
  await page.getByRole('cell', { name: 'The server has lost the lock' }).waitFor();
  await search.fill('restore a backup');
  await page.getByRole('link', { name: /^Emergency.*Restore a backup/ }).click();
  const heading = page.getByRole('heading', { name: 'Restore a backup', exact: true });
  await expect.poll(async () => (await heading.boundingBox())?.y).toBeLessThan(900);
  expect(await axeViolations(page)).toEqual([]);
});

test('the console adds an alert, and sends and finds a message with a property', async () => {
  const page = await signedIn(pair, 'primary');
  const dialog = page.getByRole('dialog');
  await link(page, 'Open queue: Queue INVOICES').click();
  await button(page, 'Add an alert …').click();
  await button(dialog, 'Add the alert').click();
  await page.getByText('was added to both profiles').waitFor();
  for (const name of SERVERS)
    expect(await readFile(profileOf(name), 'utf8')).toMatch(/depth-INVOICES:[^]*above: 1000/);
  await button(page, 'Send a message …').click();
  await dialog.getByText('Headers and properties').click();
  await dialog.getByLabel('JMSType').fill('probe');
  await dialog.getByLabel('name=value').fill('customer=Miller\nqty=3');
  await button(dialog, 'Send the message').click();
  await page.getByText('The message was queued.').waitFor();
  expect(await lockstep("queue find INVOICES --selector (qty=3)AND(JMSType='probe')")).toContain(
    'found 1 among',
  );
  await link(page, 'Queues').first().click();
  await button(page, 'Find a message …').click();
  await dialog.getByLabel('Text in the body').fill('miller');
  await button(dialog, 'Search').click();
  await link(page, '1 message in INVOICES').click();
  await page.getByText('Found 1 with "miller"').waitFor();
  await link(page, 'Alerts').first().click();
  await page.getByText(/open since .*SHIPPING/).waitFor();
});

test('find says where it has not looked, and commands take the name of dead letters', async () => {
  expect(await lockstep('queue find ORDERS.PAID --text a-2')).toMatch(
    /Not searched:\n.*--anywhere.*\n.*its dead letters/,
  );
  expect(await lockstep('queue find *.PAID --anywhere a-2')).toMatch(
    /queue +DLQ.ORDERS.PAID\n[^]*found 12 among 45 messages of 1 queue/,
  );
  expect(await lockstep('queue show DLQ.ORDERS.PAID')).toMatch(/^0 ORDERS.PAID /);
  expect(await lockstep('queue browse DLQ.INVOICES --older-than 1h')).toBe('0 0 messages');
  expect(await lockstep('queue return DLQ.ORDERS.PAID --anywhere a-2 --newer-than 1h')).toMatch(
    /^0 [^]*returned 1 dead letter/,
  );
  expect(await lockstep('queue purge DLQ.ORDERS.PAID --yes')).toMatch(/^0 [^]*purged 2 dead letters/);
});

test('the advice for a held message leads to its deletion', async () => {
  const remove = 'queue remove ORDERS.NEW 7 --yes';
  const steps = (await lockstep(remove)).match(/(?<=^ {2}lockstep ).*|\(this command again\)/gm) ?? [];
  const outputs = [];
  for (const step of steps) outputs.push(await lockstep(step.startsWith('(') ? remove : step));
  expect(outputs).toEqual(
    [/^0 paused/, /^0 /, /^0 [^]*deleted 1 message/, /^0 resumed/].map((text) => expect.stringMatching(text)),
  );
});
