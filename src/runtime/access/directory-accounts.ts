/**
 * Decides which directory accounts have access: applies the directory's answers to their records, checks them again, and
 * ends an access that was not confirmed in time.
 */
import { turnsOf, type Cancel, type Clock } from '../../base/index.ts';
import { accountNameOf, directoryUser, sha512 } from '../../core/access/index.ts';
import type { Directory, DirectoryEntry, DirectoryFailure } from '../../ports/index.ts';
import type { AccountRecord, AccountRecords } from './account-records.ts';
import type { DirectoryAccount } from './directory-access.ts';
import type { DirectoryLoginOptions } from './options.ts';

const CONCURRENT_CHECKS = 4;
const LOGGED_OUT = { fingerprint: null, password: null } as const;

export type DirectoryAccountsDeps = Readonly<{
  records: AccountRecords;
  options: () => DirectoryLoginOptions;
  /** Returns the users of all connections, sessions and durable subscriptions. */
  usersInUse: () => Iterable<string | null>;
  /** Called if an account has lost its access, or has other groups. `what` follows its name. */
  onChange: (user: string, what: string) => void;
  /** Returns the pair time. */
  time: () => number;
  clock: Clock;
}>;

export const userOf = ({ name, generation }: AccountRecord): string => directoryUser(name, generation);

const hasSameGroups = (a: AccountRecord, b: AccountRecord): boolean =>
  a.groups.join('\n') === b.groups.join('\n');

/** A deleted account looks like one that a wrong base, a missing permission or an incomplete replica hides. */
function stateAfter(
  refusal: DirectoryFailure['step'],
  state: AccountRecord['state'],
): AccountRecord['state'] {
  if (refusal === 'account' || state === 'disabled') return 'disabled';
  return refusal === 'name' || refusal === 'lockout' ? 'suspended' : state;
}

export class DirectoryAccounts {
  readonly #deps: DirectoryAccountsDeps;
  /** By user. */
  readonly #expiryTimers = new Map<string, Cancel>();
  /** The accounts that were asked for since the last check. */
  #used = new Set<string>();

  constructor(deps: DirectoryAccountsDeps) {
    this.#deps = deps;
  }

  /** Returns the record with the name of this user, which may be of a later generation. */
  recordOf(user: string): AccountRecord | null {
    const name = accountNameOf(user);
    return name === null ? null : this.#deps.records.get(name);
  }

