/** The two servers on the Now page. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test } from 'vitest';
import { active } from '../support/samples/server-status.ts';
import { inBrowser } from './browser.ts';

inBrowser();
const { ServersCard } = await import('../../src/web/pages/now.tsx');

/** Returns the text of the page if only the primary has answered. */
function shown(peerState: string, more = {}): string {
  const peer = { ...active.peer, state: peerState, ...more };
  const sight = { primary: { ...active, clients: 0, queuedMessages: 0, peer }, secondary: null };
  return renderToString(h(ServersCard, { pair: sight as never })).replaceAll(/<[^>]*>/g, ' '); // No other field is used.
}

test('a server without a status is shown in the state that its heartbeats report', () => {
  expect(shown('PASSIVE')).toMatch(/secondary +Standby +details +not received yet/);
  expect(shown('DEAD')).toMatch(/secondary +Not responding +silent +since/);
});

test('missed heartbeats and a clean stop are shown as such', () => {
  expect(shown('PASSIVE', { missedHeartbeats: 3 })).toMatch(
    /secondary +Not responding +heartbeats +3 missed/,
  );
  expect(shown('DEAD', { isStopped: true })).toMatch(/secondary +Stopped +since/);
});
