/** Decides a login of a directory account: by a recent result, by the directory, or during an outage by the stored hash. */
import type { Clock } from '../../base/index.ts';
import { hmacSha256, parseLoginName, userNameIssue, type LoginName } from '../../core/access/index.ts';
import type { Directory, DirectoryEntry, DirectoryFailure } from '../../ports/index.ts';
import { CachedPasswords, type CachedPasswordsDeps } from './cached-passwords.ts';
import type { DirectoryLogin, DirectoryLoginResult } from './directory-access.ts';
import { userOf, type DirectoryAccounts } from './directory-accounts.ts';
import type { PasswordsInUse } from './passwords-in-use.ts';
import { Semaphore } from './semaphore.ts';
import type { DirectorySettings } from './options.ts';
import { RecentLogins, TOO_MANY, type TimedResult } from './recent-logins.ts';

const CONCURRENT_LOGINS = 8;
const PASSWORD_BYTES_MAX = 1_024;
/** How long a refusal is repeated without asking the directory. */
const REFUSAL_MS = 15_000;
/** The same for a result during an outage. */
const OUTAGE_RESULT_MS = 1_000;

const refused = (step: DirectoryFailure['step'], why: string): DirectoryFailure => ({
  type: 'refused',
  step,
  why,
});
const LOCAL_NAME = refused(
  'name',
  'a local account has this name. Spell it exactly, or remove the local account',
);
const CHANGED = {
  type: 'unavailable',
  step: 'account',
  why: 'the account changed during the login',
} as const;

export type DirectoryLoginsDeps = CachedPasswordsDeps &
  Readonly<{
    accounts: DirectoryAccounts;
    passwordsInUse: PasswordsInUse;
    directory: () => Directory;
    options: () => DirectorySettings;
    /** Returns for how long this server has known that the directory is down; 0 if it is not. */
    outageMs: () => number;
    /** Called with the outcome of each request. */
    onAnswer: (isAvailable: boolean) => void;
    /** Returns the pair time. */
    time: () => number;
    clock: Clock;
  }>;

/** `account`: the account that the name is expected to stand for. */
type Request = Readonly<{
  typed: string;
  login: LoginName;
  account: string;
  password: Uint8Array;
  isWanted: () => boolean;
}>;

export class DirectoryLogins {
  readonly #deps: DirectoryLoginsDeps;
  readonly #passwords: CachedPasswords;
  readonly #recent: RecentLogins;
  /** Apart, so that guessed names don't delay accounts that have logged in before. */
  readonly #slots = { known: new Semaphore(CONCURRENT_LOGINS), unknown: new Semaphore(CONCURRENT_LOGINS) };

  constructor(deps: DirectoryLoginsDeps) {
    this.#deps = deps;
    this.#passwords = new CachedPasswords(deps);
    this.#recent = new RecentLogins(deps.clock);
  }

