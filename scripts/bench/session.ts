/**
 * One run of a benchmark, with its options, its results, and everything that must be cleaned up at the end,
 * however it ends. Variants take turns (A B A B), so that noise on the machine affects them equally.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Report, Sample } from './report.ts';

export type BenchOptions = Readonly<{
  runs: number;
  /** Only to check that it works: one run with small counts. */
  isQuick: boolean;
  /** All points, not only the default ones. */
  isAll: boolean;
  /** Parts of the names of points; empty for all. */
  only: readonly string[];
  against: readonly string[];
  /** `key=value`, for the servers. */
  sets: readonly string[];
  /** The benchmark's own options. */
  options: Readonly<Record<string, string>>;
}>;

export type Point = Readonly<{ name: string; measure: () => Promise<Sample> }>;

export class Session {
  readonly options: BenchOptions;
  readonly report: Report;
  /** Removed at the end. */
  readonly directory: string;
  /** The program of the servers; null for that of this checkout. */
  program: string | null = null;
  /** More environment variables for every broker. */
  environment: NodeJS.ProcessEnv = {};
  /** Lets the other builds have their turn. It is called before each run. */
  passTurn = (): Promise<void> => Promise.resolve();
  #wanted = 0;
  readonly #closers: (() => Promise<void> | void)[] = [];
  #closing: Promise<void> | null = null;

  constructor(options: BenchOptions, report: Report, where = tmpdir()) {
    this.options = options;
    this.report = report;
    this.directory = mkdtempSync(join(where, 'lockstep-bench-'));
    // The servers under test put their temporary files there too.
    process.env.TMPDIR = this.directory;
  }

  number(name: string): number {
    const value = Number(this.option(name));
    if (!Number.isFinite(value)) throw new Error(`--${name} needs a number`);
    return value;
  }

  option(name: string): string {
    const value = this.options.options[name];
    if (value === undefined) throw new Error(`the benchmark has no option --${name}`);
    return value;
  }

  /** Returns the first value for a real run, and the second for a quick one. */
  either<T>(full: T, quick: T): T {
    return this.options.isQuick ? quick : full;
  }

  /** `--only 16x64` also matches names with ×. */
  isWanted(name: string): boolean {
    const { only } = this.options;
    const typed = name.replaceAll('×', 'x');
    const isWanted = only.length === 0 || only.some((part) => typed.includes(part.replaceAll('×', 'x')));
    if (isWanted) this.#wanted += 1;
    return isWanted;
  }

  /** Returns how often `isWanted` was true. */
  get wanted(): number {
    return this.#wanted;
  }

  /**
   * Measures each point several times, in turn. If one fails, this is noted and it is left out from then on.
   */
  async alternate(points: readonly Point[], runs = this.options.runs): Promise<void> {
    const failed = new Set<string>();
    for (let run = 1; run <= runs; run += 1)
      for (const { name, measure } of points) {
        if (this.#closing !== null || failed.has(name) || !this.isWanted(name)) continue;
        await this.passTurn();
        this.progress(`${name}, run ${run} of ${runs}`);
        try {
          this.report.add(name, await measure());
        } catch (failure) {
          if (this.isClosing) return;
          failed.add(name);
          const [why = ''] = String(failure instanceof Error ? failure.message : failure).split('\n');
          this.report.note(name, why);
          console.error(failure);
        }
      }
  }

  /** Runs each point once without counting it, and then measures them in turn with the `cold` ones. */
  async warmedUp(points: readonly Point[], cold: readonly Point[] = []): Promise<void> {
    for (const { name, measure } of points) {
      if (this.options.isQuick || this.isClosing || !this.isWanted(name)) continue;
      await this.passTurn();
      this.progress(`warming up ${name}`);
      // A point that fails is noted when it is measured.
      await measure().catch(() => undefined);
    }
    await this.alternate([...points, ...cold]);
  }

  /** Shows the progress on standard error, because standard output is only for figures. */
  progress(text: string): void {
    console.error(`${new Date().toISOString().slice(11, 19)} ${text}`);
  }

  /** Runs `close` at the end of the session, the last first. The result runs it earlier, but only once. */
  closeLater(close: () => Promise<void> | void): () => Promise<void> {
    this.#closers.push(close);
    return async () => {
      const at = this.#closers.indexOf(close);
      if (at < 0) return;
      this.#closers.splice(at, 1);
      await close();
    };
  }

  get isClosing(): boolean {
    return this.#closing !== null;
  }

  /** Stops everything that was started. */
  async clear(): Promise<void> {
    for (let close = this.#closers.pop(); close !== undefined; close = this.#closers.pop())
      await Promise.resolve(close()).catch((failure: unknown) => console.error(failure));
  }

  close(): Promise<void> {
    this.#closing ??= (async () => {
      await this.clear();
      rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
    })();
    return this.#closing;
  }
}

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
