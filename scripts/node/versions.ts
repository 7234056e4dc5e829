/**
 * The versions of Node for tests, fuzzers, chaos and benchmarks. They come from conda-forge, once per checkout.
 * `TEST_NODE` chooses one: `own` for the Node that runs npm, `packages`, or a major version such as `22`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';
import { condaNode, NODE_VERSION, nodeInside } from '../package/node.ts';
import { run } from '../package/run.ts';
import { isInstalled } from '../test/requirements.ts';
import { addFileLocksFor } from './file-locks.ts';

/** `environment`: the variables with which programs find this Node, and build add-ons for it. */
export type TestNode = Readonly<{ text: string; program: string; environment: NodeJS.ProcessEnv }>;

const { engines } = JSON.parse(readFileSync(join(projectDirectory, 'package.json'), 'utf8')) as {
  engines: { node: string };
};
const majorOf = (version: string): string => /\d+/.exec(version)?.[0] ?? '';
export const SUPPORTED = engines.node.split('||').map(majorOf);
export const [OLDEST_VERSION = ''] = SUPPORTED;

/** The supported versions other than the one that runs npm. */
export const OTHER_VERSIONS = SUPPORTED.filter((major) => major !== majorOf(process.version));

/** Null if this machine can install other versions. */
export function whyOnlyOwnNode(): string | null {
  if (process.platform !== 'linux' || process.arch !== 'x64') return 'that needs Linux on x64';
  return isInstalled('micromamba') ? null : 'that needs micromamba (https://mamba.readthedocs.io)';
}

export const ownNode = (note = ''): TestNode => ({
  text: `Node ${process.versions.node} of this machine${note}`,
  program: process.execPath,
  environment: {},
});

/** Returns the Node that `TEST_NODE` names, or else the usual one, as far as this machine can have it. */
export function chosenNode(usual: 'own' | 'packages'): TestNode {
  const { TEST_NODE: name = '' } = process.env;
  if (name !== '') return nodeNamed(name);
  const why = usual === 'own' ? null : whyOnlyOwnNode();
  return why === null ? nodeNamed(usual) : ownNode(` instead of the Node of the packages, because ${why}`);
}

export function nodeNamed(name: string): TestNode {
  if (name === 'own') return ownNode();
  const isPackaged = name === 'packages' || name === majorOf(NODE_VERSION);
  if (!isPackaged && !SUPPORTED.includes(name))
    throw new Error(`TEST_NODE is ${name}; expected own, packages, or one of ${SUPPORTED.join(', ')}`);
  const directory = isPackaged ? nodeInside() : condaNode(name, [`nodejs=${name}`]);
  const program = join(directory, 'bin/node');
  const environment = {
    PATH: `${join(directory, 'bin')}:${process.env['PATH'] ?? ''}`,
    npm_config_nodedir: directory,
    // Commands that these programs start keep this Node.
    TEST_NODE: 'own',
  };
  addFileLocksFor(program, environment);
  const version = run(program, ['-p', 'process.versions.node']).trim();
  return {
    text: `Node ${version} ${isPackaged ? 'of the packages' : 'from conda-forge'}`,
    program,
    environment,
  };
}
