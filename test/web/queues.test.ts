/** The lists and forms of the pages Queues and Forwards. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test } from 'vitest';
import { QUEUE_DEFAULTS } from '../../src/base/index.ts';
import { CONNECTED, ORDERS } from '../support/samples/forward-status.ts';
import { active, passive } from '../support/samples/server-status.ts';
import { inBrowser } from './browser.ts';

inBrowser();
const { latestPair, receivedAt, route } = await import('../../src/web/state.ts');
const { itemAddress, openItem } = await import('../../src/web/item-link.tsx');
const { ForwardsPage } = await import('../../src/web/pages/forwards.tsx');
const { QueuesPage } = await import('../../src/web/pages/queues.tsx');
const { skipAmount } = await import('../../src/web/pages/forwards/forward-commands.tsx');
const { pathOf } = await import('../../src/web/components/chart.tsx');
const { changesIn, fieldsOf } = await import('../../src/web/pages/queues/queue-form.tsx');

function shown(
  page: typeof QueuesPage,
  address: string,
  primary: object | null,
  secondary: object = {},
): string {
  route.value = address;
  receivedAt.value = Date.now();
  latestPair.value = {
    at: 1.7e12,
    primary: primary && { ...active, ...primary },
    secondary: { ...passive, ...secondary },
  } as never; // No other field is used.
  return renderToString(h(page, {}));
}

test('empty pages say how to get the first queue and forward', () => {
  expect(shown(QueuesPage, 'queues', {})).toContain('lockstep queue create orders');
  expect(shown(ForwardsPage, 'forwards', {})).toMatch(/lockstep apply.*forwards:\n {2}office:/);
  expect(shown(ForwardsPage, 'forwards/gone', {})).toContain('There is no forward with this name.');
});

test('a long list shows 100 rows and a search', () => {
  const queues = Array.from({ length: 1_000 }, (_, n) => ({ ...ORDERS, name: `q${n}` }));
  const page = shown(QueuesPage, 'queues', { queues });
  expect(page.match(/href="#queues\//g)).toHaveLength(100);
  expect(page).toMatch(/Search queues.*The first 100 of 1,000/);
});

test('the worst queue comes first, with its cause', () => {
  const stall = { cause: 'notAcknowledging', why: '', todo: '' };
  const queues = [
    { ...ORDERS, name: 'a' },
    { ...ORDERS, name: 'z', messages: 25_000, stall },
  ];
  expect(shown(QueuesPage, 'queues', { queues })).toMatch(/queues\/z.*not acknowledged.*queues\/a/);
});

test('a chart shows a single interval, and leaves a gap where nothing was measured', () => {
  const points = [
    [10, 4],
    [20, 2],
    [90, 0],
  ].map(([at = 0, messages = 0]) => ({ at, messages, received: 0, acknowledged: 0, redelivered: 0 }));
  const history = { end: 100, offsetMs: 0, everyMs: 10, spanMs: 100, points };
  expect(pathOf(history, 'messages', 4)).toBe('M100 0H200V500H300M900 1000H1000');
});

test('while no server is active, the pages say so and show what the standby has', () => {
  const standby = {
    state: 'WAITING',
    peer: { ...passive.peer, state: 'DEAD' },
    queues: [ORDERS],
    forwards: [{ ...CONNECTED, state: 'stands by' }],
  };
  expect(shown(QueuesPage, 'queues', null, standby)).toMatch(/No server is active\..*orders/);
  expect(shown(ForwardsPage, 'forwards', null, standby)).toMatch(/No server is active\..*cloud/);
});

test.each(['a/b', '100%', '%41', 'two words', '🚚', 'a#b?c', 'a\nb'])(
  'the address keeps the name %j',
  (name) => {
    route.value = new URL(itemAddress('queues', name), 'https://srv-a').hash.slice(1);
    expect(openItem()).toBe(name);
  },
);

test('the form sends only what was changed, and resets what was emptied', () => {
  const before = fieldsOf({ ...QUEUE_DEFAULTS, from: ['a'] });
  expect(changesIn(before, before)).toEqual({ settings: {} });
  expect(changesIn({ ...before, from: '', failuresMax: ' ' }, before)).toEqual({
    settings: { from: [] },
    reset: ['failuresMax'],
  });
  expect(changesIn({ ...before, from: 'a, b\n\n c ', sizeMax: '2 GB' }, before)).toEqual({
    settings: { from: ['a, b', 'c'], sizeMax: '2 GB' },
  });
});

test.each([
  ['count', '1,500', 1_500],
  ['count', '0', null],
  ['count', '2.5', null],
  ['count', '2 h', null],
  ['age', '1.5 h', 5_400_000],
  ['age', '2', null],
  ['age', '1.500 s', null],
] as const)('skipping by %s reads %j as %j', (by, text, amount) => {
  expect(skipAmount(by, text)).toBe(amount);
});
