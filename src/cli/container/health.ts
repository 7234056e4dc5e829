/**
 * Checks the health of a container. A standby and a server that is waiting for something are healthy, because
 * a restart would not help them.
 */
import { exitCode } from '../exit-codes.ts';
import { serverStart, waitingProcess, witnessStart } from '../late-start/index.ts';
import { clientsOf, profileOf, parseServerName, requestFor, type TargetOptions } from '../target-options.ts';
import { witnessDirectory } from '../witness/directory.ts';

export async function checkHealth(options: Omit<TargetOptions, 'set'>): Promise<void> {
  const server = process.env['LOCKSTEP_SERVER'];
  if (server === 'member')
    return (await import('../../features/services/cli/member.ts')).runForMember(['status']);
  const waiting = await waitingProcess(
    server === undefined
      ? witnessStart(ownDirectory())
      : serverStart(requestFor(parseServerName(server), { ...options, set: [] }, 'look')),
  );
  if (waiting !== null) return console.log(`The ${server ?? 'witness'} is waiting to start: ${waiting.why}`);
  const state = await (server === undefined ? witnessState() : serverState(server, options));
  console.log(`The ${server ?? 'witness'} is ${state ?? 'not running, or not responding'}`);
  process.exitCode = exitCode(state === null ? 'silent' : 'done');
}

async function serverState(server: string, options: Omit<TargetOptions, 'set'>): Promise<string | null> {
  const { own } = clientsOf(await profileOf(parseServerName(server), { ...options, set: [] }, 'look'));
  const status = await own.status();
  return status === null || status.state === 'STOPPED' ? null : status.state;
}

const ownDirectory = (): string => witnessDirectory(process.env['LOCKSTEP_WITNESS_DIRECTORY']);

async function witnessState(): Promise<string | null> {
  const { listHostedPairs } = await import('../../io/witness/index.ts');
  const { isRunning } = await listHostedPairs(ownDirectory());
  return isRunning ? 'running' : null;
}
