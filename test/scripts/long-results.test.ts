/** How `npm run test:long` continues where it stopped. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { addResult, isDone, partOf, readResults, summary } from '../../scripts/test/results.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

test('the last result at an accepted commit counts, and the summary hides no failure', async () => {
  const path = join(await scratchDirectory('results'), 'results');
  const jobs = ['a', 'b', 'c', 'd'].map((file) => ({ group: 'g', file }));
  const add = (file: string, hasPassed: boolean, more = {}): void =>
    addResult(path, { group: 'g', file, commit: 'new', hasPassed, skipped: 0, seconds: 1, ...more });
  add('a', false);
  appendFileSync(path, '\n{"group":"cut off');
  add('a', true);
  add('b', true, { commit: 'old' });
  add('b', false);
  add('c', true, { commit: 'old', skipped: 2 });
  add('d', true, { group: 'another Node' });
  expect(jobs.map((job) => isDone(job, readResults(path, ['new'])))).toEqual([true, false, false, false]);
  expect(summary(jobs, readResults(path, ['new', 'old'])).split('\n')).toEqual([
    'g: 2 files passed, 1 failed, 1 not run; 2 at new; 1 at old',
    '  a had failed before at the same commit',
    '  × b at new',
    '  c skipped 2 of its tests',
  ]);
});

test('the parts together have each file once', () => {
  expect(['1/2', '2/2'].map((part) => partOf([1, 2, 3], part))).toEqual([[1, 3], [2]]);
  for (const part of ['0/2', '3/2', '2']) expect(() => partOf([], part)).toThrow('for example 2/5');
});

test('a file is not done if it fails in any way', { tags: ['long'] }, async () => {
  const cwd = await scratchDirectory('results');
  const files = {
    'passes.test.js': 'test("a", () => {})',
    'fails.test.js': 'test("a", () => expect(1).toBe(2))',
    'throws.test.js': 'throw new Error()',
    'rejects.test.js':
      'test("a", () => new Promise((done) => { Promise.reject(new Error()); setTimeout(done) }))',
    'dies.test.js': 'test("a", () => process.kill(process.pid, "SIGKILL"))',
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text);
  const recording = { path: join(cwd, 'results'), group: 'g', commit: 'c' };
  const reporter = resolve('test/support/reporters/recorder.ts');
  spawnSync(
    process.execPath,
    [resolve('node_modules/vitest/vitest.mjs'), 'run', '--globals', '--reporter', reporter],
    {
      cwd,
      env: { TEST_RESULTS: JSON.stringify(recording) },
    },
  );
  const results = readResults(recording.path, ['c']);
  expect(Object.keys(files).filter((file) => isDone({ group: 'g', file }, results))).toEqual([
    'passes.test.js',
  ]);
});
