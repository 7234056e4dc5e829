/**
 * The bundled program in dist/, and the package that npm makes of it.
 *
 * @module-tag slow
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { version as liblmdb } from 'lmdb';
import { expect, test } from 'vitest';
import { UNBUNDLED } from '../../scripts/build/libraries.ts';
import { idOf, SBOM } from '../../scripts/build/sbom.ts';
import { pinned, rangedLibraries } from '../../scripts/pin-dependencies.ts';
import { builtFile } from '../support/built-files.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
const IMPORTED_PACKAGE = /(?:^import .*from |^\} from |import\()'(?!\.|node:)((?:@[\w-]+\/)?[\w-]+)/gm;

/** Returns the source files and packages that Node loads with these files of dist/cli. */
function loadedWith(...commands: readonly string[]): string {
  const directory = dirname(builtFile('main'));
  const files = new Set(
    readdirSync(directory).filter((file) => commands.includes(file.replace(/-\w{8}\.js$/, ''))),
  );
  const loaded: string[] = [];
  for (const file of files) {
    const text = readFileSync(join(directory, file), 'utf8');
    loaded.push(...(text.match(/^\/\/ (src|node_modules)\/.*/gm) ?? []));
    for (const [, from = ''] of text.matchAll(/^(?:import |import .* from |\} from )"(.*)";$/gm))
      if (from.startsWith('.')) files.add(from);
      else loaded.push(from);
  }
  return loaded.join('\n');
}

test('a command loads only the code that it uses', () => {
  expect(loadedWith('run-command')).toContain('commander');
  expect(loadedWith('run-command')).not.toMatch(/yaml|zod|src\/admin/);
  expect(loadedWith('run-command', 'status')).toContain('yaml');
  expect(loadedWith('run-command', 'status')).not.toMatch(
    /winston|xstate|lmdb|zod\/v4\/classic|src\/(server|core\/broker)/,
  );
  expect(loadedWith('run-command', 'serve', 'serve-process')).toContain('xstate');
  expect(loadedWith('run-command', 'serve', 'serve-process')).not.toMatch(
    /node_modules\/(ldapts|nodemailer|pg|mysql2)\/|src\/verify/,
  );
  expect(loadedWith('run-command', 'help')).toMatch(/node_modules\/marked\/[^]*node_modules\/minisearch\//);
  expect(loadedWith('run-command', 'serve', 'serve-process')).not.toMatch(/marked\/|minisearch|src\/manual/);
});

test('a stack trace names the function and its source file', () => {
  const bug = 'data:text/javascript,process.stdout.on = () => { throw new Error("a bug") }';
  const { stderr } = spawnSync(process.execPath, ['--import', bug, builtFile('main'), '--version'], {
    encoding: 'utf8',
  });
  expect(stderr).toMatch(/a bug[^]*at runCommand \(src\/cli\/run-command\.ts in file:\S+:\d+:\d+\)/);
});

test('a second build changes nothing, and says nothing', () => {
  const before = statSync(builtFile('main')).mtimeMs;
  expect(spawnSync('npm', ['run', '-s', 'build'], { encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: '',
    stderr: '',
  });
  expect(statSync(builtFile('main')).mtimeMs).toBe(before);
});

test('the package has the changelog, the examples and the licences, and no maps, declarations or sources', () => {
  const listing = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
    encoding: 'utf8',
  });
  const files = [...listing.matchAll(/"path": "(.*)"/g)].map(([, path = '']) => path);
  expect(files).toEqual(
    expect.arrayContaining([
      'CHANGELOG.md',
      'SECURITY.md',
      'docs/EMERGENCY.md',
      ...execFileSync('git', ['ls-files', 'examples'], { encoding: 'utf8' })
        .trim()
        .split('\n')
        .filter((path) => !path.includes('/.')),
      'dist/THIRD-PARTY-LICENSES.txt',
      'dist/sbom.cdx.json',
      'dist/cli/main.js',
    ]),
  );
  // scripts/prepare.mjs explains why commander is packed.
  expect(
    files
      .filter((path) => !path.startsWith('node_modules/commander/'))
      .filter((path) => /\.(map|tsx?)$|node_modules|\/\./.test(path)),
  ).toEqual([]);
});

