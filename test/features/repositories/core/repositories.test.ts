/** The decisions about repositories, without accessing a directory. */
import { runToCompletion } from '../../../../src/base/index.ts';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  differences,
  ignoreMatcher,
  concernsManifest,
  planMoves,
  nextManifest,
  pathOfMove,
  manifestLine,
  parseManifestLine,
  ChangeDebouncer,
  addressSwapper,
  whyInvalidLink,
  whyInvalidPath,
  type Manifest,
} from '../../../../src/features/repositories/core/index.ts';
import { checkRepositories, checkSwaps } from '../../../../src/features/repositories/options.ts';

const hashes = { one: '1'.repeat(64), two: '2'.repeat(64), three: '3'.repeat(64) };
const row = (path: string, hash = hashes.one) => ({ path, hash, size: 1, rights: '644' });
const listOf = (...rows: ReturnType<typeof row>[]) => new Map(rows.map((one) => [one.path, one]));
/** The fingerprint of each file is its hash. */
const sightOf = (files: Record<string, string>) => ({
  files: new Map(Object.entries(files).map(([path, print]) => [path, { print, size: 1, rights: '644' }])),
  directories: new Map<string, string>(),
  defaultPermissions: '755',
  unread: [] as string[],
  leftOut: new Map<string, string>(),
  links: new Map<string, string>(),
});
const changesOf = (list: Manifest, files: Record<string, string>) =>
  runToCompletion(differences(list, sightOf(files), (print) => print));

test('who may read a folder is in the list behind its first file, where an earlier release does not look', () => {
  const file = row('etc/secrets/key');
  const line = manifestLine(file, ['755', '750', '700']);
  expect((JSON.parse(line) as unknown[]).slice(0, 4)).toEqual([file.path, file.hash, 1, '644']);
  expect(parseManifestLine(line).map(({ path, rights }) => `${path} ${rights}`)).toEqual([
    '/ 755',
    'etc/ 750',
    'etc/secrets/ 700',
    'etc/secrets/key 644',
  ]);
  expect(parseManifestLine(manifestLine(file))).toEqual([file]);
  expect(manifestLine(file, ['', '', ''])).toBe(manifestLine(file));
  // Only one of them was ever reported.
  expect(parseManifestLine(manifestLine(file, ['', '', '700']))).toMatchObject([
    { path: 'etc/secrets/', rights: '700' },
    file,
  ]);
  expect(parseManifestLine(line.replace('755/750', '4755/x'))).toMatchObject([
    { path: 'etc/secrets/' },
    file,
  ]);
});

test('a folder is told with its files, and gets its rights before they come', () => {
  const sight = {
    ...sightOf({ 'a/b': hashes.one }),
    directories: new Map(Object.entries({ '/': '755', 'a/': '700' })),
  };
  const changes = runToCompletion(differences(listOf(), sight, (print) => print));
  const next = runToCompletion(nextManifest('full', listOf(), changes)) ?? listOf();
  expect([...next.keys()].sort()).toEqual(['/', 'a/', 'a/b']);
  // A directory whose only file is still changing waits for it.
  expect(
    runToCompletion(
      nextManifest(
        'full',
        listOf(),
        changes.filter(({ path }) => path !== 'a/b'),
      ),
    ),
  ).toBeNull();
  const moves = runToCompletion(
    planMoves({ sync: 'full', list: next, bases: [], changes: changesOf(next, {}), begun: [] }),
  );
  expect(moves.map(pathOfMove)).toEqual(['/', 'a/', 'a/b']);
  // The list of an older release contains no directories, so none is removed. Only permissions that somebody
  // has set are reported, because its copies had the default ones.
  const former = runToCompletion(differences(listOf(row('a/b')), sight, (print) => print));
  expect([former.map(({ path }) => path), former.filter(concernsManifest)]).toEqual([['a/'], []]);
});

test('a folder that can not be read counts as unchanged', () => {
  const list = listOf(row('app/one'), row('other'));
  const sight = { ...sightOf({}), unread: ['app'] };
  expect(runToCompletion(differences(list, sight, () => undefined)).map(({ path }) => path)).toEqual([
    'other',
  ]);
});

test('what editors make for a moment is ignored, and what the profile names', () => {
  const isIgnored = ignoreMatcher(['*.log', 'cache/', 'app/data', '/top.txt']);
  const paths = [
    '.start.sh.swp',
    '4913',
    'a.sh~',
    'x/.nfs0001',
    'x/y.log',
    'x/cache/file',
    'app/data/1',
    'top.txt',
  ];
  expect(paths.filter((path) => !isIgnored(path))).toEqual([]);
  const others = ['start.sh', 'x/logs', 'other/app/data', 'x/top.txt', 'cached', '.hidden'];
  expect(others.filter(isIgnored)).toEqual([]);
});

