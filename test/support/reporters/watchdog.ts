import type { Reporter, TestCase, TestModule } from 'vitest/node';

/** Longer than the default timeout of any test. */
const SILENT_MINUTES_MAX = process.env['TEST_SUITE'] === 'long' ? 70 : 30;
/** A test with a longer timeout gets that time, and this much more. */
const MARGIN_MINUTES = 10;

/**
 * Ends a run in which a file is stuck, and names the file. The timeout of a test can't do this if the worker is blocked,
 * or is still loading the file.
 */
export default class Watchdog implements Reporter {
  readonly #timers = new Map<string, NodeJS.Timeout>();

  onTestModuleQueued(module: TestModule): void {
    this.#watch(module, 'it was queued');
  }

  onTestModuleStart(module: TestModule): void {
    this.#watch(module, 'it was loaded');
  }

  onTestCaseReady({ module, name, options: { timeout = 0 } }: TestCase): void {
    const minutes = Math.ceil(timeout / 60_000) + MARGIN_MINUTES;
    if (minutes > SILENT_MINUTES_MAX && this.#timers.has(module.id))
      this.#watch(module, `the test "${name}" started`, minutes);
  }

  onTestCaseResult({ module, name }: TestCase): void {
    // The result of a file's last test can arrive after the end of the file.
    if (this.#timers.has(module.id)) this.#watch(module, `the test "${name}" ended`);
  }

  onTestModuleEnd({ id }: TestModule): void {
    clearTimeout(this.#timers.get(id));
    this.#timers.delete(id);
  }

  #watch({ id, moduleId }: TestModule, since: string, minutes = SILENT_MINUTES_MAX): void {
    clearTimeout(this.#timers.get(id));
    const stuck = (): void => {
      console.error(`${moduleId} is stuck: nothing has happened for ${minutes} minutes since ${since}`);
      process.exit(1);
    };
    this.#timers.set(id, setTimeout(stuck, minutes * 60_000).unref());
  }
}
