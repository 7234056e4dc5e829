/**
 * `npm run package`: builds all packages in run/packages/ from a single build, and those for one processor from
 * the same tree. `npm run package -- arm64`, `x64` or `windows` builds only these.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';
import { CROSS_COMPILER } from './architecture.ts';
import { makeDeb } from './deb.ts';
import { makeImage } from './image/image.ts';
import { whyNoOfficialNode } from './official-node.ts';
import { makeRpm } from './rpm.ts';
import { makeTarball } from './tarball.ts';
import { makeNpmPackage, stageTree } from './tree.ts';
import { makeWindowsZip, WINDOWS_COMPILER } from './windows/zip.ts';

/** The programs that only one target needs, each with its Debian package. */
const TOOLS = {
  x64: {},
  arm64: { [CROSS_COMPILER.CXX]: 'g++-aarch64-linux-gnu' },
  windows: { [WINDOWS_COMPILER]: 'gcc-mingw-w64-x86-64-win32', zip: 'zip' },
};

const [only] = process.argv.slice(2);
if (only !== undefined && !Object.hasOwn(TOOLS, only))
  throw new Error(`expected x64, arm64 or windows, not ${only}`);
const wanted = (['x64', 'arm64', 'windows'] as const)
  .filter((name) => (only ?? name) === name)
  .filter(canBuild);
if (wanted.length === 0) process.exit(1);

const to = join(projectDirectory, 'run/packages');
mkdirSync(to, { recursive: true });
const work = mkdtempSync(join(to, 'making-'));
const tree = join(work, 'tree');
try {
  const npmPackage = makeNpmPackage(to);
  console.log(npmPackage);
  if (wanted.includes('windows')) console.log(makeWindowsZip(npmPackage, work, to));
  for (const architecture of wanted.filter((name) => name !== 'windows')) {
    stageTree(npmPackage, tree, architecture);
    for (const make of [makeTarball, makeDeb, makeRpm, makeImage]) console.log(make(tree, work, to));
  }
} finally {
  rmSync(work, { recursive: true });
}

/** Also says what is missing. */
function canBuild(target: keyof typeof TOOLS): boolean {
  const reasons = Object.entries<string>(TOOLS[target])
    .filter(([program]) => spawnSync(program, ['--version']).status !== 0)
    .map(([program, name]) => `there is no ${program} here; on Debian: apt-get install ${name}`);
  const noNode = target === 'x64' ? null : whyNoOfficialNode(target);
  if (noNode !== null) reasons.push(noNode);
  for (const why of reasons) console.warn(`No package for ${target} is built, because ${why}`);
  return reasons.length === 0;
}