test.each(['*.log, *.bak', '*.log,*.bak', '*.log\n*.bak\n'])(
  'several patterns in one text, as %j, count one by one',
  (text) => {
    const paths = ['a.log', 'x/b.bak', 'c.txt'];
    expect(paths.filter(ignoreMatcher([text]))).toEqual(['a.log', 'x/b.bak']);
  },
);

test('a pattern with many stars takes no time', () => {
  expect(ignoreMatcher([`${'*a'.repeat(30)}b`])('a'.repeat(1_000))).toBe(false);
});

test('no list can make a server write outside of the folder, or into what is its own', () => {
  for (const path of [
    '../x',
    '/etc/passwd',
    'a/../../x',
    '',
    'a//b',
    '.lockstep/repository',
    'a/./b',
    'a\u0000b',
    'ü'.repeat(600),
  ])
    expect(() => parseManifestLine(JSON.stringify([path, hashes.one, 1, '644'])), path).toThrow();
  expect(whyInvalidPath('a/.lockstep/b')).toBeNull();
  expect(() => parseManifestLine(JSON.stringify(['a', hashes.one, 1, '4755']))).toThrow();
  expect([whyInvalidLink('a/b', '../c'), whyInvalidLink('a', 'b/../c')]).toEqual([null, null]);
  expect([whyInvalidLink('a/b', '../../c'), whyInvalidLink('a', '/etc')].every((why) => why !== null)).toBe(
    true,
  );
});

test('a link that leaves the folder through another one is not copied, nor one that goes round in circles', () => {
  const links: Record<string, string> = {
    'a/b/top': '../..',
    'a/b/out': 'top/../secret',
    'a/in': 'b/top/a/b',
    own: '/etc',
    through: 'own/passwd',
    one: 'two',
    two: 'one',
  };
  const why = (path: string) => whyInvalidLink(path, links[path] ?? '', (other) => links[other]);
  expect(Object.keys(links).filter((path) => why(path) === null)).toEqual(['a/b/top', 'a/in']);
});

test('what is saved together is taken together, once it rests; something that never rests holds up nothing for good', () => {
  const settling = new ChangeDebouncer(100);
  const at = (now: number, files: Record<string, string>) =>
    runToCompletion(settling.stableChanges(changesOf(listOf(), files), now)).map(({ path }) => path);
  expect(at(0, { a: '1' })).toEqual([]);
  expect(at(90, { a: '1', b: '1' })).toEqual([]);
  expect(at(120, { a: '1', b: '1' })).toEqual([]);
  expect(at(190, { a: '1', b: '1' })).toEqual(['a', 'b']);
  settling.reset();
  for (let now = 200; now <= 1_200; now += 50) expect(at(now, { a: '1', log: String(now) })).toEqual([]);
  expect(at(1_250, { a: '1', log: 'x' })).toEqual(['a']);
});

test('slow or late scans do not split what was saved together', () => {
  const settling = new ChangeDebouncer(100);
  const scan = (start: number, end: number, files: Record<string, string>) =>
    runToCompletion(settling.stableChanges(changesOf(listOf(), files), end, start)).map(({ path }) => path);
  expect(scan(0, 1, { a: '1' })).toEqual([]);
  // `b` is written at 20, after this scan has read the directory.
  expect(scan(10, 500, { a: '1' })).toEqual([]);
  expect(scan(5_000, 5_001, { a: '1', b: '1' })).toEqual([]);
  expect(scan(5_010, 5_011, { a: '1', b: '1' })).toEqual([]);
  expect(scan(5_101, 5_102, { a: '1', b: '1' })).toEqual(['a', 'b']);
});

test('a removal counts only once it rests: an editor removes a file before it saves it anew', () => {
  const settling = new ChangeDebouncer(100);
  const list = listOf(row('a'));
  expect(runToCompletion(settling.stableChanges(changesOf(list, {}), 0))).toEqual([]);
  expect(runToCompletion(settling.stableChanges(changesOf(list, { a: hashes.two }), 50))).toEqual([]);
  expect(runToCompletion(settling.stableChanges(changesOf(list, { a: hashes.two }), 150))).toMatchObject([
    { hash: hashes.two },
  ]);
});

test('partial: a new application is told, what changes or goes is not, and what was there once never comes back', () => {
  const list = listOf(row('old/a'), row('old/b'), row('gone/a'));
  const files = { 'old/a': hashes.two, 'new/a': hashes.one, 'new/b': hashes.one };
  const next = runToCompletion(nextManifest('partial', list, changesOf(list, files)));
  expect([...(next?.keys() ?? [])]).toEqual(['old/a', 'old/b', 'gone/a', 'new/a', 'new/b']);
  expect(next?.get('old/a')?.hash).toBe(hashes.one);
  expect(runToCompletion(nextManifest('none', list, changesOf(list, files)))).toBeNull();
});

