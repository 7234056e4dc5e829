/**
 * Runs the services of a profile: carries out the scheduler's effects, and reports the state of each service.
 * Source: features/services/core, docs/features/services.md.
 */
import { unreachable, type Cancel, type Clock, type Log } from '../../../base/index.ts';
import type { EventPayload } from '../../../core/events/index.ts';
import { checkPassed, type CheckResult } from '../../../core/pair/index.ts';
import {
  OUTDATED_TEXTS,
  ServiceScheduler,
  type Addresses,
  type ProcessExit,
  type ServiceRole,
  type ServiceOptions,
  type ServiceEffect,
  type ServiceDefinitions,
  type ServiceStatus,
  type SchedulerInput,
  type OperatorOverride,
} from '../core/index.ts';
import type { PeerRpc } from '../../../ports/index.ts';
import type { FolderObstacle, ProgramSpec, Programs, ServiceRegistry } from '../ports/index.ts';
import type { FloatingAddressStatus, ServiceView } from '../../../reports/index.ts';
import { serviceErrors, type ServiceErrorCode } from './errors.ts';
import { FloatingAddresses } from './floating-addresses.ts';
import { LastingConditions } from './lasting-conditions.ts';
import { nameOfOwner } from './pair-registry.ts';
import { RegisteredServices } from './registered-services.ts';
import { ServiceHandover } from './service-handover.ts';
import { RoleServices } from './role-services.ts';
import { RunAgreement, type RunAgreementDeps } from './run-agreement.ts';

const POLL_MS = 100;
/** A shorter failure of the registry or a folder, and a shorter gap after a lease has ended, are normal. */
const TOLERATED_MS = 10_000;

export type ServiceRunnerDeps = Readonly<{
  me: string;
  /** The services at the start. */
  services: ServiceDefinitions;
  leaseMs: number;
  addresses: Addresses;
  /**
   * Time without a message from this server after which its addresses are removed. This must happen before
   * the other server takes over.
   */
  addressMs: number;
  /** True while clients are accepted here. */
  takesClients: () => boolean;
  programs: Programs;
  rpc: PeerRpc;
  clock: Clock;
  log: Log;
  role: () => ServiceRole;
  /** Absent on a member, which has no other server. */
  metadata?: RunAgreementDeps['metadata'];
  /** For services with `run: one`. */
  registry: Readonly<{ port: ServiceRegistry; name: string; heartbeatMs: number; leaseMs: number }>;
  /** The operators' overrides for services, as both servers keep them. */
  overrides: () => Readonly<Record<string, OperatorOverride>>;
  /** What a service needs and does not have here; null if nothing is missing. */
  unmetNeedOf: (service: string) => string | null;
  filesOf: SchedulerInput['filesOf'];
  emit: (event: EventPayload) => void;
  /**
   * Reports whether this server can run the services for which the pair may switch over (rule Yield). Not
   * called if there are none.
   */
  reportHealth?: (result: CheckResult) => void;
}>;

export class ServiceRunner {
  readonly #deps: ServiceRunnerDeps;
  #services: ServiceDefinitions;
  readonly #role: RoleServices;
  readonly #registered: RegisteredServices;
  readonly #agreement: RunAgreement | null;
  readonly #scheduler: ServiceScheduler;
  /** False until there is something for the warden to do. */
  #isOpen = false;
  #isReady = false;
  #isDeciding = false;
  #hasBeenReady = false;
  #reportsHealth = false;
  #isolationWarning: string | null = null;
  #whyLost = '';
  /** Null if the registry is responding, or if none is needed. */
  registryFailure: string | null = null;
  readonly handover: ServiceHandover;
  /** Services that were given up for another server, and until when this one avoids them. */
  readonly #avoided = new Map<string, number>();
  #cancelPoll: Cancel | null = null;
  readonly #addresses: FloatingAddresses;
  readonly #missing: LastingConditions;
  readonly #blocked = new LastingConditions(TOLERATED_MS);
  #registryFailedAt = Infinity;

