/**
 * Implements the port `Arbiter` in the broker's process. It never touches the share itself. It starts the
 * keeper and sends it heartbeats from the broker's own event loop. If the keeper stops responding, the arbiter kills
 * it and starts a new one. The new keeper waits for the store's local lock until the previous one is gone
 * from the kernel.
 * Source: PROTOCOL.md §2 Keeper; REASONS.md A4, A13, B11.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { assert, errorText, unreachable, type Log, type ServerName } from '../../base/index.ts';
import {
  hold as holdNumber,
  isNewer,
  type Epoch,
  type Hold,
  type JournalEnd,
  type KnownBlock,
  type Stamp,
} from '../../core/pair/index.ts';
import type {
  Arbiter,
  ArbiterEvents,
  LockOutcome,
  ReadOutcome,
  WriteOutcome,
  WriteRequest,
} from '../../ports/index.ts';
import { isWarmUpEnabled } from '../system/index.ts';
import type { WitnessKeys } from '../witness-client/index.ts';
import { arbitrationErrors } from './errors.ts';
import {
  lockText,
  readFromKeeper,
  type FromKeeper,
  type KeeperResponse,
  type KeeperCall,
  type LockSettings,
  type ToKeeper,
} from './keeper-messages.ts';

export type KeeperArbiterSettings = Readonly<{
  server: ServerName;
  lock: LockSettings;
  /** A local directory, which must exist. */
  storeDirectory: string;
  timing: Readonly<{ keeperTimeout: number; activeLockReacquisitionInterval: number }>;
  /** The command line of the keeper's process, a Node program. */
  program: readonly string[];
  events: ArbiterEvents;
  /** Gets the pauses of the keeper, and the response times of the share or the witness. */
  paused?: (kind: 'keeper' | 'lock', ms: number) => void;
  log: Log;
}>;

/** The keeper of an installed Lockstep. */
export const keeperProgram = (): string[] => [
  process.execPath,
  fileURLToPath(new URL('./keeper-main.js', import.meta.url)),
];

/** The keeper did not answer in time. */
type KeeperTimeout = Readonly<{ kind: 'silent'; why: string }>;
type PendingRequest = Readonly<{
  settle: (response: KeeperResponse | KeeperTimeout) => void;
  timeout: NodeJS.Timeout;
}>;

/**
 * One keeper process. `lastMessageAt` is null until the process has started and sent its first message. Earlier
 * calls wait in `unsent`: a caller that is told that there was no answer in time can then rely on the keeper
 * never carrying out the call.
 */
type KeeperProcess = {
  readonly child: ChildProcess;
  readonly startedAt: number;
  readonly beats: NodeJS.Timeout;
  readonly gone: Promise<void>;
  readonly unsent: { id: number; call: KeeperCall }[];
  lastMessageAt: number | null;
};

/** Time allowed for the start of the Node process, on a machine that is busy starting everything else too. */
const START_ALLOWANCE_MS = 10_000;
/** Size of the range of hold numbers that each keeper gets. At one hold a millisecond, a range lasts eleven days. */
const HOLDS_PER_KEEPER = 1_000_000_000;
/** Minimum time between two marks that follow commits. The first commit after a pause is marked immediately. */
const MARK_INTERVAL_MS = 100;

export class KeeperArbiter implements Arbiter {
  #settings: KeeperArbiterSettings;
  readonly #timeoutMs: number;
  readonly #pending = new Map<number, PendingRequest>();
  /** Every keeper that was started and isn't known to be gone yet, including the current one. */
  readonly #processes = new Set<KeeperProcess>();
  #keeper: KeeperProcess | null = null;
  #hold: Hold | null = null;
  #committed: Stamp | null = null;
  #isMarkScheduled = false;
  #lastFailure: string | null = null;
  #startedKeepers = 0;
  #lastRequestId = 0;
  #isClosed = false;

  constructor(settings: KeeperArbiterSettings) {
    this.#settings = settings;
    this.#timeoutMs = settings.timing.keeperTimeout;
  }

