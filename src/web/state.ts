/** The state that all pages share: the last status of the pair, and which page is open. */
import { computed, signal } from '@preact/signals';
import { SERVERS } from '../base/index.ts';
import { activeIn } from './active.ts';
import { ownAddress } from './own-address.ts';
import type { ResponseTo } from './responses.ts';

export type PairResponse = ResponseTo<'GET /pair'>;
export type ServerOverview = NonNullable<PairResponse['primary']>;

/** The address of the server that this page talks to; the page's own at first. */
export const serverAddress = signal(ownAddress);
/** The address of the server that has not sent this page; null if it has none, or that is not known yet. */
export const otherAddress = signal<string | null>(null);
/** The last state of the pair; null before the first answer. */
export const latestPair = signal<PairResponse | null>(null);
/** Null before the first answer. */
export const activeServer = computed(() => (latestPair.value === null ? null : activeIn(latestPair.value)));
/** When `latestPair` arrived, by this browser's clock. */
export const receivedAt = signal(Date.now());
/** Updated every second. */
export const now = signal(Date.now());
/** True if `latestPair` is more than two seconds old, and so may be out of date. */
export const isStale = computed(() => now.value - receivedAt.value > 2_000);

/** Changes with each event, so the history is asked for only then. */
export const historyKey = computed(() =>
  SERVERS.map((server) => latestPair.value?.[server]?.lastEventAt).join(' '),
);
/** Some events are written late. */
export const HISTORY_MS = 60_000;

/** Names such as `clients/scanner-7`. */
export const route = signal(routeIn(location.hash));

// The other server's answers name this page's own server.
latestPair.subscribe((pair) => {
  if (pair !== null && serverAddress.peek() === ownAddress) otherAddress.value = pair.otherPage;
});
addEventListener('hashchange', () => (route.value = routeIn(location.hash)));
setInterval(() => (now.value = Date.now()), 1_000);

function routeIn(hash: string): string {
  // A link that signs in may name a page after its code.
  return hash.slice(1).replace(/^in=[^/]*\/?/, '') || 'now';
}
