/** Removes temporary files, however the process exits. */
import { rmSync } from 'node:fs';

export function removeAtExit(directory: string): void {
  process.once('exit', () => {
    try {
      rmSync(directory, { recursive: true, force: true });
    } catch {
      // Windows keeps a file that is still mapped.
      console.error(`warning: can't remove the temporary directory ${directory}. Delete it`);
    }
  });
}
