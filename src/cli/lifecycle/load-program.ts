/** Loads all that a server needs of its installation, to find out whether it could start. */
import { isLocked } from '../../io/platform/index.ts';
import { lockstepCodeOf } from '../errors.ts';

/** Rejects as a start would, for example if an add-on was built for another Node. */
export async function loadProgram(): Promise<void> {
  await import('./serve-process.ts');
  try {
    // The first lock loads its add-on. Whether this file can be locked does not matter.
    isLocked(process.execPath);
  } catch (error) {
    if (lockstepCodeOf(error) !== null) throw error;
  }
}
