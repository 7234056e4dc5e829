/** Numbers that the page shows while servers are silent, and the number of clients. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test, vi } from 'vitest';
import { active, passive } from '../support/samples/server-status.ts';
import { inBrowser } from './browser.ts';

inBrowser();
const { NoResponseError } = await import('../../src/web/api.ts');
const { latestPair } = await import('../../src/web/state.ts');
const { ClientTable } = await import('../../src/web/pages/clients.tsx');
const { trendsOfBoth, valueText } = await import('../../src/web/traffic.tsx');

test('the chart of an hour ago is not replaced by an empty one while neither server answers', async () => {
  const trend = { at: 1, received: 2, delivered: 3, queued: 4, clients: 5 };
  const answer = async (url: string): Promise<Response> => {
    if (url.includes('primary')) throw new Error('killed');
    return Response.json({ everyMs: 10_000, trends: [trend] });
  };
  vi.stubGlobal('fetch', answer);
  expect(await trendsOfBoth()).toEqual([trend]);
  vi.stubGlobal('fetch', async () => Promise.reject(new Error('killed')));
  await expect(trendsOfBoth()).rejects.toBeInstanceOf(NoResponseError);
});

test('the page has one number of clients, although the chart is a few seconds old', () => {
  const trend = { at: 1, received: 2, delivered: 3, queued: 4, clients: 5 };
  const verdict = { word: 'PROTECTED', means: '', why: '', todo: '', since: 0 } as const;
  const pair = { at: 0, from: 'primary', name: 'plant-a', verdict, otherPage: null } as const;
  latestPair.value = { ...pair, primary: active, secondary: passive };
  expect([valueText('clients', trend), valueText('received', trend)]).toEqual(['412', '2']);
  latestPair.value = null;
  expect([valueText('clients', trend), valueText('clients', undefined)]).toEqual(['5', '–']);
});

test('the list of clients says how many there are in all', () => {
  const client = {
    ...{ clientId: 'press-1', user: null, address: null, unusedSince: null, endsAt: null },
    ...{ subscriptions: 0, queuedMessages: 0, queuedBytes: 0 },
  };
  const title = (next: string | null, more = {}): string | undefined => {
    const data = { isServing: true, clients: [client], next, from: 0, isSlowOnly: false, ...more };
    return /<h2>(.*?)<\/h2>/.exec(renderToString(h(ClientTable, { data, isStale: false })))?.[1];
  };
  const counted = { counts: { connected: 3, away: 4 }, matches: 5 };
  expect([title(null, counted), title('7.0', counted)]).toEqual(['1 of 7', '1 to 1 of 5']);
});
