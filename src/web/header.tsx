/** The header of each page: the pair, the menu, the state of the pair, and who is signed in. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { activeIn, isVerdictInDoubt } from './active.ts';
import { initialPairName } from './initial-verdict.tsx';
import { WEB_PAGES } from './menu.ts';
import { VerdictBadge } from './components/index.ts';
import { signOut } from './login.tsx';
import { OtherServerLink } from './other-server.tsx';
import { currentUser } from './session.ts';
import { isStale, route, latestPair } from './state.ts';

const COLOURS = 'lockstep colours';
const CHOICES = { system: 'system default', light: 'light', dark: 'dark' } as const;
type Colours = keyof typeof CHOICES;

export function setColours(chosen = localStorage.getItem(COLOURS) ?? 'system'): void {
  document.documentElement.dataset['colours'] = chosen;
  localStorage.setItem(COLOURS, chosen);
}

export function Header(): JSX.Element {
  const pair = latestPair.value;
  const page = route.value.split('/')[0];
  const hasRole = currentUser.value !== null && currentUser.value.role !== 'none';
  return (
    <header class="head">
      <div>
        <strong>{pair?.name ?? initialPairName()}</strong>
        {currentUser.value === null ? null : (
          <nav aria-label="Pages">
            {WEB_PAGES.filter(({ name }) => hasRole || name === 'queues' || name === 'manual').map(
              ({ name, title }) => (
                <a key={name} href={`#${name}`} aria-current={name === page ? 'page' : undefined}>
                  {title}
                </a>
              ),
            )}
          </nav>
        )}
        {pair === null || page === 'now' || !hasRole ? null : (
          <a class="bare" href="#now" title="Now">
            <VerdictBadge
              word={isStale.value ? 'NO ANSWER' : isVerdictInDoubt(pair) ? 'CHECKING' : pair.verdict.word}
              active={activeIn(pair)}
            />
          </a>
        )}
        {currentUser.value === null ? null : <UserMenu />}
      </div>
    </header>
  );
}

function UserMenu(): JSX.Element {
  const colours = useSignal((document.documentElement.dataset['colours'] ?? 'system') as Colours); // From `setColours`.
  return (
    <>
      <button type="button" class="plain" popovertarget="me">
        {currentUser.value?.name}{' '}
        <svg viewBox="0 0 10 6" width="10" height="6" aria-hidden="true">
          <path d="M1 1l4 4 4-4" fill="none" stroke="currentColor" stroke-width="1.6" />
        </svg>
      </button>
      <div id="me" popover="auto">
        <p>
          <b>{currentUser.value?.name}</b>, role {currentUser.value?.role}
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
        <p class="choice">
          <OtherServerLink>Open on the other server</OtherServerLink>
        </p>
        <button type="button" onClick={() => void signOut()}>
          Sign out
        </button>
      </div>
    </>
  );
}
