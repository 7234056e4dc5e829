/**
 * One machine of the pair: its clock, disk, port and connection to the gateway, and the server process if it
 * is running. The methods are the faults that can happen to it.
 */
import { JMS_PROTOCOLS, type Clock, type Log, type ServerName } from '../../../base/index.ts';
import type { Broker } from '../../../core/broker/index.ts';
import { stepPair, type Stamp } from '../../../core/pair/index.ts';
import type { Forwards } from '../../../features/forwards/options.ts';
import { ForwardsPlugin } from '../../../features/forwards/runtime/index.ts';
import {
  JournalError,
  waitForResources,
  withTimeout,
  type Arbiter,
  type ArbiterEvents,
  type Channel,
} from '../../../ports/index.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import { SimDisk, type SimDiskDeps } from '../disk/sim-disk.ts';
import { SimStoreRoot } from '../disk/sim-store.ts';
import { SimListener } from '../network/sim-listener.ts';
import type { SimNetwork } from '../network/sim-network.ts';
import { ServerCore } from '../../../runtime/server/index.ts';
import { createSimArbiter } from '../share/sim-arbiter.ts';
import { SimGateway } from '../share/sim-gateway.ts';
import type { SimShare } from '../share/sim-share.ts';
import { LocalClock } from '../time/local-clock.ts';
import { SimRandom } from '../time/sim-random.ts';
import type { SimWitness } from '../witness/sim-witness.ts';
import { createSimWitnessArbiter } from '../witness/witness-arbiter.ts';
import type { Plant } from './plant.ts';
import { CURRENT_RELEASE, type SimRelease } from './sim-release.ts';
import { SimRpc } from './sim-rpc.ts';
import { simSettings, type SimServerRequest } from './server-settings.ts';

/** Duration of one disk operation, as with a data-centre SSD. */
const DISK_MS = 0.8;
const GATEWAY_MS = 0.5;

/**
 * Maximum duration of a turn of a server's event loop. Sometimes one takes longer, for example during garbage
 * collection.
 */
const TURN_MS_MAX = 2;
const LONG_TURN_MS_MAX = 50;
const LONG_TURN_PART = 1 / 50;

/** As in server.ts. */
const STOP_MS_MAX = 20_000;
export const EXIT_CODES = { done: 0, fault: 1, stopped: 7, again: 142 } as const;

export type SimMachineDeps = Readonly<{
  request: Omit<SimServerRequest, 'newPair' | 'plugins'> & Readonly<{ forwards: Forwards; hasAmqp: boolean }>;
  journal: SimDiskDeps['journal'];
  /** The time of the simulated world. */
  clock: Clock;
  share: SimShare;
  witness: SimWitness | null;
  network: SimNetwork;
  other: () => SimMachine;
  /** Returns the connections of one process to the systems that it forwards to. */
  forwarding: (process: LocalClock) => Forwarding;
  log: Log;
  seed: number;
  plant: Plant;
  release: SimRelease;
  events: SimMachineEvents;
}>;

type SimMachineEvents = Readonly<{
  onTransition: (server: ServerCore) => void;
  onCommit: (server: ServerCore, stamp: Stamp) => void;
  /** The process stopped unexpectedly, or could not start. */
  onExit: (machine: SimMachine, why: string) => void;
}>;

export class SimMachine {
  readonly name: ServerName;
  readonly disk: SimDisk;
  readonly gateway: SimGateway;
  readonly port: SimListener;
  /** The clock of the server's keeper. */
  clock: LocalClock;
  /** The witness in its profile; null for the share. Change it only while no process is running. */
  witness: SimWitness | null;
  /** The forwards of the latest process. */
  forwards: ForwardsPlugin | null = null;
  /** The code with which the last process exited; null if it is running or was killed. */
  exitCode: number | null = null;
  /** What a start needs and the machine does not have yet, such as its address; null if nothing. */
  missing: string | null = null;
  /** A bug of the installed release: it throws while a message with such a payload is being applied. */
  throwsAt: ((payload: string) => boolean) | null = null;
  #process: LocalClock | null = null;
  #server: ServerCore | null = null;
  /** A repeated request returns the same stop. */
  #stopping: Promise<void> | null = null;
  #channel: Channel | null = null;
  #rpc: SimRpc | null = null;
  #holdsUpgrade = false;
  #isFrozen = false;
  #isPoweredOff = false;
  readonly #deps: SimMachineDeps;
  #release: SimRelease;
  readonly #random: SimRandom;

