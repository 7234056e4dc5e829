/** The file that keeps the last day's rates through a restart. Source: docs/operate/daily.md. */
import { mkdir, readFile, rmdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runToCompletion } from '../../../src/base/index.ts';
import { HistoryFile } from '../../../src/server/queues/history-file.ts';
import { QueueHistory } from '../../../src/server/queues/queue-history.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

const MINUTE = 60_000;
const disk = vi.hoisted(() => ({ isFull: false }));
vi.mock('../../../src/io/side-process/index.ts', async (original) => ({
  ...(await original<object>()),
  statfs: async () => ({ bsize: 4096, blocks: 1e6, bavail: disk.isFull ? 10 : 1e6 }),
}));

async function started(directory: string) {
  const [history, logged] = [new QueueHistory(), [] as string[]];
  let timer = { ms: 0, fire: (): void => undefined };
  const clock = {
    now: () => 0,
    wall: () => 0,
    soon: (work: () => void) => void setImmediate(work),
    after: (ms: number, fire: () => void) => ((timer = { ms, fire }), () => undefined),
  };
  const file = new HistoryFile({
    history,
    directory,
    clock,
    log: { write: ({ text }) => logged.push(text) },
  });
  await file.idle();
  /** Returns the pause that follows. */
  const save = async (): Promise<number> => (timer.fire(), await file.idle(), timer.ms);
  const measure = (minute: number, names = ['a', 'b']): void => {
    const at = minute * MINUTE;
    for (const name of names)
      history.add(name, at, minute, { received: 60, acknowledged: 30, redelivered: 0 });
    history.addMeasured(at, MINUTE);
    history.addPair(
      at,
      MINUTE,
      { queued: 7, clients: 3 },
      { received: 120, delivered: 60, bytesIn: 6_000, bytesOut: 0 },
    );
  };
  const all = (minute: number): unknown[] =>
    (['hour', 'day'] as const).flatMap((range) => [
      history.pairPoints(range, minute * MINUTE),
      ...['a', 'b'].map((name) => history.pointsOf(name, range, minute * MINUTE)),
    ]);
  return { history, file, logged, save, measure, all };
}

test('a restart keeps the rates of the pair and its queues, also those from the other server', async () => {
  const [directory, other] = [
    await scratchDirectory('rates'),
    await started(await scratchDirectory('rates')),
  ];
  const first = await started(directory);
  first.measure(100);
  await first.save();
  other.measure(20);
  for (const copy of other.history.copies(0)) first.history.merge(copy);
  await first.save();
  first.measure(101);
  await first.file.close();
  const second = await started(directory);
  expect(second.all(101)).toEqual(first.all(101));
  expect(second.history.pairPoints('day', 101 * MINUTE)).toEqual(
    [15, 90].map((minute) => ({
      ...{ at: minute * MINUTE, queued: 7, clients: 3 },
      ...{ received: 2, delivered: 1, bytesIn: 100, bytesOut: 0 },
    })),
  );
  expect(second.logged).toEqual([]);
});

test('damage costs only its line, and the next write repairs the file', async () => {
  const directory = await scratchDirectory('rates');
  const [first, path] = [await started(directory), join(directory, 'rates.log')];
  first.measure(5);
  await first.file.close();
  await writeFile(path, `${(await readFile(path, 'utf8')).replace('[[5,60', '[[5,90')}\0\0\0\n12 ["cut`);
  const second = await started(directory);
  expect(second.logged).toEqual([expect.stringContaining('2 of its lines are damaged')]);
  expect(['a', 'b'].map((name) => second.history.pointsOf(name, 'hour', 5 * MINUTE)[0]?.received)).toEqual([
    0, 1,
  ]);
  await second.save();
  expect((await started(directory)).logged).toEqual([]);
});

test.each(['is full', 'refuses'])(
  'while the disk %s, one warning is logged, and nothing is lost',
  async (what) => {
    const directory = await scratchDirectory('rates');
    const [first, obstacle] = [await started(directory), join(directory, 'rates.log.tmp')];
    onTestFinished(() => void (disk.isFull = false));
    if (what === 'is full') disk.isFull = true;
    else await mkdir(obstacle);
    for (const minute of [1, 2]) {
      first.measure(minute);
      await first.save();
    }
    expect(first.logged).toEqual([expect.stringContaining("can't be written")]);
    if (what === 'is full') disk.isFull = false;
    else await rmdir(obstacle);
    await first.save();
    expect((await started(directory)).all(2)).toEqual(first.all(2));
  },
);

test(
  'with 10,000 busy queues, the file stays small and is written at 10 kB per second',
  { tags: ['slow'] },
  async () => {
    const directory = await scratchDirectory('rates');
    const first = await started(directory);
    const names = ['a', ...Array.from({ length: 9_999 }, (_, n) => `queue.${n}`)];
    const sizes: number[] = [];
    for (let minute = 1; minute < 10; minute += 1) {
      first.measure(minute, names);
      expect(await first.save()).toBeGreaterThan(50_000);
      sizes.push((await stat(join(directory, 'rates.log'))).size);
    }
    expect(Math.max(...sizes)).toBeLessThan(3.5e6);
    expect((await started(directory)).all(9)).toEqual(first.all(9));
  },
);

test('rates from a clock that was far ahead do not hide the present ones', async () => {
  const { history, measure } = await started(await scratchDirectory('rates'));
  measure(1e6);
  runToCompletion(history.prune(MINUTE, () => true));
  measure(1);
  expect(history.pairPoints('hour', MINUTE)).toHaveLength(1);
});