  constructor(deps: ServiceRunnerDeps) {
    this.#deps = deps;
    const { services, programs, rpc, leaseMs, role, registry, metadata, clock } = deps;
    this.#services = services;
    const now = (): number => programs.now();
    const changed = (): void => {
      if (this.#cancelPoll !== null) this.#update();
    };
    this.#scheduler = new ServiceScheduler(services, now());
    this.#addresses = new FloatingAddresses(deps);
    this.#missing = new LastingConditions(TOLERATED_MS + Math.max(leaseMs, registry.heartbeatMs));
    this.#role = new RoleServices({
      services: () => this.#names,
      leaseMs,
      rpc,
      now,
      role,
      running: () => (this.#hasBeenReady ? this.#scheduler.running : null),
      changed,
    });
    this.#registered = new RegisteredServices({
      services: () => this.#scheduler.namesWith('one'),
      me: registry.name,
      registry: registry.port,
      heartbeatMs: registry.heartbeatMs,
      leaseMs: registry.leaseMs,
      now,
      clock,
      wants: (name) => this.#wants(name),
      runs: (name) => this.#isRegistered(name) && this.#scheduler.running.includes(name),
      changed,
      onAvailability: (why) => {
        this.registryFailure = why;
        this.#registryFailedAt = why === null ? Infinity : Math.min(this.#registryFailedAt, now());
        if (why === null) this.#info('The service registry is responding again');
        else this.#warn('LS_REGISTRY', serviceErrors.LS_REGISTRY(why));
      },
    });
    const parts = { scheduler: this.#scheduler, role: this.#role, registered: this.#registered };
    this.#agreement =
      metadata === undefined ? null : new RunAgreement({ ...deps, ...parts, metadata, now, changed });
    this.handover = new ServiceHandover({
      ...{ ...parts, rpc, clock },
      services: () => this.#services,
      update: () => this.#update(),
    });
  }

  /** `mustCleanUp`: an earlier process of this server may have left programs or mounts, even if the profile has none. */
  start(mustCleanUp = false): void {
    if (mustCleanUp || Object.keys({ ...this.#services, ...this.#deps.addresses }).length > 0) this.#open();
    this.#poll();
    this.#registered.start();
  }

  /** Continues with new settings. Returns before services have stopped or started. */
  change(services: ServiceDefinitions): void {
    if (this.#cancelPoll === null) return;
    const failed = Object.keys(this.#services).filter((name) => this.#scheduler.failure(name) !== null);
    this.#services = services;
    this.#scheduler.change(services, this.#deps.programs.now());
    this.#agreement?.change(services);
    // Ends the alerts about failures with the old settings.
    for (const name of failed.filter((one) => this.#scheduler.failure(one) === null))
      this.#emitEvent(name, 'ended', OUTDATED_TEXTS[Object.hasOwn(services, name) ? 'changed' : 'removed']);
    if (!this.#isOpen && Object.keys(services).length > 0) this.#open();
    this.#update();
    this.#registered.scheduleRound();
  }

  /** False if this server has had neither services nor addresses. */
  get isInUse(): boolean {
    return this.#isOpen;
  }

  get stopMsMax(): number {
    return this.#scheduler.stopMsMax;
  }

  #open(): void {
    const { programs, log } = this.#deps;
    this.#isOpen = true;
    const undoable = Object.entries(this.#services)
      .filter(([, { down }]) => down.length > 0)
      .map(([name, options]) => this.#program(name, options, 0));
    programs.open(
      { undoable, addresses: this.#addresses.configured },
      {
        ready: (isolationWarning) => this.#onReady(isolationWarning),
        started: (name) => {
          this.#onStarted(name);
          this.onTransition();
        },
        exited: (name, exit) => {
          this.#onExited(name, exit);
          this.onTransition();
        },
        stuck: (name, why) => {
          if (this.#scheduler.optionsOf(name) === null || !this.#scheduler.onStuck(name, why)) return;
          this.#warn('LS_SERVICE_STUCK', serviceErrors.LS_SERVICE_STUCK(name, why));
          this.#emitEvent(name, 'stuck', why);
        },
        output: (name, line) => {
          if (this.#scheduler.failure(name) === null) log.write({ level: 'info', text: `${name}: ${line}` });
        },
        address: (name, is, why) => this.#addresses.report(name, is, why),
        lost: (why) => {
          this.#isReady = false;
          this.#whyLost = why;
          this.#addresses.forget();
          this.#warn('LS_SERVICE_WARDEN', serviceErrors.LS_SERVICE_WARDEN(why));
        },
      },
    );
  }

  /** Called at each step of the pair, and of a program. */
  onTransition(): void {
    if (this.#cancelPoll !== null) this.#update();
  }

  get statuses(): readonly ServiceView[] {
    const [now, wall] = [this.#deps.programs.now(), this.#deps.clock.wall()];
    const wallTimeOf = (at: number): number => Math.round(wall - (now - at));
    return this.#scheduler.statuses(this.#schedulerInput()).map((status) => {
      const { name, state } = status;
      const [missingSince, obstacle] = [this.#missing.since(name, now), this.#lastingObstacleOf(name)];
      return {
        ...status,
        why: state === 'stands by' ? this.#describeOwner(name) : (obstacle?.why ?? status.why),
        since: wallTimeOf(status.since),
        holdsForMs: state === 'runs' ? Math.max(0, Math.round(this.#until(name) - now)) : 0,
        ...(missingSince !== null && { missingSince: wallTimeOf(missingSince) }),
        ...(obstacle !== null && { isBlocked: true }),
      };
    });
  }

  /** Null unless the registry has been failing for some time, and a service needs it. */
  get lastingRegistryFailure(): string | null {
    const hasLasted = this.#deps.programs.now() - this.#registryFailedAt >= TOLERATED_MS;
    return hasLasted && this.#scheduler.namesWith('one').length > 0 ? this.registryFailure : null;
  }

  get addresses(): readonly FloatingAddressStatus[] {
    return this.#addresses.statuses;
  }

  /** Null if this server could set its floating addresses, as far as is known. */
  get whyAddressUnusable(): Pick<CheckResult, 'why' | 'remedy'> | null {
    const remedy = 'correct that on its machine; see docs/clients/listeners.md';
    const isLost = !this.#isReady && this.#whyLost !== '';
    const failed = this.addresses.find(({ is }) => isLost || is === 'failed');
    if (failed === undefined) return null;
    return {
      why: `it can't set the floating address ${failed.address}: ${isLost ? this.#whyLost : failed.why}`,
      remedy,
    };
  }

  /**
   * Gives up a service so that another server can take it. If none does, this one takes it again. False if
   * the service is not here.
   */
  giveUp(name: string): boolean {
    if (!this.#isRegistered(name) || !this.#scheduler.running.includes(name)) return false;
    const { programs, registry } = this.#deps;
    this.#avoided.set(name, programs.now() + registry.leaseMs);
    this.#update();
    return true;
  }

  async close(): Promise<void> {
    this.#cancelPoll?.();
    this.#cancelPoll = null;
    this.handover.close();
    await this.#registered.close();
    await this.#deps.programs.close();
  }

  #poll(): void {
    this.#cancelPoll = this.#deps.clock.after(POLL_MS, () => this.#poll());
    this.#update();
  }

  #update(): void {
    this.#role.update();
    // This server has switched over, and may become active again at any time.
    if (this.#role.token === null && this.handover.scope === 'role') this.handover.cancel();
    if (!this.#isOpen) return;
    this.#agreement?.update();
    this.#setLeases();
    this.#addresses.renew();
    if (this.#isReady) this.#decide();
    this.#watchServices();
    this.#reportHealth();
    this.handover.checkStopped();
  }

  #setLeases(): void {
    this.#deps.programs.setLeases(Object.fromEntries(this.#names.map((name) => [name, this.#until(name)])));
  }

  /** The services of the profile, and removed ones that have not stopped yet. */
  get #names(): string[] {
    return [...new Set([...Object.keys(this.#services), ...this.#scheduler.running])];
  }

  /** Finds the services that should work and don't. */
  #watchServices(): void {
    const { programs } = this.#deps;
    const statuses = this.#scheduler.statuses(this.#schedulerInput());
    const isMissing = ({ name, state }: ServiceStatus): boolean =>
      state === 'waits' ||
      (state === 'stands by' && this.#isRegistered(name) && this.#registered.owner(name) === null);
    this.#missing.update(
      statuses.filter(isMissing).map(({ name }) => name),
      programs.now(),
    );
    const { running } = this.#scheduler;
    this.#blocked.update(
      running.filter((name) => programs.obstacleOf?.(name)),
      programs.now(),
    );
    for (const name of running) {
      const obstacle = this.#lastingObstacleOf(name);
      this.#scheduler.onFolderCheck(name, obstacle?.of === 'folder' ? obstacle.why : null);
    }
  }

  #lastingObstacleOf(name: string): FolderObstacle | null {
    const { programs } = this.#deps;
    return this.#blocked.since(name, programs.now()) === null ? null : (programs.obstacleOf?.(name) ?? null);
  }

  #reportHealth(): void {
    const { reportHealth } = this.#deps;
    // Continues after the last such service was removed, so that its failure ends.
    this.#reportsHealth ||= Object.values(this.#services).some((one) => one.whenFailed === 'switchover');
    if (reportHealth === undefined || !this.#reportsHealth) return;
    const { failedService } = this.#scheduler;
    const hasFolder = (this.#scheduler.optionsOf(failedService?.name ?? '')?.folder ?? '') !== '';
    if (failedService === null) reportHealth(checkPassed('no service has failed here'));
    else
      reportHealth({
        isMet: false,
        value: `service ${failedService.name} has failed here`,
        why: `service ${failedService.name} ${hasFolder ? "can't process its files" : 'has failed too often'} on the ${this.#deps.me}: ${failedService.why}`,
        remedy: `fix the cause, then run: lockstep service start ${failedService.name}`,
      });
  }

  /**
   * Repeats until there is nothing left to do. A service without a command starts and ends immediately, and
   * must not delay the next one.
   */
  #decide(): void {
    // If a service ends while it is being told to, the next call handles that.
    if (this.#isDeciding) return;
    this.#isDeciding = true;
    try {
      let effects: readonly ServiceEffect[];
      do {
        effects = this.#scheduler.decide(this.#deps.programs.now(), this.#schedulerInput());
        for (const effect of effects) this.#execute(effect);
      } while (effects.length > 0);
    } finally {
      this.#isDeciding = false;
    }
  }

  /** For a service that does not follow the active server. */
  #describeOwner(name: string): string {
    if (!this.#isRegistered(name)) return '';
    const owner = this.#registered.owner(name);
    if (owner !== null) return `${nameOfOwner(owner)} has it`;
    const { registryFailure } = this;
    return (
      this.#disagreement(name) ??
      (registryFailure === null ? '' : `the registry can't be used: ${registryFailure}`)
    );
  }

  #isRegistered(name: string): boolean {
    return this.#scheduler.optionsOf(name)?.run === 'one';
  }

  /** Returns null if the service may start here with its value of `run`. */
  #disagreement(name: string): string | null {
    return this.#agreement?.blockerOf(name, this.#isRegistered(name) ? 'one' : 'active') ?? null;
  }

  #until(name: string): number {
    return this.#isRegistered(name) ? this.#registered.until(name) : this.#role.until;
  }

  /** Whether this server should have a service with `run: one`. */
  #wants(name: string): boolean {
    const { overrides, programs } = this.#deps;
    const options = this.#services[name];
    if (options?.run !== 'one' || !this.#isRegistered(name) || this.#disagreement(name) !== null)
      return false;
    const now = programs.now();
    const override = overrides()[name]?.is ?? (options.autostart ? 'started' : 'stopped');
    const isAvoided = (this.#avoided.get(name) ?? -Infinity) > now || this.#scheduler.gaveUp(name, now);
    return this.#isReady && override === 'started' && !isAvoided && this.handover.scope !== 'all';
  }

  #schedulerInput(): SchedulerInput {
    return {
      tokenOf: (name) => {
        if (this.#isRegistered(name)) return this.#wants(name) ? this.#registered.token(name) : null;
        return this.handover.scope === null ? this.#role.token : null;
      },
      blockerOf: (name) => {
        const mayStart = this.#isRegistered(name) || this.#role.waitsUntil(name) === null;
        return (
          this.#disagreement(name) ??
          (mayStart ? this.#deps.unmetNeedOf(name) : 'the other server may still be running it')
        );
      },
      overrides: this.#deps.overrides(),
      filesOf: this.#deps.filesOf,
    };
  }

  #execute(effect: ServiceEffect): void {
    const { programs } = this.#deps;
    const options = this.#scheduler.optionsOf(effect.name);
    if (options === null) return;
    switch (effect.type) {
      case 'begin': {
        if (this.#scheduler.failure(effect.name) === null)
          this.#info(`Service ${effect.name} is starting here with token ${effect.token}`);
        const program = this.#program(effect.name, options, effect.token);
        // After a change of `run`, the warden still has the lease of the other kind.
        this.#setLeases();
        // A service without a command is only assigned to this server; no program starts.
        if (isProgram(options)) programs.start(program);
        else this.#onStarted(effect.name);
        return;
      }
      case 'end':
        this.#info(`Service ${effect.name} is stopping here: ${effect.why}`);
        if (isProgram(options)) return programs.stop(effect.name, options.stopTimeout);
        return this.#onExited(effect.name, { code: 0, why: effect.why, by: 'order' });
      case 'check': {
        const program = { ...this.#program(effect.name, options, 0), command: options.check, undo: null };
        void programs.healthCheck(program, options.checkTimeout).then((why) => {
          if (this.#scheduler.optionsOf(effect.name) !== options) return;
          if (why !== null)
            this.#warn('LS_SERVICE_UNWELL', serviceErrors.LS_SERVICE_UNWELL(effect.name, why));
          this.#scheduler.onHealthCheck(effect.name, why, programs.now());
        });
        return;
      }
      default:
        return unreachable(effect);
    }
  }

  #program(name: string, options: ServiceOptions, token: number): ProgramSpec {
    const { command, up, down, check, user, folder, topic, settleTime } = options;
    return {
      name,
      command: up.length > 0 ? up : command,
      undo: down.length > 0 ? down : null,
      // It may be on the disk that `up` mounts.
      checker: up.length > 0 ? undefined : check[0],
      user,
      variables: { LOCKSTEP_SERVICE: name, LOCKSTEP_TOKEN: String(token), LOCKSTEP_SERVER: this.#deps.me },
      ...(folder === '' ? {} : { inbox: { folder, topic, settleTime } }),
    };
  }

  #onReady(isolationWarning: string | null): void {
    if (isolationWarning !== null && isolationWarning !== this.#isolationWarning)
      this.#warn('LS_SERVICE_OPEN', serviceErrors.LS_SERVICE_OPEN(isolationWarning));
    this.#isolationWarning = isolationWarning;
    // Programs that the previous warden was running are gone now.
    for (const name of this.#scheduler.running)
      this.#onExited(name, { code: null, why: this.#whyLost, by: 'itself' });
    this.#isReady = this.#hasBeenReady = true;
    this.#update();
  }

  #onStarted(name: string): void {
    this.#scheduler.onStarted(name, this.#deps.programs.now());
    this.#emitEvent(name, 'runs', '');
  }

  #onExited(name: string, exit: ProcessExit): void {
    // An inbox service may report its end after the loss of the warden has ended it.
    if (this.#scheduler.optionsOf(name) === null) return;
    const previous = this.#scheduler.failure(name);
    const why = this.#scheduler.onExited(name, exit, this.#deps.programs.now());
    const isFailed = this.#scheduler.failure(name) !== null;
    // Repeated failures are reported again only if the reason changes.
    if (isFailed && previous === why) return;
    const willRetry = isFailed && this.#scheduler.willRetry(name);
    this.#info(`Service ${name} has ended here: ${exit.why}`);
    if (isFailed) this.#warn('LS_SERVICE_FAILED', serviceErrors.LS_SERVICE_FAILED(name, why, willRetry));
    this.#emitEvent(name, isFailed ? 'failed' : 'ended', why);
    if (this.#isRegistered(name)) this.#registered.scheduleRound();
    this.handover.checkStopped();
  }

  #emitEvent(service: string, present: string, why: string): void {
    this.#deps.emit({ type: 'service', fields: { service, present, why } });
  }

  #info(text: string): void {
    this.#deps.log.write({ level: 'info', text });
  }

  #warn(code: ServiceErrorCode, text: string): void {
    this.#deps.log.write({ level: 'warn', code, text });
  }
}

/** True if the service runs a program. Other services are only assigned to a server. */
const isProgram = ({ command, up, folder }: ServiceOptions): boolean =>
  command.length > 0 || up.length > 0 || folder !== '';
