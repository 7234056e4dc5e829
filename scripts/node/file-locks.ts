/**
 * Lets one checkout run on several versions of Node at the same time. Of all add-ons, only fs-ext must be built for
 * each version. The further builds go into its directory, and one changed line of the library selects them. `npm ci`
 * removes both.
 */
import { cpSync, existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';
import { run } from '../package/run.ts';

const MODULES = join(projectDirectory, 'node_modules');
const LIBRARY = join(MODULES, 'fs-ext');
const BUILT = 'build/Release/fs_ext.node';
const FURTHER = "__dirname + '/abi-' + process.versions.modules + '.node'";
const SELECTING = `require(require('fs').existsSync(${FURTHER}) ? ${FURTHER} : './${BUILT}')`;

/** `environment`: the variables with which npm builds for this program. */
export function addFileLocksFor(node: string, environment: NodeJS.ProcessEnv): void {
  const build = join(LIBRARY, `abi-${run(node, ['-p', 'process.versions.modules']).trim()}.node`);
  if (existsSync(build)) return;
  console.error('Building the file-lock add-on for this Node.');
  const work = mkdtempSync(join(MODULES, '.cache/lockstep/fs-ext-'));
  try {
    for (const name of ['fs-ext', 'nan'])
      cpSync(join(MODULES, name), join(work, 'node_modules', name), { recursive: true });
    run('npm', ['run', '--silent', 'install'], {
      directory: join(work, 'node_modules/fs-ext'),
      environment: { ...environment, CXXFLAGS: '-w' },
    });
    const main = readFileSync(join(LIBRARY, 'fs-ext.js'), 'utf8');
    // Files are replaced by renaming, because a running server may load them at any moment.
    writeFileSync(join(work, 'main.js'), main.replace(`require('./${BUILT}')`, SELECTING));
    renameSync(join(work, 'main.js'), join(LIBRARY, 'fs-ext.js'));
    renameSync(join(work, 'node_modules/fs-ext', BUILT), build);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
