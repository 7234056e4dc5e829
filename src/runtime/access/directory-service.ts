/** Runs the directory logins of one server: follows the settings, checks accounts and servers regularly, and reports. */
import { turnsOf, type Cancel, type Clock, type Log } from '../../base/index.ts';
import {
  RepeatedTask,
  type Directory,
  type DirectoryAnswer,
  type DirectoryServerCheck,
} from '../../ports/index.ts';
import type { DirectoryStatus } from '../../reports/index.ts';
import { AccountRecords, type AccountRecord, type AccountRecordsDeps } from './account-records.ts';
import type { CachedPasswordsDeps } from './cached-passwords.ts';
import type {
  ClientDirectory,
  DirectoryAccount,
  DirectoryLogin,
  DirectoryLoginResult,
  DirectoryOwner,
  AccountListener,
} from './directory-access.ts';
import { DirectoryAccounts, userOf, type DirectoryAccountsDeps } from './directory-accounts.ts';
import { DirectoryLogins } from './directory-logins.ts';
import { directoryErrors } from './errors.ts';
import type { DirectorySettings } from './options.ts';
import { PasswordsInUse } from './passwords-in-use.ts';

/** Changes within this time share one review of the clients. */
const NOTIFY_MS = 100;
/** Time between two checks of the servers, and the same while one can't be reached. */
const PROBE_MS = 30_000;
const RETRY_MS = 3_000;
/** A standby whose login is refused tries ever more rarely, so that it does not lock the active server's account. */
const REFUSED_MS = [PROBE_MS, 120_000, 480_000] as const;
const REFUSED_MS_MAX = 1_800_000;

export type DirectoryServiceDeps = AccountRecordsDeps &
  Omit<CachedPasswordsDeps, 'records'> &
  Pick<DirectoryAccountsDeps, 'usersInUse'> &
  Readonly<{ onStatus: (status: DirectoryStatus) => void; clock: Clock; log: Log }>;

const UP: DirectoryStatus = { state: 'up', why: '' };
const LATE: DirectoryStatus = {
  state: 'degraded',
  why: 'checking all accounts takes more than half of ldap.recheckWithin, so changes in the directory apply late',
  isLate: true,
};

export class DirectoryService implements ClientDirectory {
  readonly #deps: DirectoryServiceDeps;
  readonly #records: AccountRecords;
  readonly #accounts: DirectoryAccounts;
  readonly #logins: DirectoryLogins;
  readonly #recheck: RepeatedTask;
  readonly #probe: RepeatedTask;
  readonly #listeners: (() => void)[] = [];
  readonly #accountListeners: AccountListener[] = [];
  #options: DirectorySettings;
  #directory: Directory;
  #status = UP;
  /** The same by the last check of the servers alone. */
  #ofServers = UP;
  #downSince: number | null = null;
  /** Checks in a row in which all servers have refused the login of this standby. */
  #refusals = 0;
  /** The current or the last check of all accounts has taken too long. */
  #isLate = false;
  #cancelLate: Cancel = () => undefined;
  #cancelNotify: Cancel | null = null;
  #wasActive = false;
  #isClosed = false;

