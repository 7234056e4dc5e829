/**
 * The page Manual. Its pages and the code that shows them are loaded early, from whichever server responds, so that it
 * works during an outage. The search is part of the address, so that Back returns to it.
 */
import { computed, signal } from '@preact/signals';
import { h, type JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { apiFetch } from '../api.ts';
import { Button, SearchField } from '../components/index.ts';
import { route, serverAddress } from '../state.ts';
import type { ManualView } from './manual-view.ts';

const code = signal<typeof ManualView | null>(null);
const pages = signal<Readonly<Record<string, string>> | null>(null);
const hasFailed = signal(false);
let attempts = 0;

const loadPicture = async (name: string): Promise<Blob> =>
  (await apiFetch(serverAddress.value, `/manual.json?picture=${name}`, {})).blob();

const view = computed(() => (code.value && pages.value ? new code.value(h, pages.value, loadPicture) : null));

/** Loads what is still missing. `at`: a server's address. */
export function loadManual(at: string): void {
  const failed = (): void => void (hasFailed.value = true);
  // A browser remembers an import that has failed.
  const script = `${at}/manual-view.js?${(attempts += 1)}`;
  if (code.value === null)
    import(script).then(
      (loaded: { ManualView: typeof ManualView }) => (code.value ??= loaded.ManualView),
      failed,
    );
  if (pages.value === null)
    apiFetch(at, '/manual.json', {})
      .then((response) => response.json() as Promise<Record<string, string>>) // As src/server/web/manual-pages.ts answers.
      .then((loaded) => (pages.value ??= loaded), failed);
}

/** How far the user has scrolled, by the `state` of each entry in the browser's history. */
const positions = new Map<unknown, number>();

/** Returns a function that stops remembering the position. */
function scrollToPosition(toStart: () => void): () => void {
  if (history.state === null) history.replaceState(Math.random(), '');
  const entry: unknown = history.state;
  const known = positions.get(entry);
  if (known === undefined) toStart();
  else scrollTo(0, known);
  const remember = (): void => {
    if (history.state === entry) positions.set(entry, scrollY);
  };
  remember();
  addEventListener('scroll', remember);
  return () => removeEventListener('scroll', remember);
}

export function ManualPage(): JSX.Element {
  const [path = '', parameters] = route.value.split('?');
  const name = path.slice('manual/'.length);
  const query = new URLSearchParams(parameters).get('search') ?? '';
  const shown = view.value;
  const toStart = (): void => (query === '' ? shown?.scrollTo(name) : scrollTo(0, 0));
  useLayoutEffect(() => (shown === null ? undefined : scrollToPosition(toStart)), [shown, route.value]);
  const search = (text: string): void => {
    const next = text === '' ? path : `manual/${name}?${new URLSearchParams({ search: text }).toString()}`;
    history[query === '' ? 'pushState' : 'replaceState'](null, '', `#${next}`);
    route.value = next;
  };
  // A link to the present address causes no event.
  const onClick = ({ target }: Event): void => {
    if (target instanceof Element && target.closest('a')?.href === location.href) toStart();
  };
  return (
    <>
      <div class="top">
        <a href="#manual">All pages</a>
        <div class="bar">
          <SearchField name="Search the manual" value={query} set={search} />
        </div>
      </div>
      {shown !== null ? (
        <article class="sheet manual" onClick={onClick}>
          {shown.render(name, query)}
        </article>
      ) : hasFailed.value ? (
        <p role="alert">
          No server has sent the manual yet. On a server's machine, <code>lockstep help manual</code> shows
          it. <Button press={() => loadManual(serverAddress.value)}>Try again</Button>
        </p>
      ) : (
        <p>Loading the manual …</p>
      )}
    </>
  );
}
