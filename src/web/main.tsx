/** The web console. It replaces the initial HTML, which has the same header and verdict. */
import { effect } from '@preact/signals';
import { render, type JSX } from 'preact';
import { FirstVerdict } from './first-verdict.tsx';
import { Head, setColours } from './head.tsx';
import './look.css';
import { PAGES } from './pages/index.ts';
import { followLink, SignIn } from './sign-in.tsx';
import { sessionToken } from './session.ts';
import { route } from './state.ts';
import { watchPair } from './watch.ts';

function Console(): JSX.Element {
  const name = route.value.split('/')[0];
  const page = PAGES.find((one) => one.name === name) ?? PAGES[0];
  const isKnown = sessionToken.value !== null && page !== undefined;
  return (
    <>
      <Head />
      <main>
        {isKnown ? (
          <page.show key={page.name} />
        ) : (
          <>
            <FirstVerdict />
            <SignIn />
          </>
        )}
      </main>
    </>
  );
}

async function start(): Promise<void> {
  setColours();
  await followLink();
  addEventListener('hashchange', () => void followLink());
  effect(() => {
    const ending = new AbortController();
    if (sessionToken.value !== null) void watchPair(ending.signal);
    return () => ending.abort();
  });
  document.body.replaceChildren();
  render(<Console />, document.body);
}
void start();