  constructor(deps: DirectoryServiceDeps, options: DirectorySettings, directory: Directory) {
    const { clock, log } = deps;
    this.#deps = deps;
    this.#options = options;
    this.#directory = directory;
    const records = new AccountRecords({ ...deps, isActive: () => !this.#isClosed && deps.isActive() });
    this.#records = records;
    const shared = { ...deps, records, passwordsInUse: new PasswordsInUse(), options: () => this.#options };
    this.#accounts = new DirectoryAccounts({
      ...shared,
      onAccountChange: (previous, next) => {
        for (const listener of this.#accountListeners) listener(previous, next);
      },
      onChange: (user, what) => {
        log.write({
          level: 'info',
          code: 'LS_LDAP_ACCOUNT',
          text: directoryErrors.LS_LDAP_ACCOUNT(user, what),
        });
        this.#notify();
      },
    });
    this.#logins = new DirectoryLogins({
      ...shared,
      accounts: this.#accounts,
      directory: () => this.#directory,
      outageMs: () => (this.#downSince === null ? 0 : clock.now() - this.#downSince),
      onAnswer: (isAvailable) => {
        if (this.#setAvailable(isAvailable)) this.#probe.runSoon();
      },
    });
    this.#recheck = new RepeatedTask(clock, () => this.#checkAccounts());
    this.#probe = new RepeatedTask(clock, () => this.#updateStatus());
  }

  get isEnabled(): boolean {
    return this.#options.servers.length > 0;
  }

  /** Null without a directory. */
  get status(): DirectoryStatus | null {
    return this.isEnabled ? this.#status : null;
  }

  acceptsLogins(hasTls: boolean): boolean {
    return this.isEnabled && (hasTls || this.#options.loginsWithoutTls === 'allow');
  }

  login(login: DirectoryLogin): Promise<DirectoryLoginResult> {
    return this.#logins.login(login);
  }

  current(user: string): DirectoryAccount | null {
    return this.isEnabled ? this.#accounts.current(user) : null;
  }

  resume(name: string): Promise<DirectoryLoginResult> {
    return this.#logins.resume(name);
  }

  ownerOf(user: string): DirectoryOwner | null {
    const record = this.#accounts.recordOf(user);
    return record === null || userOf(record) === user ? record : { ...record, state: 'replaced' };
  }

  /** Returns the accounts that have logged in at some time. */
  async *records(): AsyncIterable<AccountRecord> {
    for (const name of await this.#records.names()) {
      const record = this.#records.get(name);
      if (record !== null) yield record;
      await turnsOf(this.#deps.clock).spend(1);
    }
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  onAccountChange(listener: AccountListener): void {
    this.#accountListeners.push(listener);
  }

  /** A login that works ends the wait of a standby whose service account was refused. */
  async tryLogin(name: string, password: Uint8Array): Promise<DirectoryAnswer> {
    const answer = await this.#directory.login(name, password);
    if (answer.type === 'found' && this.#refusals > 0) this.probeSoon();
    return answer;
  }

  checkServers(): Promise<readonly DirectoryServerCheck[]> {
    return this.#directory.checkServers();
  }

  configure(options: DirectorySettings, directory: Directory): void {
    this.#directory.close();
    this.#options = options;
    this.#directory = directory;
    this.#logins.forgetResults();
    this.#accounts.cancelTimers();
    this.#notify();
    this.#probe.runSoon();
    this.#recheck.runSoon();
  }

  /** Checks the servers now, because something may have changed. */
  probeSoon(): void {
    this.#probe.runSoon();
  }

  /** A server that takes over checks the accounts immediately. */
  update(isActive: boolean): void {
    if (isActive && !this.#wasActive) {
      this.#recheck.runSoon();
      if (this.#ofServers.state !== 'up') this.probeSoon();
    }
    this.#wasActive = isActive;
  }

  close(): void {
    this.#isClosed = true;
    this.#recheck.stop();
    this.#probe.stop();
    this.#cancelNotify?.();
    this.#cancelLate();
    this.#accounts.cancelTimers();
    this.#directory.close();
  }

  /** Runs twice within the stated time, which leaves half of it for the requests. */
  async #checkAccounts(): Promise<number> {
    const directory = (): Directory | null =>
      this.isEnabled && !this.#isClosed && this.#downSince === null ? this.#directory : null;
    const { clock } = this.#deps;
    const [start, msMax] = [clock.now(), this.#options.recheckWithin / 2];
    this.#cancelLate = clock.after(msMax, () => {
      this.#isLate = true;
      this.#report();
    });
    await this.#accounts.checkAll(directory, this.isEnabled && this.#options.outageGrace > 0);
    this.#cancelLate();
    this.#isLate = clock.now() - start > msMax;
    if (!this.#isClosed) this.#report();
    return this.#options.recheckWithin / 2;
  }

  async #updateStatus(): Promise<number> {
    const directory = this.#directory;
    const checks = await directory.checkServers();
    if (directory !== this.#directory || this.#isClosed) return 0;
    const failures = checks.flatMap(({ failure }) => failure ?? []);
    const state = failures.length === 0 ? 'up' : failures.length < checks.length ? 'degraded' : 'down';
    // A server that hides its accounts or groups still answers, and its accounts must be refused.
    this.#setAvailable(
      state !== 'down' || failures.some(({ type, step }) => type === 'refused' || step === 'groups'),
    );
    this.#ofServers = { state, why: [...new Set(failures.map(({ why }) => why))].join('. ') };
    this.#report();
    const isRefused = state === 'down' && failures.every(({ step }) => step === 'bind');
    this.#refusals = isRefused && !this.#deps.isActive() ? this.#refusals + 1 : 0;
    if (this.#refusals > 0) return REFUSED_MS[this.#refusals - 1] ?? REFUSED_MS_MAX;
    const isUnreachable = failures.some(({ step }) => step === 'connect');
    return Math.min(isUnreachable ? RETRY_MS : PROBE_MS, this.#options.recheckWithin / 2);
  }

  /** Returns true if this is a change. */
  #setAvailable(isAvailable: boolean): boolean {
    if (isAvailable === (this.#downSince === null)) return false;
    this.#downSince = isAvailable ? null : this.#deps.clock.now();
    if (isAvailable) this.#recheck.runSoon();
    return true;
  }

  #report(): void {
    const why = this.isEnabled && this.#ofServers.state !== 'down' ? this.#accounts.whyUnanswered : null;
    const isLate = this.#isLate && this.isEnabled && this.#ofServers.state !== 'down';
    const status: DirectoryStatus = why !== null ? { state: 'down', why } : isLate ? LATE : this.#ofServers;
    const { log, onStatus } = this.#deps;
    const previous = this.#status;
    this.#status = status;
    if (status.state === previous.state) return;
    onStatus(status);
    if (status.state !== 'up')
      log.write({
        level: 'warn',
        code: 'LS_LDAP_DOWN',
        text: directoryErrors.LS_LDAP_DOWN(status.isLate === true ? 'late' : status.state, status.why),
      });
    else if (this.isEnabled) log.write({ level: 'info', text: 'All LDAP servers are available again' });
  }

  #notify(): void {
    this.#cancelNotify ??= this.#deps.clock.after(NOTIFY_MS, () => {
      this.#cancelNotify = null;
      for (const listener of this.#listeners) listener();
    });
  }
}
