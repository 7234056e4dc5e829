/** Checks in a new process that this server's program could start again. It may have been replaced, or Node may. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { ServerName } from '../base/index.ts';

const TIMEOUT_MS = 60_000;

/** Returns null if it could. `isChecked`: a command on this machine has checked the installed program. */
export async function whyProgramFails(server: ServerName, isChecked: boolean): Promise<string | null> {
  const [node, program = ''] = [process.execPath, process.argv[1]];
  // A supervisor starts exactly these files. A service manager may start those of another installation.
  const isSupervised = process.send !== undefined;
  if (!isSupervised && (isChecked || !existsSync(node) || !existsSync(program))) return null;
  return new Promise((resolve) => {
    const options = { timeout: TIMEOUT_MS, windowsHide: true };
    execFile(node, [program, 'serve', server, '--check-program'], options, (failure, _, output) => {
      if (failure === null) return resolve(null);
      const reason = /^(?:lockstep|\w*Error[^:]*): (.*?)(?: \[LS_\w+\])?$/m.exec(output)?.[1];
      resolve(
        reason ??
          `${node} failed (${String(failure.code ?? failure.signal)}). Check the installation, then stop the server and start it`,
      );
    });
  });
}
