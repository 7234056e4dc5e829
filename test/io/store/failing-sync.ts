/** A disk that fails one sync of a state file, for processes that get its variables. */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

export async function failingSync(
  directory: string,
): Promise<Readonly<{ environment: NodeJS.ProcessEnv; failNext: () => Promise<void> }>> {
  const [library, mark] = [join(directory, 'failing-sync.so'), join(directory, 'fails')];
  const source = join(import.meta.dirname, 'failing-sync.c');
  await promisify(execFile)('cc', ['-shared', '-fPIC', '-o', library, source, '-ldl']);
  return { environment: { LD_PRELOAD: library, FAILING_SYNC: mark }, failNext: () => writeFile(mark, '') };
}
