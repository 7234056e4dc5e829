/**
 * Verifies passwords with the slow hash: a few at a time, the others in turn (see fair-login-queue.ts). Each pair of name and
 * password is checked once, however many clients use it. Correct pairs are cached, so a crowd of returning clients is
 * accepted immediately.
 *
 * The cache holds an HMAC of name and password, with a key that only this process has. It takes about 200 bytes for
 * each user. An attacker who can read this process's memory could test passwords faster than with the slow hash, but
 * would also find passwords in plain text there as they arrive.
 */
import {
  hmacSha256,
  isMosquitto,
  isSameDigest,
  digest,
  DEFAULT_SCRYPT_COST,
  isRabbitMq,
  type PasswordRecord,
  type ScryptRecord,
  type User,
} from '../../core/access/index.ts';
import type { PasswordHashing } from '../../ports/index.ts';
import { HashSemaphore } from './semaphore.ts';
import { FairLoginQueue } from './fair-login-queue.ts';

/** Maximum number of waiting checks. Later clients are told to come back. */
const WAITING_MAX = 20_000;
/** Maximum number of cached passwords, and of trusted addresses. */
const CACHED_MAX = 100_000;

/** The record for unknown names. Checking it takes as long as checking a wrong password. */
const DECOY_RECORD: ScryptRecord = {
  cost: DEFAULT_SCRYPT_COST,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};

/** Mosquitto's usual 101 iterations take a fifth of a millisecond. */
const QUICK_ITERATIONS_MAX = 1_000;
const isQuick = (record: PasswordRecord): boolean =>
  isMosquitto(record)
    ? record.iterations <= QUICK_ITERATIONS_MAX
    : isRabbitMq(record) || record.cost.logN < DEFAULT_SCRYPT_COST.logN;

export type PasswordResult = 'right' | 'wrong' | 'busy';

export type PasswordLogin = Readonly<{
  name: string;
  password: Uint8Array;
  /** The record of the user with that name; null if there is none. */
  user: User | null;
  /** The client's address. */
  address: string;
  isWanted: () => boolean;
}>;

type Check = {
  readonly tag: string;
  readonly password: Uint8Array;
  readonly user: User | null;
  readonly address: string;
  isStarted: boolean;
  /** True once all earlier checks have had their turns. */
  isDue: boolean;
  /**
   * A wrong password is reported when the check is due, and no earlier. Otherwise the time would reveal which
   * names exist.
   */
  isWrong: boolean;
  readonly waiters: { isWanted: () => boolean; done: (outcome: PasswordResult) => void }[];
};

export class PasswordVerifier {
  readonly #hashing: PasswordHashing;
  readonly #key: Uint8Array;
  /** Correct passwords by tag, with the user's record at that time; oldest first. */
  readonly #cache = new Map<string, User>();
  /** Checks that are running or waiting, by tag. */
  readonly #checks = new Map<string, Check>();
  readonly #queue = new FairLoginQueue<Check>();
  /** Addresses that have sent a correct password; oldest first. */
  readonly #trustedAddresses = new Set<string>();
  readonly #semaphore: HashSemaphore;
  readonly #onSlotFree = (): void => this.#next();

  /**
   * `key`: random, and for this process alone. `semaphore`: shared by everything that computes hashes on this machine.
   */
  constructor(hashing: PasswordHashing, key: Uint8Array, semaphore = new HashSemaphore()) {
    this.#hashing = hashing;
    this.#key = key;
    this.#semaphore = semaphore;
  }

  get waiting(): number {
    return this.#queue.length;
  }

  /** Returns `'right'` only for a user with a password. */
  check(login: PasswordLogin): PasswordResult | Promise<PasswordResult> {
    const { name, password, user } = login;
    const tag = this.#tagOf(name, password);
    const known = this.#cache.get(tag);
    if (known !== undefined) {
      if (known === user) return 'right';
      this.#cache.delete(tag);
    }
    const record = user?.credential.password ?? null;
    if (user !== null && record !== null && isQuick(record)) return this.#verifyNow(tag, login, user, record);
    return this.#verifyQueued(tag, login);
  }

