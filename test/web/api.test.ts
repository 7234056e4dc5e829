/** What the page learns if a server fails while it answers. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { inBrowser } from './browser.ts';

inBrowser('', '/broker');
const { get, post, NoResponseError } = await import('../../src/web/api.ts');

test('an answer that breaks off is no answer: the order may have been carried out', async () => {
  const body = new ReadableStream({
    pull: (half) => {
      half.enqueue(Buffer.from('{"kind":'));
      half.error(new Error('the server was killed'));
    },
  });
  vi.stubGlobal('fetch', async () => new Response(body, { headers: { 'content-type': 'application/json' } }));
  await expect(post('/switchover', { why: 'a test' })).rejects.toBeInstanceOf(NoResponseError);
});

test('a list does not wait for a frozen server, so the next question can go to the other one', async () => {
  const timeout = vi.spyOn(AbortSignal, 'timeout').mockReturnValue(AbortSignal.abort());
  onTestFinished(() => timeout.mockRestore());
  vi.stubGlobal('fetch', (_: string, { signal }: RequestInit) =>
    signal?.aborted === true ? Promise.reject(new Error('aborted')) : new Promise(() => undefined),
  );
  await expect(get('/queues')).rejects.toBeInstanceOf(NoResponseError);
});

test("a proxy's own 502 is no answer, and requests stay below the page's path", async () => {
  const asked: string[] = [];
  vi.stubGlobal('fetch', async (url: string) => {
    asked.push(url);
    return new Response('<h1>Bad Gateway</h1>', { status: 502 });
  });
  await expect(post('/switchover', { why: 'a test' })).rejects.toBeInstanceOf(NoResponseError);
  expect(asked).toEqual(['https://srv-a:8380/broker/switchover']);
});
