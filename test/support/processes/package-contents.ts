/**
 * The contents of packages. `npm ci` and compiling the add-on take longer than everything else, so this is
 * only done once for each state of the dependencies.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { idOf, SBOM } from '../../../scripts/build/sbom.ts';
import { nodeInside } from '../../../scripts/package/node.ts';
import { run } from '../../../scripts/package/run.ts';
import { localNodeComponents, writeSbom } from '../../../scripts/package/sbom.ts';
import { makeNpmPackage, stageTree } from '../../../scripts/package/tree.ts';
import { isInstalled } from '../../../scripts/test/requirements.ts';
import { projectDirectory } from '../../../src/profile/index.ts';

const CACHE = join(projectDirectory, 'node_modules/.cache/lockstep');
const MADE_BY = [
  'package-lock.json',
  'scripts/build/libraries.ts',
  ...['tree.ts', 'node.ts', 'system/lockstep.sh'].map((name) => `scripts/package/${name}`),
];
/** Parts of the tree that don't belong to the program itself. */
const LASTING = ['bin', 'node_modules'];

/** A directory for packages on the same disk as the trees, because they link to their files. */
export function workplace(): string {
  mkdirSync(CACHE, { recursive: true });
  return mkdtempSync(join(CACHE, 'packages-'));
}

/**
 * The installed program of the current build, in a working directory. Replace files there, but never write to
 * them, because packages link to them.
 */
export function stagedTree(work: string): string {
  const [npmPackage, tree] = [makeNpmPackage(work), join(work, 'tree')];
  const sum = createHash('sha256');
  for (const name of MADE_BY) sum.update(readFileSync(join(projectDirectory, name)));
  const place = join(CACHE, `tree-${sum.digest('hex').slice(0, 12)}`);
  // Without micromamba, the package gets the Node that runs the tests.
  const node = isInstalled('micromamba') ? nodeInside() : dirname(dirname(process.execPath));
  if (!existsSync(place)) {
    stageTree(npmPackage, tree, 'x64', node);
    // Another test may have created it meanwhile.
    if (!existsSync(place)) renameSync(tree, place);
  }
  rmSync(tree, { recursive: true, force: true });
  mkdirSync(tree);
  // With links, tar would fail when another test makes a further link while it reads the file.
  run('cp', ['-a', ...LASTING.map((name) => join(place, name)), tree]);
  run('tar', [
    '-xf',
    npmPackage,
    '-C',
    tree,
    '--strip-components=1',
    '--exclude=package/scripts',
    '--exclude=package/node_modules',
  ]);
  writeSbom(tree, localNodeComponents(node));
  run('chmod', ['-R', 'u=rwX,go=rX', tree]);
  return tree;
}

/** Returns `name@version` for each component in the SBOM of the program in this directory. */
export const listedInSbom = (program: string): string[] =>
  JSON.parse(readFileSync(join(program, SBOM), 'utf8')).components.map(idOf);
