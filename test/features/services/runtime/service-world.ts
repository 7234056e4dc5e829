/**
 * Two servers that run one service, in virtual time. Each has the shipped runner, and programs with a warden
 * that never freezes. The pair is reduced to its rule: only a server that the record names may be active, and
 * only if the lock is free. The seed determines when servers die, freeze, lose each other and switch over, and when
 * their settings change. The registry is like one in a database, so a server that is cut off still reaches it.
 */
import type { RpcHandler, PeerRpc } from '../../../../src/ports/index.ts';
import type {
  ProgramSpec,
  ProgramEvents,
  Programs,
  ServiceRegistry,
} from '../../../../src/features/services/ports/index.ts';
import {
  KILL_AFTER_MS,
  type RegistryRow,
  type ServiceDefinitions,
  type ServiceOptions,
} from '../../../../src/features/services/core/index.ts';
import { ServiceRunner } from '../../../../src/features/services/runtime/index.ts';
import { LocalClock } from '../../../../src/verify/simulator/time/local-clock.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../../src/verify/simulator/time/sim-random.ts';

type Name = 'primary' | 'secondary';
const NAMES = ['primary', 'secondary'] as const;
const TICK_MS = 20;
const PEER_TIMEOUT_MS = 1_000;
export const LEASE_MS = 3_200;

export const plainService: ServiceOptions = {
  command: ['/opt/report'],
  folder: '',
  topic: '',
  settleTime: 5_000,
  up: [],
  down: [],
  run: 'active',
  user: '',
  needs: [],
  whenChanged: 'nothing',
  autostart: true,
  stopTimeout: 2_000,
  check: [],
  checkInterval: 30_000,
  checkTimeout: 10_000,
  checkFailures: 3,
  restartsMax: 1_000,
  restartPeriod: 600_000,
  whenFailed: 'nothing',
};

/** Simulates the warden, which keeps to the lease even if its server is frozen or dead. */
class SimPrograms implements Programs {
  readonly #world: ServiceWorld;
  readonly #server: Server;
  readonly #local: LocalClock;
  #events: ProgramEvents | null = null;
  #until = -Infinity;
  #isStopped = false;
  #isStarting = false;
  isEnding = false;

  constructor(world: ServiceWorld, server: Server, local: LocalClock) {
    this.#world = world;
    this.#server = server;
    this.#local = local;
  }

  holdAddresses(): void {
    // Without addresses.
  }

