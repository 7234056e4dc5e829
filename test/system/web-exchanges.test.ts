/**
 * The web console shows and changes exchanges and bindings, in a real browser. Source: docs/operate/queues.md.
 *
 * @module-tag integration
 */
import { afterAll, expect, test } from 'vitest';
import { axeViolations } from '../support/browser/axe.ts';
import { button, card, command, isTooWide, link } from '../support/browser/locators.ts';
import { closeBrowser, pageAddress, signedIn } from '../support/browser/pages.ts';
import { protectedPair } from '../support/processes/traffic.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

afterAll(closeBrowser);

test('an operator creates an exchange, binds a queue, tries a key, and removes both', async () => {
  const { pair, active, passive } = await protectedPair();
  const queue = {
    name: 'orders',
    isDurable: true,
    isAutoDelete: false,
    arguments: [['x-max-priority', '5']],
  };
  await pair.client(active).post('/exchanges', { type: 'add', exchanges: [], queues: [queue], bindings: [] });
  const page = await signedIn(pair, passive);
  page.on('dialog', (dialog) => expect.unreachable(`a script ran: ${dialog.message()}`));
  await page.goto(`${pageAddress(pair, passive)}#exchanges`);
  const dialog = page.getByRole('dialog');

  await button(page, 'Create an exchange …').click();
  await dialog.getByLabel('Name').fill(MARKUP);
  await dialog.getByLabel('Type').selectOption('topic');
  await button(dialog, 'Create the exchange').click();
  await link(page, MARKUP).waitFor();
  await link(page, MARKUP).click();
  await button(page, 'Add a binding …').click();
  await dialog.getByLabel('Name of the queue').fill('orders');
  await dialog.getByLabel('Key').fill('order.#');
  await button(dialog, 'Add the binding').click();
  await card(page, 'Bindings').getByText('order.#').waitFor();
  await page.getByLabel('Routing key').fill('order.new');
  await page.getByText('would reach 1 queue').waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await page.setViewportSize({ width: 400, height: 800 });
  expect(await isTooWide(page)).toBe(false);

  await card(page, 'Try a key').getByRole('link').click();
  await page.getByText('durable, x-max-priority=5').waitFor();
  await command(card(page, 'Bindings'), 'Unbind …', 'Remove the binding');
  await card(page, 'Bindings').waitFor({ state: 'detached' });
  await page.goBack();
  await command(page.locator('body'), 'Delete …', 'Delete the exchange', MARKUP);
  await page.getByText('There is no exchange with this name.').waitFor();

  await page.goto(`${pageAddress(pair, passive)}#access`);
  await button(page, 'Add an exchange rule …').click();
  await dialog.getByLabel('User').fill('*');
  await dialog.getByRole('textbox', { name: 'Exchanges' }).fill('billing/*');
  await button(dialog, 'Add the rule').click();
  await page.getByText('exchanges#billing/*').first().waitFor();
});
