/**
 * The web console shows and decides XA branches, in a real browser. Source: docs/clients/xa.md.
 *
 * @module-tag integration
 */
import { afterAll, expect, test } from 'vitest';
import { axeViolations } from '../support/browser/axe.ts';
import { button, card, isTooWide } from '../support/browser/locators.ts';
import { closeBrowser, pageAddress, signedIn } from '../support/browser/pages.ts';
import { XaClient, xidOf } from '../support/clients/xa-client.ts';
import { Site } from './limits/site.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

afterAll(closeBrowser);

test('an operator rolls a branch back with a reason, and its manager learns of that', async () => {
  const site = await Site.start([]);
  const xid = xidOf(MARKUP);
  const client = await XaClient.real(site.port('openwire'), { clientId: MARKUP });
  await client.prepare(xid, { sends: [['replies', 'reply']] });
  const page = await signedIn(site.pair, site.active, { width: 400 });
  page.on('dialog', (dialog) => expect.unreachable(`a script ran: ${dialog.message()}`));
  await page.goto(`${pageAddress(site.pair, site.active)}#queues`);
  const [branches, dialog] = [card(page, '1 XA branch in doubt'), page.getByRole('dialog')];

  await branches.getByText('1 to replies').waitFor();
  expect(await isTooWide(page)).toBe(false);
  await page.setViewportSize({ width: 1280, height: 900 });
  expect(await axeViolations(page)).toEqual([]);
  await button(branches, 'Roll back …').click();
  expect(await button(dialog, 'Roll back the branch').isDisabled()).toBe(true);
  await dialog.getByLabel('Reason').fill('the database has nothing');
  await button(dialog, 'Roll back the branch').click();
  await branches.getByText('rolled back by an operator').waitFor();
  expect(await client.ask(xid, 'commitPrepared')).toBe(6);
  expect(await site.lockstep('log', '--orders')).toContain('the database has nothing');
});