  /** See `DirectoryAccess.current`. */
  current(user: string): DirectoryAccount | null {
    const record = this.recordOf(user);
    if (record === null || userOf(record) !== user) return null;
    const { name, groups, fingerprint, confirmedAt } = record;
    if (fingerprint === null || this.#msLeft(confirmedAt) <= 0) return null;
    this.#used.add(name);
    if (!this.#expiryTimers.has(user)) this.#watchExpiry(user);
    return { user, name, groups, fingerprint };
  }

  /**
   * Records a login. Returns null if a check has contradicted it meanwhile. `isSamePassword`: earlier logins had this
   * password, although its version may differ.
   */
  accept(entry: DirectoryEntry, askedAt: number, isSamePassword: boolean): AccountRecord | null {
    const { name, id, groups, passwordVersion } = entry;
    const previous = this.#deps.records.get(name);
    const isSameEntry = previous?.id === id;
    const wasLoggedOut = isSameEntry && previous.fingerprint === null && previous.writtenAt > askedAt;
    if (wasLoggedOut && (previous.state !== 'enabled' || previous.passwordVersion !== passwordVersion))
      return null;
    const kept =
      isSameEntry && (isSamePassword || previous.passwordVersion === passwordVersion) ? previous : LOGGED_OUT;
    const record: AccountRecord = {
      ...{ name, id, groups, passwordVersion },
      generation: (previous?.generation ?? 0) + (isSameEntry ? 0 : 1),
      state: 'enabled',
      fingerprint: kept.fingerprint ?? sha512(Buffer.from(`${id} ${passwordVersion}`)).toString('hex', 0, 8),
      password: kept.password,
      confirmedAt: askedAt,
      usedAt: askedAt,
    };
    this.#update(record, 'its password or its entry has changed');
    return record;
  }

  /** Ends the logins of an account. It keeps its subscriptions unless it is disabled. */
  refuse(name: string, failure: Pick<DirectoryFailure, 'step' | 'why' | 'groups'>): void {
    const record = this.#deps.records.get(name);
    if (record === null) return;
    const { step, why, groups = record.groups } = failure;
    const next = { ...record, ...LOGGED_OUT, groups, state: stateAfter(step, record.state) };
    if (next.state !== record.state || record.fingerprint !== null || !hasSameGroups(record, next))
      this.#update(next, why);
  }

  /**
   * Checks each account that is in use or could log in from the cache, and removes the hashes that have no use any
   * more. `directory` returns null while it can't be asked.
   */
  async checkAll(directory: () => Directory | null, keepsPasswords: boolean): Promise<void> {
    const { records, usersInUse, clock } = this.#deps;
    const names = await records.names();
    if (names.size === 0) return;
    const used = this.#used;
    this.#used = new Set();
    await turnsOf(clock).each(usersInUse(), (user) => void used.add(accountNameOf(user ?? '') ?? ''));
    const due: string[] = [];
    await turnsOf(clock).each(names, (name) => {
      const record = records.get(name);
      if (record === null) return;
      const isNeeded = used.has(name) || this.#msLeft(record.usedAt) > 0;
      if (isNeeded) due.push(name);
      if (!isNeeded && record.fingerprint !== null) void records.set({ ...record, ...LOGGED_OUT });
      else if (!keepsPasswords && record.password !== null) void records.set({ ...record, password: null });
    });
    const queue = due.values();
    const work = async (): Promise<void> => {
      for (const name of queue) {
        const reachable = directory();
        if (reachable === null) return;
        await this.check(reachable, name, used.has(name));
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_CHECKS }, work));
  }

  async check(directory: Directory, name: string, isUsed: boolean): Promise<void> {
    const askedAt = this.#deps.time();
    const answer = await directory.find(name);
    const record = this.#deps.records.get(name);
    // A login may have brought a newer answer meanwhile.
    if (answer.type === 'unavailable' || record === null || record.confirmedAt > askedAt) return;
    if (answer.type !== 'found') return this.refuse(name, answer);
    const { id, groups, passwordVersion } = answer.entry;
    if (id !== record.id) return this.refuse(name, { step: 'name', why: 'another entry has its name now' });
    this.#update(
      {
        ...record,
        ...(passwordVersion === record.passwordVersion ? {} : LOGGED_OUT),
        ...{ groups, passwordVersion },
        state: 'enabled',
        confirmedAt: askedAt,
        usedAt: isUsed ? askedAt : record.usedAt,
      },
      'its password or its entry has changed',
    );
  }

  /** `current` starts them again. */
  cancelTimers(): void {
    for (const cancel of this.#expiryTimers.values()) cancel();
    this.#expiryTimers.clear();
  }

  /** `why`: the reason if earlier logins end. */
  #update(record: AccountRecord, why: string): void {
    const { records, onChange } = this.#deps;
    const previous = records.get(record.name);
    void records.set(record);
    if (previous === null || previous.state === 'disabled') return;
    const isLoggedOut = previous.fingerprint !== null && previous.fingerprint !== record.fingerprint;
    const isRefused = record.state !== 'enabled' && record.state !== previous.state;
    if (isLoggedOut || isRefused || record.id !== previous.id)
      onChange(userOf(previous), `was logged out: ${why}`);
    else if (!hasSameGroups(previous, record)) onChange(userOf(record), 'has other groups now');
  }

  #watchExpiry(user: string): void {
    this.#expiryTimers.delete(user);
    const record = this.recordOf(user);
    if (record === null || record.fingerprint === null) return;
    const ms = this.#msLeft(record.confirmedAt);
    if (ms > 0)
      this.#expiryTimers.set(
        user,
        this.#deps.clock.after(ms, () => this.#watchExpiry(user)),
      );
    else
      this.#deps.onChange(
        user,
        'was logged out: the directory has not confirmed it, and ldap.outageGrace is over',
      );
  }

  #msLeft(since: number): number {
    const { recheckWithin, outageGrace } = this.#deps.options();
    return since + recheckWithin + outageGrace - this.#deps.time();
  }
}
