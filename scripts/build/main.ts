/** `npm run build`: bundles the program and the web console into dist/, unless dist/ was built from the same sources. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const INPUTS = ['src', 'scripts/build'];
/** Contains the checksum of the inputs. */
const STAMP = 'dist/.inputs';

process.chdir(join(import.meta.dirname, '../..'));

const files = INPUTS.flatMap((directory) => readdirSync(directory, { recursive: true, withFileTypes: true }))
  .filter((entry) => entry.isFile())
  .map((entry) => join(entry.parentPath, entry.name))
  .sort();
const hash = createHash('sha256');
for (const file of ['package-lock.json', ...files]) hash.update(`${file}\n`).update(readFileSync(file));
const checksum = hash.digest('hex');

if (!existsSync(STAMP) || readFileSync(STAMP, 'utf8') !== checksum) {
  console.error('Building Lockstep, which takes a few seconds.');
  const { bundle } = await import('./bundle.ts');
  const outputs = await bundle(files.filter((file) => file.endsWith('-main.ts')));
  rmSync('dist', { recursive: true, force: true });
  for (const { path, contents } of outputs) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, contents, { mode: path.endsWith('/dist/cli/main.js') ? 0o755 : 0o644 });
  }
  writeFileSync(STAMP, checksum);
}
