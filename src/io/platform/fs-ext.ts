/** The add-on that locks files. It is loaded on demand, so that commands without locks work even if it was not built. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { CodedError, errorCode, errorText, shellQuote } from '../../base/index.ts';

const require = createRequire(import.meta.url);
const COMPILER = 'Install a compiler (Debian: apt-get install -y python3 make g++).';

/** Throws `LS_CLI_ADDON` if the add-on was not built, or not for this Node. */
export function fileLocks(): typeof import('fs-ext') {
  try {
    return require('fs-ext') as typeof import('fs-ext'); // its own types
  } catch (error) {
    // npm removes an optional package whose build fails, and `npm rebuild` then does nothing.
    if (errorText(error).startsWith("Cannot find module 'fs-ext'"))
      throw new CodedError(
        'LS_CLI_ADDON',
        `the file-lock add-on (fs-ext) is missing, because npm could not build it or omitted it. ${COMPILER} Then repeat npm install or npm ci with --include=optional --foreground-scripts, which shows why a build fails`,
      );
    const cause =
      errorCode(error) === 'ERR_DLOPEN_FAILED'
        ? `was built for another version of Node than this one (${process.versions.node}). To rebuild it, run`
        : `was not built. ${COMPILER} Then run`;
    const npm = `${headerVariables()}npm rebuild`;
    throw new CodedError(
      'LS_CLI_ADDON',
      `the file-lock add-on (fs-ext) ${cause} ${npm} --global --allow-scripts=fs-ext fs-ext or, in the directory of a clone or local installation, ${npm} fs-ext`,
    );
  }
}

/**
 * Makes npm use the headers that came with this Node. Otherwise it needs a network, or takes those of another version
 * from its settings.
 */
function headerVariables(): string {
  const prefix = join(process.execPath, '../..');
  const has = (header: string): boolean => existsSync(join(prefix, 'include', header));
  if (!has('node/node.h')) return '';
  // conda-forge keeps the headers of libuv outside those of Node.
  const further = has('node/uv.h') ? '' : `CPATH=${shellQuote(join(prefix, 'include'))} `;
  return `${further}npm_config_nodedir=${shellQuote(prefix)} `;
}
