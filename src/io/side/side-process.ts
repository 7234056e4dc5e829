/**
 * The server's side of its side process, which starts with the first call. A file server that hangs blocks threads
 * indefinitely, and a process with such a thread can't even end. With a side process, the
 * journal has the server's threads to itself, and the server can always end.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Calls } from './calls.ts';
import { errorOf, revived, type FromSide, type ToSide } from './messages.ts';
import { Silences } from './silences.ts';
import type { Thread, ThreadEvents } from './thread.ts';

/** Each path that hangs occupies a few threads. They cost nothing until they are used. */
const THREADS = 128;
/** How long a server that is stopping still waits for each answer. */
const LAST_MS = 1_000;

type Asked = Readonly<{ settle: (value: unknown) => void; reject: (error: Error) => void }>;

/** The program of an installed Lockstep. */
const sideProgram = (): string => fileURLToPath(new URL('./side-main.js', import.meta.url));

export class SideProcess {
  readonly #script: string;
  readonly silences: Silences;
  #child: ChildProcess | null = null;
  #count = 0;
  readonly #asked = new Map<number, Asked>();
  readonly #threads = new Map<number, ThreadEvents>();
  /** Paths of open files, by number. */
  readonly #files = new Map<unknown, string>();
  /** Functions that each end the wait for one call. */
  readonly #waits = new Set<() => void>();
  #isLeaving = false;

  constructor(script = sideProgram(), silences = new Silences()) {
    this.#script = script;
    this.silences = silences;
  }

  call(name: keyof Calls, words: readonly unknown[]): Promise<unknown> {
    return new Promise((settle, reject) => {
      const what = this.#whatOf(name, words);
      const giveUp = (): void =>
        reject(new Error(`${what ?? name} is not responding, and this server is stopping`));
      this.#waits.add(giveUp);
      if (this.#isLeaving) setTimeout(giveUp, LAST_MS).unref();
      this.#called(name, words, what)
        .then(settle, reject)
        .finally(() => this.#waits.delete(giveUp));
    });
  }

  thread(script: string, events: ThreadEvents): Thread {
    const id = (this.#count += 1);
    this.#threads.set(id, events);
    this.#send({ type: 'thread', id, script });
    return { tell: (message) => this.#send({ type: 'tell', id, message }) };
  }

  /** Called when the server stops. Each call then waits for its answer a second at most. */
  leave(): void {
    this.#isLeaving = true;
    const waits = [...this.#waits];
    setTimeout(() => {
      for (const giveUp of waits) giveUp();
      this.#endThreads('this server is stopping');
    }, LAST_MS).unref();
  }

  /** Ends the side process. Make no calls afterwards. The last ones get a moment to finish. */
  end(): void {
    if (this.#child?.connected === true) this.#child.disconnect();
    this.#child?.unref();
  }

  async #called(name: keyof Calls, words: readonly unknown[], what: string | null): Promise<unknown> {
    if (what === null) return this.#ask(name, words);
    // A caller that keeps retrying would otherwise occupy one thread after another.
    await this.silences.over(what);
    const answer = this.#ask(name, words);
    const isPath = name !== 'addressesOf';
    const [first] = words;
    const path = typeof first === 'number' ? what : first;
    this.silences.watch(what, answer, () => (isPath ? this.#ask('statfs', [path]) : answer));
    const value = await answer;
    if (name === 'openFile') this.#files.set(value, what);
    if (name === 'close') this.#files.delete(words[0]);
    return value;
  }

  /** The path or name that a call waits for. Null if it only needs a CPU. */
  #whatOf(name: keyof Calls, [first]: readonly unknown[]): string | null {
    if (name === 'scrypt' || name === 'pbkdf2') return null;
    return typeof first === 'number' ? (this.#files.get(first) ?? null) : String(first);
  }

  #ask(name: keyof Calls, words: readonly unknown[]): Promise<unknown> {
    const id = (this.#count += 1);
    return new Promise((settle, reject) => {
      this.#asked.set(id, { settle, reject });
      this.#send({ type: 'call', id, name, words });
    });
  }

  #send(message: ToSide): void {
    const child = (this.#child ??= this.#begun());
    child.send(message, (error) => {
      if (error !== null) this.#ended(child, error.message);
    });
  }

  #begun(): ChildProcess {
    const child = spawn(process.execPath, [this.#script], {
      // No output is inherited, because a program that waits for the end of the server's output must not wait
      // for calls that hang.
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
      env: { ...process.env, UV_THREADPOOL_SIZE: String(THREADS) },
    });
    child.on('message', (message) => this.#heard(message as FromSide)); // Sent by side-main.ts of the same installation.
    child.on('error', (error) => this.#ended(child, error.message));
    child.on('exit', (code, signal) => this.#ended(child, signal ?? `exit code ${code ?? '?'}`));
    return child;
  }

  #heard(message: FromSide): void {
    const { id } = message;
    if (message.type === 'heard') return this.#threads.get(id)?.heard(message.message);
    if (message.type === 'ended') {
      const thread = this.#threads.get(id);
      this.#threads.delete(id);
      return thread?.ended(message.why);
    }
    const asked = this.#asked.get(id);
    this.#asked.delete(id);
    if (message.type === 'answer') asked?.settle(revived(message.value, message.kind));
    else asked?.reject(errorOf(message));
  }

  /** Rejects all open calls. The next call starts another process. */
  #ended(child: ChildProcess, why: string): void {
    if (this.#child !== child) return;
    this.#child = null;
    this.#files.clear();
    const asked = [...this.#asked.values()];
    this.#asked.clear();
    for (const { reject } of asked) reject(new Error(`the side process stopped unexpectedly: ${why}`));
    this.#endThreads(`the side process stopped unexpectedly: ${why}`);
  }

  #endThreads(why: string): void {
    const threads = [...this.#threads.values()];
    this.#threads.clear();
    for (const { ended } of threads) ended(why);
  }
}
