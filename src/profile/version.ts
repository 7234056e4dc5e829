/** The release of this program. */
import { createRequire } from 'node:module';

/** `package.json` is two directories up from src/profile and from dist/cli. */
export const { version } = createRequire(import.meta.url)('../../package.json') as { version: string };
