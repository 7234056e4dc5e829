/**
 * Decides which directory accounts have access: applies the directory's answers to their records, checks them again, and
 * ends an access that was not confirmed in time.
 */
import { turnsOf, countWithNoun, type Cancel, type Clock } from '../../base/index.ts';
import { accountNameOf, directoryUser, sha512 } from '../../core/access/index.ts';
import type { Directory, DirectoryEntry, DirectoryFailure } from '../../ports/index.ts';
import type { AccountRecord, AccountRecords } from './account-records.ts';
import type { DirectoryAccount, AccountListener } from './directory-access.ts';
import type { DirectoryLoginOptions } from './options.ts';
import type { PasswordsInUse } from './passwords-in-use.ts';

const CONCURRENT_CHECKS = 4;
const CHANGED = 'its password or its entry has changed';
const LOGGED_OUT = { fingerprint: null, password: null } as const;

export type DirectoryAccountsDeps = Readonly<{
  records: AccountRecords;
  passwordsInUse: PasswordsInUse;
  onAccountChange: AccountListener;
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
  JSON.stringify([a.groups, a.denyOnlyGroups]) === JSON.stringify([b.groups, b.denyOnlyGroups]);

const recordedOf = ({
  name,
  id,
  spelling,
  groups,
  denyOnlyGroups,
  passwordVersion,
  oldPasswordUntil,
}: DirectoryEntry) => ({ name, id, spelling, groups, denyOnlyGroups, passwordVersion, oldPasswordUntil });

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
  /** How often this process has logged each account out. */
  readonly #logouts = new Map<string, number>();
  /** Why no server has answered the last check of an account. */
  readonly #unanswered = new Map<string, string>();

  constructor(deps: DirectoryAccountsDeps) {
    this.#deps = deps;
  }

  /** Null unless an account depends on an earlier answer. */
  get whyUnanswered(): string | null {
    const [first] = this.#unanswered;
    return first === undefined
      ? null
      : `${countWithNoun(this.#unanswered.size, 'account')} can't be checked, so earlier groups apply until ldap.outageGrace is over. For ${directoryUser(first[0], 1)}: ${first[1]}`;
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
    const { name, fingerprint, confirmedAt } = record;
    if (fingerprint === null || this.#msLeft(confirmedAt) <= 0) return null;
    this.#used.add(name);
    if (!this.#expiryTimers.has(user)) this.#watchExpiry(user);
    return this.#accountOf(record);
  }

  /**
   * Records a login. Returns null if a check has contradicted it meanwhile. `isSamePassword`: earlier logins had this
   * password, although its version may differ.
   */
  accept(entry: DirectoryEntry, askedAt: number, isSamePassword: boolean): AccountRecord | null {
    const { name, id, passwordVersion } = entry;
    const previous = this.#deps.records.get(name);
    const isSameEntry = previous?.id === id;
    const wasLoggedOut = isSameEntry && previous.fingerprint === null && previous.writtenAt > askedAt;
    if (wasLoggedOut && (previous.state !== 'enabled' || previous.passwordVersion !== passwordVersion))
      return null;
    const kept =
      isSameEntry && (isSamePassword || previous.passwordVersion === passwordVersion) ? previous : LOGGED_OUT;
    const record: AccountRecord = {
      ...recordedOf(entry),
      generation: (previous?.generation ?? 0) + (isSameEntry ? 0 : 1),
      state: 'enabled',
      fingerprint: kept.fingerprint ?? sha512(Buffer.from(`${id} ${passwordVersion}`)).toString('hex', 0, 8),
      password: kept.password,
      confirmedAt: askedAt,
      usedAt: askedAt,
    };
    this.#update(record, CHANGED);
    return record;
  }

  /** Ends the logins of an account. It keeps its subscriptions unless it is disabled. */
  refuse(name: string, failure: Pick<DirectoryFailure, 'step' | 'why' | 'groups' | 'denyOnlyGroups'>): void {
    const record = this.#deps.records.get(name);
    if (record === null) return;
    const { step, why } = failure;
    const { groups = [], denyOnlyGroups } = failure.groups === undefined ? record : failure;
    this.#deps.passwordsInUse.forget(name);
    const next = { ...record, ...LOGGED_OUT, groups, denyOnlyGroups, state: stateAfter(step, record.state) };
    if (next.state !== record.state || record.fingerprint !== null || !hasSameGroups(record, next))
      this.#update(next, why);
  }

  /**
   * Checks each account that is in use or could log in from the cache, and removes the hashes that have no use any
   * more. `directory` returns null while it can't be asked.
   */
  async checkAll(directory: () => Directory | null, keepsPasswords: boolean): Promise<void> {
    const { records, passwordsInUse, usersInUse, clock } = this.#deps;
    const names = new Set([...(await records.names()), ...passwordsInUse.names()]);
    for (const name of this.#unanswered.keys()) if (!names.has(name)) this.#unanswered.delete(name);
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
      else this.#unanswered.delete(name);
      if (!isNeeded || record.fingerprint === null) passwordsInUse.forget(name);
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
    const { records, passwordsInUse, options, time } = this.#deps;
    const [askedAt, before] = [time(), records.get(name)];
    const found = await directory.find(name, before?.spelling);
    const bound =
      found.type === 'found' && found.entry.id === before?.id && !this.#hasNewPassword(before, found.entry)
        ? await passwordsInUse.recheck(directory, found.entry, askedAt, options().recheckWithin)
        : null;
    const latest = bound ?? found;
    if (latest.type === 'unavailable') this.#unanswered.set(name, latest.why);
    else this.#unanswered.delete(name);
    if (bound?.type === 'refused') return this.refuse(name, bound);
    const answer = bound?.type === 'found' ? bound : found;
    const record = records.get(name);
    // A login may have brought a newer answer meanwhile.
    if (record === null || record.confirmedAt > askedAt) return;
    if (answer.type !== 'found') {
      if (answer.type === 'refused') this.refuse(name, answer);
      else if ((answer.passwordVersion ?? record.passwordVersion) !== record.passwordVersion)
        this.refuse(name, { step: 'password', why: CHANGED });
      return;
    }
    if (answer.entry.id !== record.id)
      return this.refuse(name, { step: 'name', why: 'another entry has its name now' });
    this.#update(
      {
        ...record,
        ...(this.#hasNewPassword(record, answer.entry) && LOGGED_OUT),
        ...recordedOf(answer.entry),
        state: 'enabled',
        confirmedAt: latest.type === 'found' ? askedAt : record.confirmedAt,
        usedAt: isUsed ? askedAt : record.usedAt,
      },
      CHANGED,
    );
  }

  /**
   * A change of the entry counts only if no bind can tell. A password policy that counts failures would have recorded the
   * time of a new password.
   */
  #hasNewPassword(record: AccountRecord, entry: DirectoryEntry): boolean {
    if (entry.passwordVersion === record.passwordVersion) return false;
    return (
      !entry.isVersionOfEntry ||
      !(entry.hasFailedBinds === true || this.#deps.passwordsInUse.hasAny(entry.name))
    );
  }

  #accountOf(record: AccountRecord): DirectoryAccount {
    const { name, groups, oldPasswordUntil } = record;
    const entryMark = record.fingerprint ?? '';
    const fingerprint = `${entryMark} ${this.#logouts.get(name) ?? 0}`;
    return { user: userOf(record), name, groups, fingerprint, entryMark, oldPasswordUntil };
  }

  /** `current` starts them again. */
  cancelTimers(): void {
    for (const cancel of this.#expiryTimers.values()) cancel();
    this.#expiryTimers.clear();
  }

  /** `why`: the reason if earlier logins end. */
  #update(record: AccountRecord, why: string): void {
    const { records, passwordsInUse, onChange, onAccountChange } = this.#deps;
    const previous = records.get(record.name);
    void records.set(record);
    if (previous === null || previous.state === 'disabled') return;
    const isLoggedOut = previous.fingerprint !== null && previous.fingerprint !== record.fingerprint;
    if (isLoggedOut) {
      passwordsInUse.forget(record.name);
      this.#logouts.set(record.name, (this.#logouts.get(record.name) ?? 0) + 1);
    }
    if (isLoggedOut || (previous.fingerprint !== null && !hasSameGroups(previous, record)))
      onAccountChange(this.#accountOf(previous), isLoggedOut ? null : this.#accountOf(record));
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
    else {
      this.#deps.onAccountChange(this.#accountOf(record), null);
      this.#deps.onChange(
        user,
        'was logged out: the directory has not confirmed it, and ldap.outageGrace is over',
      );
    }
  }

  #msLeft(since: number): number {
    const { recheckWithin, outageGrace } = this.#deps.options();
    return since + recheckWithin + outageGrace - this.#deps.time();
  }
}
