/** The two servers on the Now page. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test } from 'vitest';
import { openProblems } from '../../src/core/verdict/index.ts';
import { profileOptions, type Profile } from '../../src/profile/index.ts';
import { listenerAddressesOf } from '../../src/server/clients/listener-addresses.ts';
import { ORDERS } from '../support/samples/forward-status.ts';
import { active } from '../support/samples/server-status.ts';
import { inBrowser } from './browser.ts';

inBrowser();
const { NowPage, PairVerdictCard, ServersCard } = await import('../../src/web/pages/now.tsx');
const { DeviceAddressesCard } = await import('../../src/web/device-addresses.tsx');
const { latestPair, receivedAt } = await import('../../src/web/state.ts');

/** Returns the text of the page if only the primary has answered. */
function shown(peerState: string, more = {}): string {
  const peer = { ...active.peer, state: peerState, ...more };
  const sight = { primary: { ...active, clients: 0, queuedMessages: 0, peer }, secondary: null };
  return renderToString(h(ServersCard, { pair: sight as never })).replaceAll(/<[^>]*>/g, ' '); // No other field is used.
}

test('a server without a status is shown in the state that its heartbeats report', () => {
  expect(shown('PASSIVE')).toMatch(/secondary +Standby +state +PASSIVE +details +not received yet/);
  expect(shown('DEAD')).toMatch(/secondary +Not responding +state +DEAD +silent +since/);
});

test('missed heartbeats and a clean stop are shown as such', () => {
  expect(shown('PASSIVE', { missedHeartbeats: 3 })).toMatch(
    /secondary +Not responding +heartbeats +3 missed/,
  );
  expect(shown('DEAD', { isStopped: true })).toMatch(/secondary +Stopped +state +STOPPED +since/);
});

test('the banner does not say PROTECTED above a server that is not responding', () => {
  const wordWith = (peer: object): string | undefined => {
    const verdict = { word: 'PROTECTED', means: '', why: '', todo: '', since: 0 };
    const pair = { verdict, primary: { ...active, peer: { ...active.peer, ...peer } }, secondary: null };
    return /<h1>(.*)<\/h1>/.exec(renderToString(h(PairVerdictCard, { pair: pair as never })))?.[1]; // As above.
  };
  expect([{}, { missedHeartbeats: 2 }, { state: 'DEAD' }].map(wordWith)).toEqual([
    'PROTECTED',
    'CHECKING',
    'CHECKING',
  ]);
});

test('devices get the addresses of both servers, or the floating one', () => {
  const urlsWith = (addresses: object): string[] => {
    const off = { enabled: false };
    const statusOf = (other: string) => ({
      listeners: listenerAddressesOf({
        listeners: {
          ...Object.fromEntries(Object.keys(profileOptions.listeners).map((name) => [name, off])),
          wss: { enabled: true, host: '::', port: 8084, path: '/mqtt' },
          more: {},
        },
        peer: { clientHost: other, clientWssPort: 8084 },
        addresses,
      } as unknown as Profile), // No other key is used.
    });
    latestPair.value = {
      from: 'primary',
      primary: statusOf('srv-b'),
      secondary: statusOf('fd00::1'),
    } as never; // As above.
    return renderToString(h(DeviceAddressesCard, {})).match(/wss:[^<]+/g) ?? [];
  };
  expect(urlsWith({})).toEqual(['wss://[fd00::1]:8084/mqtt', 'wss://srv-b:8084/mqtt']);
  expect(urlsWith({ plant: { address: '10.0.0.10/24' } })).toEqual(['wss://10.0.0.10:8084/mqtt']);
});

test('the page links to each queue with a problem once, and folds all but the worst six', () => {
  const queues = [1, 2, 3, 4, 5, 6, 7].map((n) => ({ ...ORDERS, name: `q ${n}`, deadLetters: n }));
  const verdict = { word: 'PROTECTED', means: '', why: '', todo: '', since: 1.7e12 };
  const pair = { at: 1.7e12, verdict, primary: { ...active, queues }, secondary: null };
  receivedAt.value = Date.now();
  latestPair.value = { ...pair, open: openProblems(pair as never, pair.at) } as never; // No other field is used.
  expect(renderToString(h(NowPage, {})).match(/(?<=#queues\/q%20)\d|Show \d more/g)).toEqual([
    '7',
    '6',
    '5',
    '4',
    '3',
    '2',
    'Show 1 more',
  ]);
});
