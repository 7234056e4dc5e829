/**
 * The maximum number of files in a repository, in more directories than the system can watch. Checks that
 * everything arrives, and prints how long clients waited, because this depends on the machine.
 *
 * @module-tag long
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { checkDelivery } from '../support/clients/mqtt-js.ts';
import {
  directoryOf,
  pairWithRepository,
  repositoriesOn,
  save,
} from '../support/processes/repository-pair.ts';
import {
  COPYING_TEST_MS,
  waitForCopyLine,
  waitWhileCopying,
} from '../support/processes/repository-progress.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { LatencyLoad } from './client-latency.ts';

const [FOLDERS, FILES_EACH] = [5_000, 20];
const WATCHES = 1_000;
const PER_SECOND = 500;
/** Before the measurements, while nothing else is running. */
const [MESSAGES_FIRST, MESSAGES_AT_REST] = [1_000, 10_000];
const SCANS = 2;
/** Maximum time without progress. A repository that has stopped retries within half of it. */
const STALL_MS = 1_200_000;

const BOTH = ['primary', 'secondary'] as const satisfies readonly ServerName[];
const LOOP_DELAY = new URL('../../scripts/bench/loop-delay.mjs', import.meta.url).pathname;

/** A user namespace has its own number of watches. Each server reports its pauses. */
function confine(pair: PairUnderTest): void {
  const few = `echo ${WATCHES} > /proc/sys/user/max_inotify_watches && exec "$0" "$@"`;
  for (const name of BOTH)
    pair.hosts[name] = {
      ...pair.hosts[name],
      flags: ['--import', LOOP_DELAY],
      command: ['unshare', '--user', '--map-root-user', 'sh', '-c', few],
    };
}

/** Returns the delays for clients and servers during `act`. */
async function felt(
  what: string,
  pair: PairUnderTest,
  load: LatencyLoad,
  act: () => Promise<unknown>,
): Promise<void> {
  const lines = BOTH.map((name) => pair.server(name).lines.length);
  const from = performance.now();
  await act();
  const { messages, median, p99, longest } = load.between(from);
  const servers = await Promise.all(
    BOTH.map(async (name, place) => {
      const stood = pair
        .server(name)
        .lines.slice(lines[place])
        .map((line) => Number(/^loop-delay (\d+)/.exec(line)?.[1] ?? 0));
      const status = await readFile(`/proc/${pair.server(name).pid}/status`, 'utf8');
      const mib = Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024;
      return `${name} ${mib.toFixed(0)} MiB, stood still for ${Math.max(20, ...stood)} ms at most`;
    }),
  );
  console.log(
    `${what}, ${((performance.now() - from) / 1000).toFixed(0)} s: ${messages} messages, median ${median.toFixed(2)} ms, p99 ${p99.toFixed(1)}, longest ${longest.toFixed(0)}; ${servers.join('; ')}`,
  );
}

async function withoutFolder(): Promise<void> {
  const pair = await freshPair();
  confine(pair);
  await pair.startBoth();
  const load = await LatencyLoad.start(pair, PER_SECOND);
  await load.waitForAcks(pair, MESSAGES_FIRST);
  await felt('without a repository', pair, load, () => load.waitForAcks(pair, MESSAGES_AT_REST, STALL_MS));
  await load.publisher.finish();
  await load.end();
  await pair.close();
}

test(
  '100,000 files in more folders than the system tells of are copied, their changes are found by looking, and messages go on all the while',
  { timeout: COPYING_TEST_MS },
  async () => {
    const pair = await pairWithRepository('', [
      'synchronisation.settleTime=1000',
      'synchronisation.scanInterval=20000',
    ]);
    confine(pair);
    for (let folder = 0; folder < FOLDERS; folder += 1) {
      const path = join(directoryOf(pair, 'primary'), `application-${folder}`);
      mkdirSync(path, { recursive: true });
      for (let file = 0; file < FILES_EACH; file += 1)
        writeFileSync(join(path, `file-${file}`), `${file} of ${folder}`);
    }
    await withoutFolder();

    await pair.startBoth();
    const from = BOTH.map((name) => pair.server(name).lines.length);
    const load = await LatencyLoad.start(pair, PER_SECOND);
    const active = pair.server('primary');
    const view = async () => (await repositoriesOn(pair, 'primary'))[0];
    await felt('while it is copied', pair, load, () =>
      waitForCopyLine(pair, 'primary', /is on both servers \(100000 files/, { stallMs: STALL_MS }),
    );
    await felt('while it is put in place there', pair, load, () =>
      waitForCopyLine(pair, 'secondary', /generation 1 is in place here/, { stallMs: STALL_MS }),
    );
    await active.line(/does not report every change .*fs\.inotify\.max_user_watches/);

    const scanned = async (): Promise<void> => {
      const before = (await view())?.checkedAt;
      await waitWhileCopying(
        pair,
        'another look',
        async () => {
          const now = await view();
          return now?.state === 'alike' && now.checkedAt !== before ? true : null;
        },
        STALL_MS,
      );
    };
    await scanned();
    await felt(`through ${SCANS} looks`, pair, load, async () => {
      for (let scan = 0; scan < SCANS; scan += 1) await scanned();
    });

    const changed = [0, FOLDERS / 2, FOLDERS - 1].map((folder) => `application-${folder}/file-0`);
    for (const path of changed) await save(pair, 'primary', path, 'another one');
    await felt('until a change is found by looking', pair, load, () =>
      waitWhileCopying(
        pair,
        'the changes',
        async () => {
          const texts = await Promise.all(
            changed.map((path) => readFile(join(directoryOf(pair, 'secondary'), path), 'utf8')),
          );
          return texts.every((text) => text === 'another one') ? true : null;
        },
        STALL_MS,
      ),
    );
    await load.publisher.finish();
    await load.subscriber.drained([load.publisher]);
    expect(checkDelivery([load.publisher], load.subscriber)).toMatchObject({
      lost: 0,
      unexpected: 0,
      outOfOrder: 0,
    });
    // No server considered the other one dead.
    for (const [place, name] of BOTH.entries()) expect(pair.server(name).states(from[place])).toEqual([]);
    await load.end();
    await pair.end();
    await withoutFolder();
  },
);
