import type { Reporter, TestModule } from 'vitest/node';
import { addResult, type Recording } from '../../../scripts/test/results.ts';
import { testsOf } from './summary.ts';

/** Records the result of each file, so that `npm run test:long` can continue where it stopped. */
export default class Recorder implements Reporter {
  readonly #recording: Recording | null = JSON.parse(process.env['TEST_RESULTS'] ?? 'null');

  onTestModuleEnd(module: TestModule): void {
    this.#record(module, module.ok() && testsOf(module).every((test) => test.result().state !== 'pending'));
  }

  /** An error outside of tests fails the file in which it happened. */
  onTestRunEnd(modules: readonly TestModule[], errors: readonly Record<string, unknown>[]): void {
    for (const module of modules)
      if (errors.some((error) => error['VITEST_TEST_PATH'] === module.moduleId)) this.#record(module, false);
  }

  #record(module: TestModule, hasPassed: boolean): void {
    if (this.#recording === null) return;
    const { path, group, commit } = this.#recording;
    const skipped = testsOf(module).filter((test) => test.result().state === 'skipped').length;
    const seconds = Math.round(module.diagnostic().duration / 1000);
    addResult(path, { group, file: module.relativeModuleId, commit, hasPassed, skipped, seconds });
  }
}
