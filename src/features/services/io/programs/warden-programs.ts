/**
 * Implements the port `Programs` in the server's process: starts the warden and sends it messages. A warden that
 * stops responding is killed, and all its programs with it.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ProgramSpec, ProgramEvents, Programs } from '../../ports/index.ts';
import { WARDEN_VARIABLE, uptimeMs, type FromWarden, type ToWarden } from './messages.ts';

const RESTART_DELAY_MS = 1_000;
/** Time for the start of the Node process and the first checks, on a busy machine. */
const START_MS_MAX = 30_000;
/** How long it may take to undo everything when the server stops. */
const CLOSE_MS_MAX = 15_000;

/** The warden of an installed Lockstep. */
export const wardenProgram = (): string[] => [
  process.execPath,
  fileURLToPath(new URL('./warden-main.js', import.meta.url)),
];

export type WardenSettings = Readonly<{
  /** A directory for this server alone, which records what was done and not yet undone. */
  directory: string;
  /** The warden is killed after this time without a message. It must be shorter than a lease. */
  heartbeatTimeoutMs: number;
  program: readonly string[];
}>;

export class WardenPrograms implements Programs {
  readonly #settings: WardenSettings;
  #given: Parameters<Programs['open']>[0] = { undoable: [], addresses: [] };
  #events: ProgramEvents | null = null;
  #warden: ChildProcess | null = null;
  #lastMessageAt = 0;
  #isReady = false;
  #isClosed = false;
  #heartbeatTimer: NodeJS.Timeout | null = null;
  readonly #checks = new Map<number, (why: string | null) => void>();
  #lastCheckId = 0;

  constructor(settings: WardenSettings) {
    this.#settings = settings;
  }

  open(given: Parameters<Programs['open']>[0], events: ProgramEvents): void {
    this.#given = given;
    this.#events = events;
    this.#spawnWarden();
    this.#heartbeatTimer = setInterval(() => this.#checkHeartbeat(), this.#settings.heartbeatTimeoutMs / 4);
  }

  now(): number {
    return uptimeMs();
  }

  setLeases(until: Readonly<Record<string, number>>): void {
    // JSON has no infinity.
    const times = Object.entries(until).map(([name, time]) => [name, Math.max(time, 0)]);
    this.#send({ type: 'allow', until: Object.fromEntries(times) as typeof until });
  }

  holdAddresses(until: number): void {
    this.#send({ type: 'hold', until: Math.max(until, 0) });
  }

  start(program: ProgramSpec): void {
    this.#send({ type: 'begin', program });
  }

  stop(name: string, timeoutMs: number): void {
    this.#send({ type: 'end', name, patienceMs: timeoutMs });
  }

  healthCheck(program: ProgramSpec, msMax: number): Promise<string | null> {
    const id = ++this.#lastCheckId;
    return new Promise((settle) => {
      this.#checks.set(id, settle);
      this.#send({ type: 'check', id, program, msMax });
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#heartbeatTimer !== null) clearInterval(this.#heartbeatTimer);
    const warden = this.#warden;
    if (warden === null || warden.exitCode !== null || warden.signalCode !== null) return;
    const gone = new Promise<void>((settle) => warden.once('exit', () => settle()));
    // When the pipe closes, the warden ends all programs and then itself.
    if (warden.connected) warden.disconnect();
    let timer: NodeJS.Timeout | undefined;
    const tooLong = new Promise<void>((settle) => (timer = setTimeout(settle, CLOSE_MS_MAX)));
    await Promise.race([gone, tooLong]);
    clearTimeout(timer);
    warden.unref();
  }

  #spawnWarden(): void {
    const [command = '', ...args] = this.#settings.program;
    const warden = spawn(command, args, {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: { ...process.env, [WARDEN_VARIABLE]: this.#settings.directory },
    });
    this.#warden = warden;
    this.#isReady = false;
    this.#lastMessageAt = performance.now();
    let isGone = false;
    const gone = (why: string): void => {
      if (isGone) return;
      isGone = true;
      if (!this.#isClosed) this.#lost(why);
    };
    warden.once('exit', (code, signal) =>
      gone(`the process that runs them exited with ${code ?? signal ?? '?'}`),
    );
    warden.once('error', (error) => gone(`the process that runs them can't be started: ${error.message}`));
    warden.on('message', (message) => this.#onMessage(message as FromWarden)); // Sent by the process that was started here.
    this.#send({ type: 'open', directory: this.#settings.directory, ...this.#given });
  }

  #lost(why: string): void {
    this.#isReady = false;
    for (const settle of this.#checks.values()) settle(why);
    this.#checks.clear();
    this.#events?.lost(why);
    setTimeout(() => {
      if (!this.#isClosed) this.#spawnWarden();
    }, RESTART_DELAY_MS);
  }

  /**
   * Kills a silent warden. If this server itself was frozen, the warden's messages may still be unread, so
   * one more turn of the event loop reads them first.
   */
  #checkHeartbeat(): void {
    const msMax = this.#isReady ? this.#settings.heartbeatTimeoutMs : START_MS_MAX;
    if (performance.now() - this.#lastMessageAt <= msMax) return;
    const since = this.#lastMessageAt;
    setImmediate(() => {
      if (this.#lastMessageAt === since) this.#warden?.kill('SIGKILL');
    });
  }

  #onMessage(message: FromWarden): void {
    this.#lastMessageAt = performance.now();
    const events = this.#events;
    if (events === null || this.#isClosed) return;
    switch (message.type) {
      case 'ready':
        this.#isReady = true;
        return events.ready(message.weakness);
      case 'beat':
        return;
      case 'begun':
        return events.started(message.name);
      case 'ended':
        return events.exited(message.name, message.ending);
      case 'hangs':
        return events.stuck(message.name, message.why);
      case 'address':
        return events.address(message.name, message.is, message.why);
      case 'said':
        return events.output(message.name, message.line);
      case 'checked':
        this.#checks.get(message.id)?.(message.why);
        this.#checks.delete(message.id);
    }
  }

  /** If a message can't be sent, the warden has just ended, which is reported separately. */
  #send(message: ToWarden): void {
    if (this.#warden?.connected === true) this.#warden.send(message, () => undefined);
  }
}
