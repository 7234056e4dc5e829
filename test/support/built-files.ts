/** The built files of child processes and threads. They start in a fraction of the time that their sources need. */
import { fileURLToPath } from 'node:url';

const DIRECTORY = new URL('../../dist/cli/', import.meta.url);

/** `name`: for example `keeper-main`. */
export const builtFile = (name: string): string => fileURLToPath(new URL(`${name}.js`, DIRECTORY));