test('package.json has every library that the program imports under dependencies, the bundled ones with their versions', () => {
  const { dependencies } = manifest;
  const imported = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file))
    .flatMap((file) => [...readFileSync(join('src', file), 'utf8').matchAll(IMPORTED_PACKAGE)])
    .map(([, name = '']) => name);
  const listed = [...Object.keys(dependencies), ...UNBUNDLED];
  // Only ws loads bufferutil. The add-on for Windows has no types to import.
  expect(new Set([...imported, 'bufferutil', 'fs-native-extensions'])).toEqual(new Set(listed));
  const licences = readFileSync('dist/THIRD-PARTY-LICENSES.txt', 'utf8');
  for (const [name, version] of Object.entries<string>(dependencies))
    expect(licences.includes(`==== ${name} ${version} (`), name).toBe(!UNBUNDLED.includes(name));
});

test('package.json pins the versions of the lock file, also those that the add-ons load', () => {
  expect(manifest, 'run npx tsx scripts/pin-dependencies.ts').toEqual(pinned(manifest));
  expect(Object.keys(manifest.optionalDependencies).length).toBeLessThanOrEqual(20);
  const pins = { ...manifest.dependencies, ...manifest.optionalDependencies };
  const unpinned = rangedLibraries().filter(({ name, version }) => pins[name] !== version);
  // A name has only one pin, and lmdb asks for an older msgpackr: see docs/internals/dependencies.md.
  expect(unpinned.map(({ name }) => name)).toEqual(['msgpackr']);
});

test("the SBOM has each library of the lock file, the bundled ones, and those in lmdb's add-on", () => {
  const { components } = JSON.parse(readFileSync(SBOM, 'utf8'));
  const partsOf = (whole: string): string[] =>
    components.filter(({ properties }) => properties?.[0].value === whole).map(idOf);
  const locked = Object.entries(JSON.parse(readFileSync('package-lock.json', 'utf8')).packages)
    .filter(([path, { dev }]) => path !== '' && !dev)
    .map(([path, { version }]) => `${path.split('node_modules/').at(-1)}@${version}`);
  expect(components.map(idOf)).toEqual(expect.arrayContaining(locked));
  const licensed = readFileSync('dist/THIRD-PARTY-LICENSES.txt', 'utf8').match(/(?<=^==== )\S+ \S+/gm);
  expect(new Set(partsOf('dist'))).toEqual(new Set(licensed.map((id) => id.replace(' ', '@'))));
  expect(partsOf('lmdb')).toContain(`liblmdb@${liblmdb.major}.${liblmdb.minor}.${liblmdb.patch}`);
});

test('on an older Node, a server says which one it needs', async () => {
  const olderNode = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '24.1.0' })`;
  const pair = await freshPair();
  pair.hosts.primary = { ...pair.hosts.primary, flags: ['--import', olderNode] };
  const server = pair.start('primary');
  expect(await server.ended).toBe(1);
  expect(server.lines).toEqual([
    expect.stringMatching(/needs Node\.js 26, .* is 24\.1\.0.*\[LS_CLI_NODE\]$/),
  ]);
});

test('after a change of Node, a server says how to rebuild the add-on', async () => {
  const otherNode = `data:text/javascript,const { dlopen } = process; process.dlopen = (...args) => {
    if (!args[1].includes('fs-ext')) return dlopen(...args);
    throw Object.assign(new Error('was compiled against a different Node.js version'), { code: 'ERR_DLOPEN_FAILED' });
  }`;
  const pair = await freshPair();
  pair.hosts.primary = { ...pair.hosts.primary, flags: ['--import', otherNode] };
  const server = pair.start('primary');
  expect(await server.ended).toBe(1);
  expect(server.lines).toEqual([
    expect.stringMatching(
      /another version of Node than this one \(\d.*npm rebuild fs-ext .*\[LS_CLI_ADDON\]$/,
    ),
  ]);
});

test('any command says how to get an add-on that npm has left out, and still works', async () => {
  const directory = await scratchDirectory('bare');
  for (const name of ['dist', 'package.json']) cpSync(name, join(directory, name), { recursive: true });
  const env = { PATH: process.env['PATH'] };
  expect(
    spawnSync(join(directory, 'dist/cli/main.js'), ['options'], { encoding: 'utf8', env }),
  ).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(/fs-ext\) is missing.*repeat npm install.*\[LS_CLI_ADDON\]\n$/),
  });
});
