/** The page Manual. Its pages and the code that shows them are loaded when it is first opened. */
import { signal, useSignal } from '@preact/signals';
import { h, type JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { apiFetch } from '../api.ts';
import { SearchField } from '../components/index.ts';
import { route, serverAddress } from '../state.ts';
import type { ManualView } from './manual-view.ts';

const loaded = signal<ManualView | 'loading' | 'failed'>('loading');

async function load(): Promise<ManualView> {
  const [code, response] = await Promise.all([
    import('./manual-view.ts'),
    apiFetch(serverAddress.value, '/manual.json', {}),
  ]);
  return new code.ManualView(h, (await response.json()) as Record<string, string>);
}

export function ManualPage(): JSX.Element {
  const search = useSignal('');
  const view = loaded.value;
  const name = route.value.slice('manual/'.length);
  useEffect(() => {
    search.value = '';
    if (typeof view !== 'string') view.scrollTo(name);
    else
      void load()
        .catch(() => 'failed' as const)
        .then((result) => (loaded.value = result));
  }, [view, name, search]);
  return (
    <>
      <div class="top">
        <a href="#manual" onClick={() => (search.value = '')}>
          All pages
        </a>
        <div class="bar">
          <SearchField name="Search the manual" value={search.value} set={(text) => (search.value = text)} />
        </div>
      </div>
      {view === 'loading' ? (
        <p>Loading the manual …</p>
      ) : view === 'failed' ? (
        <p role="alert">The manual could not be loaded. Reload the page, or run lockstep help manual.</p>
      ) : (
        view.render(name, search.value, () => (search.value = ''))
      )}
    </>
  );
}
