/**
 * Opens the Now page of the web console, and measures the time and data that a browser with an empty cache needs
 * to load it.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { ServerName } from '../../../src/base/index.ts';
import { eventLine } from '../../../src/core/events/index.ts';
import type { PairUnderTest } from '../processes/pair.ts';

export type FirstLoad = Readonly<{
  /** Time in ms until the first HTML arrives, which contains the verdict. */
  html: number;
  /** Time in ms until the verdict is on the screen. */
  word: number;
  /** Time in ms until the last part of the page has its data. */
  page: number;
  requests: number;
  /** Compressed size of all responses until then, in bytes. */
  bytes: number;
}>;

/** The page is complete once it has the responses to these requests and the streamed status of both servers. */
const PARTS = ['/trends', '/queues', '/history'];

/** `link`: a single-use sign-in link. */
export async function measureFirstLoad(page: Page, link: string): Promise<FirstLoad> {
  const answered = PARTS.map((part) =>
    page.waitForResponse((answer) => new URL(answer.url()).pathname === part),
  );
  await page.goto(link, { waitUntil: 'commit' });
  // Playwright loads a large script into the page before it can look at it, which would delay the first paint.
  await Promise.all(answered);
  // Checks before each frame is painted.
  const found = await page.waitForFunction((parts) => {
    const all = ['navigation', 'resource'].flatMap(
      (type) => performance.getEntriesByType(type) as PerformanceResourceTiming[],
    );
    const ends = parts.map(
      (part) => all.find(({ name }) => new URL(name).pathname === part)?.responseEnd ?? NaN,
    );
    if (document.querySelector('.server') === null || ends.some(Number.isNaN)) return null;
    // The code of the other pages is requested after that.
    const answers = all.filter(({ startTime }) => startTime < Math.max(...ends));
    return {
      html: answers[0]?.responseEnd ?? NaN,
      word: performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? NaN,
      page: performance.now(),
      requests: answers.length,
      bytes: answers.reduce((sum, { transferSize }) => sum + transferSize, 0),
    };
  }, PARTS);
  const view = await found.jsonValue();
  if (view === null) throw new Error('the page was never complete');
  return view;
}

/** As many as after an eventful day. */
const EVENTS = 2_000;

/** Adds old events to the log of a server. */
export function fillEventLog(pair: PairUnderTest, server: ServerName): void {
  const [now, fields] = [Date.now(), { order: 'access', why: 'added user u', by: 'ann', outcome: 'done' }];
  const lines = Array.from({ length: EVENTS }, (_, n) =>
    eventLine({ at: now - (EVENTS - n) * 40_000, server, type: 'order', fields }),
  );
  appendFileSync(join(pair.storePath(server), 'events.log'), lines.join(''));
}
