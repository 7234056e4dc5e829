/**
 * The server's side of its side process, which starts with the first call. A file server that hangs blocks threads
 * indefinitely, and a process with such a thread can't even end. With a side process, the
 * journal has the server's threads to itself, and the server can always end.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Calls } from './calls.ts';
import { deserialiseError, revive, type FromSide, type ToSide } from './messages.ts';
import { UnresponsivePaths } from './unresponsive-paths.ts';
import type { Thread, ThreadEvents } from './thread.ts';

/** Each path that hangs occupies a few threads. They cost nothing until they are used. */
const THREADS = 128;
/** How long a server that is stopping still waits for each answer. */
const SHUTDOWN_TIMEOUT_MS = 1_000;

type PendingCall = Readonly<{ settle: (value: unknown) => void; reject: (error: Error) => void }>;

/** The program of an installed Lockstep. */
const sideProgram = (): string => fileURLToPath(new URL('./side-main.js', import.meta.url));

export class SideProcess {
  readonly #script: string;
  readonly unresponsivePaths: UnresponsivePaths;
  #child: ChildProcess | null = null;
  #count = 0;
  readonly #pending = new Map<number, PendingCall>();
  readonly #threads = new Map<number, ThreadEvents>();
  /** Paths of open files, by number. */
  readonly #files = new Map<unknown, string>();
  /** Functions that each end the wait for one call. */
  readonly #waits = new Set<() => void>();
  #isStopping = false;

  constructor(script = sideProgram(), unresponsivePaths = new UnresponsivePaths()) {
    this.#script = script;
    this.unresponsivePaths = unresponsivePaths;
  }

  call(name: keyof Calls, args: readonly unknown[]): Promise<unknown> {
    return new Promise((settle, reject) => {
      const what = this.#targetOf(name, args);
      const giveUp = (): void =>
        reject(new Error(`${what ?? name} is not responding, and this server is stopping`));
      this.#waits.add(giveUp);
      if (this.#isStopping) setTimeout(giveUp, SHUTDOWN_TIMEOUT_MS).unref();
      this.#watchedCall(name, args, what)
        .then(settle, reject)
        .finally(() => this.#waits.delete(giveUp));
    });
  }

  thread(script: string, events: ThreadEvents): Thread {
    const id = (this.#count += 1);
    this.#threads.set(id, events);
    this.#send({ type: 'thread', id, script });
    return { post: (message) => this.#send({ type: 'tell', id, message }) };
  }

  /** Called when the server stops. Each call then waits for its answer a second at most. */
  stopWaiting(): void {
    this.#isStopping = true;
    const waits = [...this.#waits];
    setTimeout(() => {
      for (const giveUp of waits) giveUp();
      this.#endThreads('this server is stopping');
    }, SHUTDOWN_TIMEOUT_MS).unref();
  }

  /** Ends the side process. Make no calls afterwards. The last ones get a moment to finish. */
  end(): void {
    if (this.#child?.connected === true) this.#child.disconnect();
    this.#child?.unref();
  }

  async #watchedCall(name: keyof Calls, args: readonly unknown[], what: string | null): Promise<unknown> {
    if (what === null) return this.#request(name, args);
    // A caller that keeps retrying would otherwise occupy one thread after another.
    await this.unresponsivePaths.recovered(what);
    const response = this.#request(name, args);
    const isPath = name !== 'addressesOf';
    const [first] = args;
    const path = typeof first === 'number' ? what : first;
    this.unresponsivePaths.watch(what, response, () => (isPath ? this.#request('statfs', [path]) : response));
    const value = await response;
    if (name === 'openFile') this.#files.set(value, what);
    if (name === 'close') this.#files.delete(args[0]);
    return value;
  }

  /** The path or name that a call waits for. Null if it only needs a CPU. */
  #targetOf(name: keyof Calls, [first]: readonly unknown[]): string | null {
    if (name === 'scrypt' || name === 'pbkdf2') return null;
    return typeof first === 'number' ? (this.#files.get(first) ?? null) : String(first);
  }

  #request(name: keyof Calls, args: readonly unknown[]): Promise<unknown> {
    const id = (this.#count += 1);
    return new Promise((settle, reject) => {
      this.#pending.set(id, { settle, reject });
      this.#send({ type: 'call', id, name, words: args });
    });
  }

  #send(message: ToSide): void {
    const child = (this.#child ??= this.#spawnChild());
    child.send(message, (error) => {
      if (error !== null) this.#onExit(child, error.message);
    });
  }

  #spawnChild(): ChildProcess {
    const child = spawn(process.execPath, [this.#script], {
      // No output is inherited, because a program that waits for the end of the server's output must not wait
      // for calls that hang.
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
      windowsHide: true,
      env: { ...process.env, UV_THREADPOOL_SIZE: String(THREADS) },
    });
    child.on('message', (message) => this.#onMessage(message as FromSide)); // Sent by side-main.ts of the same installation.
    child.on('error', (error) => this.#onExit(child, error.message));
    child.on('exit', (code, signal) => this.#onExit(child, signal ?? `exit code ${code ?? '?'}`));
    return child;
  }

  #onMessage(message: FromSide): void {
    const { id } = message;
    if (message.type === 'heard') return this.#threads.get(id)?.onMessage(message.message);
    if (message.type === 'ended') {
      const thread = this.#threads.get(id);
      this.#threads.delete(id);
      return thread?.ended(message.why);
    }
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (message.type === 'answer') pending?.settle(revive(message.value, message.kind));
    else pending?.reject(deserialiseError(message));
  }

  /** Rejects all open calls. The next call starts another process. */
  #onExit(child: ChildProcess, why: string): void {
    if (this.#child !== child) return;
    this.#child = null;
    this.#files.clear();
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    for (const { reject } of pending) reject(new Error(`the side process stopped unexpectedly: ${why}`));
    this.#endThreads(`the side process stopped unexpectedly: ${why}`);
  }

  #endThreads(why: string): void {
    const threads = [...this.#threads.values()];
    this.#threads.clear();
    for (const { ended } of threads) ended(why);
  }
}
