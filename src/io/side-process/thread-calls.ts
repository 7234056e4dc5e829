/**
 * Calls functions in a thread that runs a script. The thread starts with the first call, and again with the
 * next one if it has failed.
 */
import { parentPort } from 'node:worker_threads';
import type { Thread, ThreadEvents } from './thread.ts';

type CallRequest = Readonly<{ id: number; call: string; words: readonly unknown[] }>;
type Reply = Readonly<{
  id: number;
  value: unknown;
  /** Null if the call succeeded. */
  error: Readonly<{ message: string; code: string }> | null;
}>;
type PendingCall = Readonly<{ settle: (value: unknown) => void; reject: (error: Error) => void }>;

export class ThreadCalls {
  readonly #createThread: (events: ThreadEvents) => Thread;
  readonly #what: string;
  readonly #pending = new Map<number, PendingCall>();
  #thread: Thread | null = null;
  #count = 0;

  /** `what`: the thread's name in errors. */
  constructor(createThread: (events: ThreadEvents) => Thread, what: string) {
    this.#createThread = createThread;
    this.#what = what;
  }

  request(call: string, args: readonly unknown[]): Promise<unknown> {
    const thread = (this.#thread ??= this.#startThread());
    const id = ++this.#count;
    return new Promise((settle, reject) => {
      this.#pending.set(id, { settle, reject });
      thread.post({ id, call, words: args } satisfies CallRequest);
    });
  }

  #startThread(): Thread {
    return this.#createThread({
      onMessage: (message) => {
        const { id, value, error } = message as Reply; // Sent by `handleCalls` of the same installation.
        const pending = this.#pending.get(id);
        this.#pending.delete(id);
        if (error === null) pending?.settle(value);
        else pending?.reject(Object.assign(new Error(error.message), { code: error.code }));
      },
      ended: (why) => {
        this.#thread = null;
        for (const { reject } of this.#pending.values()) reject(new Error(`${this.#what} failed: ${why}`));
        this.#pending.clear();
      },
    });
  }
}

/** The thread's end: answers each call. */
export function handleCalls(act: (call: string, args: readonly unknown[]) => Promise<unknown>): void {
  parentPort?.on('message', ({ id, call, words: args }: CallRequest) => {
    const reply = (reply: Reply): void => parentPort?.postMessage(reply);
    act(call, args).then(
      (value) => reply({ id, value, error: null }),
      (error: unknown) => {
        const message = error instanceof Error ? error.message : '';
        const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
        reply({ id, value: null, error: { message, code } });
      },
    );
  });
}
