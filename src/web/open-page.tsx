/**
 * The page that the address names. The code of the pages other than Now is loaded as soon as Now is complete: it
 * would delay Now, and later the server that has it may have failed.
 */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { WEB_PAGES } from './menu.ts';
import type { OTHER_PAGES } from './pages/index.ts';
import { NowPage } from './pages/now.tsx';
import { currentUser } from './session.ts';
import { latestPair, route } from './state.ts';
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
  if (name === 'now') return <NowPage />;
  const pages = otherPages.value;
  if (pages === 'loading') return <p>Loading the page …</p>;
  if (pages === 'failed') return <NotLoaded />;
  const Page = pages[name];
  return <Page key={name} />;
}

function NotLoaded(): JSX.Element {
  const other = latestPair.value?.otherPage ?? null;
  return (
    <p role="alert">
      This page could not be loaded from its server. Reload it
      {other === null ? null : (
        <>
          , or <a href={`${other}/#${route.value}`}>open it on the other server</a>
        </>
      )}
      .
    </p>
  );
}
