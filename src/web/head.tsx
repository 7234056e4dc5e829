/** The header of each page: the pair, the menu, the state of the pair, and who is signed in. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { activeIn } from './active.ts';
import { firstName } from './first-verdict.tsx';
import { PAGES } from './pages/index.ts';
import { Word } from './parts/index.ts';
import { me, signedOut } from './session.ts';
import { isOld, route, sight } from './state.ts';

const COLOURS = 'lockstep colours';
const CHOICES = { system: 'system default', light: 'light', dark: 'dark' } as const;
type Colours = keyof typeof CHOICES;

export function setColours(chosen = localStorage.getItem(COLOURS) ?? 'system'): void {
  document.documentElement.dataset['colours'] = chosen;
  localStorage.setItem(COLOURS, chosen);
}

export function Head(): JSX.Element {
  const found = sight.value;
  const page = route.value.split('/')[0];
  return (
    <header class="head">
      <div>
        <strong>{found?.name ?? firstName()}</strong>
        {me.value === null ? null : (
          <nav aria-label="Pages">
            {PAGES.map(({ name, title }) => (
              <a key={name} href={`#${name}`} aria-current={name === page ? 'page' : undefined}>
                {title}
              </a>
            ))}
          </nav>
        )}
        {found === null || page === 'now' || me.value === null ? null : (
          <a class="bare" href="#now" title="Now">
            <Word word={isOld.value ? 'NO ANSWER' : found.verdict.word} active={activeIn(found)} />
          </a>
        )}
        {me.value === null ? null : <Me />}
      </div>
    </header>
  );
}

function Me(): JSX.Element {
  const colours = useSignal((document.documentElement.dataset['colours'] ?? 'system') as Colours); // From `setColours`.
  return (
    <>
      <button type="button" class="plain" popovertarget="me">
        {me.value?.name}{' '}
        <svg viewBox="0 0 10 6" width="10" height="6" aria-hidden="true">
          <path d="M1 1l4 4 4-4" fill="none" stroke="currentColor" stroke-width="1.6" />
        </svg>
      </button>
      <div id="me" popover="auto">
        <p>
          <b>{me.value?.name}</b>, role {me.value?.role}
        </p>
        <fieldset>
          <legend class="soft">Colours</legend>
          {(Object.keys(CHOICES) as Colours[]).map((choice) => (
            <label key={choice} class="choice">
              <input
                type="radio"
                name="colours"
                checked={colours.value === choice}
                onChange={() => {
                  colours.value = choice;
                  setColours(choice);
                }}
              />
              <span>{CHOICES[choice]}</span>
            </label>
          ))}
        </fieldset>
        <button type="button" onClick={signedOut}>
          Sign out
        </button>
      </div>
    </>
  );
}
