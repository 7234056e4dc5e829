/**
 * A witness in memory, in place of the share. It runs the decisions of `core/witness`, one at a time, on a disk
 * that takes time. The methods are the faults that can happen to it. Source: PROTOCOL.md §2 Witness.
 */
import { SERVERS, type Cancel, type Clock, type ServerName } from '../../../base/index.ts';
import type { PairOptions, ShareReading } from '../../../core/pair/index.ts';
import {
  damagedStored,
  nothingStored,
  readingOf,
  initialWitnessState,
  stepWitness,
  type WitnessResponse,
  type WitnessRequest,
  type StoredPairState,
  type WitnessInput,
  type WitnessState,
  type WitnessStep,
} from '../../../core/witness/index.ts';
import type { SimKeeper } from '../share/sim-share.ts';
import { type SimWitnessConnection, WitnessRoute } from './witness-route.ts';

/** The parts of a witness that a planted bug can replace. */
export type WitnessHooks = Readonly<{ step?: typeof stepWitness; respondsBeforeStoring?: boolean }>;

export type SimWitnessSettings = Readonly<{
  clock: Clock;
  timing: Pick<PairOptions, 'keeperTimeout' | 'peerTimeout' | 'pingInterval'>;
  /** The time that a message takes in each direction, and the time of one synced write. */
  latencyMs: number;
  /** Returns the clock of each server's keeper, if its machine can freeze. */
  clockOf?: (server: ServerName) => Clock;
  hooks?: WitnessHooks;
}>;

export interface SimWitnessKeeper extends SimKeeper {
  /** Its machine has failed, so nothing closes its connection. */
  vanish(): void;
}

/** One run of the witness's process. */
type Process = {
  state: WitnessState;
  readonly connections: Map<number, SimWitnessConnection>;
  readonly inputs: WitnessInput[];
  /** The time up to which its holds have aged. */
  countedAt: number;
  /** What it is writing to its disk. */
  storing: StoredPairState | null;
  isFrozen: boolean;
  cancelWaking: Cancel;
};

export class SimWitness {
  readonly settings: SimWitnessSettings;
  /** Earlier contents of its disk, one for each record, oldest first. Each could be a backup. */
  readonly copies: StoredPairState[] = [];
  readonly #routes: Readonly<Record<ServerName, WitnessRoute>>;
  readonly #keepers: Record<ServerName, SimWitnessKeeper | null> = { primary: null, secondary: null };
  readonly #failures: Record<ServerName, 'before' | 'after' | null> = { primary: null, secondary: null };
  #disk: StoredPairState = nothingStored;
  #diskSlowness = 1;
  #process: Process | null = null;
  /** The last record that was stored, if the disk has been replaced since. */
  #forgotten: ShareReading | null = null;
  #numbers = 0;

  constructor(settings: SimWitnessSettings) {
    this.settings = settings;
    const route = (server: ServerName): WitnessRoute =>
      new WitnessRoute({ ...settings, keeperClock: () => this.clockOf(server) });
    this.#routes = { primary: route('primary'), secondary: route('secondary') };
    this.start();
  }

  clockOf(server: ServerName): Clock {
    return this.settings.clockOf?.(server) ?? this.settings.clock;
  }

