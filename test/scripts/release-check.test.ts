/** The logic of `npm run test:release`, with invented parts. */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { NODE_VERSION } from '../../scripts/package/node.ts';
import { runGroups, type Lack } from '../../scripts/test/groups.ts';
import { chosenBy, commandGroup, type Part } from '../../scripts/test/release.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const part = (name: string, commands: string[], lacks: Lack[] = []): Part => ({
  ...commandGroup(name, commands),
  part: name,
  lacks,
});

/** Returns a function that runs the check, always with the same file of results. */
async function checkOf(parts: Part[]) {
  const path = join(await scratchDirectory('release'), 'results');
  const log = vi.spyOn(console, 'log').mockImplementation(() => undefined);
  onTestFinished(() => log.mockRestore());
  return async (words: string[] = [], commit = 'c1') => {
    log.mockClear();
    const choice = { part: '1/1', again: false, summary: false, isWanted: chosenBy(words, parts) };
    const hasPassed = await runGroups(parts, choice, { path, commit });
    const texts = log.mock.calls.map(([text]) => String(text).trim());
    return { hasPassed, ran: texts.filter((text) => /^(true|false)/.test(text)), end: texts.at(-1) };
  };
}

test('it continues after a failure, and repeats only what has not passed', async () => {
  const check = await checkOf([part('a', ['false', 'true 1']), part('b', ['true 2', 'true 3'])]);
  expect(await check()).toEqual({
    hasPassed: false,
    ran: ['false', 'true 1', 'true 2', 'true 3'],
    end: expect.stringMatching(
      /\na: 1 files passed, 1 failed.*\n {2}× false at c1\nb: 2 files passed, 0 failed/,
    ),
  });
  expect((await check()).ran).toEqual(['false']);
  expect(await check(['b'])).toMatchObject({ hasPassed: true, ran: [] });
  expect(await check(['b'], 'c2')).toMatchObject({ hasPassed: true, ran: ['true 2', 'true 3'] });
});

test('a part in the background runs beside the next one, and its failure counts', async () => {
  const next = Promise.withResolvers<null>();
  const check = await checkOf([
    { ...part('soak', ['true 1']), isBackground: true, run: () => next.promise.then(() => pause(1, false)) },
    { ...part('next', ['true 2']), run: () => (next.resolve(null), Promise.resolve(true)) },
  ]);
  expect(await check()).toMatchObject({ hasPassed: false, end: expect.stringMatching(/\nsoak has failed$/) });
});

test('the oldest Node that package.json allows is that of the packages, so the check tests both', () => {
  expect(manifest.engines.node).toBe(`^${NODE_VERSION}`);
});

test("what the machine lacks is listed and fails nothing, but a part that can't start fails", async () => {
  const check = await checkOf([
    { ...part('broken', ['true 0']), run: () => Promise.reject(new Error('no such Node')) },
    part('lab', ['true 1'], [{ what: 'it needs root', runs: 'not' }]),
    part('chaos', ['true 2'], [{ what: 'faketime is not installed', runs: 'partly' }]),
  ]);
  const { hasPassed, ran, end } = await check();
  expect([hasPassed, ran]).toEqual([false, ['true 2']]);
  expect(end?.split('\n').slice(-3)).toEqual([
    'broken has failed: no such Node',
    "lab can't run here, because it needs root",
    'chaos runs only partly here, because faketime is not installed',
  ]);
  expect((await check(['chaos', 'lab'])).hasPassed).toBe(true);
});
