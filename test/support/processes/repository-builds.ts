/**
 * A build writes many files, and the active server is killed during it. The new active server must have the
 * complete files of one build. Files that only the dead server had must be set aside there.
 */
import { readdir, readFile, rm } from 'node:fs/promises';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { otherServer, type ServerName } from '../../../src/base/index.ts';
import { contents, directoryOf, pairWithRepository, repositoriesOn } from './repository-pair.ts';
import { waitWhileCopying } from './repository-progress.ts';
import type { PairUnderTest } from './pair.ts';

export type Builds = Readonly<{
  files: number;
  rounds: number;
  /** Approximate duration of a build. */
  buildMs: number;
  settleMs: number;
  /**
   * When the server is killed, as a share of the time from the first write until both directories are in
   * sync.
   */
  moment: (round: number) => number;
}>;

/** The results of the rounds: whose files the new active server had. */
export type Outcomes = { former: number; latest: number; notCounted: number };

const PIECES = 20;

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export async function killedInBuilds({
  files,
  rounds,
  buildMs,
  settleMs,
  moment,
}: Builds): Promise<Outcomes> {
  const pair = await pairWithRepository('', [`synchronisation.settleTime=${settleMs}`]);
  const outcomes: Outcomes = { former: 0, latest: 0, notCounted: 0 };
  let { active } = await pair.startBoth();
  await pair.until('the folder', () => readdir(directoryOf(pair, active)).catch(() => null));
  let build = 0;
  /** Returns the names of the written files, and the longest pause between two writes. */
  const built = async (isStopped = () => false): Promise<{ names: string[]; pauseMs: number }> => {
    const [folder, names] = [directoryOf(pair, active), [] as string[]];
    build += 1;
    let [last, pauseMs] = [performance.now(), 0];
    for (let file = 0; file < files && !isStopped(); file += 1) {
      writeFileSync(join(folder, `file-${file}`), `${build}`);
      names.push(`file-${file}`);
      // Simulates the time that a build needs.
      if (file % Math.ceil(files / PIECES) === 0) await sleep(buildMs / PIECES);
      pauseMs = Math.max(pauseMs, performance.now() - last);
      last = performance.now();
    }
    return { names, pauseMs };
  };

  const copied = async (): Promise<void> => {
    const { names } = await built();
    // On a busy machine, one build can become several generations.
    const last = join(directoryOf(pair, otherServer(active)), names.at(-1) ?? '');
    await waitWhileCopying(pair, `build ${build} on both servers`, async () =>
      (await readFile(last, 'utf8').catch(() => '')) === `${build}` &&
      (await repositoriesOn(pair, active))[0]?.state === 'alike'
        ? true
        : null,
    );
  };
  await copied();
  // The first time takes longer than all others.
  const began = performance.now();
  await copied();
  const allMs = performance.now() - began;

  for (let round = 0; round < rounds; round += 1) {
    const dead = active;
    const former = await contents(directoryOf(pair, dead));
    let isDead = false;
    const killed = sleep(moment(round) * allMs).then(() => {
      pair.server(dead).kill('SIGKILL');
      isDead = true;
    });
    // If the whole machine fails, the build fails too. If only its server fails, the build continues.
    const buildStart = performance.now();
    const { names, pauseMs } = await built(() => isDead && round % 2 === 0);
    const isOverdue = performance.now() - buildStart >= 10 * settleMs;
    const latest = { ...former, ...Object.fromEntries(names.map((name) => [name, `${build}`])) };
    await killed;
    await pair.server(dead).ended;
    active = otherServer(dead);
    await pair.waitForState(active, 'STANDALONE');
    // The new active server may first have to put a whole generation in place.
    await waitWhileCopying(pair, `round ${round}: a directory that waits for the other server`, async () => {
      const [view] = await repositoriesOn(pair, active);
      return view !== undefined && /which is not connected/.test(view.text) && view.different.count === 0
        ? true
        : null;
    });
    const found = await contents(directoryOf(pair, active));
    const isLatest = isDeepStrictEqual(found, latest);
    // A pause of this length counts as the end of a build, and a very long build is copied in parts.
    const isOneBuild = pauseMs < settleMs / 2 && !isOverdue;
    if (isOneBuild && !isLatest && !isDeepStrictEqual(found, former))
      expect(found, `round ${round}: neither the former build nor the latest`).toEqual(former);
    outcomes[!isOneBuild ? 'notCounted' : isLatest ? 'latest' : 'former'] += 1;

    pair.start(dead);
    await pair.waitUntilProtected();
    await waitWhileCopying(pair, `round ${round}: the same on the one that was killed`, async () =>
      (await repositoriesOn(pair, dead))[0]?.state === 'alike' ? true : null,
    );
    expect(await contents(directoryOf(pair, dead))).toEqual(found);
    if (isOneBuild && !isLatest) expect(await setAside(pair, dead, `${build}`)).toEqual(new Set(names));
    await rm(join(directoryOf(pair, dead), '.lockstep', 'aside'), { recursive: true, force: true });
  }
  return outcomes;
}

/** Returns the names of the files with that text that were set aside because they were created there. */
async function setAside(pair: PairUnderTest, server: ServerName, text: string): Promise<Set<string>> {
  const directory = join(directoryOf(pair, server), '.lockstep', 'aside');
  const kept = new Set<string>();
  for (const batch of await readdir(directory).catch(() => []))
    if (batch.endsWith('-foreign'))
      for (const name of await readdir(join(directory, batch)))
        if (readFileSync(join(directory, batch, name), 'utf8') === text) kept.add(name);
  return kept;
}