  async login({
    name,
    password: sent,
    address,
    isLocal,
    isWanted,
  }: DirectoryLogin): Promise<DirectoryLoginResult> {
    const { records, accounts, options, outageMs, key } = this.#deps;
    const login = userNameIssue(name) === null ? parseLoginName(name, options()) : null;
    if (login === null)
      return refused('name', 'the name is invalid or has another domain. Check ldap.domains');
    if (isLocal(login.full) || isLocal(login.short)) return LOCAL_NAME;
    // scrypt ignores NUL bytes at the end of a password.
    if (sent.length === 0 || sent.length > PASSWORD_BYTES_MAX || sent.includes(0))
      return refused('password', 'the password is empty, too long or not text');
    // A copy, because the received buffer may be much longer.
    const password = Uint8Array.from(sent);
    const account = records.nameFor(login);
    const result = await this.#recent.resultOf({
      account,
      address,
      spelling: login.full,
      tag: hmacSha256(key, account, '\0', password).toString('base64'),
      isWanted,
      isValid: (earlier) =>
        earlier.type !== 'accepted' ||
        (outageMs() <= options().outageGrace &&
          accounts.current(earlier.account.user)?.fingerprint === earlier.account.fingerprint),
      run: (isGuessed, isAnyWaiting) =>
        this.#decide({ typed: name, login, account, password, isWanted: isAnyWaiting }, isGuessed),
    });
    if (result.type !== 'accepted') return result;
    const current = accounts.current(result.account.user);
    if (current?.fingerprint !== result.account.fingerprint) return CHANGED;
    return isLocal(current.name) || isLocal(current.user)
      ? LOCAL_NAME
      : { type: 'accepted', account: current };
  }

  async resume(name: string): Promise<DirectoryLoginResult> {
    const { records, accounts, directory, time } = this.#deps;
    const known = this.#accepted(name);
    if (known !== null) return known;
    const run = async (): Promise<TimedResult> => {
      const askedAt = time();
      const answer = await directory().find(name, records.get(name)?.spelling);
      if (answer.type !== 'found') return { result: answer, validMs: OUTAGE_RESULT_MS };
      accounts.accept(answer.entry, askedAt, false);
      return { result: this.#accepted(name) ?? CHANGED, validMs: 0 };
    };
    const always = (): boolean => true;
    return this.#recent.resultOf({
      // Apart from the logins with a password, whose names have no NUL.
      account: `\0${name}`,
      spelling: '',
      tag: '',
      address: '',
      isWanted: always,
      isValid: always,
      run,
    });
  }

  forgetResults(): void {
    this.#recent.clear();
  }

  async #decide(request: Request, isGuessed: boolean): Promise<TimedResult> {
    const { records, directory, options, onAnswer, time } = this.#deps;
    const { typed, account, password, isWanted } = request;
    if (isGuessed && !(await this.#passwords.matches(account, password, isWanted)))
      return { result: TOO_MANY, validMs: 0 };
    const slots = this.#slots[records.get(account) === null ? 'unknown' : 'known'];
    const { askedAt, answer } = await slots.run(async () => ({
      askedAt: time(),
      answer: isWanted() ? await directory().login(typed, password) : null,
    }));
    if (answer === null) return { result: TOO_MANY, validMs: 0 };
    onAnswer(answer.type !== 'unavailable');
    const { recheckWithin } = options();
    if (answer.type === 'found') {
      const result = await this.#accept(request, answer.entry, askedAt);
      return { result, validMs: result.type === 'accepted' ? recheckWithin : 0 };
    }
    if (answer.type === 'unavailable')
      return { result: await this.#fromCache(request, answer), validMs: OUTAGE_RESULT_MS };
    await this.#applyRefusal(request, answer);
    return { result: answer, validMs: Math.min(REFUSAL_MS, recheckWithin) };
  }

  async #accept(
    { typed, login, password }: Request,
    entry: DirectoryEntry,
    askedAt: number,
  ): Promise<DirectoryLoginResult> {
    const { records, accounts, options } = this.#deps;
    const hasChanged = records.get(entry.name)?.passwordVersion !== entry.passwordVersion;
    const isSamePassword = hasChanged && (await this.#isInUse(entry.name, password));
    records.setNameFor(login, entry.name);
    const record = accounts.accept(entry, askedAt, isSamePassword);
    if (record === null) return CHANGED;
    this.#deps.passwordsInUse.add(entry.name, {
      login: typed,
      password,
      version: entry.passwordVersion,
      acceptedAt: askedAt,
    });
    const result = this.#accepted(entry.name) ?? CHANGED;
    const stored = options().outageGrace > 0 ? this.#passwords.store(record, password) : null;
    // A client that was accepted must get back in after a failover. One that has a hash need not wait for its comparison.
    if (record.password === null) await stored;
    return result;
  }

  /** Another password may be a new one, so its client is told to retry. */
  async #fromCache(
    { typed, account: name, password, isWanted }: Request,
    failure: DirectoryFailure,
  ): Promise<DirectoryLoginResult> {
    const { options, outageMs } = this.#deps;
    if (outageMs() >= options().outageGrace || !(await this.#passwords.matches(name, password, isWanted)))
      return failure;
    // It is tried as soon as the directory is back.
    this.#deps.passwordsInUse.add(name, { login: typed, password, version: '', acceptedAt: -Infinity });
    return this.#accepted(name) ?? failure;
  }

  async #isInUse(name: string, password: Uint8Array): Promise<boolean> {
    return (
      this.#deps.passwordsInUse.find(name, password) !== undefined || this.#passwords.matches(name, password)
    );
  }

  /** Returns null if the account has no access. */
  #accepted(name: string): DirectoryLoginResult | null {
    const { records, accounts, options } = this.#deps;
    const record = options().servers.length > 0 ? records.get(name) : null;
    const account = record === null ? null : accounts.current(userOf(record));
    return account === null ? null : { type: 'accepted', account };
  }

  /** A wrong password ends nothing unless it is in use. Otherwise anyone could log an account out. */
  async #applyRefusal({ login, account, password }: Request, failure: DirectoryFailure): Promise<void> {
    const { records, accounts, directory } = this.#deps;
    const { name, step } = failure;
    if (name !== undefined) {
      if (step !== 'password' || (await this.#isInUse(name, password))) accounts.refuse(name, failure);
    } else if (step === 'name' && records.get(account)?.state === 'enabled') {
      records.setNameFor(login, login.short);
      await accounts.check(directory(), account, false);
    }
  }
}
