// Builds Lockstep when npm installs it from its sources.
//
// For `npm install --global <git URL>`, npm clones the repository and starts a second npm there, which should install
// the build tools. Before npm 12, it inherits `--global`, so it installs nothing, and links the temporary clone to the
// place of the package instead (https://github.com/npm/cli/issues/3692). Three things make up for that:
// - This script installs the build tools.
// - after-install.mjs removes the link.
// - `bundleDependencies` in package.json makes the first npm unpack this package before its dependencies, which the
//   second npm would otherwise delete. Any library has that effect; commander is small and needs no others.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const { npm_config_global: global, npm_config_location: location, _PACOTE_NO_PREPARE_: clone } = process.env;
const hasTools = () => existsSync('node_modules/esbuild');
const env = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^npm_config_(global|location|prefix|allow.scripts)$/i.test(name),
  ),
);
// On Windows, `npm` is a batch file, which only a shell can run.
const [program, ...first] =
  process.platform === 'win32' ? [process.execPath, process.env.npm_execpath] : ['npm'];
const npm = (...words) =>
  execFileSync(program, [...first, ...words], { stdio: ['ignore', 'inherit', 'inherit'], env });

// A temporary clone is only packed, so it needs no add-ons.
if (!hasTools() && (global === 'true' || location === 'global'))
  npm('ci', '--include=dev', ...(clone === undefined ? [] : ['--ignore-scripts']));
if (hasTools()) npm('run', '-s', 'build');
