/**
 * Schedules the services of one server: decides which to start, stop or give up. They start in the profile's
 * order, each after the one before it has started. They stop at the same time, unless one depends on another. The
 * class is pure: it learns what happens to programs, and returns effects for them.
 */
import { mustStopBefore, requiresService } from './stop-order.ts';
import type { ServiceOptions, ServiceDefinitions } from './service-options.ts';

/** Pause between an unexpected exit and the next start. */
const RESTART_DELAY_MS = 1_000;
/**
 * Pause before another attempt if the `up` command of a service, for example a mount, has failed too often.
 * What it needs may become available later, such as a file server that starts late.
 */
const UP_RETRY_MS = 10_000;
/**
 * Time without changes before a restart, because repositories that are changed together arrive one after the
 * other.
 */
const FILES_DEBOUNCE_MS = 1_000;

/** An operator's command for a service. It applies on both servers until the next one. */
export type OperatorOverride = Readonly<{ is: 'started' | 'stopped'; by: string; why: string; at: number }>;

export type SchedulerInput = Readonly<{
  /** Returns null if this server doesn't have the service or is about to give it up. */
  tokenOf: (service: string) => number | null;
  /** Returns null if the service may start now; otherwise the reason why not yet. */
  blockerOf: (service: string) => string | null;
  overrides: Readonly<Record<string, OperatorOverride>>;
  /**
   * Returns the generations of the files that the service needs, if it must restart when they change. Null:
   * ignore changes for now.
   */
  filesOf: (service: string) => string | null;
}>;

export type ServiceEffect = Readonly<
  | { type: 'begin'; name: string; token: number }
  | { type: 'end'; name: string; why: string }
  | { type: 'check'; name: string }
>;

/** `by`: who caused the exit. */
export type ProcessExit = Readonly<{ code: number | null; why: string; by: 'itself' | 'order' | 'lease' }>;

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

export type ServiceStatus = Readonly<{
  name: string;
  state: ServiceState;
  /** A time of the clock that the caller uses. */
  since: number;
  /** The token of the running program; null if none is running. */
  token: number | null;
  why: string;
}>;

type ServiceEntry = {
  readonly name: string;
  readonly options: ServiceOptions;
  phase: 'idle' | 'beginning' | 'running' | 'ending';
  since: number;
  token: number | null;
  /** The term in which it has finished its work or was given up. */
  outcome: { token: number; state: 'done' | 'failed'; until: number } | null;
  /** Why it must stop or must not start; null if it may run. */
  stopReason: string | null;
  isStuck: boolean;
  /** The last reason for that. */
  whyStuck: string;
  /** It is being stopped so that it can restart. This counts as a failure. */
  isUnhealthy: boolean;
  /** The files with which it has started, and newer ones with the time they arrived. */
  files: string | null;
  newFiles: Readonly<{ are: string; at: number }> | null;
  why: string;
  failures: number[];
  /**
   * Why it was given up when this server last tried it; null if it may run here. This survives a switchover.
   */
  giveUpReason: string | null;
  /** The time of the last operator's command that was taken into account. */
  overrideAt: number | null;
  notBefore: number;
  checkAt: number;
  failedChecks: number;
};

export class ServiceScheduler {
  readonly #entries: readonly ServiceEntry[];

