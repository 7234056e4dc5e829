/** The bundled program in dist/, and the package that npm makes of it. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { builtFile } from '../support/built-files.ts';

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
    /^(nodemailer|pg|mysql2)$|src\/verify/m,
  );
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

test('the package has the changelog and the licences, and no maps, declarations or sources', () => {
  const listing = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
    encoding: 'utf8',
  });
  const files = [...listing.matchAll(/"path": "(.*)"/g)].map(([, path = '']) => path);
  expect(files).toEqual(
    expect.arrayContaining(['CHANGELOG.md', 'dist/THIRD-PARTY-LICENSES.txt', 'dist/cli/main.js']),
  );
  expect(files.filter((path) => /\.(map|tsx?)$|node_modules|\/\./.test(path))).toEqual([]);
});
