/** `tsx scripts/node/main.ts SCRIPT [arguments]` runs a script on the Node of the packages, and prints which one it has. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { errorText } from '../../src/base/index.ts';
import { chosenNode, ownNode, type TestNode } from './versions.ts';

const { text, program, environment } = availableNode();
console.error(`Running on ${text}.`);
const child = spawn(program, ['--import', 'tsx', ...process.argv.slice(2)], {
  stdio: 'inherit',
  env: { ...process.env, ...environment },
});
// Ctrl-C reaches the script too, which decides when to stop.
process.on('SIGINT', () => undefined);
process.on('SIGTERM', () => child.kill('SIGTERM'));
const [code] = (await once(child, 'close')) as [number | null];
process.exitCode = code ?? 1;

function availableNode(): TestNode {
  try {
    return chosenNode('packages');
  } catch (error) {
    if ((process.env['TEST_NODE'] ?? '') !== '') throw error;
    const [why = ''] = errorText(error).split('\n');
    return ownNode(`, because the Node of the packages could not be installed (${why.slice(0, 60)})`);
  }
}
