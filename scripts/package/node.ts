/**
 * The Node.js for the packages, from conda-forge: the program, its libraries, their licences, and the headers
 * for building add-ons. It is downloaded once per checkout.
 */
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';
import { run } from './run.ts';

/**
 * Each package with its required SHA-256. To see newer ones: `micromamba create --dry-run --json -p /tmp/new
 * -c conda-forge nodejs`.
 */
const PARTS = {
  nodejs: ['26.10.0', 'ea1ae98c7352198d6d6a4027f4a60d2b634e05d5fd6f0b97e72fc6c16712b2c7'],
  'c-ares': ['1.34.8', '9c37cc233238adf366ea75b0e845662a5be07ceadf62e458183516369340274b'],
  icu: ['78.3', '9f07834f0c546ab14d885ce0366285f61f44e326c0edd1fc63b8294e113ae432'],
  libabseil: ['20260526.0', '24708450d80f4d542fc357c941909446e0b6caffb8baca478a0da1f74820e688'],
  libbrotlicommon: ['1.2.1', '8eccfbfdb8ecba32eabfb6ee92f70e818e5f3a35a01c507f7b6bd56e00e4c617'],
  libbrotlidec: ['1.2.1', '4b4bda6f70ad511bdff95fdd958dca74b6e0534ae335ddcb1d8c6569774d2429'],
  libbrotlienc: ['1.2.1', '61974cf9bb07115ed6725dacf83d0d985443d78dd123cc4f2758856fda5376ec'],
  libgcc: ['16.2.0', 'e031634c3a928f9594eba868bc46ef5230d6571a364a0c63215b06c4563bfcea'],
  libnghttp2: ['1.68.1', '11a2f54a6f391e25738bce0023e6ef499600147bbcf21c1fa69d2e251b03cc6a'],
  libsqlite: ['3.54.1', '07b3c98282022f05781122d073f84e944bfb4299946e8457ece3ce6c384ff78e'],
  libstdcxx: ['16.2.0', 'fa7018298629fc429971fffd6ecba3d27a7b02e4e890d6a93ea01ffebe8cb745'],
  libuv: ['1.52.1', '67761d0206f84140047a367eaf9befe03a7e157a29ee25aee0047b40801cc6b6'],
  libzlib: ['1.3.2', 'eb8a0db0aa570124f7d2a93d7c7f596e3390df5e047818d873baad32985fc736'],
  openssl: ['3.6.5', '9c1533f1cf784f0e250919c0c9762d0b0e6bc727a79290ffb7cea1ceca1d038c'],
  zstd: ['1.5.7', '47d682b9f6d6ec9eb1a6e6c3e75ea6273e899e78fb7fc59f81d39745009fbc60'],
} as const;

export const NODE_VERSION = PARTS.nodejs[0];

const PROGRAMS = ['node', 'npm', 'npx'];

/**
 * OpenSSL reads settings from this directory, wherever the program is installed. There are none, and only
 * root could create some.
 */
const SETTINGS = '/usr/lib/lockstep/none';

/** Returns its directory, with `bin/node`, `lib`, `licenses` and `include/node`. */
export function nodeInside(): string {
  const sum = createHash('sha256').update(JSON.stringify(PARTS)).digest('hex');
  const wanted = Object.entries(PARTS).map(
    ([name, [version, sha256]]) => `${name}[version=${version},sha256=${sha256}]`,
  );
  const place = join(
    projectDirectory,
    'node_modules/.cache/lockstep',
    `node-${NODE_VERSION}-${sum.slice(0, 12)}`,
  );
  if (existsSync(place)) return place;
  mkdirSync(join(place, '..'), { recursive: true });
  const making = mkdtempSync(`${place}-`);
  const [fetched, made] = [join(making, 'fetched'), join(making, 'made')];
  const from = ['--override-channels', '-c', 'conda-forge', '--platform', 'linux-64'];
  const to = ['-r', fetched, '-p', made, '--relocate-prefix', SETTINGS];
  run('micromamba', ['create', '--yes', '--no-rc', '--no-deps', ...from, ...to, ...wanted]);
  prepareForBuilds(made);
  for (const entry of readdirSync(join(fetched, 'pkgs'), { recursive: true, withFileTypes: true }))
    if (entry.isDirectory() && entry.name === 'licenses' && entry.parentPath.endsWith('/info')) {
      const about = entry.parentPath.split('/').at(-2) ?? '';
      cpSync(join(entry.parentPath, entry.name), join(made, 'licenses', about), { recursive: true });
    }
  renameSync(made, place);
  rmSync(making, { recursive: true });
  return place;
}

/** Copies the shared libraries that come with the Node in this directory. The others belong to the system. */
export function copyLibraries(node: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const [, name = ''] of run('ldd', [join(node, 'bin/node')]).matchAll(/^\s*(\S+) => /gm))
    if (existsSync(join(node, 'lib', name))) copyFileSync(join(node, 'lib', name), join(to, name));
}

function prepareForBuilds(made: string): void {
  // Removes `openssl`, so that it can't replace the system's if this directory is in the PATH.
  for (const name of readdirSync(join(made, 'bin')))
    if (!PROGRAMS.includes(name)) rmSync(join(made, 'bin', name));
  // The directory where add-ons look for the headers.
  for (const name of ['uv', 'uv.h'])
    cpSync(join(made, 'include', name), join(made, 'include/node', name), { recursive: true });
}
