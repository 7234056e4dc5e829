/**
 * The paths of an installation: the directories of program and data. They are separate, because package managers
 * empty a program's directory during an upgrade. Only a source checkout keeps its data inside itself.
 */
import { existsSync } from 'node:fs';
import { join, relative, resolve, sep, isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Environment, platform } from '../io/platform/index.ts';

const isBelow = (path: string, directory: string): boolean => {
  const relativePath = relative(directory, path);
  // A path on another drive stays absolute.
  return !isAbsolute(relativePath) && relativePath !== '..' && !relativePath.startsWith(`..${sep}`);
};

export class InstallPaths {
  /** Contains `dist/` and `profiles/`. */
  readonly program: string;
  readonly isCheckout: boolean;
  /** A checkout or the zip for Windows: no installer has put `lockstep` on the PATH. */
  readonly isUnpacked: boolean;
  /** Where a checkout keeps its data. The first release always kept it there. */
  readonly #checkoutData: string;

  constructor(program: string) {
    this.program = program;
    this.isCheckout = existsSync(join(program, 'src'));
    this.isUnpacked = this.isCheckout || existsSync(join(program, 'bin/node.exe'));
    this.#checkoutData = join(program, 'run');
  }

  /** The directory to which a profile's relative paths refer. */
  home(environment: Environment): string {
    const { LOCKSTEP_HOME: given, STATE_DIRECTORY: ofService } = environment;
    if (given !== undefined) return resolve(given);
    if (this.isCheckout) return this.#checkoutData;
    return resolve(ofService ?? platform.directories(environment).user.state);
  }

  /**
   * Returns the directory of the program or of packages that contains a path, which would be lost with an
   * upgrade; null if the path is safe.
   */
  enclosingPackage(path: string): string | null {
    if (!this.isCheckout && isBelow(path, this.program)) return this.program;
    const parts = path.split(sep);
    const at = parts.lastIndexOf('node_modules');
    return at === -1 ? null : parts.slice(0, at + 1).join(sep);
  }

  /**
   * Returns the directory inside the program where the first release has left a file that is missing in
   * `home`; null if there is none.
   */
  legacyDataDirectory(path: string, home: string): string | null {
    if (this.isCheckout || home === this.#checkoutData || !isBelow(path, home) || existsSync(path))
      return null;
    const previous = join(this.#checkoutData, relative(home, path));
    return existsSync(previous) ? this.#checkoutData : null;
  }
}

export const installPaths = new InstallPaths(fileURLToPath(new URL('../../', import.meta.url)));

export const projectDirectory = installPaths.program;
export const homeDirectory = (environment: Environment): string => installPaths.home(environment);
