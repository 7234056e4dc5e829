/** How often the web console asks the other server, and how many pages can watch the pair. */
import { expect, test } from 'vitest';
import { PairStatusFeed } from '../../../src/server/web/pair-status-feed.ts';
import { active, passive } from '../../support/samples/server-status.ts';
import type { ServerStatus } from '../../../src/reports/index.ts';

function watchWith(own: ServerStatus, answer: Promise<ServerStatus | null>) {
  const asked: number[] = [];
  const timers: (() => void)[] = [];
  const watch = new PairStatusFeed({
    server: 'primary',
    name: 'plant-a',
    otherPage: null,
    own: () => own,
    allQueues: async () => null,
    other: (timeoutMs) => {
      asked.push(timeoutMs);
      return answer;
    },
    conditions: () => [],
    clock: {
      now: () => 0,
      wall: () => 0,
      after: (_, act) => {
        timers.push(act);
        return () => undefined;
      },
      soon: () => undefined,
    },
  });
  const second = async (): Promise<void> => {
    for (const act of timers.splice(0)) act();
    // The pages read meanwhile.
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { watch, asked, second };
}

test('however many people open the page at once, the other server is asked once', async () => {
  const { watch, asked } = watchWith(active, Promise.resolve(passive));
  const seen = await Promise.all([watch.current(), watch.current(), watch.current()]);
  expect(seen.map(({ secondary }) => secondary)).toEqual([passive, passive, passive]);
  expect(asked).toHaveLength(1);
  await watch.current();
  expect(asked).toHaveLength(2);
});

test('nobody waits for a server that is known to be dead', async () => {
  const alone: ServerStatus = { ...active, peer: { state: 'DEAD', since: 0 } };
  const { watch } = watchWith(alone, new Promise(() => undefined));
  expect(await watch.current()).toMatchObject({ primary: alone, secondary: null });
});

test('a server that has just become the standby is shown as such, although its last answer is older', async () => {
  const { watch } = watchWith(active, Promise.resolve({ ...passive, state: 'STOPPED' }));
  const { verdict, secondary } = await watch.current();
  expect([verdict.word, secondary?.state]).toEqual(['PROTECTED', 'PASSIVE']);
});

test('while a page watches, an active server is asked each second, and a standby every five', async () => {
  const askedBy = async (own: ServerStatus, other: ServerStatus): Promise<number> => {
    const { watch, asked, second } = watchWith(own, Promise.resolve(other));
    const page = watch.subscribe();
    for (let seconds = 0; seconds < 20; seconds += 1) await second();
    page?.close();
    return asked.length;
  };
  expect([await askedBy(passive, active), await askedBy(active, passive)]).toEqual([20, 4]);
});

test('a page on a computer that sleeps keeps no other page out', async () => {
  const { watch, second } = watchWith(active, Promise.resolve(passive));
  const pages = Array.from({ length: 16 }, () => watch.subscribe());
  expect(watch.subscribe()).toBe(null);
  const readers = pages.slice(1).map(async (page) => {
    for await (const _ of page?.bytes ?? []);
  });
  for (let seconds = 0; seconds < 20; seconds += 1) await second();
  expect(watch.subscribe()).not.toBe(null);
  expect(watch.subscribe()).toBe(null);
  for (const page of pages) page?.close();
  await Promise.all(readers);
});
