/**
 * The Node for tests, fuzzers, chaos and benchmarks. `TEST_NODE` chooses it: `own` for the one that runs npm, or
 * `packages` for that of the Linux packages, which comes from conda-forge.
 */
import { join } from 'node:path';
import { NODE_VERSION, nodeInside } from '../package/node.ts';
import { isInstalled } from '../test/requirements.ts';

/** `environment`: the variables with which programs find this Node, and build add-ons for it. */
export type TestNode = Readonly<{ text: string; program: string; environment: NodeJS.ProcessEnv }>;

/** Null if this machine can install the Node of the packages. */
function whyOnlyOwnNode(): string | null {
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
  if (name === 'packages') return packagesNode();
  if (name !== '' && name !== 'own') throw new Error(`TEST_NODE is ${name}; expected own or packages`);
  if (name === 'own' || usual === 'own') return ownNode();
  const why = whyOnlyOwnNode();
  return why === null ? packagesNode() : ownNode(` instead of the Node of the packages, because ${why}`);
}

function packagesNode(): TestNode {
  const directory = nodeInside();
  return {
    text: `Node ${NODE_VERSION} of the packages`,
    program: join(directory, 'bin/node'),
    environment: {
      PATH: `${join(directory, 'bin')}:${process.env['PATH'] ?? ''}`,
      npm_config_nodedir: directory,
      // Commands that these programs start keep this Node.
      TEST_NODE: 'own',
    },
  };
}
