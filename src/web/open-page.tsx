/**
 * The page that the address names. The manual and the code of the pages other than Now are loaded as soon as Now is complete: it
 * would delay Now, and later the server that has it may have failed.
 */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { WEB_PAGES } from './menu.ts';
import type { OTHER_PAGES } from './pages/index.ts';
import { OtherServerLink } from './other-server.tsx';
import { loadManual, ManualPage } from './pages/manual.tsx';
import { NowPage } from './pages/now.tsx';
import { currentUser } from './session.ts';
import { route, serverAddress } from './state.ts';
import { isFirstPageComplete } from './use-polling.ts';

const otherPages = signal<typeof OTHER_PAGES | 'loading' | 'failed'>('loading');

function loadOtherPages(): void {
  import('./pages/index.ts').then(
    (loaded) => (otherPages.value = loaded.OTHER_PAGES),
    () => (otherPages.value = 'failed'),
  );
}

export function OpenPage(): JSX.Element {
  const [first] = route.value.split('/');
  const wanted = currentUser.value?.role === 'none' && first !== 'manual' ? 'queues' : first;
  const name = WEB_PAGES.find((page) => page.name === wanted)?.name ?? 'now';
  const areOthersWanted = name !== 'now' || isFirstPageComplete.value;
  useEffect(() => {
    if (areOthersWanted) loadOtherPages();
  }, [areOthersWanted, name]);
  const address = serverAddress.value;
  useEffect(() => {
    if (areOthersWanted) loadManual(address);
  }, [areOthersWanted, address]);
  if (name === 'now') return <NowPage />;
  if (name === 'manual') return <ManualPage />;
  const pages = otherPages.value;
  if (pages === 'loading') return <p>Loading the page …</p>;
  if (pages === 'failed') return <NotLoaded />;
  const Page = pages[name];
  return <Page key={name} />;
}

const NotLoaded = (): JSX.Element => (
  <p role="alert">
    This page could not be loaded from its server. If that is running, reload the page.{' '}
    <OtherServerLink>Open it on the other server</OtherServerLink>
  </p>
);
