/**
 * Probes a share or a disk. Each test runs in a process of its own with a timeout of some seconds, so that a test
 * that hangs doesn't hold up this process.
 * Source: trial-main.ts.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

/** Timeout for each line of output. */
const ANSWER_MS = 5_000;
/** Timeout for the start of the process. A busy machine may need seconds for it, which says nothing about the share. */
const START_MS = 20_000;

export type Tried = Readonly<Record<string, unknown>>;

/** The program of an installed Lockstep. */
export const trialProgram = (): string[] => [
  process.execPath,
  fileURLToPath(new URL('./trial-main.js', import.meta.url)),
];

type TrialParts = Readonly<{ program: readonly string[]; startMs: number; answerMs: number }>;

export class Trial {
  readonly #answers: Tried[] = [];
  #told: () => void = () => undefined;
  #hasBegun = false;
  #isOver = false;
  #patience: NodeJS.Timeout;
  readonly #answerMs: number;
  readonly #end: () => void;

  constructor(
    words: readonly string[],
    { program = trialProgram(), startMs = START_MS, answerMs = ANSWER_MS }: Partial<TrialParts> = {},
  ) {
    this.#answerMs = answerMs;
    const [command = '', ...rest] = program;
    const child = spawn(command, [...rest, ...words], { stdio: ['pipe', 'pipe', 'ignore'] });
    const over = (): void => {
      this.#isOver = true;
      clearTimeout(this.#patience);
      this.#told();
    };
    // A process that hangs on the share may outlive SIGKILL. This process waits neither for it nor for its pipes.
    this.#end = () => {
      child.kill('SIGKILL');
      child.stdin.destroy();
      child.stdout.destroy();
      child.unref();
      over();
    };
    this.#patience = setTimeout(() => {
      this.#answers.push({
        why: `this machine is too busy: no test could start within ${startMs / 1_000} s`,
      });
      this.#end();
    }, startMs);
    child.once('error', over);
    child.stdin.on('error', () => undefined);
    createInterface({ input: child.stdout })
      .on('line', (line) => {
        const said = JSON.parse(line) as Tried; // Printed by trial-main.ts of the same installation.
        if (said['begins'] === true) {
          this.#hasBegun = true;
          this.#wait();
        } else {
          clearTimeout(this.#patience);
          this.#answers.push(said);
          this.#told();
        }
      })
      .on('close', over);
  }

  /** Returns the next result; null if the process has ended or has been silent for too long. */
  async next(): Promise<Tried | null> {
    if (this.#hasBegun && this.#answers.length === 0) this.#wait();
    while (this.#answers.length === 0 && !this.#isOver)
      await new Promise<void>((resolve) => (this.#told = resolve));
    return this.#answers.shift() ?? null;
  }

  /** Kills the process immediately, which also releases any lock that it holds. */
  kill(): void {
    this.#end();
  }

  #wait(): void {
    clearTimeout(this.#patience);
    if (!this.#isOver) this.#patience = setTimeout(this.#end, this.#answerMs);
  }
}