  constructor(deps: SimMachineDeps) {
    const { request, clock, seed, journal } = deps;
    this.#deps = deps;
    this.#release = deps.release;
    this.name = request.me;
    this.witness = deps.witness;
    this.#random = new SimRandom(seed);
    this.clock = new LocalClock(clock);
    const live = (): LocalClock => this.#process ?? this.clock;
    // The process that requested a disk operation sees its result, so the operation uses the clock of that
    // process.
    const diskClock: Clock = {
      now: () => live().now(),
      wall: () => live().wall(),
      after: (ms, action) => live().after(ms, action),
      soon: (action) => live().soon(action),
    };
    this.disk = new SimDisk({ clock: diskClock, random: this.#random, latencyMs: DISK_MS, journal });
    const { gatewayTimeout } = request.timing;
    this.gateway = new SimGateway({ latencyMs: GATEWAY_MS, timeoutMs: gatewayTimeout });
    this.port = new SimListener(clock, this.#random);
  }

  /** Null if no process is running, or if it is still opening its store. */
  get server(): ServerCore | null {
    return this.#server;
  }

  get isRunning(): boolean {
    return this.#process !== null;
  }

  get isFrozen(): boolean {
    return this.#isFrozen;
  }

  get #lockBackend(): SimShare | SimWitness {
    return this.witness ?? this.#deps.share;
  }

  #turnMs(): number {
    return this.#random.unit() * (this.#random.chance(LONG_TURN_PART) ? LONG_TURN_MS_MAX : TURN_MS_MAX);
  }

  start(how: Readonly<{ newPair: boolean }> = { newPair: false }): void {
    const { log, plant, clock } = this.#deps;
    if (this.#process !== null) return;
    if (this.#isPoweredOff) {
      this.#isPoweredOff = false;
      this.clock = new LocalClock(clock);
      this.port.powerOn();
    }
    // A server can't know how long it was off if its clock was changed. So the clock is correct when it
    // starts, and is changed later.
    this.clock.setWall();
    const process = new LocalClock(this.clock, () => this.#turnMs());
    this.#process = process;
    this.exitCode = null;
    const ownLog: Log = { write: (line) => log.write({ ...line, text: `${this.name}: ${line.text}` }) };
    const open = (): Promise<void> => this.#open(process, ownLog, how.newPair);
    const wait = plant.waitForResources ?? waitForResources;
    const started =
      this.missing === null
        ? open()
        : wait({ clock: process, log: ownLog, missing: () => Promise.resolve(this.missing) }).then(open);
    started.catch((failure: unknown) => {
      // The disk can refuse a write of the start too: that of a new store, or of a repair.
      if (failure instanceof JournalError) return this.#exit(process, 'stopped', failure.message);
      this.#exit(
        process,
        'fault',
        failure instanceof Error ? (failure.stack ?? failure.message) : String(failure),
      );
    });
  }

  #exit(process: LocalClock, reason: keyof typeof EXIT_CODES, why: string): void {
    if (this.#process !== process) return;
    this.crash();
    this.exitCode = EXIT_CODES[reason];
    this.#deps.events.onExit(this, why);
  }

  #open(process: LocalClock, ownLog: Log, newPair: boolean): Promise<void> {
    const { request, network, plant, events } = this.#deps;
    const release = this.#release;
    if (this.missing !== null) throw new Error(this.missing);
    const ownRoot = new SimStoreRoot(this.disk);
    const root = plant.root?.(ownRoot, this) ?? ownRoot;
    const channel = release.channel(network.channel(this.name), this);
    this.#channel = channel;
    const program = {
      program: release.program,
      formats: release.formats,
      holdsUpgrade: () => release === CURRENT_RELEASE && this.#holdsUpgrade,
      step: plant.step?.(stepPair, this) ?? stepPair,
    };
    const forwards = plant.forwards?.(request.forwards) ?? request.forwards;
    const forwarding = this.#deps.forwarding(process);
    this.forwards = new ForwardsPlugin(forwards, plant.forwarding?.(forwarding) ?? forwarding);
    const settings = simSettings({ ...request, plugins: [this.forwards], newPair }, program, this.#random);
    const late: { server: ServerCore | null } = { server: null };
    const rpc = new SimRpc(() => {
      const other = this.#deps.other();
      return other.server === null || other.isFrozen ? null : other.#rpc;
    });
    this.#rpc = rpc;
    const opened = ServerCore.open(
      { ...settings, site: this.witness === null ? undefined : { kind: 'witness', path: 'simulated' } },
      {
        clock: process,
        random: this.#random,
        log: ownLog,
        root,
        rpc,
        arbiter: (arbiterEvents) => {
          const arbiter = this.#arbiter(process, arbiterEvents);
          return plant.arbiter?.(arbiter, this, this.#deps.share) ?? arbiter;
        },
        gateway: this.gateway.port(process),
        channel: deferredWhileFrozen(process, plant.channel?.(channel, this) ?? channel),
        listeners: [
          ...(request.hasAmqp ? JMS_PROTOCOLS.map((protocol) => this.port.jmsListener(protocol)) : []),
          this.port.listener(process),
        ],
        clientNetwork: {
          link: () => {
            const isUp = this.port.hasLink;
            return Promise.resolve({
              isUp,
              description: `the simulated interface has ${isUp ? 'a' : 'no'} link`,
              each: null,
            });
          },
          probeHost: () => Promise.resolve(null),
        },
      },
      {
        onTransition: () => {
          if (late.server !== null) events.onTransition(late.server);
        },
        committed: (stamp) => {
          if (late.server !== null) events.onCommit(late.server, stamp);
        },
        yields: (why) => late.server?.pair.requestSwitchover(why, true),
        failed: (why, stopped) => {
          ownLog.write({ level: 'error', code: 'LS_SERVER_STOPPED', text: why });
          void stopped.then(() => this.#exit(process, 'stopped', why));
        },
      },
    );
    return opened.then((server) => {
      late.server = server;
      plant.opened?.(server);
      this.#plantThrow(server.broker);
      if (this.#process === process) this.#server = server;
      return server.pair.start();
    });
  }

  /** The operation throws when it has already changed a part of the state. */
  #plantThrow(broker: Broker): void {
    const apply = broker.apply.bind(broker);
    broker.apply = (body, at) => {
      const { throwsAt } = this;
      if (throwsAt === null) return apply(body, at);
      broker.observe(({ payload }) => {
        if (throwsAt(Buffer.from(payload).toString())) throw new TypeError('a planted bug');
      });
      try {
        return apply(body, at);
      } finally {
        broker.observe(null);
      }
    };
  }

  /** Gives the running process other forwards. `change` gets those of the profile, with which the next one starts. */
  changeForwards(change: (forwards: Forwards) => Forwards): void {
    const { request, plant } = this.#deps;
    const plugin = this.forwards;
    this.#process?.whenAwake(
      () => void plugin?.change(change(plant.forwards?.(request.forwards) ?? request.forwards)),
    );
  }

  /** Stops the server cleanly, as an operator would. If it can't finish, it is cut short. */
  stop(why: string, reason: 'done' | 'again' = 'done'): void {
    const process = this.#process;
    if (process === null || this.#server === null) return this.crash();
    const { pair, replication } = this.#server;
    this.#stopping ??= pair.stop(why).then(() => replication.close());
    const stopped = this.#stopping;
    const end = (): void => this.#exit(process, reason, 'stopped by its operator');
    withTimeout(process, STOP_MS_MAX, stopped).then(end, end);
  }

  /** Kills the process, whatever it is doing. The kernel of the machine closes its files and connections. */
  crash(): void {
    if (this.#process === null) return;
    this.#clearProcess();
    this.disk.crash();
    this.#lockBackend.crash(this.name);
    this.port.crash();
    void this.#channel?.close();
  }

  /**
   * Cuts the power. No other machine is notified, data that was not synced may be lost, and the file server keeps the
   * lock until the lease expires.
   */
  powerLoss(leaseMs: number): void {
    if (this.#isPoweredOff) return;
    this.#isPoweredOff = true;
    this.#clearProcess();
    this.clock.end();
    this.disk.powerLoss();
    this.#lockBackend.powerLoss(this.name, leaseMs);
    this.port.powerLoss();
    this.#deps.network.vanish(this.name);
  }

  /**
   * `process`: freezes the broker. Its keeper releases the lock after missing several heartbeats. `machine`:
   * freezes everything including the clock. The lock stays taken.
   */
  freeze(what: 'process' | 'machine'): void {
    const process = this.#process;
    if (process === null || this.#isFrozen) return;
    this.#isFrozen = true;
    this.#deps.network.freeze(this.name);
    process.freeze(false);
    if (what === 'machine') return this.clock.freeze(true);
    this.#missBeats(process);
  }

  /**
   * Makes one turn of the broker's event loop take this long. Neither the broker nor anyone else is informed.
   */
  longTurn(ms: number): void {
    const process = this.#process;
    if (process === null || this.#isFrozen) return;
    this.#isFrozen = true;
    this.#deps.network.freeze(this.name);
    process.beginLongTurn();
    this.#missBeats(process);
    this.clock.after(ms, () => {
      if (this.#process === process) this.thaw();
    });
  }

  #missBeats(process: LocalClock): void {
    this.clock.after(this.#deps.request.timing.keeperTimeout, () => {
      if (this.#process === process && process.isFrozen) this.#lockBackend.revoke(this.name);
    });
  }

  thaw(): void {
    if (!this.#isFrozen) return;
    this.#isFrozen = false;
    this.clock.thaw();
    this.#process?.thaw();
    this.#deps.network.thaw(this.name);
  }

  /** After a disk has hung, the process that gets its answer may be frozen. */
  releaseSyncs(): void {
    if (this.#process === null) this.disk.releaseSyncs();
    else this.#process.whenAwake(() => this.disk.releaseSyncs());
  }

  /** Ends all faults, and boots a server that one of them has killed. One that has exited stays down. */
  heal(): void {
    this.thaw();
    this.gateway.isSilent = false;
    this.port.unblock();
    this.port.vacate();
    this.disk.slow(1);
    this.releaseSyncs();
    this.disk.clearFaults();
    this.missing = null;
    if (this.exitCode === null) this.start();
  }

  /** Sets or removes the profile's key that holds the step to the current format. */
  holdUpgrade(holds: boolean): void {
    this.#holdsUpgrade = holds;
    this.#process?.whenAwake(() => this.#server?.upgradeHoldChanged());
  }

  /** Installs another release. It applies from the next run of the process. */
  install(release: SimRelease): void {
    this.#release = release;
  }

  /** Replaces the disk with an empty one. The process must be stopped. */
  wipe(): void {
    this.disk.wipe();
  }

  /** Restores the machine from an image of the other one. The process must be stopped. */
  cloneFrom(other: SimMachine): void {
    this.disk.cloneFrom(other.disk);
  }

  #clearProcess(): void {
    this.#process?.end();
    this.#process = null;
    this.#server = null;
    this.#stopping = null;
    this.thaw();
  }

  /** Delivers the keeper's answers to a process that may be frozen. */
  #arbiter(process: LocalClock, events: ArbiterEvents): Arbiter {
    const { witness, name } = this;
    const arbiterEvents: ArbiterEvents = {
      lockLost: (why) => process.whenAwake(() => events.lockLost(why)),
      lockMoved: () => process.whenAwake(events.lockMoved),
    };
    const inner =
      witness === null
        ? createSimArbiter(this.#deps.share, name, arbiterEvents)
        : createSimWitnessArbiter(witness, name, arbiterEvents);
    return {
      read: (...request) => process.deliver(inner.read(...request)),
      lock: (...request) => process.deliver(inner.lock(...request)),
      write: (request) => process.deliver(inner.write(request)),
      release: () => process.deliver(inner.release()),
      committed: (stamp) => inner.committed(stamp),
      close: (end) => process.deliver(inner.close(end)),
    };
  }
}

/** Data on the channel waits while the process is frozen. */
function deferredWhileFrozen(process: LocalClock, channel: Channel): Channel {
  return {
    open: (events) =>
      channel.open({
        up: () => process.whenAwake(events.up),
        frame: (frame) => process.whenAwake(() => events.frame(frame)),
        receiving: () => process.whenAwake(() => events.receiving?.()),
        lost: (why) => process.whenAwake(() => events.lost(why)),
        refused: () => process.whenAwake(events.refused),
      }),
    send: (frame) => channel.send(frame),
    backlog: () => channel.backlog(),
    drop: (why) => channel.drop(why),
    close: () => channel.close(),
  };
}
