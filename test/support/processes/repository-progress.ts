/**
 * Waits for a repository for as long as it makes progress. Each file is synced to disk, so a copy takes many
 * times longer on a busy machine than on an idle one.
 */
import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { scaledTimeout } from '../timeout-scale.ts';
import type { PairUnderTest } from './pair.ts';
import { directoryOf, repositoriesOn } from './repository-pair.ts';

/** The timeout for tests that copy many files. Their waits fail much earlier if a repository is stuck. */
export const COPYING_TEST_MS = 3 * 3_600_000;

const STALL_MS = scaledTimeout(60_000);
/** Progress is checked rarely, so that the requests do not disturb measurements. */
const CHECK_MS = 1_000;

/**
 * Asks repeatedly until the answer is not null. Rejects with both servers' views if there is no progress for
 * `stallMs`. The limit grows to the time for which there was progress, because the last steps of a copy show
 * none, and they also take longer with more files.
 */
export function waitWhileCopying<T>(
  pair: PairUnderTest,
  what: string,
  probe: () => Promise<T | null>,
  stallMs = STALL_MS,
): Promise<T> {
  const began = performance.now();
  let [checkedAt, progressAt] = [began, began];
  // Only a new state counts, so that a repository that alternates between states is stuck too.
  const seen = new Set<string>();
  const checkProgress = async (): Promise<void> => {
    const state = (await Promise.all(SERVERS.map((server) => progressOf(pair, server)))).join('\n');
    checkedAt = performance.now();
    if (!seen.has(state)) progressAt = checkedAt;
    seen.add(state);
    const stalledMs = Math.round(checkedAt - progressAt);
    if (stalledMs > Math.max(stallMs, progressAt - began))
      throw new Error(`no progress for ${stalledMs} ms: ${what}\n${state}\n${pair.transcript()}`);
  };
  return pair.until(
    what,
    async () => {
      const answer = await probe();
      if (answer === null && performance.now() - checkedAt >= CHECK_MS) await checkProgress();
      return answer;
    },
    Infinity,
  );
}

/** Waits for a matching line of this server from index `from` on, as `waitWhileCopying` does. */
export const waitForCopyLine = (
  pair: PairUnderTest,
  server: ServerName,
  pattern: RegExp,
  { from = 0, stallMs = STALL_MS } = {},
): Promise<string> =>
  waitWhileCopying(
    pair,
    `a line ${String(pattern)} of the ${server}`,
    async () => pair.server(server).lines.find((line, at) => at >= from && pattern.test(line)) ?? null,
    stallMs,
  );

/**
 * Describes the repository on this server. The view stays the same while files are put in place, but each
 * of them changes the directory `.lockstep/new`.
 */
async function progressOf(pair: PairUnderTest, server: ServerName): Promise<string> {
  const changedAt = (below: string): Promise<string> =>
    lstat(join(directoryOf(pair, server), below)).then(
      ({ mtime }) => mtime.toISOString(),
      () => 'never',
    );
  const view = await repositoriesOn(pair, server).then(
    // A repository that is stuck still scans its directory, so the time of the last scan is left out.
    ([first]) => JSON.stringify({ ...first, checkedAt: undefined }),
    () => 'not responding',
  );
  const [top, staged] = await Promise.all([changedAt('.'), changedAt('.lockstep/new')]);
  return `${server}: ${view}; directory changed: ${top}; staged files changed: ${staged}`;
}
