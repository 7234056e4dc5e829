import type { TestCase, TestModule } from 'vitest/node';
import { DefaultReporter } from 'vitest/node';
import { suiteOf } from '../../../scripts/test/suites.ts';

const suite = process.env['TEST_SUITE'];

/** Vitest counts the tests of other suites as skipped. */
export const testsOf = (module: TestModule): TestCase[] =>
  [...module.children.allTests()].filter(({ tags }) => suite === undefined || suiteOf(tags) === suite);

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/**
 * Prints a line for each file, and for each test that failed, was skipped or was slow. The last line has a simple format
 * for any CI: `N passed, N failed, N skipped`.
 */
export default class Summary extends DefaultReporter {
  #modules: readonly TestModule[] = [];

  constructor() {
    super({ summary: false });
  }

  protected override printTestModule(module: TestModule): void {
    const tests = testsOf(module);
    if (tests.length === 0 && module.ok()) return;
    const count = tests.length === 1 ? '1 test' : `${tests.length} tests`;
    this.log(
      `${module.ok() ? '✓' : '×'} ${module.relativeModuleId} (${count}) ${seconds(module.diagnostic().duration)}`,
    );
    for (const test of tests) {
      const { state, errors = [] } = test.result();
      const { slow = false, duration = 0 } = test.diagnostic() ?? {};
      if (state === 'skipped') this.log(`    skipped: ${test.name}`);
      else if (state === 'failed' || slow)
        this.log(`    ${state === 'failed' ? '×' : '✓'} ${test.name} ${seconds(duration)}`);
      // The details follow at the end of the run.
      for (const { message } of errors) this.log(`      ${message.split('\n', 1)[0] ?? ''}`);
    }
  }

  override onTestRunEnd(...words: Parameters<DefaultReporter['onTestRunEnd']>): void {
    [this.#modules] = words;
    super.onTestRunEnd(...words);
  }

  override reportTestSummary(_files: unknown, errors: readonly unknown[]): void {
    const count = { passed: 0, failed: errors.length, skipped: 0, pending: 0 };
    for (const module of this.#modules) {
      const tests = testsOf(module);
      for (const test of tests) count[test.result().state] += 1;
      if (!module.ok() && tests.every((test) => test.ok())) count.failed += 1;
    }
    this.log(`${count.passed} passed, ${count.failed} failed, ${count.skipped} skipped`);
  }
}