  constructor(services: ServiceDefinitions, now: number) {
    this.#entries = Object.entries(services).map(([name, options]) => ({
      name,
      options,
      phase: 'idle',
      since: now,
      token: null,
      outcome: null,
      stopReason: null,
      isStuck: false,
      whyStuck: '',
      isUnhealthy: false,
      files: null,
      newFiles: null,
      why: '',
      failures: [],
      giveUpReason: null,
      overrideAt: null,
      notBefore: -Infinity,
      checkAt: Infinity,
      failedChecks: 0,
    }));
  }

  /** Returns all services that may have a process here. */
  get running(): string[] {
    return this.#entries.filter(({ phase }) => phase !== 'idle').map(({ name }) => name);
  }

  get stuck(): string[] {
    return this.#entries.filter(({ isStuck }) => isStuck).map(({ name }) => name);
  }

  decide(now: number, input: SchedulerInput): ServiceEffect[] {
    for (const entry of this.#entries) {
      applyOverride(entry, input.overrides[entry.name]);
      applyNewFiles(entry, input.filesOf(entry.name), now);
    }
    return [...this.#stopEffects(now, input), ...this.#startEffects(now, input), ...this.#checkEffects(now)];
  }

  onStarted(name: string, now: number): void {
    const entry = this.#entry(name);
    if (entry.phase !== 'beginning') return;
    this.#enter(entry, 'running', now);
    entry.outcome = null;
    entry.giveUpReason = null;
    entry.failedChecks = 0;
    entry.checkAt = entry.options.check.length === 0 ? Infinity : now + entry.options.checkInterval;
  }

  /** Returns the reason for the exit. If the service was told to stop, it is the reason for stopping it. */
  onExited(name: string, { code, why, by }: ProcessExit, now: number): string {
    const entry = this.#entry(name);
    if (entry.phase === 'idle') return why;
    const { token, isUnhealthy } = entry;
    const wasRequested = (entry.phase === 'ending' || by !== 'itself') && !isUnhealthy;
    if (by === 'lease' || (!isUnhealthy && entry.phase !== 'ending')) entry.why = why;
    this.#enter(entry, 'idle', now);
    entry.token = null;
    entry.isStuck = false;
    entry.isUnhealthy = false;
    entry.checkAt = Infinity;
    // The service has moved to another server, or an operator has stopped it, so earlier failures here don't
    // count any more.
    if (wasRequested) entry.outcome = null;
    else if (token !== null && code === 0 && !isUnhealthy)
      entry.outcome = { token, state: 'done', until: Infinity };
    else if (token !== null) this.#recordFailure(entry, token, now);
    return entry.why;
  }

  /** Returns why the service has failed too often; null if it has not. */
  failure(name: string): string | null {
    const { outcome, why } = this.#entry(name);
    return outcome?.state === 'failed' ? why : null;
  }

  /**
   * Returns the first service with `whenFailed: switchover` that this server could not run, and why; null if
   * it can run all of them.
   */
  get failedService(): Readonly<{ name: string; why: string }> | null {
    for (const { name, options, giveUpReason } of this.#entries)
      if (giveUpReason !== null && options.whenFailed === 'switchover') return { name, why: giveUpReason };
    return null;
  }

  /** Returns true if the service has failed too often but will be started again automatically. */
  willRetry(name: string): boolean {
    return (this.#entry(name).outcome?.until ?? Infinity) < Infinity;
  }

  /** Returns true if the service has failed so often that another server should have it for a while. */
  gaveUp(name: string, now: number): boolean {
    const { since, options } = this.#entry(name);
    return this.failure(name) !== null && now - since < options.restartPeriod;
  }

  /**
   * Records that a service did not exit when it was killed, or that its `up` could not be undone. Returns
   * false if this was known, even from an earlier attempt of a service that keeps failing.
   */
  onStuck(name: string, why: string): boolean {
    const entry = this.#entry(name);
    const isKnown = entry.isStuck || (this.failure(name) !== null && entry.whyStuck === why);
    entry.isStuck = entry.phase !== 'idle';
    entry.whyStuck = why;
    return !isKnown;
  }

  /** `why`: null if the service is healthy. */
  onHealthCheck(name: string, why: string | null, now: number): void {
    const entry = this.#entry(name);
    if (entry.phase !== 'running') return;
    entry.checkAt = now + entry.options.checkInterval;
    entry.failedChecks = why === null ? 0 : entry.failedChecks + 1;
    if (why !== null) entry.why = `its health check failed: ${why}`;
    if (entry.failedChecks >= entry.options.checkFailures) entry.isUnhealthy = true;
  }

  statuses(input: SchedulerInput): ServiceStatus[] {
    const { tokenOf, overrides } = input;
    return this.#entries.map((entry) => {
      const { name, since, why } = entry;
      return {
        name,
        since,
        token: entry.token,
        ...this.#stateOf(entry, tokenOf(name), overrides[name], this.#blocker(entry, input), why),
      };
    });
  }

  #stateOf(
    entry: ServiceEntry,
    token: number | null,
    override: OperatorOverride | undefined,
    blocker: string | null,
    why: string,
  ): Readonly<{ state: ServiceState; why: string }> {
    if (entry.isStuck) return { state: 'stuck', why: entry.whyStuck };
    if (entry.phase === 'running') return { state: 'runs', why: entry.failedChecks > 0 ? why : '' };
    if (entry.phase === 'beginning' && entry.outcome?.token === token)
      return { state: entry.outcome.state, why };
    if (entry.phase !== 'idle') return { state: entry.phase === 'beginning' ? 'begins' : 'ends', why };
    if (!isWanted(entry, override))
      return {
        state: 'stopped',
        why: override === undefined ? 'it has autostart: false' : `by ${override.by}: ${override.why}`,
      };
    const isGivenUp = entry.options.run === 'one' && entry.outcome?.state === 'failed';
    if (token === null) return isGivenUp ? { state: 'failed', why } : { state: 'stands by', why: '' };
    if (entry.outcome?.token === token) return { state: entry.outcome.state, why };
    return { state: 'waits', why: blocker ?? why };
  }

  #stopEffects(now: number, input: SchedulerInput): ServiceEffect[] {
    // In the profile's order, because a service comes after those that it uses.
    for (const entry of this.#entries) entry.stopReason = this.#stopReason(entry, now, input);
    const effects: ServiceEffect[] = [];
    /** Services that started later and have not stopped yet. */
    const later: ServiceEntry[] = [];
    for (const entry of this.#entries.toReversed()) {
      if (entry.phase === 'idle' || entry.stopReason === null) continue;
      if (entry.phase !== 'ending' && !later.some((one) => mustStopBefore(one, entry))) {
        entry.why = entry.stopReason;
        this.#enter(entry, 'ending', now);
        effects.push({ type: 'end', name: entry.name, why: entry.why });
      }
      // Others don't wait for one that can't be stopped.
      if (!entry.isStuck) later.push(entry);
    }
    return effects;
  }

  #stopReason(entry: ServiceEntry, now: number, { tokenOf, overrides }: SchedulerInput): string | null {
    if (entry.phase !== 'idle' && entry.token !== tokenOf(entry.name)) {
      // Its exit no longer counts as a failure, whatever the reason was for stopping it.
      entry.isUnhealthy = false;
      return 'it now belongs on another server';
    }
    if (entry.phase === 'ending' || entry.isUnhealthy) return entry.why;
    if (!isWanted(entry, overrides[entry.name])) return 'an operator has stopped it';
    const used = this.#dependenciesOf(entry).find(({ stopReason }) => stopReason !== null);
    if (used !== undefined) return `it needs ${used.name}, which is about to stop`;
    if (entry.phase === 'running' && hasNewFiles(entry, now))
      return `it is restarting with new files (${entry.newFiles?.are ?? ''})`;
    return null;
  }

  #dependenciesOf(entry: ServiceEntry): ServiceEntry[] {
    return this.#entries.slice(0, this.#entries.indexOf(entry)).filter((one) => requiresService(entry, one));
  }

  #startEffects(now: number, input: SchedulerInput): ServiceEffect[] {
    const { tokenOf, overrides, filesOf } = input;
    const effects: ServiceEffect[] = [];
    for (const entry of this.#entries) {
      if (entry.phase === 'beginning') break;
      const token = tokenOf(entry.name);
      if (token === null) continue;
      if (entry.phase !== 'idle' || !isWanted(entry, overrides[entry.name])) continue;
      const isFinished = entry.outcome?.token === token && now < entry.outcome.until;
      if (isFinished || now < entry.notBefore || this.#blocker(entry, input) !== null) {
        // Later services may need what this one does.
        if (isOneShot(entry)) break;
        continue;
      }
      this.#enter(entry, 'beginning', now);
      entry.token = token;
      entry.files = filesOf(entry.name);
      entry.newFiles = null;
      effects.push({ type: 'begin', name: entry.name, token });
      break;
    }
    return effects;
  }

  /** Returns null if the service may start now. */
  #blocker(entry: ServiceEntry, { blockerOf, tokenOf }: SchedulerInput): string | null {
    const missing = this.#dependenciesOf(entry).find(({ name, phase, outcome, stopReason }) => {
      const hasDone = outcome?.state === 'done' && outcome.token === tokenOf(name);
      return stopReason !== null || (phase !== 'running' && !hasDone);
    });
    return (
      blockerOf(entry.name) ??
      (missing === undefined ? null : `it needs ${missing.name}, which is not running here`)
    );
  }

  #checkEffects(now: number): ServiceEffect[] {
    return this.#entries
      .filter(({ phase, checkAt }) => phase === 'running' && checkAt <= now)
      .map((entry) => {
        entry.checkAt = Infinity;
        return { type: 'check', name: entry.name };
      });
  }

  #recordFailure(entry: ServiceEntry, token: number, now: number): void {
    const { restartsMax, restartPeriod } = entry.options;
    entry.failures = [...entry.failures.filter((at) => now - at < restartPeriod), now];
    entry.notBefore = now + RESTART_DELAY_MS;
    if (entry.failures.length <= restartsMax) return;
    entry.giveUpReason = entry.why;
    // With `run: one`, another server tries it in the meantime.
    const willRetry = isOneShot(entry) && entry.options.run === 'active';
    entry.outcome = { token, state: 'failed', until: willRetry ? now + UP_RETRY_MS : Infinity };
  }

  #enter(entry: ServiceEntry, phase: ServiceEntry['phase'], now: number): void {
    entry.phase = phase;
    entry.since = now;
  }

  #entry(name: string): ServiceEntry {
    const entry = this.#entries.find((one) => one.name === name);
    if (entry === undefined) throw new Error(`no service ${name} in this profile`);
    return entry;
  }
}

