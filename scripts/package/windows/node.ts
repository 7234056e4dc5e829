/**
 * The Node.js for the Windows zip, from conda-forge. It needs only the libraries of Windows itself. Later versions
 * crash under Debian's Wine, so they could not be tested.
 */
import { condaNode } from '../node.ts';

const SHA256 = 'cfc634e30f0a8346eff67d9f49590c41d906907bb0cf34b8ef92a28b65c7c72a';

/** Its `process.versions`, for the SBOM. test/long/windows.test.ts compares them under Wine. */
export const WINDOWS_VERSIONS = {
  node: '22.22.2',
  acorn: '8.15.0',
  ada: '2.9.2',
  amaro: '1.1.5',
  ares: '1.34.6',
  brotli: '1.1.0',
  cjs_module_lexer: '2.2.0',
  icu: '78.2',
  llhttp: '9.3.0',
  nbytes: '0.1.1',
  ncrypto: '0.0.1',
  nghttp2: '1.64.0',
  openssl: '3.5.5',
  simdjson: '4.2.4',
  simdutf: '6.4.2',
  sqlite: '3.51.2',
  undici: '6.24.1',
  uv: '1.51.0',
  uvwasi: '0.0.23',
  v8: '12.4.254.21-node.39',
  zlib: '1.3.1-e00f703',
  zstd: '1.5.7',
};

/** Returns its directory, with `node.exe` and `licenses`. */
export function windowsNode(): string {
  const { node } = WINDOWS_VERSIONS;
  return condaNode(`${node}-windows`, [`nodejs[version=${node},sha256=${SHA256}]`], 'win-64');
}
