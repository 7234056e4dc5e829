/** The web console. It replaces the initial HTML, which has the same header and verdict. */
import { effect } from '@preact/signals';
import { render, type JSX } from 'preact';
import { InitialVerdict } from './initial-verdict.tsx';
import { Header, setColours } from './header.tsx';
import './styles.css';
import { OpenPage } from './open-page.tsx';
import { OtherServerNote } from './other-server.tsx';
import { logInByLink, LoginForm } from './login.tsx';
import { sessionToken } from './session.ts';
import { followPairFeed } from './pair-feed.ts';
import { latestPair } from './state.ts';

function WebConsole(): JSX.Element {
  return (
    <>
      <Header />
      <main>
        {sessionToken.value !== null ? (
          <>
            <OpenPage />
            <OtherServerNote />
          </>
        ) : (
          <>
            <InitialVerdict />
            <LoginForm />
          </>
        )}
      </main>
    </>
  );
}

async function start(): Promise<void> {
  setColours();
  await logInByLink();
  addEventListener('hashchange', () => void logInByLink());
  effect(() => {
    const controller = new AbortController();
    if (sessionToken.value !== null) void followPairFeed(controller.signal);
    // The next operator may have another role.
    return () => {
      controller.abort();
      latestPair.value = null;
    };
  });
  document.body.replaceChildren();
  render(<WebConsole />, document.body);
}
void start();