/**
 * Takes a new command of an operator into account. It restarts a service that was given up or has finished
 * its work.
 */
function applyOverride(entry: ServiceEntry, override: OperatorOverride | undefined): void {
  if (override === undefined || override.at === entry.overrideAt) return;
  entry.overrideAt = override.at;
  entry.outcome = null;
  entry.giveUpReason = null;
  entry.failures = [];
  entry.notBefore = -Infinity;
}

/**
 * Takes new files into account once all of them have arrived. They also restart a service that was given up
 * or has finished its work, because they may be what it needed.
 */
function applyNewFiles(entry: ServiceEntry, files: string | null, now: number): void {
  if (files === null || files === entry.files) entry.newFiles = null;
  else if (files !== entry.newFiles?.are) entry.newFiles = { are: files, at: now };
  if (entry.outcome === null || !hasNewFiles(entry, now)) return;
  entry.outcome = null;
  entry.giveUpReason = null;
  entry.failures = [];
}

/** True if the service consists of an `up` command instead of a program that keeps running. */
const isOneShot = ({ options: { up } }: ServiceEntry): boolean => up.length > 0;

const hasNewFiles = ({ newFiles }: ServiceEntry, now: number): boolean =>
  newFiles !== null && now - newFiles.at >= FILES_DEBOUNCE_MS;

const isWanted = (
  { options: { autostart } }: ServiceEntry,
  override: OperatorOverride | undefined,
): boolean => (override === undefined ? autostart : override.is === 'started');