  /**
   * Checks a generated password without waiting, because that costs next to nothing. A wrong one waits like
   * any other.
   */
  async #verifyNow(
    tag: string,
    login: PasswordLogin,
    user: User,
    record: PasswordRecord,
  ): Promise<PasswordResult> {
    const isValid = await this.#matchesRecord(login.password, record).catch(() => false);
    if (!isValid) return this.#verifyQueued(tag, login);
    this.#addToCache(tag, user, login.address);
    return 'right';
  }

  #verifyQueued(tag: string, { password, user, address, isWanted }: PasswordLogin): Promise<PasswordResult> {
    // A copy, because the received buffer may be much longer, and would stay in memory as long as this part of it.
    const kept = Uint8Array.from(password);
    const fresh = { isStarted: false, isDue: false, isWrong: false };
    return new Promise((done) =>
      this.#enqueue({ tag, password: kept, user, address, ...fresh, waiters: [{ isWanted, done }] }),
    );
  }

  #enqueue(check: Check): void {
    const same = this.#checks.get(check.tag);
    if (same !== undefined && same.user === check.user) {
      same.waiters.push(...check.waiters);
      return;
    }
    if (this.#queue.length >= WAITING_MAX) {
      for (const { done } of check.waiters) done('busy');
      return;
    }
    this.#checks.set(check.tag, check);
    this.#queue.add(check, {
      user: check.user?.name ?? null,
      isTrusted: this.#trustedAddresses.has(check.address),
    });
    this.#next();
  }

  #next(): void {
    while (this.#queue.length > 0 && this.#semaphore.tryAcquire(this.#onSlotFree)) {
      const check = this.#nextCheck();
      if (check === null) return this.#semaphore.release();
      check.isStarted = true;
      void this.#run(check).then(() => {
        this.#semaphore.release();
        this.#next();
      });
    }
  }

  /** The next check that has not started; null if there is none. */
  #nextCheck(): Check | null {
    for (let next = this.#queue.next(); next !== null; next = this.#queue.next()) {
      const { item: check, isDue } = next;
      check.isDue ||= isDue;
      if (check.isWrong) this.#complete(check, 'wrong');
      if (!check.isStarted) return check;
    }
    return null;
  }

  async #run(check: Check): Promise<void> {
    const isWanted = check.waiters.some((waiter) => waiter.isWanted());
    const outcome = isWanted ? await this.#outcome(check) : 'busy';
    if (outcome === 'wrong' && !check.isDue) check.isWrong = true;
    else this.#complete(check, outcome);
  }

  #complete(check: Check, outcome: PasswordResult): void {
    const { tag, user, address, waiters } = check;
    if (this.#checks.get(tag) === check) this.#checks.delete(tag);
    if (outcome === 'right' && user !== null) this.#addToCache(tag, user, address);
    for (const { done } of waiters) done(outcome);
  }

  async #outcome({ password, user }: Check): Promise<PasswordResult> {
    try {
      const record = user?.credential.password ?? null;
      if (record !== null && (await this.#matchesRecord(password, record))) return 'right';
      // A refused client always waits for one hash of the usual cost, whether the user exists or not, and
      // however fast the user's own hash is.
      if (record === null || isMosquitto(record) || isQuick(record))
        await this.#matchesRecord(password, DECOY_RECORD);
      return 'wrong';
    } catch {
      // There is not enough memory for the hash at the moment.
      return 'busy';
    }
  }

  async #matchesRecord(password: Uint8Array, record: PasswordRecord): Promise<boolean> {
    const { salt, hash } = record;
    if (isRabbitMq(record)) return isSameDigest(digest(record.algorithm, salt, password), hash);
    if (!isMosquitto(record))
      return isSameDigest(await this.#hashing.scrypt(password, salt, record.cost), hash);
    if (record.iterations === 0) return isSameDigest(digest('sha512', password, salt), hash);
    return isSameDigest(await this.#hashing.pbkdf2(password, salt, record.iterations), hash);
  }

  #addToCache(tag: string, user: User, address: string): void {
    const evictOldest = (kept: Map<string, User> | Set<string>): void => {
      const [oldest] = kept.keys();
      if (kept.size >= CACHED_MAX && oldest !== undefined) kept.delete(oldest);
    };
    evictOldest(this.#cache);
    this.#cache.set(tag, user);
    this.#trustedAddresses.delete(address);
    evictOldest(this.#trustedAddresses);
    this.#trustedAddresses.add(address);
  }

  /** Name and password can't be confused, because a name never contains byte 0 (MQTT-1.5.3-2). */
  #tagOf(name: string, password: Uint8Array): string {
    return hmacSha256(this.#key, name, '\0', password).toString('base64');
  }
}
