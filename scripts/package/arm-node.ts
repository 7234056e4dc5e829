/**
 * The Node.js for the arm64 packages: the program, its licence and its headers. It comes from the official archive, which
 * the builder supplies together with the release's list of checksums. Source: docs/internals/packages.md.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { NODE_VERSION } from './node.ts';
import { run } from './run.ts';

const ARCHIVE = `node-v${NODE_VERSION}-linux-arm64.tar.xz`;
const CHECKSUMS = 'SHASUMS256.txt';

/** Its `process.versions`, for the SBOM. test/long/arm64.test.ts compares them in an emulator. */
export const ARM_VERSIONS = {
  node: '26.10.0',
  acorn: '8.18.0',
  ada: '4.0.0',
  amaro: '1.1.11',
  ares: '1.34.8',
  brotli: '1.2.0',
  icu: '78.3',
  libffi: '3.8.0',
  lief: '0.17.0',
  llhttp: '9.4.3',
  merve: '1.2.2',
  nbytes: '0.1.4',
  ncrypto: '0.0.1',
  nghttp2: '1.70.0',
  openssl: '3.5.8',
  simdjson: '4.6.11',
  simdutf: '7.7.0',
  sqlite: '3.53.4',
  undici: '8.10.2',
  uv: '1.52.1',
  uvwasi: '0.0.23',
  v8: '14.6.202.34-node.34',
  zlib: '1.3.2.1-motley-285e94b',
  zstd: '1.5.7',
};

/** Returns what the builder has yet to supply; null if both files are there. */
export function whyNoArmNode(downloads = process.env['NODE_DOWNLOADS'] ?? ''): string | null {
  const remedy = `download ${ARCHIVE} and ${CHECKSUMS} from https://nodejs.org/dist/v${NODE_VERSION}/, and name their directory in NODE_DOWNLOADS`;
  if (downloads === '') return `it needs the official Node.js; ${remedy}`;
  const missing = [ARCHIVE, CHECKSUMS].find((name) => !existsSync(join(downloads, name)));
  return missing === undefined ? null : `there is no ${resolve(downloads, missing)}; ${remedy}`;
}

/** Verifies the archive, and unpacks `bin/node`, `LICENSE` and `include/node` into the directory `to`. */
export function unpackArmNode(to: string, downloads = process.env['NODE_DOWNLOADS'] ?? ''): void {
  const why = whyNoArmNode(downloads);
  if (why !== null) throw new Error(`No package for arm64 is built, because ${why}`);
  const archive = resolve(downloads, ARCHIVE);
  const found = createHash('sha256').update(readFileSync(archive)).digest('hex');
  const listed = readFileSync(join(downloads, CHECKSUMS), 'utf8').split(/\r?\n/);
  if (!listed.includes(`${found}  ${ARCHIVE}`))
    throw new Error(
      `${archive} has the SHA-256 ${found}, which ${CHECKSUMS} does not list for it. Download both again`,
    );
  mkdirSync(to, { recursive: true });
  run('tar', ['-xf', archive, '-C', to, '--strip-components=1']);
}