  open(_: unknown, events: ProgramEvents): void {
    this.#events = events;
    const { clock, random } = this.#world;
    // The warden of an earlier process has ended by then.
    const look = (): void => {
      if (this.#isStopped) return;
      if (this.#server.runs === null) this.#local.whenAwake(() => events.ready(null));
      else clock.after(100, look);
    };
    clock.after(random.below(500), look);
    const watch = (): void => {
      if (this.#isStopped) return;
      if (clock.now() >= this.#until) this.#ends('lease', KILL_AFTER_MS);
      clock.after(100, watch);
    };
    watch();
  }

  now(): number {
    return this.#world.clock.now();
  }

  setLeases(until: Readonly<Record<string, number>>): void {
    this.#until = until['report'] ?? -Infinity;
  }

  start({ name, command, variables }: ProgramSpec): void {
    const { clock, random } = this.#world;
    this.#isStarting = true;
    clock.after(random.below(20), () => {
      this.#isStarting = false;
      if (this.#isStopped) return;
      if (clock.now() >= this.#until)
        return this.#tell((events) => events.exited(name, { code: null, why: 'late', by: 'lease' }));
      this.isEnding = false;
      this.#server.command = command;
      this.#world.began(this.#server, Number(variables['LOCKSTEP_TOKEN']));
      this.#tell((events) => events.started(name));
    });
  }

  stop(name: string, timeoutMs: number): void {
    // The warden handles its messages in order.
    if (this.#isStarting) this.#world.clock.after(20, () => this.stop(name, timeoutMs));
    else this.#ends('order', timeoutMs);
  }

  healthCheck(): Promise<string | null> {
    return Promise.resolve(null);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Its server has died. */
  abandon(): void {
    this.#ends('lease', KILL_AFTER_MS);
    this.#isStopped = true;
  }

  #ends(by: 'order' | 'lease', timeoutMs: number): void {
    const { clock, random } = this.#world;
    if (this.#server.runs === null || (this.isEnding && by === 'order')) return;
    this.isEnding = true;
    const { runs } = this.#server;
    // On a busy machine, killing a process takes a while.
    clock.after(random.below(timeoutMs + 500), () => {
      if (this.#server.runs !== runs) return;
      this.#server.runs = null;
      this.#tell((events) => events.exited('report', { code: null, why: 'killed', by }));
    });
  }

  #tell(tell: (events: ProgramEvents) => void): void {
    if (!this.#isStopped) this.#local.whenAwake(() => this.#events !== null && tell(this.#events));
  }
}

class Server {
  readonly name: Name;
  /** The token of the program that is running, whatever the servers believe. */
  runs: number | null = null;
  command: readonly string[] = [];
  /** Its profile, which survives a restart. */
  services: ServiceDefinitions = {};
  /** Its copy of the only note. */
  note: string | null = null;
  state: 'DOWN' | 'WAITING' | 'SERVING' | 'PASSIVE_SYNC' | 'PASSIVE' = 'DOWN';
  token = 0;
  namesOther = false;
  attempts = false;
  heardAt = -Infinity;
  frozenAt: number | null = null;
  local: LocalClock | null = null;
  programs: SimPrograms | null = null;
  runner: ServiceRunner | null = null;
  readonly answerers = new Map<string, RpcHandler>();

  constructor(name: Name) {
    this.name = name;
  }

  get isAwake(): boolean {
    return this.state !== 'DOWN' && this.frozenAt === null;
  }
}

type WorldOptions = Readonly<{
  leases?: Readonly<Record<Name, number>>;
  services?: ServiceDefinitions;
  /** False: the servers don't agree on `run`. */
  hasNotes?: boolean;
}>;

export class ServiceWorld {
  readonly clock = new SimClock();
  readonly random: SimRandom;
  readonly servers: Readonly<Record<Name, Server>> = {
    primary: new Server('primary'),
    secondary: new Server('secondary'),
  };
  readonly overlaps: string[] = [];
  readonly #leases: Readonly<Record<Name, number>>;
  #record: Readonly<{ epoch: number; named: readonly Name[] }> = { epoch: 0, named: NAMES };
  #isCut = false;
  #row: RegistryRow = { owner: null, token: 0, beats: 0 };
  #note: string | null = null;
  readonly #hasNotes: boolean;

  constructor(
    seed: number,
    {
      leases = { primary: LEASE_MS, secondary: LEASE_MS },
      services = { report: plainService },
      hasNotes = true,
    }: WorldOptions = {},
  ) {
    this.random = new SimRandom(seed);
    this.#leases = leases;
    this.#hasNotes = hasNotes;
    for (const name of NAMES) {
      this.servers[name].services = services;
      this.start(name);
    }
  }

  /** Changes the profile of a server. If it is running, it takes the change as soon as it is awake. */
  change(name: Name, services: ServiceDefinitions): void {
    const server = this.servers[name];
    server.services = services;
    server.local?.whenAwake(() => server.runner?.change(services));
  }

  /** Applies one of these settings again and again. The second server gets them late, or never. */
  injectChanges(choices: readonly ServiceDefinitions[], ms: number): void {
    const { clock, random } = this;
    const [pauseMs, lateMs] = [random.below(8_000), random.below(random.oneOf([50, 3_000]))];
    if (pauseMs + lateMs > ms) return;
    clock.after(pauseMs, () => {
      const first = this.servers[random.oneOf(NAMES)];
      const services = random.oneOf(choices);
      const mayApply = !this.#isCut && first.isAwake && this.#other(first).isAwake;
      if (mayApply) this.change(first.name, services);
      clock.after(lateMs, () => {
        if (mayApply && random.chance(0.7)) this.change(this.#other(first).name, services);
        this.injectChanges(choices, ms - pauseMs - lateMs - 1);
      });
    });
  }

  began(server: Server, token: number): void {
    if (server.runs !== null) this.overlaps.push(`${this.clock.now()}: twice on the ${server.name}`);
    server.runs = token;
    const other = this.#other(server);
    if (other.runs !== null)
      this.overlaps.push(
        `${this.clock.now()}: ${server.name} with ${token}, and ${other.name} with ${other.runs}`,
      );
  }

  /** One after the other, for this long. */
  async injectFaults(ms: number): Promise<void> {
    const end = this.clock.now() + ms;
    while (this.clock.now() < end) {
      await this.clock.run(100 + this.random.below(6_000));
      const server = this.servers[this.random.oneOf(NAMES)];
      const forMs = 50 + this.random.below(this.random.chance(0.5) ? 2_000 : 12_000);
      this.random.oneOf([
        () => this.#kill(server, forMs),
        () => this.#freeze(server, forMs),
        () => this.#cut(forMs),
        () => void this.#switchover(),
      ])();
    }
  }

  /** Ends all faults. Returns which server has the service after a while. */
  async runWithoutFaults(ms: number): Promise<Name[]> {
    await this.clock.run(ms);
    return NAMES.filter((name) => this.servers[name].runs !== null);
  }

  start(name: Name): void {
    const server = this.servers[name];
    if (server.state !== 'DOWN') return;
    const local = new LocalClock(this.clock);
    Object.assign(server, {
      state: 'WAITING',
      heardAt: -Infinity,
      attempts: false,
      namesOther: false,
      local,
    });
    server.answerers.clear();
    server.programs = new SimPrograms(this, server, local);
    server.runner = new ServiceRunner({
      me: name,
      services: server.services,
      leaseMs: this.#leases[name],
      addresses: {},
      addressMs: PEER_TIMEOUT_MS,
      takesClients: () => server.state === 'SERVING',
      programs: server.programs,
      rpc: this.#rpc(server, local),
      clock: local,
      log: { write: () => undefined },
      role: () => ({
        token: server.state === 'SERVING' ? server.token : null,
        isAlone: !server.namesOther && !server.attempts,
        isJoining: server.state === 'PASSIVE_SYNC',
      }),
      ...(this.#hasNotes ? { metadata: this.#metadata(server, local) } : {}),
      registry: { port: this.#registry(name, local), name, heartbeatMs: 1_000, leaseMs: 5_000 },
      overrides: () => ({}),
      unmetNeedOf: () => null,
      filesOf: () => null,
      emit: () => undefined,
    });
    server.runner.start(server.command.length > 0);
    const tick = (): void => {
      const { state } = server;
      this.#tick(server);
      if (server.state !== state) server.runner?.onTransition();
      local.after(TICK_MS, tick);
    };
    tick();
  }

  #other(server: Server): Server {
    return this.servers[server.name === 'primary' ? 'secondary' : 'primary'];
  }

  /** A note is committed if the record still names this term, and the other server has it or is not named. */
  #metadata(server: Server, local: LocalClock) {
    const write = (_: string, text: string, __: null, done: () => void): void => {
      const { token } = server;
      const commit = (): void => {
        if (server.state !== 'SERVING' || this.#record.epoch !== token) return;
        const isWaiting = server.namesOther && (this.#isCut || !this.#other(server).isAwake);
        if (isWaiting) return void local.after(TICK_MS, commit);
        server.note = this.#note = text;
        done();
      };
      local.after(this.random.below(50), commit);
    };
    return { read: () => server.note, write };
  }

  #registry(me: Name, local: LocalClock): ServiceRegistry {
    const ask = <T>(answer: () => T): Promise<T> =>
      new Promise((settle) => void local.after(this.random.below(50), () => settle(answer())));
    const set = (owner: Name | null, token: number): number =>
      (this.#row = { owner, token, beats: this.#row.beats + 1 }).token;
    const isMine = (token: number): boolean => this.#row.owner === me && this.#row.token === token;
    return {
      join: () => Promise.resolve(null),
      read: () => ask(() => new Map([['report', this.#row]])),
      acquire: (_, { token, beats }) => ask(() => (this.#row.beats === beats ? set(me, token + 1) : null)),
      renew: (_, token) => ask(() => isMine(token) && set(me, token) > 0),
      release: (_, token) => ask(() => void (isMine(token) && set(null, token))),
      close: () => Promise.resolve(),
    };
  }

  #rpc(server: Server, local: LocalClock): PeerRpc {
    const other = this.#other(server);
    const isConnected = (): boolean => !this.#isCut && other.state !== 'DOWN';
    return {
      handle: (subject, answerer) => void server.answerers.set(subject, answerer),
      request: (subject, question, msMax = 10_000) =>
        new Promise((settle) => {
          local.after(msMax, () => settle({ kind: 'silent', why: 'late' }));
          this.clock.after(this.random.below(50), () => {
            if (!isConnected()) return;
            other.local?.whenAwake(() => {
              void other.answerers
                .get(subject)?.(question)
                .then((value) =>
                  this.clock.after(this.random.below(50), () => {
                    if (isConnected()) local.whenAwake(() => settle({ kind: 'answered', value }));
                  }),
                );
            });
          });
        }),
      fetch: () => Promise.resolve({ kind: 'silent', why: 'not here' }),
    };
  }

  #tick(server: Server): void {
    const other = this.#other(server);
    const now = this.clock.now();
    if (!this.#isCut && other.isAwake) server.heardAt = now;
    // The standby applies a committed note a moment later.
    const isFollowing =
      server.heardAt === now && other.state === 'SERVING' && server.state.startsWith('PASSIVE');
    if (isFollowing && server.note !== this.#note && this.random.chance(0.1)) server.note = this.#note;
    const sees = now - server.heardAt < PEER_TIMEOUT_MS;
    const isNamed = this.#record.named.includes(server.name);
    const isFree =
      other.state !== 'SERVING' || (other.frozenAt !== null && now - other.frozenAt > PEER_TIMEOUT_MS);
    switch (server.state) {
      case 'SERVING':
        // It takes a while until the contents of the record are known.
        if (this.#record.epoch !== server.token) {
          if (this.random.chance(0.2)) server.state = 'WAITING';
        } else if (server.namesOther && !sees) {
          if (this.random.chance(0.1)) this.#write(server, false);
        } else if (server.attempts) {
          if (this.random.chance(0.3)) this.#write(server, true);
        } else if (!server.namesOther && sees && other.state === 'PASSIVE_SYNC')
          server.attempts = this.random.chance(0.1);
        return;
      case 'WAITING':
        if (sees && other.state === 'SERVING') server.state = 'PASSIVE_SYNC';
        else if (isNamed && isFree && this.random.chance(0.1)) this.#claim(server);
        return;
      case 'PASSIVE_SYNC':
        if (!sees || other.state !== 'SERVING') server.state = 'WAITING';
        else if (isNamed && this.#record.epoch === other.token) server.state = 'PASSIVE';
        return;
      case 'PASSIVE':
        if (!isNamed) server.state = 'WAITING';
        else if (!sees && isFree) this.#claim(server);
        else if (other.state !== 'SERVING' && this.random.chance(0.2)) this.#claim(server);
        return;
      case 'DOWN':
    }
  }

  #claim(server: Server): void {
    this.#record = { epoch: this.#record.epoch + 1, named: [server.name] };
    Object.assign(server, {
      note: this.#note,
      token: this.#record.epoch,
      state: 'SERVING',
      namesOther: false,
      attempts: false,
    });
  }

  #write(server: Server, namesOther: boolean): void {
    this.#record = { ...this.#record, named: namesOther ? NAMES : [server.name] };
    Object.assign(server, { namesOther, attempts: false });
  }

  #kill(server: Server, forMs: number): void {
    if (server.state === 'DOWN') return;
    server.local?.end();
    server.programs?.abandon();
    Object.assign(server, { state: 'DOWN', frozenAt: null });
    this.clock.after(forMs, () => this.start(server.name));
  }

  #freeze(server: Server, forMs: number): void {
    const { local } = server;
    if (!server.isAwake || local === null) return;
    server.frozenAt = this.clock.now();
    local.freeze(false);
    this.clock.after(forMs, () => {
      if (server.local !== local) return;
      server.frozenAt = null;
      local.thaw();
    });
  }

  #cut(forMs: number): void {
    this.#isCut = true;
    this.clock.after(forMs, () => (this.#isCut = false));
  }

  async #switchover(): Promise<void> {
    const active = NAMES.map((name) => this.servers[name]).find(({ state }) => state === 'SERVING');
    if (active?.namesOther !== true) return;
    await active.runner?.handover.stopServices('role');
    if (active.state === 'SERVING' && active.namesOther) active.state = 'WAITING';
  }
}
