/**
 * Repositories with crashes at every step, changing roles, and people who edit files on either server.
 * `SEEDS=1500` runs more. Source: docs/features/repositories.md.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import type { SimDirectory } from './sim-directory.ts';
import { RepositoryWorld, type Planted } from './world.ts';
import { forms } from '../../../support/forms.ts';

const SEEDS = Number(process.env.SEEDS ?? 60);
const STEPS = 60;

async function run(seed: number, planted: Planted = {}): Promise<RepositoryWorld> {
  const world = new RepositoryWorld(seed, planted);
  const { random, clock } = world;
  const anyOne = () => (random.below(2) === 0 ? 'primary' : 'secondary');
  world.start('primary');
  world.start('secondary');
  world.settleRoles();
  const isTidy = seed % 2 === 0;
  for (let step = 0; step < STEPS && world.faults.length === 0; step += 1) {
    const what = random.below(10);
    if (what < 5 && world.serving !== null) world.edit(world.serving);
    else if (what === 5 && !isTidy) world.edit(anyOne());
    else if (what === 6) world.kill(anyOne());
    else if (what === 7) world.switchover();
    else {
      for (const name of ['primary', 'secondary'] as const)
        if (world.processes[name] === null) world.start(name);
      world.settleRoles();
    }
    world.decide();
    await clock.runUntil(
      () => (world.check(), world.faults.length > 0),
      random.below(10) === 0 ? 3_000 : random.below(400),
    );
  }
  for (const name of ['primary', 'secondary'] as const) if (world.processes[name] === null) world.start(name);
  world.settleRoles();
  await clock.run(10_000);
  world.decide();
  await clock.run(60_000);
  world.check();
  return world;
}

for (const { count, tags } of forms(20, SEEDS))
  test(
    `in ${count} runs with crashes at any step a folder is whole or does not say so, and in the end both are alike`,
    { tags },
    async () => {
      let [generations, takeovers] = [0, 0];
      for (let seed = 1; seed <= count; seed += 1) {
        const world = await run(seed);
        expect(world.faults, `seed ${seed}`).toEqual([]);
        expect(world.disks.secondary.contents, `seed ${seed}`).toEqual(world.disks.primary.contents);
        expect(world.hashes('primary'), `seed ${seed}`).toEqual(world.listed('primary'));
        generations += world.generations;
        takeovers += world.takeovers;
      }
      // Enough has happened.
      expect(generations).toBeGreaterThan(5 * count);
      expect(takeovers).toBeGreaterThan(2 * count);
    },
  );

test('until there is a copy, an empty folder takes what the other has, however often it breaks off, and no file of either is lost or mixed', async () => {
  let conflicts = 0;
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const world = new RepositoryWorld(seed);
    const { random, clock } = world;
    const hasBoth = seed % 3 === 0;
    const files = ['a', 'app/one', 'app/two', 'b'];
    for (const path of files) world.edit('primary', { path, text: `primary ${path}` });
    if (hasBoth) world.edit('secondary', { path: 'a', text: 'secondary' });
    const before = structuredClone([world.disks.primary.contents, world.disks.secondary.contents]);
    // The one with the empty directory becomes active first, because its server was restarted last.
    world.start('secondary');
    world.settleRoles();
    world.start('primary');
    world.settleRoles();
    for (let breaks = random.below(4); breaks > 0; breaks -= 1) {
      await clock.run(random.below(400));
      const name = random.below(2) === 0 ? 'primary' : 'secondary';
      world.kill(name);
      await clock.run(random.below(100));
      world.start(name);
      world.settleRoles();
      if (random.below(2) === 0) world.switchover();
    }
    await clock.run(60_000);
    const after = [world.disks.primary.contents, world.disks.secondary.contents];
    if (!hasBoth) expect(after, `seed ${seed}`).toEqual([before[0], before[0]]);
    else {
      expect(after, `seed ${seed}`).toEqual(before);
      conflicts += 1;
      const from = random.below(2) === 0 ? 'primary' : 'secondary';
      world.decide(from);
      await clock.run(60_000);
      const wanted = before[from === 'primary' ? 0 : 1];
      expect([world.disks.primary.contents, world.disks.secondary.contents], `seed ${seed}`).toEqual([
        wanted,
        wanted,
      ]);
    }
  }
  expect(conflicts).toBeGreaterThan(0);
});

function started(world: RepositoryWorld): RepositoryWorld {
  world.start('primary');
  world.start('secondary');
  world.settleRoles();
  return world;
}
const contentsOf = ({ disks }: RepositoryWorld) => [disks.primary.contents, disks.secondary.contents];
const viewOf = (world: RepositoryWorld) => world.processes.primary?.repository.view.text;

test.each(['the primary counts after all', 'the secondary has none any more'])(
  'an active server that had no room for the files of the other keeps its own: %s',
  async (what) => {
    let room = 0;
    const folder = (real: SimDirectory) => Object.assign(real, { freeSpace: () => Promise.resolve(room) });
    const world = new RepositoryWorld(1, { folder });
    for (const name of ['primary', 'secondary'] as const) world.edit(name, { path: 'a', text: name });
    started(world);
    await world.clock.run(10_000);
    world.processes.primary?.repository.sync(false, 'secondary');
    await world.clock.run(10_000);
    expect(viewOf(world)).toMatch(/not enough disk space/);
    room = 1e12;
    if (what.startsWith('the primary')) world.processes.primary?.repository.sync(false, 'primary');
    else world.disks.secondary.edit('a', null);
    await world.clock.run(60_000);
    expect(contentsOf(world)).toEqual([{ a: 'primary' }, { a: 'primary' }]);
  },
);

test('files that come to the standby one after the other during the first copy are copied to an empty folder', async () => {
  const world = started(new RepositoryWorld(1));
  await world.clock.run(5_000);
  world.edit('secondary', { path: 'a', text: 'one' });
  await world.clock.run(500);
  world.edit('secondary', { path: 'b', text: 'two' });
  await world.clock.runUntil(() => 'b' in world.disks.primary.contents, 60_000);
  // There is no generation yet.
  world.edit('secondary', { path: 'c', text: 'three' });
  await world.clock.run(60_000);
  const all = { a: 'one', b: 'two', c: 'three' };
  expect([...contentsOf(world), world.generations]).toEqual([all, all, 1]);
});

test('a file on the standby that is written all the time is named, and then the first copy waits for it alone', async () => {
  const write = async (world: RepositoryWorld) => {
    for (let line = 0; line < 600; line += 1) {
      world.edit('secondary', { path: 'log', text: `line ${line}` });
      await world.clock.run(100);
    }
  };
  const world = new RepositoryWorld(1);
  world.edit('primary', { path: 'a', text: 'one' });
  await write(started(world));
  expect(viewOf(world)).toMatch(/both servers have files of their own: 2 files differ \(log, a\)/);

  const empty = new RepositoryWorld(1);
  empty.edit('secondary', { path: 'a', text: 'one' });
  await write(started(empty));
  expect(viewOf(empty)).toMatch(/keep changing: 1 file differs \(log\)/);
  expect(empty.disks.primary.contents).toEqual({ a: 'one' });
  await empty.clock.run(60_000);
  const all = { a: 'one', log: 'line 599' };
  expect(contentsOf(empty)).toEqual([all, all]);
});

test('after a crash during a publication, a file is set aside as known only if the other server had it in place', async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const origins: unknown[] = [];
    const folder = (real: SimDirectory) => {
      const { install } = real;
      real.install = (row, aside, isLast) => (origins.push(aside.former), install(row, aside, isLast));
      return real;
    };
    const world = new RepositoryWorld(seed, { folder });
    const { clock, disks } = world;
    world.edit('primary', { path: 'a', text: 'old' });
    await started(world).clock.run(10_000);
    world.edit('primary', { path: 'a', text: 'new' });
    await clock.runUntil(() => disks.primary.mark.whole.length === 2, 10_000);
    await clock.run(seed % 8);
    world.kill('primary');
    await clock.run(10_000);
    const isPublished = disks.secondary.contents['a'] === 'new';
    seen.add(`${disks.primary.mark.whole.length} ${isPublished}`);

    origins.length = 0;
    if (isPublished) world.edit('secondary', { path: 'a', text: 'newer' });
    world.start('primary');
    world.settleRoles();
    await clock.run(10_000);
    expect(origins, `seed ${seed}`).toEqual([isPublished ? 'known' : 'foreign']);
  }
  // The crash has left both lists in the marker, before and after the commit.
  expect([...seen]).toEqual(expect.arrayContaining(['2 false', '2 true']));
});

test('what is not copied is not promised, and nobody calls folders alike that differ', async () => {
  const texts = async (sync: 'partial' | 'none', act: (world: RepositoryWorld) => void = () => undefined) => {
    const world = new RepositoryWorld(1, { sync });
    for (const name of ['primary', 'secondary'] as const)
      world.edit(name, { path: `${name}/file`, text: name });
    world.start('primary');
    world.start('secondary');
    world.settleRoles();
    await world.clock.run(10_000);
    act(world);
    await world.clock.run(10_000);
    return (['primary', 'secondary'] as const).map((name) => world.processes[name]?.repository.view.text);
  };
  const never = /^is not copied because of `sync: none`; `lockstep repository sync site --whole` makes/;
  expect(await texts('none')).toEqual([expect.stringMatching(never), expect.stringMatching(never)]);
  expect(await texts('partial')).toEqual([
    'is unchanged since the last copy',
    expect.stringMatching(
      /^differs from the last copy in 1 file\. With `sync: partial`, differences are kept/,
    ),
  ]);
  const changed = (world: RepositoryWorld) => world.edit('primary', { path: 'primary/file', text: 'new' });
  expect((await texts('partial', changed))[0]).toMatch(/^differs from the last copy in 1 file/);
  const whole = (world: RepositoryWorld) =>
    (['primary', 'secondary'] as const).forEach((name) => world.processes[name]?.repository.sync(true, null));
  for (const sync of ['partial', 'none'] as const)
    expect(await texts(sync, whole)).toEqual([
      'is unchanged since the last copy',
      'is unchanged since the last copy',
    ]);
});

async function faultsWith(planted: Planted): Promise<string[]> {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const { faults } = await run(seed, planted);
    if (faults.length > 0) return faults;
  }
  return [];
}

test('it finds a server that says it holds what it has not got yet', async () => {
  const answer = (subject: string, value: unknown) =>
    subject === 'repository-offer' ? { ...(value as object), state: 'held' } : value;
  expect((await faultsWith({ answer }))[0]).toMatch(/lacks/);
});

test('it finds a mark that is written before the files are durable in their places', async () => {
  const folder = (real: SimDirectory) => {
    real.flush = () => Promise.resolve();
    return real;
  };
  expect((await faultsWith({ folder }))[0]).toMatch(/lacks|calls itself whole/);
});
