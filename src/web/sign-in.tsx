/** The login, with a password, a token, or the link that `lockstep web` prints. */
import { signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { Refused, send } from './api.ts';
import { Field, Sheet } from './parts/index.ts';
import { sessionToken, signedIn, type Me } from './session.ts';
import { hinted } from './hinted.ts';

type Asked = Readonly<{ name: string; password: string } | { token: string } | { link: string }>;

/** Returns the reason if it was refused. */
export async function signIn(asked: Asked): Promise<string | null> {
  try {
    const response = await send(location.origin, '/sign-in', { method: 'POST', body: JSON.stringify(asked) });
    signedIn((await response.json()) as { pass: string } & Me); // As src/server/web/web.ts answers.
    return null;
  } catch (error) {
    return error instanceof Refused
      ? error.message
      : 'The server is not responding. Try again, or open the page of the other server.';
  }
}

/** Why the user is not signed in. */
const why = signal('');

/** Signs in with the link in the address, even if it was opened in a tab that shows the page already. */
export async function followLink(): Promise<void> {
  const [, link] = /^#in=(.+)$/.exec(location.hash) ?? [];
  if (link === undefined) return;
  // The code works once, so it must not stay in the history of the browser.
  history.replaceState(null, '', '#now');
  const refused = await signIn({ link });
  if (sessionToken.value === null) why.value = refused ?? '';
}

export function SignIn(): JSX.Element {
  const [name, password] = [useSignal(''), useSignal('')];
  const isBusy = useSignal(false);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    isBusy.value = true;
    // A token identifies its owner, so it needs no name.
    const isToken = password.value.startsWith('lst_');
    why.value =
      (await signIn(
        isToken ? { token: password.value.trim() } : { name: name.value, password: password.value },
      )) ?? '';
    isBusy.value = false;
  };
  return (
    <Sheet title="Sign in">
      <form class="form" onSubmit={(event) => void submit(event)}>
        <Field name="Operator" value={name.value} set={(value) => (name.value = value)} />
        <Field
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
          No operators yet? Run <code>{hinted('lockstep web')}</code> on a server, or{' '}
          <code>scripts/server.sh primary web</code> in a checkout. It prints a link that signs you in.
        </p>
      </form>
    </Sheet>
  );
}
