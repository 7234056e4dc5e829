/**
 * Verifies passwords with the slow hash: a few at a time, the others in turn (see turns.ts). Each pair of name and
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
  isSame,
  sha512,
  USUAL_COST,
  type MosquittoRecord,
  type ScryptRecord,
  type User,
} from '../../core/access/index.ts';
import type { PasswordHashing } from '../../ports/index.ts';
import { HashPlaces } from './hash-places.ts';
import { Turns } from './turns.ts';

/** Maximum number of waiting checks. Later clients are told to come back. */
const WAITING_MAX = 20_000;
/** Maximum number of cached passwords, and of trusted addresses. */
const REMEMBERED_MAX = 100_000;

/** The record for unknown names. Checking it takes as long as checking a wrong password. */
const NOBODY: ScryptRecord = { cost: USUAL_COST, salt: new Uint8Array(16), hash: new Uint8Array(32) };

type PasswordRecord = ScryptRecord | MosquittoRecord;

/** Mosquitto's usual 101 iterations take a fifth of a millisecond. */
const QUICK_ITERATIONS_MAX = 1_000;
const isQuick = (record: PasswordRecord): boolean =>
  isMosquitto(record) ? record.iterations <= QUICK_ITERATIONS_MAX : record.cost.logN < USUAL_COST.logN;

export type CheckOutcome = 'right' | 'wrong' | 'busy';

export type Login = Readonly<{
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
  isBegun: boolean;
  /** True once all earlier checks have had their turns. */
  isDue: boolean;
  /**
   * A wrong password is reported when the check is due, and no earlier. Otherwise the time would reveal which
   * names exist.
   */
  isWrong: boolean;
  readonly askers: { isWanted: () => boolean; done: (outcome: CheckOutcome) => void }[];
};

export class PasswordChecks {
  readonly #hashing: PasswordHashing;
  readonly #key: Uint8Array;
  /** Correct passwords by tag, with the user's record at that time; oldest first. */
  readonly #remembered = new Map<string, User>();
  /** Checks that are running or waiting, by tag. */
  readonly #checks = new Map<string, Check>();
  readonly #turns = new Turns<Check>();
  /** Addresses that have sent a correct password; oldest first. */
  readonly #addresses = new Set<string>();
  readonly #places: HashPlaces;
  readonly #freed = (): void => this.#next();

  /**
   * `key`: random, and for this process alone. `semaphore`: shared by everything that computes hashes on this machine.
   */
  constructor(hashing: PasswordHashing, key: Uint8Array, places = new HashPlaces()) {
    this.#hashing = hashing;
    this.#key = key;
    this.#places = places;
  }

  get waiting(): number {
    return this.#turns.length;
  }

  /** Returns `'right'` only for a user with a password. */
  check(login: Login): CheckOutcome | Promise<CheckOutcome> {
    const { name, password, user } = login;
    const tag = this.#tagOf(name, password);
    const known = this.#remembered.get(tag);
    if (known !== undefined) {
      if (known === user) return 'right';
      this.#remembered.delete(tag);
    }
    const record = user?.credential.password ?? null;
    if (user !== null && record !== null && isQuick(record)) return this.#quickly(tag, login, user, record);
    return this.#slowly(tag, login);
  }

  /**
   * Checks a generated password without waiting, because that costs next to nothing. A wrong one waits like
   * any other.
   */
  async #quickly(tag: string, login: Login, user: User, record: PasswordRecord): Promise<CheckOutcome> {
    const isRight = await this.#isRight(login.password, record).catch(() => false);
    if (!isRight) return this.#slowly(tag, login);
    this.#remember(tag, user, login.address);
    return 'right';
  }

  #slowly(tag: string, { password, user, address, isWanted }: Login): Promise<CheckOutcome> {
    // A copy, because the received buffer may be much longer, and would stay in memory as long as this part of it.
    const kept = Uint8Array.from(password);
    const fresh = { isBegun: false, isDue: false, isWrong: false };
    return new Promise((done) =>
      this.#ask({ tag, password: kept, user, address, ...fresh, askers: [{ isWanted, done }] }),
    );
  }

  #ask(asked: Check): void {
    const same = this.#checks.get(asked.tag);
    if (same !== undefined && same.user === asked.user) {
      same.askers.push(...asked.askers);
      return;
    }
    if (this.#turns.length >= WAITING_MAX) {
      for (const { done } of asked.askers) done('busy');
      return;
    }
    this.#checks.set(asked.tag, asked);
    this.#turns.add(asked, {
      user: asked.user?.name ?? null,
      isTrusted: this.#addresses.has(asked.address),
    });
    this.#next();
  }

  #next(): void {
    while (this.#turns.length > 0 && this.#places.take(this.#freed)) {
      const check = this.#due();
      if (check === null) return this.#places.give();
      check.isBegun = true;
      void this.#run(check).then(() => {
        this.#places.give();
        this.#next();
      });
    }
  }

  /** The next check that has not started; null if there is none. */
  #due(): Check | null {
    for (let next = this.#turns.next(); next !== null; next = this.#turns.next()) {
      const { what: check, isDue } = next;
      check.isDue ||= isDue;
      if (check.isWrong) this.#tell(check, 'wrong');
      if (!check.isBegun) return check;
    }
    return null;
  }

  async #run(check: Check): Promise<void> {
    const isWanted = check.askers.some((asker) => asker.isWanted());
    const outcome = isWanted ? await this.#outcome(check) : 'busy';
    if (outcome === 'wrong' && !check.isDue) check.isWrong = true;
    else this.#tell(check, outcome);
  }

  #tell(check: Check, outcome: CheckOutcome): void {
    const { tag, user, address, askers } = check;
    if (this.#checks.get(tag) === check) this.#checks.delete(tag);
    if (outcome === 'right' && user !== null) this.#remember(tag, user, address);
    for (const { done } of askers) done(outcome);
  }

  async #outcome({ password, user }: Check): Promise<CheckOutcome> {
    try {
      const record = user?.credential.password ?? null;
      if (record !== null && (await this.#isRight(password, record))) return 'right';
      // A refused client always waits for one hash of the usual cost, whether the user exists or not, and
      // however fast the user's own hash is.
      if (record === null || isMosquitto(record) || isQuick(record)) await this.#isRight(password, NOBODY);
      return 'wrong';
    } catch {
      // There is not enough memory for the hash at the moment.
      return 'busy';
    }
  }

  async #isRight(password: Uint8Array, record: PasswordRecord): Promise<boolean> {
    const { salt, hash } = record;
    if (!isMosquitto(record)) return isSame(await this.#hashing.scrypt(password, salt, record.cost), hash);
    if (record.iterations === 0) return isSame(sha512(password, salt), hash);
    return isSame(await this.#hashing.pbkdf2(password, salt, record.iterations), hash);
  }

  #remember(tag: string, user: User, address: string): void {
    const forgetOldest = (kept: Map<string, User> | Set<string>): void => {
      const [oldest] = kept.keys();
      if (kept.size >= REMEMBERED_MAX && oldest !== undefined) kept.delete(oldest);
    };
    forgetOldest(this.#remembered);
    this.#remembered.set(tag, user);
    this.#addresses.delete(address);
    forgetOldest(this.#addresses);
    this.#addresses.add(address);
  }

  /** Name and password can't be confused, because a name never contains byte 0 (MQTT-1.5.3-2). */
  #tagOf(name: string, password: Uint8Array): string {
    return hmacSha256(this.#key, name, '\0', password).toString('base64');
  }
}
