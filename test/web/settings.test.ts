/** What the Settings page says about things that only people can do. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test, vi } from 'vitest';
import { inBrowser } from './browser.ts';

inBrowser();
const { leftToDo, loadProfiles } = await import('../../src/web/pages/settings/edits.ts');
const { SettingsPage } = await import('../../src/web/pages/settings.tsx');
const shown = (): string => renderToString(h(SettingsPage, {}));

test('during an upgrade the page says which server is too old to show its settings', async () => {
  const why = '10.0.0.2:8370 runs an older release that does not support this: upgrade that server';
  const found = { server: 'primary', file: '/etc/lockstep/peer.yaml', hash: '', faults: [], settings: [] };
  vi.stubGlobal('fetch', async (url: string) =>
    url.includes('secondary')
      ? Response.json({ code: 'LS_ADMIN_OLD', why }, { status: 500 })
      : Response.json(found),
  );
  await loadProfiles();
  expect(shown()).toContain(`The settings of the secondary can't be shown.</b> ${why}.`);
  vi.stubGlobal('fetch', async () => Response.json(found));
  await loadProfiles();
  expect(shown()).not.toContain("can't be shown");
});

test('what is left to do after saving stays on the page until somebody has read it', () => {
  leftToDo.value = ['Copy the file there.'];
  expect(shown()).toContain('left to do.</b> Copy the file there.');
});
