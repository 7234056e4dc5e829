/**
 * Runs the services of a profile: carries out the scheduler's effects, and reports the state of each service.
 * Source: core/services, docs/SERVICES.md.
 */
import { unreachable, type Cancel, type Clock, type Log } from '../../base/index.ts';
import type { Happening } from '../../core/events/index.ts';
import { met, type Sight } from '../../core/pair/index.ts';
import {
  Roster,
  type Addresses,
  type Ended,
  type Role,
  type ServiceOptions,
  type ServiceOrder,
  type Services,
  type ServiceStanding,
  type Situation,
  type Word,
} from '../../core/services/index.ts';
import type { PeerQuestions, Program, Programs, Registry } from '../../ports/index.ts';
import { serviceFaults, type ServiceFault } from './faults.ts';
import { HeldAddresses, type AddressStanding } from './held-addresses.ts';
import { nameOfOwner } from './pair-registry.ts';
import { RegisteredServices } from './registered.ts';
import { ServiceHandover } from './service-handover.ts';
import { RoleServices } from './service-lease.ts';

const LOOK_MS = 100;

export type ServiceRunnerParts = Readonly<{
  me: string;
  services: Services;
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
  questions: PeerQuestions;
  clock: Clock;
  log: Log;
  role: () => Role;
  /** For services with `run: one`. */
  registry: Readonly<{ port: Registry; name: string; heartbeatMs: number; leaseMs: number }>;
  /** The operators' overrides for services, as both servers keep them. */
  words: () => Readonly<Record<string, Word>>;
  /** What a service needs and does not have here; null if nothing is missing. */
  lackOf: (service: string) => string | null;
  filesOf: Situation['filesOf'];
  tell: (happening: Happening) => void;
  /**
   * Reports whether this server can run the services for which the pair may switch over (rule Yield). Not
   * called if there are none.
   */
  noted?: (sight: Sight) => void;
}>;

/** `since`: wall-clock time. */
export type HeldService = ServiceStanding &
  Readonly<{
    /** For how long no other server can have the service; 0 if this server does not have it. */
    holdsForMs: number;
  }>;

export class ServiceRunner {
  readonly #parts: ServiceRunnerParts;
  readonly #role: RoleServices;
  /** Null if the profile has no such services. */
  readonly #registered: RegisteredServices | null;
  readonly #roster: Roster;
  #isReady = false;
  #isDeciding = false;
  #hasBeenReady = false;
  #weakness: string | null = null;
  #whyLost = '';
  /** Null if the registry is responding, or if none is needed. */
  registrySilence: string | null = null;
  readonly handover: ServiceHandover;
  /** Services that were given up for another server, and until when this one avoids them. */
  readonly #avoided = new Map<string, number>();
  #looking: Cancel | null = null;
  readonly #addresses: HeldAddresses;

  constructor(parts: ServiceRunnerParts) {
    this.#parts = parts;
    const { services, programs, questions, leaseMs, role, registry, clock } = parts;
    const now = (): number => programs.now();
    const changed = (): void => {
      if (this.#looking !== null) this.#see();
    };
    this.#roster = new Roster(services, now());
    this.#addresses = new HeldAddresses(parts);
    const named = (run: ServiceOptions['run']): string[] =>
      Object.keys(services).filter((name) => services[name]?.run === run);
    this.#role = new RoleServices({
      services: named('active'),
      leaseMs,
      questions,
      now,
      role,
      running: () => (this.#hasBeenReady ? this.#roster.running : null),
      changed,
    });
    this.#registered =
      named('one').length === 0
        ? null
        : new RegisteredServices({
            services: named('one'),
            me: registry.name,
            registry: registry.port,
            heartbeatMs: registry.heartbeatMs,
            leaseMs: registry.leaseMs,
            now,
            clock,
            wants: (name) => this.#wants(name),
            runs: (name) => this.#roster.running.includes(name),
            changed,
            silent: (why) => {
              this.registrySilence = why;
              if (why === null) this.#say('The service registry is responding again');
              else this.#warn('LS_REGISTRY', serviceFaults.LS_REGISTRY(why));
            },
          });
    this.handover = new ServiceHandover({
      services,
      rpc: questions,
      clock,
      scheduler: this.#roster,
      registered: this.#registered,
      update: () => this.#see(),
    });
  }

