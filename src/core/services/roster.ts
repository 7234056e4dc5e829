/**
 * Schedules the services of one server: decides which to start, stop or give up. They start in the profile's
 * order, each after the one before it has started. They stop at the same time, unless one depends on another. The
 * class is pure: it learns what happens to programs, and returns effects for them.
 */
import { restsOn, uses } from './ending.ts';
import type { ServiceOptions, Services } from './service-options.ts';

/** Pause between an unexpected exit and the next start. */
const PAUSE_MS = 1_000;
/**
 * Pause before another attempt if the `up` command of a service, for example a mount, has failed too often.
 * What it needs may become available later, such as a file server that starts late.
 */
const DO_AGAIN_MS = 10_000;
/**
 * Time without changes before a restart, because repositories that are changed together arrive one after the
 * other.
 */
const SETTLED_MS = 1_000;

/** An operator's command for a service. It applies on both servers until the next one. */
export type Word = Readonly<{ is: 'started' | 'stopped'; by: string; why: string; at: number }>;

export type Situation = Readonly<{
  /** Returns null if this server doesn't have the service or is about to give it up. */
  tokenOf: (service: string) => number | null;
  /** Returns null if the service may start now; otherwise the reason why not yet. */
  obstacleOf: (service: string) => string | null;
  words: Readonly<Record<string, Word>>;
  /**
   * Returns the generations of the files that the service needs, if it must restart when they change. Null:
   * ignore changes for now.
   */
  filesOf: (service: string) => string | null;
}>;

export type ServiceOrder = Readonly<
  | { type: 'begin'; name: string; token: number }
  | { type: 'end'; name: string; why: string }
  | { type: 'check'; name: string }
>;

/** `by`: who caused the exit. */
export type Ended = Readonly<{ code: number | null; why: string; by: 'itself' | 'order' | 'lease' }>;

export type ServiceState =
  | 'runs'
  | 'begins'
  | 'ends'
  /** It can't be stopped, so it can't start anywhere else. */
  | 'stuck'
  /** It has exited with 0. */
  | 'done'
  | 'failed'
  /** An operator has stopped it, or has not started it yet. */
  | 'stopped'
  /** It will start here. Either the other server may still have it, or it is about to be restarted. */
  | 'waits'
  | 'stands by';

export type ServiceStanding = Readonly<{
  name: string;
  state: ServiceState;
  /** A time of the clock that the caller uses. */
  since: number;
  /** The token of the running program; null if none is running. */
  token: number | null;
  why: string;
}>;

type Life = {
  readonly name: string;
  readonly options: ServiceOptions;
  phase: 'idle' | 'beginning' | 'running' | 'ending';
  since: number;
  token: number | null;
  /** The term in which it has finished its work or was given up. */
  over: { token: number; state: 'done' | 'failed'; until: number } | null;
  /** Why it must stop or must not start; null if it may run. */
  endsFor: string | null;
  isStuck: boolean;
  /** The last reason for that. */
  whyStuck: string;
  /** It is being stopped so that it can restart. This counts as a failure. */
  isUnwell: boolean;
  /** The files with which it has started, and newer ones with the time they arrived. */
  files: string | null;
  newFiles: Readonly<{ are: string; at: number }> | null;
  why: string;
  failures: number[];
  /**
   * Why it was given up when this server last tried it; null if it may run here. This survives a switchover.
   */
  unfit: string | null;
  /** The time of the last operator's command that was taken into account. */
  heeded: number | null;
  notBefore: number;
  checkAt: number;
  badChecks: number;
};

export class Roster {
  readonly #lives: readonly Life[];