  /** Returns a number that no connection or keeper has had. */
  nextNumber(): number {
    return (this.#numbers += 1);
  }

  get disk(): StoredPairState {
    return this.#disk;
  }

  /** True if the witness was emptied or restored from a backup, and no record was written since. */
  get hasForgotten(): boolean {
    return this.#forgotten !== null;
  }

  /** Returns the last record that was stored, even if the witness has forgotten it. That one must stay true. */
  reading(): ShareReading {
    return this.#forgotten ?? readingOf(initialWitnessState(this.#disk), null);
  }

  // The servers and their routes --------------------------------------------------------------------------------

  /** Called when a server process starts with its keeper. */
  begin(server: ServerName, keeper: SimWitnessKeeper): void {
    this.crash(server);
    this.#keepers[server] = keeper;
  }

  /** The keeper of this server ends, and the server is told. */
  revoke(server: ServerName): void {
    this.#keepers[server]?.lose('the keeper has ended');
  }

  crash(server: ServerName): void {
    this.#keepers[server]?.crash();
    this.#keepers[server] = null;
  }

  powerLoss(server: ServerName): void {
    this.#keepers[server]?.vanish();
    this.#keepers[server] = null;
  }

  /** Nothing passes between these servers and the witness. It arrives after `heal`. */
  hang(servers: readonly ServerName[] = SERVERS): void {
    for (const server of servers) this.#routes[server].block(['there', 'back']);
  }

  /** Requests of these servers are executed, but the answers arrive only after `heal`. */
  dropResponses(servers: readonly ServerName[]): void {
    for (const server of servers) this.#routes[server].block(['back']);
  }

  heal(servers: readonly ServerName[] = SERVERS): void {
    for (const server of servers) this.#routes[server].unblock();
  }

  slow(server: ServerName, times: number): void {
    this.#routes[server].slowness = times;
  }

  /** The next `set` of this server gets stuck on its way until `heal`. New connections overtake it. */
  delayNextWrite(server: ServerName): void {
    this.#routes[server].stallsAtSet = true;
  }

  /** `before`: the witness can't store the next record of this server. `after`: its answer is lost. */
  failNextWrite(server: ServerName, when: 'before' | 'after'): void {
    this.#failures[server] = when;
  }

  /** Resets the connections of this server. Both ends learn it. */
  reset(server: ServerName): void {
    for (const connection of [...(this.#process?.connections.values() ?? [])])
      if (connection.server === server) this.#drop(connection);
  }

  /** Opens a connection for a keeper. If no process listens when its first message arrives, it is refused. */
  dial(server: ServerName, keeper: (response: WitnessResponse | null) => void): SimWitnessConnection {
    const number = this.nextNumber();
    let accepted: Process | null | undefined;
    const connection = this.#routes[server].connect(server, keeper, (request) => {
      if (accepted === undefined) (accepted = this.#process)?.connections.set(number, connection);
      const process = this.#process;
      if (process === null || !process.connections.has(number)) return connection.respond(null);
      if (request === null) process.connections.delete(number);
      this.#take(process, inputOf(number, request));
    });
    return connection;
  }

  // Its own process and disk ------------------------------------------------------------------------------------

  start(isSettled = true): void {
    if (this.#process !== null) return;
    this.#process = {
      state: initialWitnessState(this.#disk, isSettled),
      connections: new Map(),
      inputs: [],
      countedAt: this.settings.clock.now(),
      storing: null,
      isFrozen: false,
      cancelWaking: () => undefined,
    };
    this.#work(this.#process);
  }

  /** Ends the process. `lands`: a write in progress reaches the disk. */
  stop(lands: boolean): void {
    const process = this.#process;
    if (process === null) return;
    this.#process = null;
    process.cancelWaking();
    if (lands && process.storing !== null) this.#store(process.storing);
    for (const connection of process.connections.values()) connection.respond(null);
  }

  /** Ends the process, and gives the next one this disk: an empty one, or a backup. */
  replaceDisk(stored: StoredPairState): void {
    this.stop(false);
    const reading = this.reading();
    const isSame = reading.kind === 'record' && reading.record === stored.record;
    this.#forgotten = isSame || reading.kind !== 'record' ? null : reading;
    this.#disk = stored;
  }

  /** Corrupts copies on the disk, and restarts the witness, because it reads them only at its start. */
  corrupt(copies: readonly (1 | 2)[]): void {
    this.stop(true);
    if (copies.length === 2) this.#disk = damagedStored;
    this.start(copies.length === 2);
  }

  /** Removes the pair and adds it again, as the status advises if no refill can replace a damaged record. */
  emptyIfDamaged(): void {
    if (this.#disk.record !== 'damaged') return;
    const isRunning = this.#process !== null;
    this.stop(false);
    this.#disk = nothingStored;
    if (isRunning) this.start();
  }

  slowDisk(times: number): void {
    this.#diskSlowness = times;
  }

  /** Pauses the witness's machine. That time does not count against a hold. */
  freeze(): void {
    if (this.#process !== null) this.#process.isFrozen = true;
  }

  thaw(): void {
    const process = this.#process;
    if (process?.isFrozen !== true) return;
    process.isFrozen = false;
    process.countedAt = this.settings.clock.now();
    this.#work(process);
  }

  /** Ends all faults. What was written or forgotten stays so. */
  recover(): void {
    this.emptyIfDamaged();
    this.start();
    this.thaw();
    this.heal();
    this.slowDisk(1);
    for (const server of SERVERS) {
      this.slow(server, 1);
      this.#failures[server] = null;
    }
  }

  #take(process: Process, input: WitnessInput): void {
    process.inputs.push(input);
    this.#work(process);
  }

  #work(process: Process): void {
    const { clock, hooks } = this.settings;
    const step = hooks?.step ?? stepWitness;
    process.cancelWaking();
    if (process.isFrozen || process.storing !== null) return;
    process.inputs.unshift({ type: 'passed', ms: clock.now() - process.countedAt });
    process.countedAt = clock.now();
    for (let input = process.inputs.shift(); input !== undefined; input = process.inputs.shift()) {
      const taken = step(process.state, input);
      if (taken.store !== null) return this.#storeFirst(process, input, taken, taken.store);
      this.#finish(process, input, taken);
    }
    const { kept, leftMs, dueMs } = process.state;
    const ms = Math.min(kept.hold === null ? Infinity : leftMs, dueMs ?? Infinity);
    // Adds a millisecond, because a remainder too small to advance the clock would repeat endlessly.
    if (ms !== Infinity) process.cancelWaking = clock.after(ms + 1, () => this.#work(process));
  }

  #storeFirst(
    process: Process,
    input: WitnessInput,
    taken: WitnessStep,
    { stored, otherwise }: NonNullable<WitnessStep['store']>,
  ): void {
    const { clock, latencyMs, hooks } = this.settings;
    const isSet = input.type === 'asked' && input.request.type === 'set';
    const writer = isSet ? process.connections.get(input.connection) : undefined;
    const failure = writer === undefined ? null : this.#failures[writer.server];
    if (writer !== undefined) this.#failures[writer.server] = null;
    const isEarly = hooks?.respondsBeforeStoring === true && failure === null;
    if (isEarly) this.#finish(process, input, taken);
    process.storing = stored;
    clock.after(latencyMs * this.#diskSlowness, () => {
      if (this.#process !== process) return;
      if (failure !== 'before') this.#store(stored);
      if (failure === 'after' && writer !== undefined) this.#drop(writer);
      const failed = { state: otherwise, response: { type: 'failed', why: 'the write failed' } } as const;
      if (!isEarly) this.#finish(process, input, failure === 'before' ? { ...taken, ...failed } : taken);
      process.storing = null;
      process.countedAt = clock.now();
      this.#work(process);
    });
  }

  #store(stored: StoredPairState): void {
    if (stored.record !== this.#disk.record) {
      this.#forgotten = null;
      this.copies.push(stored);
    }
    this.#disk = stored;
  }

  #finish(process: Process, input: WitnessInput, { state, response, ends }: WitnessStep): void {
    process.state = state;
    if (response !== null && input.type === 'asked')
      process.connections.get(input.connection)?.respond(response);
    for (const number of ends) {
      process.connections.get(number)?.respond(null);
      process.connections.delete(number);
    }
  }

  #drop(connection: SimWitnessConnection): void {
    connection.respond(null);
    connection.request(null);
  }
}

const inputOf = (connection: number, request: WitnessRequest | null): WitnessInput =>
  request === null ? { type: 'closed', connection } : { type: 'asked', connection, request };