test('partial: only an entry that the other server never had is put there, and one that was begun is finished', () => {
  const base = listOf(row('old/a'), row('gone/a'));
  const list = listOf(...base.values(), row('new/a'), row('new/b'), row('mine/a'));
  const files = { 'old/a': hashes.two, 'mine/b': hashes.three };
  const moves = (begun: string[], found: Record<string, string>) =>
    runToCompletion(
      planMoves({ sync: 'partial', list, bases: [base], changes: changesOf(list, found), begun }),
    ).map((move) => (move.type === 'place' ? move.row.path : `- ${move.path}`));
  expect(moves([], files)).toEqual(['new/a', 'new/b']);
  expect(moves(['new'], { ...files, 'new/a': hashes.one, 'mine/a': hashes.one })).toEqual(['new/b']);
  expect(moves([], { ...files, 'new/a': hashes.three })).toEqual([]);
});

test('full: what is in the way goes first, and what somebody made here is known as that', () => {
  const base = listOf(row('a'), row('b'));
  const list = listOf(row('a/x'), row('b', hashes.two));
  const changes = changesOf(list, { a: hashes.one, b: hashes.three });
  expect(runToCompletion(planMoves({ sync: 'full', list, bases: [base], changes, begun: [] }))).toEqual([
    { type: 'remove', path: 'a', former: 'known' },
    { type: 'place', row: row('b', hashes.two), former: 'foreign' },
    { type: 'place', row: row('a/x'), former: null },
  ]);
});

test('repositories within each other, and around what the server writes, are refused', () => {
  const settings = (path: string) => ({ path, sync: 'full' as const, ignore: [], swap: [], swapIn: [] });
  const faults = (paths: string[], own = {}) =>
    checkRepositories(Object.fromEntries(paths.map((path, at) => [`r${at}`, settings(path)])), own).map(
      ({ wanted }) => wanted,
    );
  expect(faults(['/opt/a', '/opt/ab', 'run/x'], { 'store.path': '/var/lib/x' })).toEqual([]);
  expect(faults(['/opt/a', '/opt/a/b'])[0]).toMatch(/neither inside that of repositories.r0 nor around it/);
  expect(faults(['/var/lib'], { 'store.path': '/var/lib/x' })).toEqual([
    'a directory that does not contain store.path',
  ]);
});

test('patterns with signs that mean nothing here, and several in one text, are warnings', () => {
  const of = (...ignore: string[]) =>
    checkRepositories({ r: { path: '/opt/a', sync: 'full', ignore, swap: [], swapIn: [] } }, {});
  const good = [
    '*.log',
    'cache/',
    '*,v',
    '*.aa, *.bb',
    'Backup [2026-12-24]',
    'a;b',
    'My *.txt',
    '/conf/x.yaml',
  ];
  expect(of(...good)).toEqual([]);
  const wrong = [
    '**/a',
    './cache',
    '*.{log,bak}',
    '*.bak;*.old',
    'Thumbs.db,desktop.ini',
    '\\cache\\tmp',
    '[Tt]emp',
    'x[0-9]',
  ];
  const all = [...wrong, '*.aa *.bb', '/opt/a/cache'];
  expect(of(...all).map(({ found, isWarning }) => isWarning === true && found)).toEqual(all);
});

test('addresses change places, whole ones only, and swapping twice changes nothing', async () => {
  const swap = addressSwapper([
    { primary: '10.0.0.1', secondary: '10.0.0.2' },
    { primary: 'a.example.org', secondary: 'b' },
    { primary: 'fe80::1', secondary: 'fe80::2' },
  ]);
  expect(swap('10.0.0.1,10.0.0.2,10.0.0.10')).toBe('10.0.0.2,10.0.0.1,10.0.0.10');
  expect(swap('tcp://10.0.0.1:1883 (a.example.org.) ab b-1 110.0.0.1 fe80::1 fe80::1:5')).toBe(
    'tcp://10.0.0.2:1883 (b.) ab b-1 110.0.0.1 fe80::2 fe80::1:5',
  );
  const piece = fc.constantFrom(
    '10.0.0.1',
    '10.0.0.2',
    'a.example.org',
    'b',
    'fe80::1',
    '.',
    ':',
    '-',
    ' ',
    '1',
    'x',
    ',',
    '/',
  );
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 12 }), (pieces) => {
      const text = pieces.join('');
      expect(swap(swap(text))).toBe(text);
    }),
    { numRuns: 3_000 },
  );
});

test('an address stands in one swap only, and a repository names only swaps that there are', () => {
  const swaps = {
    a: { primary: '10.0.0.1', secondary: '10.0.0.2' },
    b: { primary: '10.0.0.2', secondary: 'x y' },
  };
  const settings = { path: '/x', sync: 'full' as const, ignore: [], swap: ['c'], swapIn: [] };
  expect(
    checkSwaps(swaps, { one: settings }).map(({ path, wanted }) => `${path.join('.')}: ${wanted}`),
  ).toEqual([
    'swaps.b.primary: an address that appears only once: swaps.a.secondary has it too',
    'swaps.b.secondary: an IP address or a host name',
    'repositories.one.swap: names from swaps: a, b',
  ]);
});
