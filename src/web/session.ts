/** The web console's session in the browser: its token, the operator who is logged in, and what their role allows. */
import { signal } from '@preact/signals';

const TOKEN_KEY = 'lockstep pass';
const USER_KEY = 'lockstep me';
export type Me = Readonly<{ name: string; role: 'look' | 'member' | 'run' | 'decide' }>;

// Only this tab keeps it. A cookie would be shared by all ports of a machine, and so by two pairs.
export const sessionToken = signal<string | null>(sessionStorage.getItem(TOKEN_KEY));
export const me = signal<Me | null>(meIn(sessionStorage.getItem(USER_KEY)));

export function signedIn(given: Readonly<{ pass: string } & Me>): void {
  const { name, role } = given;
  sessionStorage.setItem(TOKEN_KEY, given.pass);
  sessionStorage.setItem(USER_KEY, JSON.stringify({ name, role }));
  sessionToken.value = given.pass;
  me.value = { name, role };
}

export function signedOut(): void {
  sessionStorage.removeItem(TOKEN_KEY);
  sessionStorage.removeItem(USER_KEY);
  sessionToken.value = null;
  me.value = null;
}

const ROLES = ['look', 'member', 'run', 'decide'] as const;
/** Null if this person may run such a command; otherwise the reason. */
export function whyNot(wanted: Me['role']): string | null {
  const role = me.value?.role ?? 'look';
  return ROLES.indexOf(role) >= ROLES.indexOf(wanted)
    ? null
    : `Your role is ${role}. This requires the role ${wanted}.`;
}

function meIn(text: string | null): Me | null {
  return text === null ? null : (JSON.parse(text) as Me); // Written by `signedIn`.
}
