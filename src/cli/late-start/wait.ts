/** The wait before a start. No port may be possible yet, so commands reach the process by a socket beside its note. */
import { basename, dirname } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Obstacle } from '../../core/verdict/index.ts';
import { connectLocally, listenLocally, removeUnlessInUse } from '../../io/platform/index.ts';
import { waitWhileMissing } from '../../io/system/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { onReloadSignal, onSignals, stopSignals } from '../terminal/signals.ts';
import { missingResource, type Start } from './resources.ts';

export type WaitingProcess = Obstacle & Readonly<{ pid: number }>;

const RESPONSE_MS_MAX = 1_000;

const socketOf = (note: string): string => `${note}.sock`;

/** Resolves when nothing is missing. A request to stop ends the process. `onWaiting`: called if it has to wait. */
export async function waitToStart(start: Start, onWaiting?: () => void): Promise<void> {
  let missing = await missingResource(start);
  if (missing === null) return;
  const other = await waitingProcess(start);
  if (other !== null)
    throw new CliError(
      'LS_CLI_WAITING',
      cliErrors.LS_CLI_WAITING(start.name, other.pid, other.why),
      exitCode('busy'),
    );
  const socket = socketOf(missing.note);
  const report = (): string => JSON.stringify(missing && { ...missing, pid: process.pid });
  // In a read-only directory, only the console shows the reason.
  const closeSocket = await removeUnlessInUse(socket)
    .then(() => listenLocally(dirname(socket), basename(socket), (peer) => peer.end(report())))
    .catch(() => async () => undefined);
  const { openConsoleLog } = await import('../../io/log/index.ts');
  const log = openConsoleLog(start.name, await start.logFormat());
  const stop = (): void => void closeSocket().finally(() => process.exit(exitCode('done')));
  const removeHandlers = onSignals(stopSignals(), stop, () => process.exit(exitCode('interrupted')));
  onReloadSignal(() => undefined);
  process.on('disconnect', stop);
  onWaiting?.();
  const check = async (): Promise<string | null> => {
    missing = await missingResource(start);
    return missing && `${missing.why}. ${missing.todo}`;
  };
  await waitWhileMissing(check, log);
  await Promise.all([closeSocket(), log.close()]);
  process.off('disconnect', stop);
  removeHandlers();
}

/** Returns null unless a process on this machine is waiting to make this start. */
export async function waitingProcess({ notes }: Start): Promise<WaitingProcess | null> {
  for (const path of notes.map(socketOf)) {
    const socket = await connectLocally(dirname(path), [basename(path)]).catch(() => null);
    if (socket === null) continue;
    return text(socket.setTimeout(RESPONSE_MS_MAX, () => socket.destroy()))
      .then((json) => JSON.parse(json) as WaitingProcess | null) // as written above
      .catch(() => null);
  }
  return null;
}
