/** The addresses to give to a device, for the pages Now and Clients. */
import type { JSX } from 'preact';
import { otherServer, SERVERS } from '../base/index.ts';
import { Card, FactList } from './components/index.ts';
import { isStale, latestPair, type PairResponse } from './state.ts';

const LOOPBACK = /^\w+:\/\/(127\.|localhost:|\[::1\])/;

/** Null if no listener is known. */
export function DeviceAddressesCard(): JSX.Element | null {
  const pair = latestPair.value;
  const listeners = pair?.[pair.from]?.listeners ?? [];
  if (pair === null || listeners.length === 0) return null;
  const rows = listeners.map(({ name, floating }) => ({
    name,
    isFloating: floating.length > 0,
    urls: floating.length > 0 ? floating : urlsOf(pair, name),
  }));
  return (
    <Card title="Addresses for devices" isStale={isStale.value}>
      <FactList
        rows={rows.map(({ name, urls }) => [
          name.replace(/^more\./, ''),
          urls.map((url) => (
            <p key={url}>
              <code>{url}</code>
            </p>
          )),
        ])}
      />
      <p class="soft">
        {rows.every(({ isFloating }) => isFloating)
          ? 'A floating address always leads to the active server.'
          : 'Give a device the addresses of both servers, because only the active one accepts clients.'}
        {rows.every(({ urls }) => urls.every((url) => LOOPBACK.test(url)))
          ? " These work only on the server's own machine. For other machines, change the listener's host in Settings."
          : ''}
      </p>
    </Card>
  );
}

/** If a server listens on all its addresses, the other one knows which of them is meant for clients. */
function urlsOf(pair: PairResponse, listener: string): string[] {
  const [primary, secondary] = SERVERS.map((server) =>
    pair[server]?.listeners.find(({ name }) => name === listener),
  );
  const found = { primary, secondary };
  return SERVERS.map((server) => {
    const own = found[server];
    const unknown = own === undefined ? `the address of the ${server}` : `port ${own.port} of the ${server}`;
    return own?.own ?? found[otherServer(server)]?.other ?? unknown;
  });
}
