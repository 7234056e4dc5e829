/**
 * Limits the rate of failed logins for an operator's name, at the admin port and the web console. Repeating the same
 * password does not count, so a script with an old password, or a page that sends ten requests at the same time, locks
 * nobody out. Addresses from which an operator has logged in are counted separately, so strangers can't lock the
 * operator out either.
 */
import { createHmac, randomBytes } from 'node:crypto';

/** Number of different wrong passwords, and the time after which one more can be tried. */
const [FAILED_LOGINS_MAX, LOCKOUT_MS] = [5, 60_000] as const;
/** Maximum number of unknown names to remember, because there can be any number of them. */
const UNKNOWN_MAX = 1_000;
/** Maximum number of addresses for each operator. */
const TRUSTED_ADDRESSES_MAX = 10;

export type LoginAttempt<R> = Readonly<{
  name: string;
  password: string;
  address: string;
  /**
   * The stored record of the password. If it has changed, the same password counts as a new attempt. Null for unknown
   * names.
   */
  record: R | null;
}>;

/** The addresses from which each operator has logged in, oldest first. */
export type TrustedAddresses = Readonly<Record<string, readonly string[]>>;

export type LoginRateLimiterDeps<R> = Readonly<{
  /** Milliseconds of a monotonic clock. */
  now: () => number;
  /** Called once, when the last allowed password was wrong and further ones have to wait. */
  onLockout: (attempt: LoginAttempt<R>) => void;
  /** The addresses that `save` received before the last restart. */
  trustedAddresses: TrustedAddresses;
  save: (trustedAddresses: TrustedAddresses) => void;
}>;

type AttemptHistory<R> = {
  count: number;
  next: number;
  readonly outcomes: Map<string, 'asked' | { wrongFor: R | null }>;
};

export class LoginRateLimiter<R> {
  readonly #deps: LoginRateLimiterDeps<R>;
  readonly #key = randomBytes(32);
  /**
   * Attempts by operator, or by operator and known address. Their number is limited, and unknown names never displace
   * them.
   */
  readonly #known = new Map<string, AttemptHistory<R>>();
  readonly #unknown = new Map<string, AttemptHistory<R>>();
  readonly #trustedAddresses: Map<string, readonly string[]>;

  constructor(deps: LoginRateLimiterDeps<R>) {
    this.#deps = deps;
    this.#trustedAddresses = new Map(Object.entries(deps.trustedAddresses));
  }

  /**
   * Counts the attempt before its result is known, because otherwise many could be tried at the same time. `wrong`: the
   * same password was wrong before, and the stored one has not changed.
   */
  begin(attempt: LoginAttempt<R>): 'try' | 'wrong' | 'wait' {
    const now = this.#deps.now();
    const key = this.#keyOf(attempt);
    const all = this.#historiesOf(attempt);
    const history: AttemptHistory<R> = all.get(key) ?? { count: 0, next: 0, outcomes: new Map() };
    const tag = this.#tagOf(attempt);
    const outcome = history.outcomes.get(tag);
    if (outcome === 'asked') return 'try';
    if (outcome?.wrongFor === attempt.record) return 'wrong';
    if (history.count >= FAILED_LOGINS_MAX && now < history.next) return 'wait';
    history.count += 1;
    history.next = now + LOCKOUT_MS;
    history.outcomes.set(tag, 'asked');
    evictOldest(history.outcomes, FAILED_LOGINS_MAX);
    all.delete(key);
    all.set(key, history);
    evictOldest(this.#unknown, UNKNOWN_MAX);
    return 'try';
  }

  recordSuccess(attempt: LoginAttempt<R>): void {
    const { name, address } = attempt;
    this.#historiesOf(attempt).delete(this.#keyOf(attempt));
    const trustedAddresses = this.#trustedAddresses.get(name) ?? [];
    if (trustedAddresses.includes(address)) return;
    this.#trustedAddresses.set(name, [...trustedAddresses, address].slice(-TRUSTED_ADDRESSES_MAX));
    for (const evicted of trustedAddresses.slice(
      0,
      Math.max(0, trustedAddresses.length + 1 - TRUSTED_ADDRESSES_MAX),
    ))
      this.#known.delete(trustedKey(name, evicted));
    this.#save();
  }

  recordFailure(attempt: LoginAttempt<R>): void {
    const history = this.#historiesOf(attempt).get(this.#keyOf(attempt));
    const tag = this.#tagOf(attempt);
    if (history?.outcomes.get(tag) !== 'asked') return;
    history.outcomes.set(tag, { wrongFor: attempt.record });
    if (history.count === FAILED_LOGINS_MAX) this.#deps.onLockout(attempt);
  }

  /**
   * Forgets everyone who is no longer an operator, so that a later operator with the same name starts with nothing.
   */
  keepOnly(isOperator: (name: string) => boolean): void {
    const gone = [...this.#trustedAddresses.keys()].filter((name) => !isOperator(name));
    for (const name of gone) this.#trustedAddresses.delete(name);
    for (const key of this.#known.keys())
      if (!isOperator(key.slice(key.indexOf('\n') + 1))) this.#known.delete(key);
    if (gone.length > 0) this.#save();
  }

  #save(): void {
    this.#deps.save(Object.fromEntries(this.#trustedAddresses));
  }

  #historiesOf({ record }: LoginAttempt<R>): Map<string, AttemptHistory<R>> {
    return record === null ? this.#unknown : this.#known;
  }

  #keyOf({ name, address }: LoginAttempt<R>): string {
    return this.#trustedAddresses.get(name)?.includes(address) === true ? trustedKey(name, address) : name;
  }

  /** Returns a hash, because the password may be used elsewhere too. */
  #tagOf({ password }: LoginAttempt<R>): string {
    return createHmac('sha256', this.#key).update(password).digest('base64');
  }
}

/** Uses a line break as separator, because an address has none. */
const trustedKey = (name: string, address: string): string => `${address}\n${name}`;

function evictOldest(entries: Map<string, unknown>, max: number): void {
  const [oldest] = entries.keys();
  if (entries.size > max && oldest !== undefined) entries.delete(oldest);
}
