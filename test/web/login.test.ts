/** Sign-in links, and which data the page loads for which user. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test, vi } from 'vitest';
import { inBrowser } from './browser.ts';

inBrowser('#in=used-before');
const { logInByLink, LoginForm } = await import('../../src/web/login.tsx');
const { followPairFeed } = await import('../../src/web/pair-feed.ts');

test('a link that no longer works says so above the button, not only that somebody must sign in', async () => {
  const answer = { code: 'LS_ADMIN_LINK', why: 'this link was used before' };
  vi.stubGlobal('fetch', async () => new Response(JSON.stringify(answer), { status: 401 }));
  await logInByLink();
  expect(renderToString(h(LoginForm, {}))).toContain('this link was used before');
});

test('a page reads nothing more for somebody who has signed out', async () => {
  const asked: AbortSignal[] = [];
  vi.stubGlobal('fetch', async (_: string, { signal }: { signal: AbortSignal }) => {
    asked.push(signal);
    const body = new ReadableStream({
      start: (half) => signal.addEventListener('abort', () => half.error(new Error('aborted'))),
    });
    return new Response(body);
  });
  const ending = new AbortController();
  const watched = followPairFeed(ending.signal);
  await expect.poll(() => asked.length).toBe(1);
  ending.abort();
  await watched;
  expect(asked.map(({ aborted }) => aborted)).toEqual([true]);
});

test('the page of a further pair suggests the command for that pair', async () => {
  document.body.dataset['instance'] = 'line-2';
  expect(renderToString(h(LoginForm, {}))).toContain('<code>lockstep --pair line-2 web</code>');
});
