/** Signs in with a password, a token or the link that `lockstep web` prints, and signs out. */
import { signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { ApiError, apiFetch } from './api.ts';
import { TextField, Card } from './components/index.ts';
import { ownAddress } from './own-address.ts';
import { otherAddress } from './state.ts';
import { endWebSession, sessionToken, startWebSession, type CurrentUser } from './session.ts';
import { withInstanceHint } from './instance-hint.ts';

type Credentials = Readonly<{ name: string; password: string } | { token: string } | { link: string }>;

/** Returns the reason if it was refused. */
async function logIn(credentials: Credentials): Promise<string | null> {
  try {
    const response = await apiFetch(ownAddress, '/sign-in', {
      method: 'POST',
      body: JSON.stringify(credentials),
    });
    startWebSession((await response.json()) as { pass: string } & CurrentUser); // As src/server/web/web-server.ts answers.
    return null;
  } catch (error) {
    return error instanceof ApiError
      ? error.message
      : 'The server is not responding. Try again, or open the page of the other server.';
  }
}

/** Why the user is not signed in. */
const why = signal('');

/** Signs in with the link in the address, even if it was opened in a tab that shows the page already. */
export async function logInByLink(): Promise<void> {
  const [, link, page = 'now'] = /^#in=([^/]+)(?:\/(.+))?$/.exec(location.hash) ?? [];
  if (link === undefined) return;
  // The code works once, so it must not stay in the history of the browser.
  history.replaceState(null, '', `#${page}`);
  const refused = await logIn({ link });
  if (sessionToken.value === null) why.value = refused ?? '';
}

const SIGN_OUT_MS = { timeout: 5_000, pause: 2_000 } as const;
const NOT_ENDED =
  'You are signed out here, but no server has confirmed it yet. Leave this tab open, and it keeps trying. Otherwise the session ends 12 hours after you signed in.';

/** Tells both servers, because they may not reach each other. An operator's token is no session, and stays valid. */
export async function signOut(): Promise<void> {
  const token = sessionToken.value;
  const addresses = [...new Set([ownAddress, otherAddress.value ?? ownAddress])];
  why.value = '';
  endWebSession();
  const tell = (at: string): Promise<Response> =>
    apiFetch(
      at,
      '/sign-out',
      { method: 'POST', keepalive: true, signal: AbortSignal.timeout(SIGN_OUT_MS.timeout) },
      token,
    );
  while ((await Promise.any(addresses.map(tell)).catch(() => null)) === null) {
    why.value = NOT_ENDED;
    await new Promise((resolve) => setTimeout(resolve, SIGN_OUT_MS.pause));
  }
  if (why.value === NOT_ENDED) why.value = '';
}

export function LoginForm(): JSX.Element {
  const [name, password] = [useSignal(''), useSignal('')];
  const isBusy = useSignal(false);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    isBusy.value = true;
    // A token identifies its owner, so it needs no name.
    const isToken = password.value.startsWith('lst_');
    why.value =
      (await logIn(
        isToken ? { token: password.value.trim() } : { name: name.value, password: password.value },
      )) ?? '';
    isBusy.value = false;
  };
  return (
    <Card title="Sign in">
      <form class="form" onSubmit={(event) => void submit(event)}>
        <TextField name="Operator" value={name.value} set={(value) => (name.value = value)} />
        <TextField
          name="Password or token"
          type="password"
          value={password.value}
          set={(value) => (password.value = value)}
        />
        <p class="wrong" role="alert">
          {why}
        </p>
        <div class="bar">
          <button class="first" type="submit" disabled={isBusy.value}>
            Sign in
          </button>
        </div>
        <p class="soft">
          No operators yet? Run <code>{withInstanceHint('lockstep web')}</code> on a server, or{' '}
          <code>scripts/server.sh primary web</code> in a checkout. It prints a link that signs you in.
        </p>
      </form>
    </Card>
  );
}
