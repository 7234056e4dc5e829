/**
 * The Node.js for the arm64 packages and the zip for Windows. It comes from the official archives, which the builder
 * supplies together with the release's list of checksums. Source: docs/internals/packages.md.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { NODE_VERSION } from './node.ts';
import { run } from './run.ts';

const ARCHIVES = {
  arm64: `node-v${NODE_VERSION}-linux-arm64.tar.xz`,
  windows: `node-v${NODE_VERSION}-win-x64.zip`,
};
type Target = keyof typeof ARCHIVES;

const CHECKSUMS = 'SHASUMS256.txt';

/** Their `process.versions`, for the SBOM. arm64.test.ts and windows.test.ts in test/long/ compare them. */
export const OFFICIAL_VERSIONS = {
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
export function whyNoOfficialNode(
  target: Target,
  downloads = process.env['NODE_DOWNLOADS'] ?? '',
): string | null {
  const remedy = `download ${ARCHIVES[target]} and ${CHECKSUMS} from https://nodejs.org/dist/v${NODE_VERSION}/, and name their directory in NODE_DOWNLOADS`;
  if (downloads === '') return `it needs the official Node.js; ${remedy}`;
  const missing = [ARCHIVES[target], CHECKSUMS].find((name) => !existsSync(join(downloads, name)));
  return missing === undefined ? null : `there is no ${resolve(downloads, missing)}; ${remedy}`;
}

/** Verifies the archive, and unpacks it into the directory `to`. Of the zip, only `node.exe` and `LICENSE`. */
export function unpackOfficialNode(
  target: Target,
  to: string,
  downloads = process.env['NODE_DOWNLOADS'] ?? '',
): void {
  const why = whyNoOfficialNode(target, downloads);
  if (why !== null) throw new Error(`No package for ${target} is built, because ${why}`);
  const archive = resolve(downloads, ARCHIVES[target]);
  const found = createHash('sha256').update(readFileSync(archive)).digest('hex');
  const listed = readFileSync(join(downloads, CHECKSUMS), 'utf8').split(/\r?\n/);
  if (!listed.includes(`${found}  ${ARCHIVES[target]}`))
    throw new Error(
      `${archive} has the SHA-256 ${found}, which ${CHECKSUMS} does not list for it. Download both again`,
    );
  mkdirSync(to, { recursive: true });
  // With -W, `*` does not match a slash.
  if (target === 'windows') run('unzip', ['-q', '-j', '-W', archive, '*/node.exe', '*/LICENSE', '-d', to]);
  else run('tar', ['-xf', archive, '-C', to, '--strip-components=1']);
}
