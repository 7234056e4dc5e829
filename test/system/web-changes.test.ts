/**
 * Changes of settings, rules, users and operators, in a real browser and in a terminal. Source: docs/operate/apply.md,
 * docs/clients/access.md.
 *
 * @module-tag integration
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync, type MqttClient } from 'mqtt';
import type { Page } from 'playwright-core';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { SERVERS, shellQuote } from '../../src/base/index.ts';
import { closeBrowser, signedIn } from '../support/browser/pages.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { projectDirectory } from '../../src/profile/index.ts';

afterAll(closeBrowser);

const open = (page: Page, name: string): Promise<void> =>
  page.getByRole('link', { name, exact: true }).click();

/** The page is the standby's, so that its requests are passed on. */
async function startPair() {
  const pair = await freshPair();
  const files = join(pair.home, 'profiles');
  await cp(join(projectDirectory, 'profiles/haprofile1'), files, { recursive: true });
  for (const name of SERVERS) pair.start(name, ['--profile', files]);
  const { active, passive } = await pair.waitUntilProtected();
  const connect = async (clientId: string): Promise<MqttClient> => {
    const options = { clientId, clean: false, reconnectPeriod: 0 };
    const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`, options);
    client.on('error', () => undefined);
    onTestFinished(() => client.endAsync(true));
    return client;
  };
  const van = await connect('van');
  await van.subscribeAsync('routes/#', { qos: 1 });
  await van.endAsync();
  const office = await connect('office');
  const send = (count: number): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, () => office.publishAsync('routes/1', 'go', { qos: 1 })));
  const queued = async (): Promise<number | undefined> =>
    (await pair.client(active).get('/clients', { search: 'van' })).clients[0]?.queuedMessages;
  const page = await signedIn(pair, passive);
  return { pair, active, passive, page, dialog: page.getByRole('dialog'), send, queued };
}

/** Also checks that nothing is wider than a phone, and that the buttons of a dialog are in view. */
async function look(page: Page, name: string): Promise<void> {
  for (const width of [375, 1280]) {
    await page.setViewportSize({ width, height: width === 375 ? 600 : 900 });
    const overflow = await page.evaluate(() =>
      Math.max(
        ...[document.documentElement, ...document.querySelectorAll('dialog')].map(
          (one) => one.scrollWidth - one.clientWidth,
        ),
      ),
    );
    expect(overflow, `${name} at ${width}`).toBe(0);
    for (const button of await page.locator('dialog .cancel').all())
      expect((await button.boundingBox())?.y, `${name} at ${width}`).toBeLessThan(
        page.viewportSize().height - 50,
      );
    await page.screenshot({ path: join(projectDirectory, `run/pictures/${name}-${width}.png`) });
  }
}

test('settings: a limit is in use when the page says so, a loss is shown first, and the note ends with a server', async () => {
  const { pair, active, page, dialog, send, queued } = await startPair();
  const review = async (values: Readonly<Record<string, string>>): Promise<void> => {
    for (const [key, value] of Object.entries(values)) {
      const field = page.getByLabel(`${key}, both servers`);
      await (key.endsWith('WhenFull') ? field.selectOption(value) : field.fill(value));
    }
    await page.getByRole('button', { name: 'Review and save' }).click();
  };
  const saved = page.locator('.note', { hasText: 'Saved.' });
  const save = async (): Promise<void> => {
    await dialog.getByRole('button', { name: /^Save/ }).click();
    for (const name of SERVERS) await saved.getByText(`The ${name} uses the new values now.`).waitFor();
  };
  await open(page, 'Settings');
  await page.getByRole('searchbox').fill('mqtt.');
  await review({ 'mqtt.queueMessagesMax': '100', 'mqtt.queueWhenFull': 'dropOldest' });
  await save();
  await send(150);
  expect(await queued()).toBe(100);
  await review({ 'mqtt.queueMessagesMax': '5000' });
  await save();
  await send(300);
  expect(await queued()).toBe(400);

  await review({ 'mqtt.queueMessagesMax': '10' });
  await dialog.getByRole('alert').getByText('"van" (391 of 400)').waitFor();
  await look(page, 'settings-effects');
  await dialog.getByRole('button', { name: 'Cancel' }).click();
  await page.getByRole('button', { name: 'Discard' }).click();

  await review({ 'mqtt.packetSizeMax': '2 MiB' });
  await save();
  await saved.getByText(/keep the old mqtt.packetSizeMax .*"office"/).waitFor();
  await look(page, 'settings-saved');
  pair.server(active).kill('SIGKILL');
  await saved.waitFor({ state: 'detached' });
});

test(
  'access: a rule says first whom it cuts off, in the console and the terminal, and forms can be corrected',
  { tags: ['long'] },
  async () => {
    const { pair, active, page, dialog, send } = await startPair();
    await send(3);
    const fill = async (fields: Readonly<Record<string, string>>): Promise<void> => {
      for (const [name, text] of Object.entries(fields)) await dialog.getByLabel(name).fill(text);
      await page.keyboard.press('Enter');
    };
    const press = (name: string): Promise<void> => page.getByRole('button', { name }).click();
    const closed = (): Promise<void> => dialog.waitFor({ state: 'detached' });
    const ruleCount = async (): Promise<number> => (await pair.client(active).get('/access')).counts.rules;
    await open(page, 'Access');

    await press('Add a rule');
    await fill({ 'User, or * for everybody': 'ovens', 'Topic filter': 'line/#/x' });
    await dialog
      .getByRole('status')
      .getByText(/filter/)
      .waitFor();
    await fill({ 'Topic filter': 'line/#' });
    await dialog.getByRole('button', { name: 'Add the rule anyway' }).waitFor();
    const shown = await dialog.getByRole('alert').locator('p').allInnerTexts();
    expect(shown.join()).toMatch(/first rule.*"office" \("routes\/1"\).*"van" \("routes\/#"\)/);
    await look(page, 'rule-effects');
    await dialog.getByRole('button', { name: 'Cancel' }).click();

    // A person at a terminal is asked, and declines.
    const words = [
      process.execPath,
      ...pair.arguments('rule add', active, ['allow', 'ovens', 'both', 'line/#']),
    ];
    const terminal = spawn('script', ['-qec', words.map(shellQuote).join(' '), '/dev/null'], {
      env: pair.environment,
    });
    let screen = '';
    terminal.stdout.on('data', (bytes) => {
      if ((screen += String(bytes)).endsWith('Type yes to continue: ')) terminal.stdin.write('no\n');
    });
    expect([(await once(terminal, 'close'))[0], await ruleCount()], screen).toEqual([5, 0]);
    // A script gets the same text, and is not asked.
    const { code, output } = await pair.run('rule add', active, ['allow', 'ovens', 'both', 'line/#']);
    expect([code, await ruleCount()]).toEqual([0, 1]);
    for (const text of shown)
      for (const printed of [screen, output]) expect(printed).toContain(text.slice(1, -1));

    await press('Add a user');
    await fill({ Name: 'ovens', Password: '' });
    await dialog.getByText('the password is empty').waitFor();
    // A preview that fails blocks nothing.
    await page.route('**/access-preview*', (route) => route.abort());
    await fill({ Name: 'kilns', Password: 'correct horse' });
    await closed();
    await press('Add a user');
    expect(await dialog.getByLabel('Name').inputValue()).toBe('');
    await page.keyboard.press('Escape');
    await page.getByRole('row', { name: 'kilns' }).getByRole('button', { name: 'Remove' }).click();
    await dialog.getByText('there is no preview of whom this change cuts off').waitFor();
    await dialog.getByLabel('Type kilns').fill('kilns');
    await dialog.getByRole('button', { name: 'Remove kilns' }).click();
    await closed();

    await press('Add an operator');
    await fill({ Name: 'nina', Password: 'x' });
    await dialog.getByRole('status').getByText('at least 8 characters').waitFor();
    await fill({ Password: 'correct horse' });
    await closed();
    await page.getByRole('row', { name: 'nina' }).getByRole('button', { name: 'Change' }).click();
    await dialog.getByLabel('May').selectOption('look');
    await look(page, 'operator-role');
    await dialog.getByRole('button', { name: 'Change nina' }).click();
    await closed();
    const signIn = await page.request.post(new URL('sign-in', page.url()).href, {
      data: { name: 'nina', password: 'correct horse' },
    });
    expect(await signIn.json()).toMatchObject({ role: 'look' });
    expect((await pair.run('operator set nina --role run --on', active)).code).toBe(0);
    await page.getByRole('row', { name: 'nina' }).getByText('switch over').waitFor();
    await look(page, 'access');
  },
);
