/** The login, with a password, a token, or the link that `lockstep web` prints. */
import { signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { ApiError, apiFetch } from './api.ts';
import { TextField, Card } from './components/index.ts';
import { ownAddress } from './own-address.ts';
import { sessionToken, startWebSession, type CurrentUser } from './session.ts';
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
  const [, link] = /^#in=(.+)$/.exec(location.hash) ?? [];
  if (link === undefined) return;
  // The code works once, so it must not stay in the history of the browser.
  history.replaceState(null, '', '#now');
  const refused = await logIn({ link });
  if (sessionToken.value === null) why.value = refused ?? '';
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
