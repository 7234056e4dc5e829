/**
 * The passwords with which accounts are logged in at this server, in memory only. An entry does not always show whether
 * one is still valid, so the server binds with it again. It does that rarely, because a bind resets the directory's count
 * towards a lockout. Source: docs/setup/ldap.md.
 */
import { isSameDigest, sha512 } from '../../core/access/index.ts';
import type { Directory, DirectoryAnswer, DirectoryEntry } from '../../ports/index.ts';

/** Without a sign of a change, a password is tried once in this many times `ldap.recheckWithin`. */
const RECHECKS_MAX = 60;
/** For the clock of a domain, and for its replication. */
const MARGIN_MS = 15 * 60_000;

/** `login`: the name as typed. `version`, `acceptedAt`: from when the directory last accepted it. */
type PasswordInUse = { login: string; password: Uint8Array; version: string; acceptedAt: number };

export class PasswordsInUse {
  readonly #byAccount = new Map<string, PasswordInUse[]>();

  names(): Iterable<string> {
    return this.#byAccount.keys();
  }

  hasAny(name: string): boolean {
    return this.#byAccount.has(name);
  }

  find(name: string, password: Uint8Array): PasswordInUse | undefined {
    return this.#byAccount.get(name)?.find((one) => isSameDigest(sha512(one.password), sha512(password)));
  }

  add(name: string, used: PasswordInUse): void {
    const known = this.find(name, used.password);
    if (known === undefined) this.#byAccount.set(name, [...(this.#byAccount.get(name) ?? []), used]);
    else Object.assign(known, used);
  }

  forget(name: string): void {
    this.#byAccount.delete(name);
  }

  /** Binds with those that are due, until one fails. Returns the last answer; null if there is none. */
  async recheck(
    directory: Directory,
    entry: DirectoryEntry,
    now: number,
    recheckWithin: number,
  ): Promise<DirectoryAnswer | null> {
    const { name, passwordVersion, oldPasswordUntil = -Infinity, hasFailedBinds = false } = entry;
    let answer: DirectoryAnswer | null = null;
    for (const one of this.#byAccount.get(name) ?? []) {
      const isInDoubt = one.version !== passwordVersion || one.acceptedAt < oldPasswordUntil + MARGIN_MS;
      const isOverdue = now - one.acceptedAt >= (RECHECKS_MAX - 1) * recheckWithin;
      if (!isOverdue && (!isInDoubt || hasFailedBinds)) continue;
      answer = await directory.login(one.login, one.password);
      // The account may have been logged out meanwhile.
      if (this.find(name, one.password) !== one) return null;
      if (answer.type !== 'found') break;
      [one.version, one.acceptedAt] = [answer.entry.passwordVersion, now];
    }
    return answer;
  }
}
