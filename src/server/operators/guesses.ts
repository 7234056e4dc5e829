/**
 * Limits the rate of failed logins for an operator's name, at the admin port and the web console. Repeating the same
 * password does not count, so a script with an old password, or a page that sends ten requests at the same time, locks
 * nobody out. Addresses from which an operator has logged in are counted separately, so strangers can't lock the
 * operator out either.
 */
import { createHmac, randomBytes } from 'node:crypto';

/** Number of different wrong passwords, and the time after which one more can be tried. */
const [WRONG_MAX, WRONG_MS] = [5, 60_000] as const;
/** Maximum number of unknown names to remember, because there can be any number of them. */
const UNKNOWN_MAX = 1_000;
/** Maximum number of addresses for each operator. */
const HOMES_MAX = 10;

export type Guess<R> = Readonly<{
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
export type Homes = Readonly<Record<string, readonly string[]>>;

export type GuessesParts<R> = Readonly<{
  /** Milliseconds of a monotonic clock. */
  now: () => number;
  /** Called once, when the last allowed password was wrong and further ones have to wait. */
  exhausted: (guess: Guess<R>) => void;
  /** The addresses that `keep` received before the last restart. */
  homes: Homes;
  keep: (homes: Homes) => void;
}>;

type Tried<R> = {
  count: number;
  next: number;
  readonly outcomes: Map<string, 'asked' | { wrongFor: R | null }>;
};

export class Guesses<R> {
  readonly #parts: GuessesParts<R>;
  readonly #key = randomBytes(32);
  /**
   * Attempts by operator, or by operator and known address. Their number is limited, and unknown names never displace
   * them.
   */
  readonly #known = new Map<string, Tried<R>>();
  readonly #unknown = new Map<string, Tried<R>>();
  readonly #homes: Map<string, readonly string[]>;

  constructor(parts: GuessesParts<R>) {
    this.#parts = parts;
    this.#homes = new Map(Object.entries(parts.homes));
  }

  /**
   * Counts the attempt before its result is known, because otherwise many could be tried at the same time. `wrong`: the
   * same password was wrong before, and the stored one has not changed.
   */
  begin(guess: Guess<R>): 'try' | 'wrong' | 'wait' {
    const now = this.#parts.now();
    const who = this.#whoIn(guess);
    const all = this.#triedOf(guess);
    const tried: Tried<R> = all.get(who) ?? { count: 0, next: 0, outcomes: new Map() };
    const tag = this.#tagOf(guess);
    const outcome = tried.outcomes.get(tag);
    if (outcome === 'asked') return 'try';
    if (outcome?.wrongFor === guess.record) return 'wrong';
    if (tried.count >= WRONG_MAX && now < tried.next) return 'wait';
    tried.count += 1;
    tried.next = now + WRONG_MS;
    tried.outcomes.set(tag, 'asked');
    bound(tried.outcomes, WRONG_MAX);
    all.delete(who);
    all.set(who, tried);
    bound(this.#unknown, UNKNOWN_MAX);
    return 'try';
  }

  right(guess: Guess<R>): void {
    const { name, address } = guess;
    this.#triedOf(guess).delete(this.#whoIn(guess));
    const homes = this.#homes.get(name) ?? [];
    if (homes.includes(address)) return;
    this.#homes.set(name, [...homes, address].slice(-HOMES_MAX));
    for (const left of homes.slice(0, Math.max(0, homes.length + 1 - HOMES_MAX)))
      this.#known.delete(homeOf(name, left));
    this.#keep();
  }

  wrong(guess: Guess<R>): void {
    const tried = this.#triedOf(guess).get(this.#whoIn(guess));
    const tag = this.#tagOf(guess);
    if (tried?.outcomes.get(tag) !== 'asked') return;
    tried.outcomes.set(tag, { wrongFor: guess.record });
    if (tried.count === WRONG_MAX) this.#parts.exhausted(guess);
  }

  /**
   * Forgets everyone who is no longer an operator, so that a later operator with the same name starts with nothing.
   */
  keepOnly(isOperator: (name: string) => boolean): void {
    const gone = [...this.#homes.keys()].filter((name) => !isOperator(name));
    for (const name of gone) this.#homes.delete(name);
    for (const who of this.#known.keys())
      if (!isOperator(who.slice(who.indexOf('\n') + 1))) this.#known.delete(who);
    if (gone.length > 0) this.#keep();
  }

  #keep(): void {
    this.#parts.keep(Object.fromEntries(this.#homes));
  }

  #triedOf({ record }: Guess<R>): Map<string, Tried<R>> {
    return record === null ? this.#unknown : this.#known;
  }

  #whoIn({ name, address }: Guess<R>): string {
    return this.#homes.get(name)?.includes(address) === true ? homeOf(name, address) : name;
  }

  /** Returns a hash, because the password may be used elsewhere too. */
  #tagOf({ password }: Guess<R>): string {
    return createHmac('sha256', this.#key).update(password).digest('base64');
  }
}

/** Uses a line break as separator, because an address has none. */
const homeOf = (name: string, address: string): string => `${address}\n${name}`;

function bound(kept: Map<string, unknown>, max: number): void {
  const [oldest] = kept.keys();
  if (kept.size > max && oldest !== undefined) kept.delete(oldest);
}
