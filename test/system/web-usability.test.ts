/**
 * What people complain about in the consoles of other brokers and databases, tried in a real browser.
 *
 * @module-tag long
 */
import { connectAsync, type MqttClient } from 'mqtt';
import type { Page } from 'playwright-core';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { closeBrowser, signedIn } from '../support/browser/pages.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';

afterAll(closeBrowser);

/** A client with a durable session that does not connect again. */
async function connected(pair: PairUnderTest, name: ServerName, clientId: string): Promise<MqttClient> {
  const options = { clientId, clean: false, reconnectPeriod: 0 };
  const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[name].mqtt}`, options);
  client.on('error', () => undefined);
  onTestFinished(() => client.endAsync(true));
  return client;
}

const open = (page: Page, name: string): Promise<void> =>
  page.getByRole('link', { name, exact: true }).click();

test('pages, status, $SYS and metrics count the same clients, and none that stayed away after a failover', async () => {
  const { pair, active, passive } = await protectedPair(['mqtt.sysInterval=100']);
  const page = await signedIn(pair, active);
  const agree = async (name: ServerName, clientIds: readonly string[], away: number): Promise<void> => {
    const [reader] = await Promise.all(clientIds.map((clientId) => connected(pair, name, clientId)));
    const count = clientIds.length;
    const published = new Promise<void>((resolve) =>
      reader?.on('message', (_, payload) => void (String(payload) === String(count) && resolve())),
    );
    await reader?.subscribeAsync('$SYS/broker/clients/connected');
    await published;
    expect((await pair.run('status', name)).output).toMatch(
      new RegExp(`^clients( +[-0])? +${count}\\b`, 'm'),
    );
    expect(
      await pair.client(name).proxy({ method: 'GET', path: '/metrics', query: {}, isText: true }, null),
    ).toMatch(new RegExp(`^lockstep_connections\\S* ${count}$`, 'm'));
    await open(page, 'Now');
    const number = new RegExp(`clients${count}(?!\\d)`);
    await page.getByRole('region', { name }).filter({ hasText: number }).waitFor();
    await page
      .locator('.number', { hasText: /^clients/ })
      .locator('b', { hasText: new RegExp(`^${count}$`) })
      .waitFor();
    await open(page, 'Clients');
    await page.getByText(`${count} connected, ${away} away`).waitFor();
  };
  await agree(active, ['press-1', 'press-2', 'press-3'], 0);
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  await agree(passive, ['press-2', 'press-3'], 1);
});

test('each button that deletes something asks first, and names the act and the thing', async () => {
  const { pair, active } = await protectedPair();
  await connected(pair, active, 'press-1');
  const page = await signedIn(pair, active);
  const question = page.getByRole('dialog');
  const add = async (what: string, fields: Readonly<Record<string, string>>): Promise<void> => {
    await page.getByRole('button', { name: `Add ${what}` }).click();
    for (const [name, text] of Object.entries(fields)) await question.getByLabel(name).fill(text);
    await question.getByRole('button', { name: /^Add/ }).click();
    await question.waitFor({ state: 'detached' });
  };
  const orders: string[] = [];
  /** `typed`: the button works only after somebody has typed the name. */
  const asks = async (label: string, thing: string, act: string, typed: boolean): Promise<void> => {
    const place = page
      .getByRole('row')
      .filter({ hasText: thing })
      .or(page.locator('.top', { hasText: thing }));
    await place.getByRole('button', { name: label }).click();
    await question.getByText(thing).first().waitFor();
    await expect.poll(() => question.getByRole('button', { name: act }).isDisabled()).toBe(typed);
    // Enter hits Cancel.
    await page.keyboard.press(typed ? 'Escape' : 'Enter');
    await question.waitFor({ state: 'detached' });
  };
  await open(page, 'Access');
  await add('an operator', { Name: 'night-shift', Password: 'correct horse battery' });
  await add('a user', { Name: 'ovens', Password: 'correct horse battery' });
  await add('a rule', { 'User, or * for everybody': '*', 'Topic filter': 'line/#' });
  page.on('request', (request) => {
    if (request.method() === 'POST' && !request.url().includes('-preview')) orders.push(request.url());
  });
  await asks('Remove', 'night-shift', 'Remove night-shift', true);
  await asks('Remove', 'ovens', 'Remove ovens', true);
  await asks('Remove', 'line/#', 'Remove the rule', false);
  await open(page, 'Clients');
  await open(page, 'press-1');
  await asks('Disconnect', 'press-1', 'Disconnect', false);
  await asks('End the session', 'press-1', 'End the session', true);
  expect(orders).toEqual([]);

  // An address that somebody has typed is not encoded.
  await page.evaluate(() => (location.hash = '#clients/100%'));
  await page.getByRole('heading', { name: '100%' }).waitFor();
});

test(
  'a switchover without an answer is not known yet, then done; a dead standby turns grey, with reason and next step',
  { tags: ['long'] },
  async () => {
    const { pair, active, passive } = await protectedPair();
    const page = await signedIn(pair, active);
    let orders = 0;
    await page.route('**/switchover', (route) => ((orders += 1), route.abort()));
    const name = `Switch over to the ${passive}`;
    await page.getByRole('button', { name }).click();
    const question = page.getByRole('dialog');
    await question.getByRole('button', { name }).click();
    await question.getByText('Not known yet').waitFor();
    // The request arrives after all.
    await pair.client(active).post('/switchover', { why: 'late', to: passive });
    await question.waitFor({ state: 'detached' });
    expect(await page.getByRole('region', { name: passive }).textContent()).toContain('Active');
    expect(orders).toBe(1);

    await pair.waitForState(active, 'PASSIVE');
    pair.server(active).kill('SIGKILL');
    await page.locator(`.server.silent[aria-label=${active}]`).waitFor();
    const verdict = page.locator('.verdict', { hasText: 'ALONE' });
    await verdict.getByText(`The ${active} is not responding.`).waitFor();
    await verdict.getByText(`Start the ${active}`).waitFor();
  },
);

test('each page works beside a standby of the last release', { tags: ['long'] }, async ({ skip }) => {
  const previous = (await releasedProgram(LAST_RELEASE)) ?? skip();
  const pair = await freshPair();
  pair.hosts.secondary = { ...pair.hosts.secondary, main: previous };
  await pair.startBoth();
  const { active } = await pair.waitUntilProtected();
  expect(active).toBe('primary');
  const page = await signedIn(pair, active);
  await page.getByRole('region', { name: 'secondary' }).getByText('Standby').waitFor();
  for (const [name, text] of Object.entries({
    Clients: 'There are no clients.',
    Services: 'The profile names no services',
    Alerts: 'The profile names no triggers',
    History: 'The secondary has started',
    Access: 'There are no users.',
  })) {
    await open(page, name);
    await page.getByText(text).waitFor();
  }
});