  start(): void {
    const { programs, services, log } = this.#parts;
    const undoable = Object.entries(services)
      .filter(([, { down }]) => down.length > 0)
      .map(([name, options]) => this.#program(name, options, 0));
    programs.open(
      { undoable, addresses: this.#addresses.configured },
      {
        ready: (weakness) => this.#ready(weakness),
        begun: (name) => {
          this.#begun(name);
          this.stepped();
        },
        ended: (name, ending) => {
          this.#ended(name, ending);
          this.stepped();
        },
        hangs: (name, why) => {
          if (!this.#roster.hangs(name, why)) return;
          this.#warn('LS_SERVICE_STUCK', serviceFaults.LS_SERVICE_STUCK(name, why));
          this.#told(name, 'stuck', why);
        },
        said: (name, line) => {
          if (this.#roster.failure(name) === null) log.say({ level: 'info', text: `${name}: ${line}` });
        },
        address: (name, is, why) => this.#addresses.become(name, is, why),
        lost: (why) => {
          this.#isReady = false;
          this.#whyLost = why;
          this.#warn('LS_SERVICE_WARDEN', serviceFaults.LS_SERVICE_WARDEN(why));
        },
      },
    );
    this.#look();
    this.#registered?.start();
  }

  /** Called at each step of the pair, and of a program. */
  stepped(): void {
    if (this.#looking !== null) this.#see();
  }

  get standings(): readonly HeldService[] {
    const [now, wall] = [this.#parts.programs.now(), this.#parts.clock.wall()];
    return this.#roster.standings(this.#situation()).map((standing) => ({
      ...standing,
      why: standing.state === 'stands by' ? this.#whoHas(standing.name) : standing.why,
      since: Math.round(wall - (now - standing.since)),
      holdsForMs: standing.state === 'runs' ? Math.max(0, Math.round(this.#until(standing.name) - now)) : 0,
    }));
  }

  get addresses(): readonly AddressStanding[] {
    return this.#addresses.standings;
  }

  /**
   * Gives up a service so that another server can take it. If none does, this one takes it again. False if
   * the service is not here.
   */
  giveUp(name: string): boolean {
    if (!this.#isRegistered(name) || !this.#roster.running.includes(name)) return false;
    const { programs, registry } = this.#parts;
    this.#avoided.set(name, programs.now() + registry.leaseMs);
    this.#see();
    return true;
  }

  async close(): Promise<void> {
    this.#looking?.();
    this.#looking = null;
    this.handover.close();
    await this.#registered?.close();
    await this.#parts.programs.close();
  }

  #look(): void {
    this.#looking = this.#parts.clock.after(LOOK_MS, () => this.#look());
    this.#see();
  }

  #see(): void {
    const { programs } = this.#parts;
    this.#role.see();
    // This server has switched over, and may become active again at any time.
    if (this.#role.token === null && this.handover.scope === 'role') this.handover.cancel();
    programs.allow(
      Object.fromEntries(Object.keys(this.#parts.services).map((name) => [name, this.#until(name)])),
    );
    this.#addresses.renew();
    if (this.#isReady) this.#decide();
    this.#note();
    this.handover.checkStopped();
  }

  #note(): void {
    const { services, noted } = this.#parts;
    if (noted === undefined || !Object.values(services).some((one) => one.whenFailed === 'switchover'))
      return;
    const { unfit } = this.#roster;
    if (unfit === null) noted(met('no service has failed here'));
    else
      noted({
        isMet: false,
        value: `service ${unfit.name} has failed here`,
        why: `service ${unfit.name} has failed too often on the ${this.#parts.me}: ${unfit.why}`,
        remedy: `fix the cause, then run: lockstep service start ${unfit.name}`,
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
      let orders: readonly ServiceOrder[];
      do {
        orders = this.#roster.decide(this.#parts.programs.now(), this.#situation());
        for (const order of orders) this.#obey(order);
      } while (orders.length > 0);
    } finally {
      this.#isDeciding = false;
    }
  }

  /** For a service that does not follow the active server. */
  #whoHas(name: string): string {
    const owner = this.#registered?.owner(name) ?? null;
    return owner === null ? '' : `${nameOfOwner(owner)} has it`;
  }

  #isRegistered(name: string): boolean {
    return this.#parts.services[name]?.run === 'one';
  }

  #until(name: string): number {
    return (this.#isRegistered(name) ? this.#registered?.until(name) : this.#role.until) ?? -Infinity;
  }

  /** Whether this server should have a service with `run: one`. */
  #wants(name: string): boolean {
    const { words, services, programs } = this.#parts;
    const now = programs.now();
    const word = words()[name]?.is ?? (services[name]?.autostart === false ? 'stopped' : 'started');
    const isAvoided = (this.#avoided.get(name) ?? -Infinity) > now || this.#roster.gaveUp(name, now);
    return this.#isReady && word === 'started' && !isAvoided && this.handover.scope !== 'all';
  }

  #situation(): Situation {
    return {
      tokenOf: (name) => {
        if (this.#isRegistered(name))
          return this.#wants(name) ? (this.#registered?.token(name) ?? null) : null;
        return this.handover.scope === null ? this.#role.token : null;
      },
      obstacleOf: (name) => {
        const mayBegin = this.#isRegistered(name) || this.#role.waitsUntil(name) === null;
        return mayBegin ? this.#parts.lackOf(name) : 'the other server may still be running it';
      },
      words: this.#parts.words(),
      filesOf: this.#parts.filesOf,
    };
  }

  #obey(order: ServiceOrder): void {
    const { programs, services } = this.#parts;
    const options = services[order.name];
    if (options === undefined) return;
    switch (order.type) {
      case 'begin': {
        if (this.#roster.failure(order.name) === null)
          this.#say(`Service ${order.name} is starting here with token ${order.token}`);
        const program = this.#program(order.name, options, order.token);
        // A service without a command is only assigned to this server; no program starts.
        if (isProgram(options)) programs.begin(program);
        else this.#begun(order.name);
        return;
      }
      case 'end':
        this.#say(`Service ${order.name} is stopping here: ${order.why}`);
        if (isProgram(options)) return programs.end(order.name, options.stopTimeout);
        return this.#ended(order.name, { code: 0, why: order.why, by: 'order' });
      case 'check': {
        const program = { ...this.#program(order.name, options, 0), command: options.check, undo: null };
        void programs.check(program, options.checkTimeout).then((why) => {
          if (why !== null) this.#warn('LS_SERVICE_UNWELL', serviceFaults.LS_SERVICE_UNWELL(order.name, why));
          this.#roster.checked(order.name, why, programs.now());
        });
        return;
      }
      default:
        return unreachable(order);
    }
  }

  #program(name: string, { command, up, down, user }: ServiceOptions, token: number): Program {
    return {
      name,
      command: up.length > 0 ? up : command,
      undo: down.length > 0 ? down : null,
      user,
      variables: { LOCKSTEP_SERVICE: name, LOCKSTEP_TOKEN: String(token), LOCKSTEP_SERVER: this.#parts.me },
    };
  }

  #ready(weakness: string | null): void {
    if (weakness !== null && weakness !== this.#weakness)
      this.#warn('LS_SERVICE_OPEN', serviceFaults.LS_SERVICE_OPEN(weakness));
    this.#weakness = weakness;
    // Programs that the previous warden was running are gone now.
    for (const name of this.#roster.running)
      this.#ended(name, { code: null, why: this.#whyLost, by: 'itself' });
    this.#isReady = this.#hasBeenReady = true;
    this.#see();
  }

  #begun(name: string): void {
    this.#roster.begun(name, this.#parts.programs.now());
    this.#told(name, 'runs', '');
  }

  #ended(name: string, ending: Ended): void {
    const former = this.#roster.failure(name);
    const why = this.#roster.ended(name, ending, this.#parts.programs.now());
    const isFailed = this.#roster.failure(name) !== null;
    // Repeated failures are reported again only if the reason changes.
    if (isFailed && former === why) return;
    const isTriedAgain = isFailed && this.#roster.isTriedAgain(name);
    this.#say(`Service ${name} has ended here: ${ending.why}`);
    if (isFailed) this.#warn('LS_SERVICE_FAILED', serviceFaults.LS_SERVICE_FAILED(name, why, isTriedAgain));
    this.#told(name, isFailed ? 'failed' : 'ended', why);
    if (this.#isRegistered(name)) this.#registered?.soon();
    this.handover.checkStopped();
  }

  #told(service: string, present: string, why: string): void {
    this.#parts.tell({ type: 'service', fields: { service, present, why } });
  }

  #say(text: string): void {
    this.#parts.log.say({ level: 'info', text });
  }

  #warn(code: ServiceFault, text: string): void {
    this.#parts.log.say({ level: 'warn', code, text });
  }
}

/** True if the service runs a program. Other services are only assigned to a server. */
const isProgram = ({ command, up, folder }: ServiceOptions): boolean =>
  command.length > 0 || up.length > 0 || folder !== '';