  /** Has no effect with a share. */
  setWitnessKeys(keys: WitnessKeys): void {
    const { lock } = this.#settings;
    if (lock.kind !== 'witness') return;
    this.#settings = { ...this.#settings, lock: { ...lock, ...keys } };
    if (this.#keeper !== null) send(this.#keeper, { type: 'keys', keys });
  }

  async read(follows?: Epoch, known?: KnownBlock): Promise<ReadOutcome> {
    const response = await this.#request({ type: 'read', follows, known });
    if (response.kind === 'silent') return { kind: 'unreachable', why: response.why };
    assert(
      response.kind === 'read' || response.kind === 'unreachable',
      `an answer to read: ${response.kind}`,
    );
    return response;
  }

  /** Settles within the sum of `patienceMs` and `keeperTimeout`. */
  async lock(patienceMs: number, relief?: Epoch, known?: KnownBlock): Promise<LockOutcome> {
    const response = await this.#request({ type: 'lock', patienceMs, relief, known }, patienceMs);
    if (response.kind === 'silent') return { kind: 'unreachable', why: response.why };
    assert(
      response.kind === 'held' || response.kind === 'refused' || response.kind === 'unreachable',
      `an answer to lock: ${response.kind}`,
    );
    if (response.kind === 'refused')
      this.#settings.log.write({
        level: 'debug',
        text: `The lock on ${lockText(this.#settings.lock)} was refused. It was last held by: ${response.holder}`,
      });
    return response;
  }

  async write(request: WriteRequest): Promise<WriteOutcome> {
    const response = await this.#request({ type: 'write', request });
    if (response.kind === 'silent') return { kind: 'unresolved', why: response.why };
    assert(
      response.kind === 'written' || response.kind === 'movedOn' || response.kind === 'unresolved',
      `an answer to write: ${response.kind}`,
    );
    return response;
  }

  async release(): Promise<void> {
    this.#hold = null;
    if (this.#keeper !== null) await this.#request({ type: 'release' });
  }

  committed(stamp: Stamp): void {
    if (this.#committed === null || isNewer(stamp, this.#committed)) this.#committed = stamp;
    if (this.#isMarkScheduled) return;
    this.#isMarkScheduled = true;
    // The acknowledgements of this commit leave first.
    setImmediate(() => this.#mark(null));
  }

  #mark(previous: Stamp | null): void {
    const stamp = this.#committed;
    if (stamp === null || stamp === previous || this.#keeper === null || this.#hold === null) {
      this.#isMarkScheduled = false;
      return;
    }
    send(this.#keeper, { type: 'committed', stamp });
    setTimeout(() => this.#mark(stamp), MARK_INTERVAL_MS).unref();
  }

  async close(end?: JournalEnd): Promise<void> {
    this.#hold = null;
    const closing =
      this.#keeper === null ? null : this.#request({ type: 'close', ...(end === undefined ? {} : { end }) });
    this.#isClosed = true;
    await closing;
    // A keeper that is stuck in the kernel is left behind. Its locks are free once the share answers.
    const timeout = new Promise((resolve) => setTimeout(resolve, this.#timeoutMs).unref());
    await Promise.race([Promise.all([...this.#processes].map((keeper) => keeper.gone)), timeout]);
    this.#dropKeeper('closed');
    for (const keeper of this.#processes) keeper.child.unref();
  }

  #request(call: KeeperCall, waitMs = 0): Promise<KeeperResponse | KeeperTimeout> {
    assert(!this.#isClosed, 'a closed arbiter must not be called');
    const keeper = this.#running();
    if ('why' in keeper) return Promise.resolve(keeper);
    this.#lastRequestId += 1;
    const id = this.#lastRequestId;
    return new Promise((settle) => {
      // If this process itself was held up, the answer may already be in the pipe. One turn of the event loop reads it.
      const overdue = (): void => void setImmediate(() => this.#onTimeout(id, keeper));
      this.#pending.set(id, { settle, timeout: setTimeout(overdue, this.#timeoutMs + waitMs) });
      if (keeper.lastMessageAt === null) keeper.unsent.push({ id, call });
      else send(keeper, { type: 'call', id, call });
    });
  }

  #running(): KeeperProcess | KeeperTimeout {
    try {
      return this.#keeper ?? this.#start();
    } catch (error) {
      // Node throws some failures of `spawn`, such as ENOMEM, and emits the others. The next call retries.
      const program = this.#settings.program.join(' ');
      return { kind: 'silent', why: arbitrationErrors.LS_LOCK_KEEPER_START(program, errorText(error)) };
    }
  }

  #start(): KeeperProcess {
    const { program, server, lock, storeDirectory, timing } = this.#settings;
    const [command = '', ...args] = program;
    const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'], windowsHide: true });
    const keeper: KeeperProcess = {
      child,
      startedAt: performance.now(),
      beats: setInterval(() => this.#beat(keeper), this.#timeoutMs / 4),
      gone: new Promise((resolve) => child.once('exit', () => resolve()).once('error', () => resolve())),
      unsent: [],
      lastMessageAt: null,
    };
    const { LS_LOCK_KEEPER_ENDED, LS_LOCK_KEEPER_START } = arbitrationErrors;
    child.on('message', (value) => this.#onMessage(keeper, readFromKeeper(value)));
    child.on('exit', (code, signal) =>
      this.#ended(keeper, LS_LOCK_KEEPER_ENDED(signal ?? `exit code ${code ?? '?'}`)),
    );
    child.on('error', (error) => this.#ended(keeper, LS_LOCK_KEEPER_START(program.join(' '), error.message)));
    this.#keeper = keeper;
    this.#processes.add(keeper);
    const { keeperTimeout, activeLockReacquisitionInterval: probeInterval } = timing;
    const firstHold = holdNumber(this.#startedKeepers * HOLDS_PER_KEEPER + 1);
    const rehearses = this.#startedKeepers === 0 && lock.kind === 'share' && isWarmUpEnabled();
    this.#startedKeepers += 1;
    send(keeper, {
      type: 'open',
      settings: { server, lock, storeDirectory, keeperTimeout, probeInterval, firstHold, rehearses },
    });
    return keeper;
  }

  #onMessage(keeper: KeeperProcess, message: FromKeeper | null): void {
    if (keeper !== this.#keeper || message === null) return;
    keeper.lastMessageAt = performance.now();
    for (const { id, call } of keeper.unsent.splice(0))
      if (this.#pending.has(id)) send(keeper, { type: 'call', id, call });
    switch (message.type) {
      case 'beat':
        return;
      case 'remark':
        this.#settings.log.write({ level: 'warn', code: message.code, text: message.text });
        return;
      case 'paused':
        this.#settings.paused?.(message.kind, message.ms);
        return;
      case 'moved':
        if (this.#hold === null) return;
        this.#logAcquired();
        this.#settings.events.lockMoved();
        return;
      case 'lost':
        this.#dropKeeper(message.why);
        return;
      case 'answer':
        this.#onResponse(message.id, message.answer);
        return;
      default:
        return unreachable(message);
    }
  }

  #onResponse(id: number, response: KeeperResponse): void {
    const pendingRequest = this.#pending.get(id);
    if (pendingRequest === undefined) return;
    this.#pending.delete(id);
    clearTimeout(pendingRequest.timeout);
    if (response.kind === 'held' && response.hold !== this.#hold) {
      this.#hold = response.hold;
      this.#logAcquired(response.reliefFile);
    }
    if (response.kind === 'unresolved') this.#lost(response.why);
    this.#logFailure(response);
    pendingRequest.settle(response);
  }

  #logAcquired(path: string = lockText(this.#settings.lock)): void {
    this.#settings.log.write({ level: 'info', text: `Successfully acquired lock on: ${path}` });
  }

  /** Logs why the share can't be used when the problem starts, and again only if the share has worked in between. */
  #logFailure(response: KeeperResponse): void {
    const isUsable = response.kind === 'read' && response.unwritable === undefined;
    if (isUsable || response.kind === 'held') this.#lastFailure = null;
    if (response.kind !== 'unreachable' || response.why === this.#lastFailure) return;
    this.#lastFailure = response.why;
    const code = 'LS_LOCK_UNREACHABLE';
    this.#settings.log.write({ level: 'warn', code, text: arbitrationErrors[code](response.why) });
  }

  #beat(keeper: KeeperProcess): void {
    send(keeper, { type: 'beat', committed: this.#committed });
    if (this.#silentMs(keeper) === null) return;
    setImmediate(() => {
      const silentMs = this.#silentMs(keeper);
      if (keeper === this.#keeper && silentMs !== null)
        this.#dropKeeper(
          arbitrationErrors.LS_LOCK_KEEPER_SILENT(keeper.child.pid ?? 0, silentMs, this.#settings.lock.kind),
        );
    });
  }

  /** Returns how long the keeper has been silent, or null if that is still within the limit. */
  #silentMs(keeper: KeeperProcess): number | null {
    const isStarting = keeper.lastMessageAt === null;
    const silentMs = performance.now() - (keeper.lastMessageAt ?? keeper.startedAt);
    return silentMs > this.#timeoutMs + (isStarting ? START_ALLOWANCE_MS : 0) ? silentMs : null;
  }

  #onTimeout(id: number, keeper: KeeperProcess): void {
    const pendingRequest = this.#pending.get(id);
    if (pendingRequest === undefined) return;
    const pid = keeper.child.pid ?? 0;
    if (keeper.lastMessageAt !== null && keeper === this.#keeper) {
      this.#dropKeeper(
        arbitrationErrors.LS_LOCK_KEEPER_SILENT(pid, this.#timeoutMs, this.#settings.lock.kind),
      );
      return;
    }
    // The keeper is still starting and gets time for that. The caller isn't kept waiting, and the call is never sent.
    this.#pending.delete(id);
    pendingRequest.settle({
      kind: 'silent',
      why: arbitrationErrors.LS_LOCK_KEEPER_STARTING(pid, performance.now() - keeper.startedAt),
    });
  }

  #ended(keeper: KeeperProcess, why: string): void {
    this.#processes.delete(keeper);
    clearInterval(keeper.beats);
    if (keeper === this.#keeper) this.#dropKeeper(why);
  }

  /** Abandons the current keeper: kills it, reports its lock as lost and settles its open calls as silent. */
  #dropKeeper(why: string): void {
    const keeper = this.#keeper;
    if (keeper === null) return;
    this.#keeper = null;
    clearInterval(keeper.beats);
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    for (const pendingRequest of pending) clearTimeout(pendingRequest.timeout);
    keeper.child.kill('SIGKILL');
    if (keeper.child.connected) keeper.child.disconnect();
    this.#watchEnd(keeper);
    this.#lost(why);
    for (const pendingRequest of pending) pendingRequest.settle({ kind: 'silent', why });
    // A keeper that had started is replaced immediately, so that the next call need not wait. One that never
    // started is replaced only when the next call comes.
    if (keeper.lastMessageAt !== null && !this.#isClosed) this.#running();
  }

  #watchEnd(keeper: KeeperProcess): void {
    const { lock, log } = this.#settings;
    const code = 'LS_LOCK_KEEPER_STUCK';
    const warn = (): void =>
      log.write({
        level: 'warn',
        code,
        text: arbitrationErrors[code](lockText(lock), keeper.child.pid ?? 0),
      });
    const watch = setTimeout(warn, this.#timeoutMs).unref();
    void keeper.gone.then(() => clearTimeout(watch));
  }

  #lost(why: string): void {
    if (this.#hold === null) return;
    this.#hold = null;
    const code = 'LS_LOCK_LOST';
    this.#settings.log.write({
      level: 'warn',
      code,
      text: arbitrationErrors[code](lockText(this.#settings.lock), why, this.#settings.lock.kind),
    });
    this.#settings.events.lockLost(why);
  }
}

/** Doesn't wait for delivery. An unreachable keeper is detected because it stops responding. */
function send(keeper: KeeperProcess, message: ToKeeper): void {
  if (keeper.child.connected) keeper.child.send(message, () => undefined);
}
