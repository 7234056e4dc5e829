/** What counts as free space for further messages. Source: PROTOCOL.md §2 Ack; REASONS.md E11. */
import { expect, test } from 'vitest';
import type { Clock } from '../../../src/base/index.ts';
import type { DiskSpace } from '../../../src/ports/index.ts';
import { DiskSpaceMonitor } from '../../../src/runtime/replication/disk-space-monitor.ts';

const MB = 1_000_000;
const BOUNDS = { reserveBytes: 100 * MB, reserveFraction: 1 / 8, inFlightBytesMax: 0 };

/** A disk of 10 GB, of which 100 MB must stay free. */
class DiskFixture {
  room: DiskSpace = { place: 'here', free: 5_000 * MB, reusable: 0, total: 10_000 * MB };
  unsaved = 0;
  /** The space that the store frees on request. */
  spared = 0;
  #due: (() => void)[] = [];
  readonly watch: DiskSpaceMonitor;

  constructor() {
    const clock: Clock = {
      now: () => 0,
      wall: () => 0,
      soon: (act) => this.#due.push(act),
      after: (_, act) => {
        this.#due.push(act);
        return () => undefined;
      },
    };
    this.watch = new DiskSpaceMonitor({
      clock,
      bounds: BOUNDS,
      diskSpace: () => Promise.resolve(this.room),
      unsaved: () => this.unsaved,
      freeSpace: () => {
        this.room = { ...this.room, free: this.room.free + this.spared };
        this.spared = 0;
        return Promise.resolve();
      },
      onChecked: () => undefined,
    });
    this.watch.begin();
  }

  /** Checks the space now, and returns whether there is too little. */
  async isShort(room: Partial<DiskSpace>, unsaved = 0): Promise<boolean> {
    this.room = { ...this.room, ...room };
    this.unsaved = unsaved;
    for (const act of this.#due.splice(0)) act();
    await this.watch.settled();
    return this.watch.isShort;
  }
}

test('what the state has yet to store is not free any more', async () => {
  expect(await new DiskFixture().isShort({ free: 150 * MB })).toBe(false);
  expect(await new DiskFixture().isShort({ free: 150 * MB }, 60 * MB)).toBe(true);
});

test("what is free within the state's files is room for the state, and none for the journal", async () => {
  expect(await new DiskFixture().isShort({ free: 70 * MB, reusable: 5_000 * MB }, 60 * MB)).toBe(false);
  expect(await new DiskFixture().isShort({ free: 30 * MB, reusable: 5_000 * MB })).toBe(true);
});

test('before publishers have to wait the store gives back what it can spare', async () => {
  const fixture = new DiskFixture();
  fixture.spared = 50 * MB;
  expect(await fixture.isShort({ free: 90 * MB })).toBe(false);
  expect(await fixture.isShort({ free: 90 * MB })).toBe(true);
});

test('once it was short there must be a quarter more, so that publishers do not go by fits and starts', async () => {
  const fixture = new DiskFixture();
  expect(await fixture.isShort({ free: 90 * MB })).toBe(true);
  expect(await fixture.isShort({ free: 120 * MB })).toBe(true);
  expect(await fixture.isShort({ free: 130 * MB })).toBe(false);
});

test('between two looks what comes is counted, and what is on its way: in doubt nothing more is taken before the next look', async () => {
  const fixture = new DiskFixture();
  await fixture.isShort({ free: 200 * MB });
  expect([fixture.watch.mayBeFull(0), fixture.watch.mayBeFull(60 * MB)]).toEqual([false, true]);
  fixture.watch.taken(60 * MB);
  expect(fixture.watch.mayBeFull(0)).toBe(true);
  await fixture.watch.settled();
  expect([fixture.watch.mayBeFull(0), fixture.watch.isShort]).toEqual([false, false]);
});

test('a small disk keeps an eighth', async () => {
  expect(await new DiskFixture().isShort({ total: 400 * MB, free: 60 * MB })).toBe(false);
  expect(await new DiskFixture().isShort({ total: 400 * MB, free: 45 * MB })).toBe(true);
});
