/** Builds the zip for Windows, on Linux: the program with Node.js, the witness's service, and the test command. */
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { projectDirectory } from '../../../src/profile/index.ts';
import { librariesOf, REQUIRE_BANNER } from '../../build/bundle.ts';
import { licences } from '../../build/licences.ts';
import { component, manifestIn, type Component } from '../../build/sbom.ts';
import { OFFICIAL_VERSIONS, unpackOfficialNode } from '../official-node.ts';
import { run } from '../run.ts';
import { nodeComponents, writeSbom } from '../sbom.ts';
import { installProgram, removeIdleFiles } from '../tree.ts';

export const WINDOWS_COMPILER = 'x86_64-w64-mingw32-gcc';

const TEST = 'scripts/windows-test';
/** The compiler links its start-up code into the service. Debian has its licence here. */
const RUNTIME_LICENCE = '/usr/share/doc/mingw-w64-common/copyright';

/** `npmPackage`: the file that npm would install. Returns the zip. */
export function makeWindowsZip(npmPackage: string, work: string, to: string): string {
  const name = `lockstep-${manifestIn(projectDirectory).version}-windows-x64`;
  const file = join(to, `${name}.zip`);
  stageWindowsTree(npmPackage, join(work, name));
  rmSync(file, { force: true });
  run('zip', ['--quiet', '--recurse-paths', '-X', '-3', file, name], { directory: work });
  return file;
}

function stageWindowsTree(npmPackage: string, tree: string): void {
  const copy = (from: string, to: string): void => cpSync(from, join(tree, to), { recursive: true });
  const node = `${tree}-node`;
  unpackOfficialNode('windows', node);
  // All add-ons for Windows come ready built.
  installProgram(npmPackage, tree, 'win32', 'x64');
  removeIdleFiles(tree, 'win32-x64');
  rmSync(join(tree, 'node_modules/.bin'), { recursive: true, force: true });
  copy(join(node, 'node.exe'), 'bin/node.exe');
  copy(join(node, 'LICENSE'), 'bin/licenses/nodejs/LICENSE');
  if (existsSync(RUNTIME_LICENCE)) copy(RUNTIME_LICENCE, 'bin/licenses/mingw-w64/LICENSE');
  copy(join(import.meta.dirname, 'test.bat'), 'scripts/test.bat');
  for (const file of ['bin/lockstep.cmd', 'scripts/server.bat', `${TEST}/count-flushes.mjs`])
    copy(join(projectDirectory, file), file);
  compileService(join(tree, 'bin/lockstep-service.exe'));
  writeSbom(tree, [...nodeComponents(OFFICIAL_VERSIONS), ...bundleTest(tree)]);
}

function compileService(to: string): void {
  const flags = ['-municode', '-Os', '-s', '-Wall', '-Wl,--no-insert-timestamp'];
  run(WINDOWS_COMPILER, [...flags, 'service-main.c', 'service-run.c', '-lshlwapi', '-o', to], {
    directory: import.meta.dirname,
  });
}

/** Returns the libraries in it. */
function bundleTest(tree: string): Component[] {
  const { metafile } = buildSync({
    absWorkingDir: projectDirectory,
    entryPoints: [`${TEST}/main.ts`],
    outfile: join(tree, TEST, 'main.mjs'),
    bundle: true,
    metafile: true,
    platform: 'node',
    format: 'esm',
    external: ['bufferutil', 'utf-8-validate'],
    banner: { js: REQUIRE_BANNER },
  });
  const libraries = librariesOf(Object.keys(metafile.inputs)).map((path) => join(projectDirectory, path));
  writeFileSync(join(tree, TEST, 'THIRD-PARTY-LICENSES.txt'), licences(libraries));
  return libraries
    .map(manifestIn)
    .map(({ name, version, license }) => component('npm', name, version, { license, partOf: TEST }));
}
