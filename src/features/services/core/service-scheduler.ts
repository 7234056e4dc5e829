/**
 * Schedules the services of one server: decides which to start, stop or give up. They start in the profile's
 * order, each after the one before it has started. They stop at the same time, unless one depends on another. The
 * class is pure: it learns what happens to programs, and returns effects for them.
 */
import type { ServiceView } from '../../../reports/index.ts';
import {
  applyNewFiles,
  applyOverride,
  hasNewFiles,
  isOneShot,
  isWanted,
  newEntry,
  outdatedBy,
  type OperatorOverride,
  type ServiceEntry,
} from './service-entry.ts';
import { mustStopBefore, requiresService, serviceStopMsMax } from './stop-order.ts';
import type { ServiceOptions, ServiceDefinitions } from './service-options.ts';

/** Pause between an unexpected exit and the next start. */
const RESTART_DELAY_MS = 1_000;
/**
 * Pause before another attempt if a program is missing, or if the `up` command of a service, for example a mount, has
 * failed too often. What it needs may become available later, such as a file server that starts late.
 */
const RETRY_MS = 10_000;

export const OUTDATED_TEXTS = {
  changed: 'its settings have changed',
  removed: 'it was removed from the profile',
} as const;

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

/** `by`: who caused the exit. `missing`: nothing was started, because one of the service's programs is not there. */
export type ProcessExit = Readonly<{
  code: number | null;
  why: string;
  by: 'itself' | 'order' | 'lease' | 'missing';
}>;

/**
 * `stuck`: it can't be stopped, so it can't start anywhere else. `done`: it has exited with 0. `stopped`: an operator has
 * stopped it, or has not started it yet. `waits`: the other server may still have it, or it is about to be restarted.
 */
export type ServiceState = ServiceView['state'];

/** `since`: a time of the clock that the caller uses. */
export type ServiceStatus = Pick<ServiceView, 'name' | 'state' | 'since' | 'token' | 'why'>;

export class ServiceScheduler {
  #services: ServiceDefinitions = {};
  /** In the profile's order, followed by removed services that still have a process. */
  #entries: readonly ServiceEntry[] = [];
  /**
   * The services that have a process, each after those that it may use. A new order in the profile does not change
   * this, because a program still has its files on the disk that was mounted when it started.
   */
  #started: readonly ServiceEntry[] = [];

  constructor(services: ServiceDefinitions, now: number) {
    this.change(services, now);
  }

  /**
   * Continues with new settings. A service that was changed or removed keeps its old ones until its process has
   * ended.
   */
  change(services: ServiceDefinitions, now: number): void {
    this.#services = services;
    const next = new Map(Object.entries(services));
    for (const entry of this.#entries) entry.outdated = outdatedBy(entry, next.get(entry.name));
    const kept = this.#entries.filter(({ outdated, phase }) => outdated === null || phase !== 'idle');
    this.#entries = [
      ...Array.from(
        next,
        ([name, options]) => kept.find((one) => one.name === name) ?? newEntry(name, options, now),
      ),
      ...kept.filter(({ outdated }) => outdated === 'removed'),
    ];
  }

  /** Returns the settings in use: those of the service's process if it has one. Null if there is no such service. */
  optionsOf(name: string): ServiceOptions | null {
    return this.#entries.find((one) => one.name === name)?.options ?? null;
  }

