/** A real browser for tests of the web console. */
import type { Browser, Page } from 'playwright-core';
import { onTestFinished } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { openChromium, saveScreenshot } from './chromium.ts';
import type { PairUnderTest } from '../processes/pair.ts';

/** With `PICTURES=1`, tests update the pictures in the manual. Otherwise the pictures go to a separate directory. */
const PICTURES = new URL(
  process.env['PICTURES'] === '1' ? '../../../docs/pictures' : '../../../run/pictures',
  import.meta.url,
).pathname;

let browser: Promise<Browser> | null = null;

type PageOptions = Readonly<{
  width?: number;
  height?: number;
  colours?: 'light' | 'dark';
  hasScripts?: boolean;
}>;

/** Opens an empty page. An error in a script fails the test. */
export async function emptyPage({
  width = 1280,
  height = 900,
  colours = 'light',
  hasScripts = true,
}: PageOptions = {}): Promise<Page> {
  const context = await (
    await (browser ??= openChromium())
  ).newContext({
    viewport: { width, height },
    colorScheme: colours,
    reducedMotion: 'reduce',
    javaScriptEnabled: hasScripts,
    // The certificates of tests are not known to the browser.
    ignoreHTTPSErrors: true,
  });
  onTestFinished(() => context.close());
  const page = await context.newPage();
  const errors: Error[] = [];
  page.on('pageerror', (error) => errors.push(error));
  onTestFinished(() => {
    if (errors[0] !== undefined) throw errors[0];
  });
  return page;
}

export const pageAddress = (pair: PairUnderTest, name: ServerName): string =>
  `http://127.0.0.1:${pair.ports[name].web}/`;

/** Opens the web console of a server, signed in by a link. */
export async function signedIn(
  pair: PairUnderTest,
  name: ServerName,
  options: PageOptions = {},
): Promise<Page> {
  const page = await emptyPage(options);
  const { url } = await pair.client(name, 'ann').post('/web-link', {});
  await page.goto(url ?? '');
  await page.getByRole('navigation', { name: 'Pages' }).waitFor();
  return page;
}

/** Saves a picture of the page for the manual. */
export const picture = (page: Page, name: string): Promise<void> => saveScreenshot(page, PICTURES, name);

export async function closeBrowser(): Promise<void> {
  await (await browser)?.close();
  browser = null;
}
