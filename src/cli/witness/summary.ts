/** Formats the summary for `lockstep` without a command on a machine that is only a witness. */
import { existsSync } from 'node:fs';
import { listHostedPairs } from '../../io/witness/index.ts';
import { exitCode } from '../exit-codes.ts';
import { waitingProcess, witnessStart } from '../late-start/index.ts';
import { MACHINE_DIRECTORY, witnessDirectory, witnessStartCommand } from './directory.ts';
import { pairLines, pairRow } from './pair-lines.ts';

/** Returns null if this machine is no witness. */
export async function witnessSummary(): Promise<{ text: string; code: number } | null> {
  const given = process.env['LOCKSTEP_WITNESS_DIRECTORY'];
  let directory: string;
  try {
    directory = witnessDirectory(given);
  } catch {
    const text = 'WITNESS   Only root can see the witness of this machine.\nDo now: run sudo lockstep.';
    return existsSync(MACHINE_DIRECTORY) ? { text, code: exitCode('refused') } : null;
  }
  const waiting = await waitingProcess(witnessStart(directory));
  if (waiting !== null) {
    const text = `WITNESS   The witness is waiting to start: ${waiting.why}.\nDo now: ${waiting.todo}`;
    return { text, code: exitCode('silent') };
  }
  if (!existsSync(directory)) return null;
  const { isRunning, pairs } = await listHostedPairs(directory);
  if (!isRunning && pairs.length === 0) return null;
  const todo = !isRunning
    ? `start it with ${witnessStartCommand(directory, given)}`
    : pairs.length === 0
      ? 'add a pair with lockstep witness add for-witness.yaml'
      : 'nothing. For the status of a pair, run lockstep on one of its servers';
  const lines = [
    `WITNESS   The witness of this machine is ${isRunning ? 'running' : 'not running'}.`,
    ...pairLines(pairs.map(pairRow), Date.now()),
    `Do now: ${todo}.`,
  ];
  return { text: lines.join('\n'), code: exitCode(isRunning ? 'done' : 'silent') };
}
