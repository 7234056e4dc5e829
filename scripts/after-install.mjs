// Runs after an installation with npm. Shows what is missing for the file-lock add-on, and saves data that
// the first release kept in its own directory, which npm is about to delete.
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const program = dirname(dirname(fileURLToPath(import.meta.url)));

// npm only packs a temporary clone of the repository. prepare.mjs explains the link.
if (process.env._PACOTE_NO_PREPARE_ !== undefined && existsSync(join(program, 'src'))) {
  const link = join(
    process.env.npm_config_global_prefix ?? '',
    'lib/node_modules',
    process.env.npm_package_name,
  );
  if (existsSync(link) && realpathSync(link) === program) {
    unlinkSync(link);
    mkdirSync(link);
  }
  process.exit(0);
}

try {
  // The add-on for Windows comes ready built.
  if (process.platform !== 'win32') createRequire(import.meta.url)('fs-ext');
} catch (error) {
  const missing = ['python3', 'make', 'c++'].filter(
    (tool) => spawnSync(tool, ['--version']).error !== undefined,
  );
  console.error(
    missing.length > 0
      ? `lockstep: the file-lock add-on (fs-ext) could not be built without ${missing.join(' and ')}. ` +
          `Install them (${process.platform === 'darwin' ? 'xcode-select --install' : 'Debian: apt-get install -y python3 make g++'}), then install again.`
      : `lockstep: the file-lock add-on (fs-ext) can't be loaded: ${error.message.split('\n')[0]}. ` +
          'Install again with --foreground-scripts to see why. Its build needs the headers of Node, and npm must ' +
          'neither omit optional packages nor block its script (--allow-scripts=fs-ext).',
  );
  process.exit(1);
}

// Until everything is installed, npm keeps the old program next to the new one, as `.<name>-<some letters>`.
const former = readdirSync(dirname(program))
  .filter((name) => name.startsWith(`.${basename(program)}-`))
  .map((name) => join(dirname(program), name, 'run'))
  .find((data) => lstatSync(data, { throwIfNoEntry: false }) !== undefined);
if (former !== undefined) await save(former);

/**
 * Both programs find the data by its old name, because the old one may still be running, or may return if the
 * installation fails.
 */
async function save(data) {
  const isSaved = lstatSync(data).isSymbolicLink();
  const place = isSaved ? readlinkSync(data) : await moved(data);
  symlinkSync(place, join(program, 'run'));
  if (isSaved) return;
  symlinkSync(place, data);
  console.error(`lockstep: moved the stores and logs from the program's directory to ${place}.`);
}

/** Moves the data to where this program looks for it, if possible; otherwise next to the packages. */
async function moved(data) {
  const { homeDirectory } = await import('../dist/cli/install-paths.js');
  const beside = join(program.split('/node_modules/')[0], 'lockstep-data');
  for (const place of [homeDirectory(process.env), beside])
    try {
      // Existing data stays: renaming fails if the target directory is not empty or is on another disk.
      mkdirSync(dirname(place), { recursive: true });
      renameSync(data, place);
      return place;
    } catch (error) {
      if (place === beside) throw error;
    }
}
