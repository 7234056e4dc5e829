/** Starts the Chromium of this machine and takes screenshots, for tests and for the manual. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { chromium, type Browser, type Page } from 'playwright-core';

/** It must not contact anything outside this machine. */
export const openChromium = (): Promise<Browser> =>
  chromium.launch({
    executablePath: execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim(),
    args: [
      // Without a graphics card, Chromium would emulate one, which is slower than drawing directly.
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  });

export async function saveScreenshot(page: Page, directory: string, name: string): Promise<void> {
  mkdirSync(directory, { recursive: true });
  // A short page would be mostly empty, and a long list shows nothing new.
  const { width = 0 } = page.viewportSize() ?? {};
  const end = await page.evaluate(() =>
    document.querySelector('dialog[open]') === null
      ? Math.min(1_400, (document.querySelector('main')?.getBoundingClientRect().bottom ?? 0) + scrollY)
      : null,
  );
  const path = join(directory, `${name}.png`);
  await page.screenshot(
    end === null ? { path } : { path, fullPage: true, clip: { x: 0, y: 0, width, height: end } },
  );
}
