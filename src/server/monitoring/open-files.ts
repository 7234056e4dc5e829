/**
 * Keeps enough open files for the server itself, because without a free one it can't continue its journal and stops.
 * Checks their number regularly, not for each connection.
 */
import type { Cancel, Clock, Log } from '../../base/index.ts';
import type { CheckResult } from '../../core/pair/index.ts';
import type { AcceptLimits } from '../../io/net/index.ts';
import { openFiles } from '../../io/system/index.ts';
import { resourceErrors } from '../errors.ts';

/** The number of files that the server itself has open changes slowly. */
const POLL_MS = 10_000;
/** Differences up to this number of clients are not reported. */
const FEW = 200;

export type OpenFilesMonitorDeps = Readonly<{
  limits: AcceptLimits;
  clock: Clock;
  log: Log;
  onResult: (result: CheckResult) => void;
}>;

/** Fulfils after the first check. The checks continue until they are cancelled. */
export async function monitorOpenFiles({
  limits,
  clock,
  log,
  onResult,
}: OpenFilesMonitorDeps): Promise<Cancel> {
  let cancel: Cancel = () => undefined;
  let isStopped = false;
  const poll = async (): Promise<void> => {
    const files = await openFiles();
    if (files === null || isStopped) return;
    limits.updateOpenFiles(files);
    const isMet = limits.connections < limits.filesForClients;
    const remedy = 'raise the limit for open files (ulimit -n), then restart the server';
    onResult({
      isMet,
      value: `${files.open} of ${files.max} open`,
      why: isMet ? '' : `this server may have only ${files.max} open files and connections`,
      remedy: isMet ? '' : remedy,
    });
    cancel = clock.after(POLL_MS, () => void poll());
  };
  await poll();
  const { filesForClients } = limits;
  const { connectionsMax } = limits.bounds;
  if (filesForClients + FEW < connectionsMax)
    log.write({
      level: 'warn',
      code: 'LS_OPEN_FILES_LIMIT',
      text: resourceErrors.LS_OPEN_FILES_LIMIT(filesForClients, connectionsMax),
    });
  return () => {
    isStopped = true;
    cancel();
  };
}
