/**
 * Keeps repeated logins away from the directory. The logins of one account run one after the other, equal ones share a
 * result, and a result is used again for a while.
 */
import type { Clock } from '../../base/index.ts';
import type { DirectoryLoginResult } from './directory-access.ts';
import { Semaphore } from './semaphore.ts';

const ACCOUNTS_MAX = 20_000;
const TRUSTED_MAX = 10_000;
/** Number of different logins that may wait for one account. */
const WAITING_MAX = 100;
/** After this many recent failures, someone is guessing. */
const FAILURES_MAX = 10;

export const TOO_MANY = {
  type: 'unavailable',
  step: 'password',
  why: 'too many logins are waiting or have failed. Look for a client that tries passwords',
} as const;

export type TimedResult = Readonly<{ result: DirectoryLoginResult; validMs: number }>;

export type Attempt = Readonly<{
  account: string;
  /** Without the differences that a directory ignores. */
  spelling: string;
  /** An HMAC of the password, with a key that only this process has. */
  tag: string;
  address: string;
  isWanted: () => boolean;
  /** Returns false if an earlier result is out of date. */
  isValid: (result: DirectoryLoginResult) => boolean;
  run: (isGuessed: boolean, isWanted: () => boolean) => Promise<TimedResult>;
}>;

type Logins = Readonly<{
  turn: Semaphore;
  /** The addresses that have sent the right password. */
  trusted: Set<string>;
  waiting: Map<string, Readonly<{ clients: (() => boolean)[]; result: Promise<DirectoryLoginResult> }>>;
  results: Map<string, Readonly<{ tag: string; result: DirectoryLoginResult; until: number }>>;
}>;

const failuresOf = ({ results }: Logins): number =>
  [...results.values()].filter(({ result }) => result.type !== 'accepted').length;

export class RecentLogins {
  readonly #clock: Clock;
  /** The least recently used comes first. */
  readonly #accounts = new Map<string, Logins>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async resultOf(attempt: Attempt): Promise<DirectoryLoginResult> {
    const logins = this.#loginsOf(attempt.account);
    const { trusted, waiting } = logins;
    // A guess that is compared only here would not count towards the directory's lockout.
    const isGuessed = failuresOf(logins) + waiting.size >= FAILURES_MAX;
    if (isGuessed && trusted.size > 0 && !trusted.has(attempt.address)) return TOO_MANY;
    const result = await this.#sharedResult(logins, attempt);
    if (result.type === 'accepted' && trusted.size < TRUSTED_MAX) trusted.add(attempt.address);
    return result;
  }

  clear(): void {
    this.#accounts.clear();
  }

  async #sharedResult(logins: Logins, attempt: Attempt): Promise<DirectoryLoginResult> {
    const { turn, waiting, results } = logins;
    const key = attempt.tag + attempt.spelling;
    const known = results.get(key)?.result;
    if (known !== undefined && attempt.isValid(known)) return known;
    const same = waiting.get(key);
    same?.clients.push(attempt.isWanted);
    if (same !== undefined) return same.result;
    if (waiting.size >= WAITING_MAX) return TOO_MANY;
    const clients = [attempt.isWanted];
    const isWanted = (): boolean => clients.some((isConnected) => isConnected());
    const result = turn
      .run(() => this.#run(logins, key, { ...attempt, isWanted }))
      .finally(() => waiting.delete(key));
    waiting.set(key, { clients, result });
    return result;
  }

  async #run(logins: Logins, key: string, { tag, run, isWanted }: Attempt): Promise<DirectoryLoginResult> {
    const start = this.#clock.now();
    const { results } = logins;
    const { result, validMs } = await run(failuresOf(logins) >= FAILURES_MAX, isWanted);
    // An account has one password, so a new one ends the results for the old one.
    if (result.type === 'accepted')
      for (const [other, earlier] of results)
        if (earlier.result.type === 'accepted' && earlier.tag !== tag) results.delete(other);
    if (validMs > 0) results.set(key, { tag, result, until: start + validMs });
    return result;
  }

  #loginsOf(account: string): Logins {
    const logins: Logins = this.#accounts.get(account) ?? {
      turn: new Semaphore(1),
      trusted: new Set(),
      waiting: new Map(),
      results: new Map(),
    };
    this.#accounts.delete(account);
    const [oldest] = this.#accounts.keys();
    if (oldest !== undefined && this.#accounts.size >= ACCOUNTS_MAX) this.#accounts.delete(oldest);
    this.#accounts.set(account, logins);
    for (const [key, { until }] of logins.results) if (until <= this.#clock.now()) logins.results.delete(key);
    return logins;
  }
}
