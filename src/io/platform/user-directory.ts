import { homedir } from 'node:os';

/** Returns the user's home directory, or `/` for a user ID without `HOME` and without an entry in passwd. */
export function userDirectory(): string {
  try {
    return homedir();
  } catch {
    return '/';
  }
}
