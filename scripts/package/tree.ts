/**
 * Builds the directory tree of an installation, from which all packages except for npm's are made. It
 * contains only what is needed to run on Linux with one kind of processor, with its own Node.js.
 */
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';
import { UNBUNDLED } from '../build/libraries.ts';
import { CROSS_COMPILER, type ArchitectureName } from './architecture.ts';
import { copyLibraries, nodeInside } from './node.ts';
import { OFFICIAL_VERSIONS, unpackOfficialNode } from './official-node.ts';
import { run } from './run.ts';
import { localNodeComponents, nodeComponents, writeSbom } from './sbom.ts';

/**
 * Unused files in the packages that Lockstep needs: sources, leftovers from building, and add-ons for other
 * C libraries and runtimes.
 */
const IDLE = /^(?:.*\.(?:map|[cm]?ts|cc?|h|o|bare)|.*\.abi\d+\..*node|.*\.musl\.node|obj\.target|\.deps)$/;

/** Packs the existing build for npm. Returns the file. */
export function makeNpmPackage(to: string): string {
  run('npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', to], {
    directory: projectDirectory,
  });
  const about = readFileSync(join(projectDirectory, 'package.json'), 'utf8');
  const { name, version } = JSON.parse(about) as { name: string; version: string };
  return join(to, `${name}-${version}.tgz`);
}

/** `npmPackage`: the file that npm would install. `node`: a directory with `bin/node` and its headers. */
export function stageTree(
  npmPackage: string,
  tree: string,
  architecture: ArchitectureName = 'x64',
  node = nodeInside(),
): void {
  const isArm = architecture === 'arm64';
  const armNode = `${tree}-node`;
  if (isArm) unpackOfficialNode('arm64', armNode);
  installProgram(npmPackage, tree, 'linux', architecture);
  // The included Node.js runs npm, so that add-ons are built for it and with its headers.
  const environment = {
    PATH: `${join(node, 'bin')}:${process.env['PATH'] ?? ''}`,
    ...(isArm ? { ...CROSS_COMPILER, npm_config_arch: 'arm64', npm_config_build_from_source: 'true' } : {}),
  };
  // bufferutil comes built for x64 only.
  if (isArm) rmSync(join(tree, 'node_modules/bufferutil/prebuilds'), { recursive: true });
  const wanted = isArm ? ['bufferutil', `--nodedir=${armNode}`] : [`--nodedir=${node}`];
  run('npm', ['rebuild', 'fs-ext', ...wanted], { directory: tree, environment });
  removeIdleFiles(tree, `linux-${architecture}`);

  if (isArm) moveArmNode(armNode, join(tree, 'bin'));
  else putNode(node, join(tree, 'bin'));
  writeSbom(tree, isArm ? nodeComponents(OFFICIAL_VERSIONS) : localNodeComponents(node));
  copyFileSync(join(import.meta.dirname, 'system/lockstep.sh'), join(tree, 'bin/lockstep'));
  chmodSync(join(tree, 'bin/lockstep'), 0o755);
  // Sets permissions independently of the umask, because the service runs as its own user.
  run('chmod', ['-R', 'u=rwX,go=rX', tree]);
}

/** Unpacks the program, and adds the locked versions of its libraries for this system. Builds no add-on. */
export function installProgram(
  npmPackage: string,
  tree: string,
  os: 'linux' | 'win32',
  cpu: ArchitectureName,
): void {
  rmSync(tree, { recursive: true, force: true });
  mkdirSync(join(tree, 'bin'), { recursive: true });
  run('tar', ['-xf', npmPackage, '-C', tree, '--strip-components=1']);
  // Only used for installations with npm.
  rmSync(join(tree, 'scripts'), { recursive: true });

  copyFileSync(join(projectDirectory, 'package-lock.json'), join(tree, 'package-lock.json'));
  // npm gets a list without the libraries that are bundled into dist/. The package then gets the whole list back.
  const manifestFile = join(tree, 'package.json');
  const manifest = readFileSync(manifestFile, 'utf8');
  const otherLockAddOn = os === 'linux' ? 'fs-native-extensions' : 'fs-ext';
  const libraries = UNBUNDLED.filter((name) => name !== otherLockAddOn);
  writeFileSync(manifestFile, withOnly(libraries, manifest));
  const flags = ['--omit=dev', '--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
  run('npm', ['ci', ...flags, `--os=${os}`, `--cpu=${cpu}`], { directory: tree });
  rmSync(join(tree, 'package-lock.json'));
  writeFileSync(manifestFile, manifest);
}

/** `system`: the one whose ready-built add-ons stay, for example `linux-x64`. */
export function removeIdleFiles(tree: string, system: string): void {
  const entries = readdirSync(join(tree, 'node_modules'), { recursive: true, withFileTypes: true });
  for (const { name, parentPath } of entries)
    if (IDLE.test(name) || (parentPath.endsWith('/prebuilds') && name !== system))
      rmSync(join(parentPath, name), { recursive: true, force: true });
}

function withOnly(libraries: readonly string[], manifest: string): string {
  const about = JSON.parse(manifest) as Record<'dependencies' | 'optionalDependencies', object>;
  for (const group of ['dependencies', 'optionalDependencies'] as const)
    about[group] = Object.fromEntries(
      Object.entries(about[group]).filter(([name]) => libraries.includes(name)),
    );
  return JSON.stringify(about);
}

/** Copies the program, its libraries to the directory where it finds them, and all licences. */
function putNode(node: string, to: string): void {
  copyFileSync(join(node, 'bin/node'), join(to, 'node'));
  const lib = join(to, 'lib');
  copyLibraries(node, lib);
  // Removes debug information, which is a sixth of their size.
  for (const name of readdirSync(lib)) run('strip', ['--strip-unneeded', join(lib, name)]);
  for (const licences of ['licenses', 'share/licenses'].filter((name) => existsSync(join(node, name))))
    cpSync(join(node, licences), join(to, 'licenses'), { recursive: true });
}

/** Its libraries are part of the program, or of the system. */
function moveArmNode(node: string, to: string): void {
  copyFileSync(join(node, 'bin/node'), join(to, 'node'));
  cpSync(join(node, 'LICENSE'), join(to, 'licenses/nodejs/LICENSE'));
  rmSync(node, { recursive: true });
}
