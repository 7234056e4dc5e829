/** The web console's session in the browser: its token, the operator who is logged in, and what their role allows. */
import { signal } from '@preact/signals';
import type { Permissions } from '../admin/index.ts';
import { ownPath } from './own-address.ts';

// A proxy may serve several pairs below different paths.
const TOKEN_KEY = `lockstep pass${ownPath}`;
const USER_KEY = `lockstep me${ownPath}`;
export type CurrentUser = Permissions & Readonly<{ name: string }>;

// Only this tab keeps it. A cookie would be shared by all ports of a machine, and so by two pairs.
export const sessionToken = signal<string | null>(sessionStorage.getItem(TOKEN_KEY));
export const currentUser = signal<CurrentUser | null>(parseUser(sessionStorage.getItem(USER_KEY)));

export function startWebSession(given: Readonly<{ pass: string } & CurrentUser>): void {
  const { name, role, grants } = given;
  sessionStorage.setItem(TOKEN_KEY, given.pass);
  sessionStorage.setItem(USER_KEY, JSON.stringify({ name, role, grants }));
  currentUser.value = { name, role, grants };
  sessionToken.value = given.pass;
}

export function endWebSession(): void {
  sessionStorage.removeItem(TOKEN_KEY);
  sessionStorage.removeItem(USER_KEY);
  sessionToken.value = null;
  currentUser.value = null;
}

const ROLES = ['none', 'look', 'member', 'run', 'decide'] as const;
/** Null if this person may run such a command; otherwise the reason. */
export function whyForbidden(wanted: CurrentUser['role']): string | null {
  const role = currentUser.value?.role ?? 'look';
  return ROLES.indexOf(role) >= ROLES.indexOf(wanted)
    ? null
    : `Your role is ${role}. This requires the role ${wanted}.`;
}

function parseUser(text: string | null): CurrentUser | null {
  return text === null ? null : (JSON.parse(text) as CurrentUser); // Written by `startWebSession`.
}