  /** Returns the services with this value of `run`, in the profile or in the settings of their process. */
  namesWith(run: ServiceOptions['run']): string[] {
    return this.#entries
      .filter(({ name, options }) => options.run === run || this.#services[name]?.run === run)
      .map(({ name }) => name);
  }

  /** Milliseconds after which every service that has a process has stopped or is known to hang. */
  get stopMsMax(): number {
    return serviceStopMsMax(Object.fromEntries(this.#started.map(({ name, options }) => [name, options])));
  }

  /** Returns all services that may have a process here. */
  get running(): string[] {
    return this.#entries.filter(({ phase }) => phase !== 'idle').map(({ name }) => name);
  }

  get stuck(): string[] {
    return this.#entries.filter(({ isStuck }) => isStuck).map(({ name }) => name);
  }

  decide(now: number, input: SchedulerInput): ServiceEffect[] {
    if (this.#entries.some(({ outdated, phase }) => outdated !== null && phase === 'idle'))
      this.change(this.#services, now);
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
    const wasRequested = (entry.phase === 'ending' || by === 'order' || by === 'lease') && !isUnhealthy;
    if (by === 'lease' || (!isUnhealthy && entry.phase !== 'ending')) entry.why = why;
    this.#enter(entry, 'idle', now);
    this.#started = this.#started.filter((one) => one !== entry);
    for (const one of this.#entries) one.unused = one.unused.filter((other) => other !== entry);
    entry.token = null;
    entry.isStuck = false;
    entry.isUnhealthy = false;
    entry.checkAt = Infinity;
    // The service has moved to another server, or an operator has stopped it, so earlier failures here don't
    // count any more.
    if (wasRequested) entry.outcome = null;
    else if (token !== null && by === 'missing') this.#fail(entry, token, now + RETRY_MS);
    else if (token !== null && code === 0 && !isUnhealthy)
      entry.outcome = { token, state: 'done', until: Infinity };
    else if (token !== null) this.#recordFailure(entry, token, now);
    return entry.why;
  }

  /** Returns why the service has failed too often; null if it has not. */
  failure(name: string): string | null {
    const entry = this.#entries.find((one) => one.name === name);
    return entry?.outcome?.state === 'failed' ? entry.why : null;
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
    if (this.failure(name) === null) return false;
    const { since, options, outcome } = this.#entry(name);
    return now < Math.min(since + options.restartPeriod, outcome?.until ?? Infinity);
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

  /** `why`: null if its folder can be used. It keeps trying, and its last failure stays known after it has stopped. */
  onFolderCheck(name: string, why: string | null): void {
    const entry = this.#entry(name);
    if (entry.phase === 'running') entry.giveUpReason = why;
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
    for (const entry of this.#entries) entry.stopReason = this.#stopReason(entry, now, input);
    // The list grows during the loop, because a service that must stop may be needed in turn.
    const stopping = this.#entries.filter(({ stopReason }) => stopReason !== null);
    for (const used of stopping)
      for (const entry of this.#entries) {
        if (entry.stopReason !== null || !this.#uses(entry, used)) continue;
        entry.stopReason = `it needs ${used.name}, which is about to stop`;
        stopping.push(entry);
      }
    const effects: ServiceEffect[] = [];
    /** Services that started later and have not stopped yet. */
    const later: ServiceEntry[] = [];
    for (const entry of this.#started.toReversed()) {
      if (entry.stopReason === null) continue;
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
    if (entry.outdated !== null || (entry.phase !== 'idle' && entry.token !== tokenOf(entry.name))) {
      // Its exit no longer counts as a failure, whatever the reason was for stopping it.
      entry.isUnhealthy = false;
      return entry.outdated === null ? 'it now belongs on another server' : OUTDATED_TEXTS[entry.outdated];
    }
    if (entry.phase === 'ending' || entry.isUnhealthy) return entry.why;
    if (!isWanted(entry, overrides[entry.name])) return 'an operator has stopped it';
    if (entry.phase === 'running' && hasNewFiles(entry, now))
      return `it is restarting with new files (${entry.newFiles?.are ?? ''})`;
    return null;
  }

  /** Returns true if `entry` can't start or continue without `other`. */
  #uses(entry: ServiceEntry, other: ServiceEntry): boolean {
    if (!requiresService(entry, other)) return false;
    if (entry.options.needs.includes(other.name)) return true;
    if (entry.phase === 'idle') return before(entry, this.#entries).includes(other);
    return before(entry, this.#started).includes(other) && !entry.unused.includes(other);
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
      entry.unused = this.#started.filter((one) => !before(entry, this.#entries).includes(one));
      this.#started = this.#started.toSpliced(this.#placeOf(entry), 0, entry);
      entry.token = token;
      entry.files = filesOf(entry.name);
      entry.newFiles = null;
      effects.push({ type: 'begin', name: entry.name, token });
      break;
    }
    return effects;
  }

  /** Returns the place of a service in `#started`: that of the profile, as far as the order of the others allows. */
  #placeOf(entry: ServiceEntry): number {
    const earlier = before(entry, this.#entries);
    const after = (some: readonly ServiceEntry[]): number =>
      this.#started.findLastIndex((one) => some.includes(one)) + 1;
    const firstUser = this.#started.findIndex(({ options }) => options.needs.includes(entry.name));
    if (firstUser === -1 || firstUser >= after(earlier)) return after(earlier);
    return Math.max(firstUser, after(earlier.filter((one) => requiresService(entry, one))));
  }

  /** Returns null if the service may start now. */
  #blocker(entry: ServiceEntry, { blockerOf, tokenOf }: SchedulerInput): string | null {
    // A new service may need the port, the directory or the disk of one that it replaces.
    const replaced = this.#started.find(({ outdated, isStuck }) => outdated !== null && !isStuck);
    if (replaced !== undefined) return `${replaced.name} must stop first`;
    const missing = this.#entries.find((one) => {
      if (!this.#uses(entry, one)) return false;
      const hasDone = one.outcome?.state === 'done' && one.outcome.token === tokenOf(one.name);
      return one.stopReason !== null || (one.phase !== 'running' && !hasDone);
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
    // With `run: one`, another server tries it in the meantime.
    const willRetry = isOneShot(entry) && entry.options.run === 'active';
    this.#fail(entry, token, willRetry ? now + RETRY_MS : Infinity);
  }

  #fail(entry: ServiceEntry, token: number, until: number): void {
    entry.giveUpReason = entry.why;
    entry.outcome = { token, state: 'failed', until };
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

const before = (entry: ServiceEntry, order: readonly ServiceEntry[]): readonly ServiceEntry[] =>
  order.slice(0, order.indexOf(entry));
