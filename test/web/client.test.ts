/** The page of one client. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test } from 'vitest';
import { inBrowser } from './browser.ts';

inBrowser();
const { EndSessionDialog } = await import('../../src/web/pages/client.tsx');

test('nobody has to type a client ID of 64 KiB to end its session', () => {
  const row = {
    ...{ clientId: 'x'.repeat(65_535), user: null, address: null, unusedSince: null, endsAt: null },
    ...{ subscriptions: 0, queuedMessages: 0, queuedBytes: 0 },
  };
  const shown = renderToString(h(EndSessionDialog, { row, close: () => undefined }));
  expect(shown).toContain('to confirm');
  expect(shown.length).toBeLessThan(2_000);
});
