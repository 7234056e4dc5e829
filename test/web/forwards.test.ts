/** The forwards and queues on the Now page. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test } from 'vitest';
import { openProblems } from '../../src/core/verdict/index.ts';
import { active, passive } from '../support/samples/server-status.ts';
import { CONNECTED, dropped, ORDERS } from '../support/samples/forward-status.ts';
import { inBrowser } from './browser.ts';

inBrowser();
const { ForwardsCard } = await import('../../src/web/forwards.tsx');
const { NamedQueuesCard } = await import('../../src/web/named-queues.tsx');

const { NowPage } = await import('../../src/web/pages/now.tsx');
const { latestPair } = await import('../../src/web/state.ts');

const shown = (primary: object, secondary: object = {}, part = ForwardsCard): string => {
  const sight = { primary: { ...active, ...primary }, secondary: { ...passive, ...secondary } };
  latestPair.value = sight as never;
  return renderToString(h(part, { pair: sight as never, except: [] })).replaceAll(/<[^>]*>/g, ' '); // No other field is used.
};

test('a pair without forwards shows none, and others show what is wrong', () => {
  expect(shown({})).toBe('');
  const away = {
    ...CONNECTED,
    name: 'office',
    state: 'waits',
    isConnected: false,
    why: 'b is <silent>',
    waiting: 1_200,
    roomMs: 36e5,
  };
  const blocked = { ...CONNECTED, state: 'stands by', unreachable: 'a refuses connections' };
  const text = shown({ forwards: [CONNECTED, away] }, { forwards: [blocked] });
  expect(text).toMatch(/cloud .*running .*The secondary could not take over: .*a refuses connections/);
  expect(text).toMatch(/office .*not connected since .*b is &lt;silent> .*1\u00a0h 0\u00a0min .*1,200/);
});

test('the problems and the tables show what was dropped, although the pair is protected', () => {
  const drops = dropped({ expired: 2 }, 1.7e12);
  const primary = { ...active, forwards: [{ ...CONNECTED, drops }], queues: [{ ...ORDERS, drops }] };
  for (const part of [ForwardsCard, NamedQueuesCard])
    expect(shown(primary, {}, part)).toContain('2 messages dropped (expired)');
  const sight = {
    primary,
    secondary: passive,
    at: 1.7e12,
    verdict: { word: 'PROTECTED', todo: 'Nothing.', since: 0 },
  };
  Object.assign(globalThis, { document: { body: { dataset: {} } } });
  latestPair.value = { ...sight, open: openProblems(sight as never, sight.at) } as never; // No other field is used.
  expect(renderToString(h(NowPage, {}))).toMatch(
    /Forward cloud.*2 messages dropped.*Open forward.*Queue orders.*2 messages dropped.*Open queue/,
  );
});

test('queues show how full they are, their readers and their dead letters', () => {
  const queues = [{ ...ORDERS, messages: 1_200, fill: 0.6, oldestAt: 1.7e12, readers: 2, deadLetters: 3 }];
  expect(shown({}, {}, NamedQueuesCard)).toBe('');
  expect(shown({ queues, pairTime: 1.7e12 + 3e5 }, {}, NamedQueuesCard)).toMatch(
    /orders +60\u00a0% full +5 min +2 +– +– +3 +1,200/,
  );
});
