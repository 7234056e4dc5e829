/**
 * Probes a share or a disk. Each test runs in a process of its own with a timeout of some seconds, so that a test
 * that hangs doesn't hold up this process.
 * Source: disk-probe-main.ts.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

/** Timeout for each line of output. */
const RESPONSE_TIMEOUT_MS = 5_000;
/** Timeout for the start of the process. A busy machine may need seconds for it, which says nothing about the share. */
const START_MS = 20_000;

export type DiskProbeResult = Readonly<Record<string, unknown>>;

/** The program of an installed Lockstep. */
const diskProbeProgram = (): string[] => [
  process.execPath,
  fileURLToPath(new URL('./disk-probe-main.js', import.meta.url)),
];

type DiskProbeOptions = Readonly<{ program: readonly string[]; startMs: number; responseTimeoutMs: number }>;

export class DiskProbe {
  readonly #results: DiskProbeResult[] = [];
  #notify: () => void = () => undefined;
  #hasBegun = false;
  #isStopped = false;
  #timeout: NodeJS.Timeout;
  readonly #responseTimeoutMs: number;
  readonly #end: () => void;

  constructor(
    args: readonly string[],
    {
      program = diskProbeProgram(),
      startMs = START_MS,
      responseTimeoutMs = RESPONSE_TIMEOUT_MS,
    }: Partial<DiskProbeOptions> = {},
  ) {
    this.#responseTimeoutMs = responseTimeoutMs;
    const [command = '', ...rest] = program;
    const child = spawn(command, [...rest, ...args], {
      stdio: ['pipe', 'pipe', 'ignore'],
      windowsHide: true,
    });
    const onEnd = (): void => {
      this.#isStopped = true;
      clearTimeout(this.#timeout);
      this.#notify();
    };
    // A process that hangs on the share may outlive SIGKILL. This process waits neither for it nor for its pipes.
    this.#end = () => {
      child.kill('SIGKILL');
      child.stdin.destroy();
      child.stdout.destroy();
      child.unref();
      onEnd();
    };
    this.#timeout = setTimeout(() => {
      this.#results.push({
        isBusy: true,
        why: `this machine is too busy: no test could start within ${startMs / 1_000} s`,
      });
      this.#end();
    }, startMs);
    child.once('error', onEnd);
    child.stdin.on('error', () => undefined);
    createInterface({ input: child.stdout })
      .on('line', (line) => {
        const result = JSON.parse(line) as DiskProbeResult; // Printed by disk-probe-main.ts of the same installation.
        if (result['begins'] === true) {
          this.#hasBegun = true;
          this.#wait();
        } else {
          clearTimeout(this.#timeout);
          this.#results.push(result);
          this.#notify();
        }
      })
      .on('close', onEnd);
  }

  /** Returns the next result; null if the process has ended or has been silent for too long. */
  async next(): Promise<DiskProbeResult | null> {
    if (this.#hasBegun && this.#results.length === 0) this.#wait();
    while (this.#results.length === 0 && !this.#isStopped)
      await new Promise<void>((resolve) => (this.#notify = resolve));
    return this.#results.shift() ?? null;
  }

  /** Kills the process immediately, which also releases any lock that it holds. */
  kill(): void {
    this.#end();
  }

  #wait(): void {
    clearTimeout(this.#timeout);
    if (!this.#isStopped) this.#timeout = setTimeout(this.#end, this.#responseTimeoutMs);
  }
}