  constructor(services: Services, now: number) {
    this.#lives = Object.entries(services).map(([name, options]) => ({
      name,
      options,
      phase: 'idle',
      since: now,
      token: null,
      over: null,
      endsFor: null,
      isStuck: false,
      whyStuck: '',
      isUnwell: false,
      files: null,
      newFiles: null,
      why: '',
      failures: [],
      unfit: null,
      heeded: null,
      notBefore: -Infinity,
      checkAt: Infinity,
      badChecks: 0,
    }));
  }

  /** Returns all services that may have a process here. */
  get running(): string[] {
    return this.#lives.filter(({ phase }) => phase !== 'idle').map(({ name }) => name);
  }

  get stuck(): string[] {
    return this.#lives.filter(({ isStuck }) => isStuck).map(({ name }) => name);
  }

  decide(now: number, at: Situation): ServiceOrder[] {
    for (const life of this.#lives) {
      heed(life, at.words[life.name]);
      heedFiles(life, at.filesOf(life.name), now);
    }
    return [...this.#ends(now, at), ...this.#begins(now, at), ...this.#checks(now)];
  }

  begun(name: string, now: number): void {
    const life = this.#life(name);
    if (life.phase !== 'beginning') return;
    this.#enter(life, 'running', now);
    life.over = null;
    life.unfit = null;
    life.badChecks = 0;
    life.checkAt = life.options.check.length === 0 ? Infinity : now + life.options.checkInterval;
  }

  /** Returns the reason for the exit. If the service was told to stop, it is the reason for stopping it. */
  ended(name: string, { code, why, by }: Ended, now: number): string {
    const life = this.#life(name);
    if (life.phase === 'idle') return why;
    const { token, isUnwell } = life;
    const wasAsked = (life.phase === 'ending' || by !== 'itself') && !isUnwell;
    if (by === 'lease' || (!isUnwell && life.phase !== 'ending')) life.why = why;
    this.#enter(life, 'idle', now);
    life.token = null;
    life.isStuck = false;
    life.isUnwell = false;
    life.checkAt = Infinity;
    // The service has moved to another server, or an operator has stopped it, so earlier failures here don't
    // count any more.
    if (wasAsked) life.over = null;
    else if (token !== null && code === 0 && !isUnwell) life.over = { token, state: 'done', until: Infinity };
    else if (token !== null) this.#failed(life, token, now);
    return life.why;
  }

  /** Returns why the service has failed too often; null if it has not. */
  failure(name: string): string | null {
    const { over, why } = this.#life(name);
    return over?.state === 'failed' ? why : null;
  }

  /**
   * Returns the first service with `whenFailed: switchover` that this server could not run, and why; null if
   * it can run all of them.
   */
  get unfit(): Readonly<{ name: string; why: string }> | null {
    for (const { name, options, unfit } of this.#lives)
      if (unfit !== null && options.whenFailed === 'switchover') return { name, why: unfit };
    return null;
  }

  /** Returns true if the service has failed too often but will be started again automatically. */
  isTriedAgain(name: string): boolean {
    return (this.#life(name).over?.until ?? Infinity) < Infinity;
  }

  /** Returns true if the service has failed so often that another server should have it for a while. */
  gaveUp(name: string, now: number): boolean {
    const { since, options } = this.#life(name);
    return this.failure(name) !== null && now - since < options.restartPeriod;
  }

  /**
   * Records that a service did not exit when it was killed, or that its `up` could not be undone. Returns
   * false if this was known, even from an earlier attempt of a service that keeps failing.
   */
  hangs(name: string, why: string): boolean {
    const life = this.#life(name);
    const isKnown = life.isStuck || (this.failure(name) !== null && life.whyStuck === why);
    life.isStuck = life.phase !== 'idle';
    life.whyStuck = why;
    return !isKnown;
  }

  /** `why`: null if the service is healthy. */
  checked(name: string, why: string | null, now: number): void {
    const life = this.#life(name);
    if (life.phase !== 'running') return;
    life.checkAt = now + life.options.checkInterval;
    life.badChecks = why === null ? 0 : life.badChecks + 1;
    if (why !== null) life.why = `its health check failed: ${why}`;
    if (life.badChecks >= life.options.checkFailures) life.isUnwell = true;
  }

  standings(at: Situation): ServiceStanding[] {
    const { tokenOf, words } = at;
    return this.#lives.map((life) => {
      const { name, since, why } = life;
      return {
        name,
        since,
        token: life.token,
        ...this.#standing(life, tokenOf(name), words[name], this.#obstacle(life, at), why),
      };
    });
  }

  #standing(
    life: Life,
    token: number | null,
    word: Word | undefined,
    obstacle: string | null,
    why: string,
  ): Readonly<{ state: ServiceState; why: string }> {
    if (life.isStuck) return { state: 'stuck', why: life.whyStuck };
    if (life.phase === 'running') return { state: 'runs', why: life.badChecks > 0 ? why : '' };
    if (life.phase === 'beginning' && life.over?.token === token) return { state: life.over.state, why };
    if (life.phase !== 'idle') return { state: life.phase === 'beginning' ? 'begins' : 'ends', why };
    if (!isWanted(life, word))
      return {
        state: 'stopped',
        why: word === undefined ? 'it has autostart: false' : `by ${word.by}: ${word.why}`,
      };
    const isGivenUp = life.options.run === 'one' && life.over?.state === 'failed';
    if (token === null) return isGivenUp ? { state: 'failed', why } : { state: 'stands by', why: '' };
    if (life.over?.token === token) return { state: life.over.state, why };
    return { state: 'waits', why: obstacle ?? why };
  }

  #ends(now: number, at: Situation): ServiceOrder[] {
    // In the profile's order, because a service comes after those that it uses.
    for (const life of this.#lives) life.endsFor = this.#endsFor(life, now, at);
    const orders: ServiceOrder[] = [];
    /** Services that started later and have not stopped yet. */
    const later: Life[] = [];
    for (const life of this.#lives.toReversed()) {
      if (life.phase === 'idle' || life.endsFor === null) continue;
      if (life.phase !== 'ending' && !later.some((one) => restsOn(one, life))) {
        life.why = life.endsFor;
        this.#enter(life, 'ending', now);
        orders.push({ type: 'end', name: life.name, why: life.why });
      }
      // Others don't wait for one that can't be stopped.
      if (!life.isStuck) later.push(life);
    }
    return orders;
  }

  #endsFor(life: Life, now: number, { tokenOf, words }: Situation): string | null {
    if (life.phase !== 'idle' && life.token !== tokenOf(life.name)) {
      // Its exit no longer counts as a failure, whatever the reason was for stopping it.
      life.isUnwell = false;
      return 'it now belongs on another server';
    }
    if (life.phase === 'ending' || life.isUnwell) return life.why;
    if (!isWanted(life, words[life.name])) return 'an operator has stopped it';
    const used = this.#usedBy(life).find(({ endsFor }) => endsFor !== null);
    if (used !== undefined) return `it needs ${used.name}, which is about to stop`;
    if (life.phase === 'running' && hasNewFiles(life, now))
      return `it is restarting with new files (${life.newFiles?.are ?? ''})`;
    return null;
  }

  #usedBy(life: Life): Life[] {
    return this.#lives.slice(0, this.#lives.indexOf(life)).filter((one) => uses(life, one));
  }

  #begins(now: number, at: Situation): ServiceOrder[] {
    const { tokenOf, words, filesOf } = at;
    const orders: ServiceOrder[] = [];
    for (const life of this.#lives) {
      if (life.phase === 'beginning') break;
      const token = tokenOf(life.name);
      if (token === null) continue;
      if (life.phase !== 'idle' || !isWanted(life, words[life.name])) continue;
      const isOver = life.over?.token === token && now < life.over.until;
      if (isOver || now < life.notBefore || this.#obstacle(life, at) !== null) {
        // Later services may need what this one does.
        if (isDone(life)) break;
        continue;
      }
      this.#enter(life, 'beginning', now);
      life.token = token;
      life.files = filesOf(life.name);
      life.newFiles = null;
      orders.push({ type: 'begin', name: life.name, token });
      break;
    }
    return orders;
  }

  /** Returns null if the service may start now. */
  #obstacle(life: Life, { obstacleOf, tokenOf }: Situation): string | null {
    const missing = this.#usedBy(life).find(({ name, phase, over, endsFor }) => {
      const hasDone = over?.state === 'done' && over.token === tokenOf(name);
      return endsFor !== null || (phase !== 'running' && !hasDone);
    });
    return (
      obstacleOf(life.name) ??
      (missing === undefined ? null : `it needs ${missing.name}, which is not running here`)
    );
  }

  #checks(now: number): ServiceOrder[] {
    return this.#lives
      .filter(({ phase, checkAt }) => phase === 'running' && checkAt <= now)
      .map((life) => {
        life.checkAt = Infinity;
        return { type: 'check', name: life.name };
      });
  }

  #failed(life: Life, token: number, now: number): void {
    const { restartsMax, restartPeriod } = life.options;
    life.failures = [...life.failures.filter((at) => now - at < restartPeriod), now];
    life.notBefore = now + PAUSE_MS;
    if (life.failures.length <= restartsMax) return;
    life.unfit = life.why;
    // With `run: one`, another server tries it in the meantime.
    const isTriedAgain = isDone(life) && life.options.run === 'active';
    life.over = { token, state: 'failed', until: isTriedAgain ? now + DO_AGAIN_MS : Infinity };
  }

  #enter(life: Life, phase: Life['phase'], now: number): void {
    life.phase = phase;
    life.since = now;
  }

  #life(name: string): Life {
    const life = this.#lives.find((one) => one.name === name);
    if (life === undefined) throw new Error(`no service ${name} in this profile`);
    return life;
  }
}

/**
 * Takes a new command of an operator into account. It restarts a service that was given up or has finished
 * its work.
 */
function heed(life: Life, word: Word | undefined): void {
  if (word === undefined || word.at === life.heeded) return;
  life.heeded = word.at;
  life.over = null;
  life.unfit = null;
  life.failures = [];
  life.notBefore = -Infinity;
}

/**
 * Takes new files into account once all of them have arrived. They also restart a service that was given up
 * or has finished its work, because they may be what it needed.
 */
function heedFiles(life: Life, files: string | null, now: number): void {
  if (files === null || files === life.files) life.newFiles = null;
  else if (files !== life.newFiles?.are) life.newFiles = { are: files, at: now };
  if (life.over === null || !hasNewFiles(life, now)) return;
  life.over = null;
  life.unfit = null;
  life.failures = [];
}

/** True if the service consists of an `up` command instead of a program that keeps running. */
const isDone = ({ options: { up } }: Life): boolean => up.length > 0;

const hasNewFiles = ({ newFiles }: Life, now: number): boolean =>
  newFiles !== null && now - newFiles.at >= SETTLED_MS;

const isWanted = ({ options: { autostart } }: Life, word: Word | undefined): boolean =>
  word === undefined ? autostart : word.is === 'started';
