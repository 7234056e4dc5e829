/** Leads to the console at the other server's address, without a new sign-in. */
import type { ComponentChildren, JSX } from 'preact';
import { apiFetch } from './api.ts';
import { ownAddress } from './own-address.ts';
import { isStale, otherAddress, route, serverAddress } from './state.ts';

const TIMEOUT_MS = 3_000;

/** A server of the last release makes no link, and asks for a sign-in. */
async function openAt(address: string): Promise<void> {
  const start = await apiFetch(address, '/sign-in-link', {
    method: 'POST',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  })
    .then(async (response) => `in=${((await response.json()) as { link: string }).link}/`) // As src/server/web/web-server.ts answers.
    .catch(() => '');
  location.assign(`${address}/#${start}${route.value}`);
}

/** Null if the other server has no address of its own. */
export function OtherServerLink({ children }: Readonly<{ children: ComponentChildren }>): JSX.Element | null {
  const address = otherAddress.value;
  if (address === null || address === ownAddress) return null;
  const onClick = (event: Event): void => {
    event.preventDefault();
    void openAt(address);
  };
  return (
    <a href={`${address}/#${route.value}`} onClick={onClick}>
      {children}
    </a>
  );
}

/** Null while the page talks to its own server. */
export const OtherServerNote = (): JSX.Element | null =>
  serverAddress.value === ownAddress || isStale.value ? null : (
    <p class="soft">
      This page gets its data from the other server now, so reloading it may fail.{' '}
      <OtherServerLink>Continue at that server's address</OtherServerLink>
    </p>
  );
