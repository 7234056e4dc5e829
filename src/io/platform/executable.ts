/** Finds out whether this user may execute a file. */
import { access, constants } from 'node:fs/promises';
import { errorCode } from '../../base/index.ts';

/** Returns null if it may. `check`: for callers whose calls go to the side process. */
export const whyNotExecutable = (
  program: string,
  check: (path: string, mode: number) => Promise<unknown> = access,
): Promise<'is not executable' | 'is missing' | null> =>
  check(program, constants.X_OK).then(
    () => null,
    (error: unknown) => (errorCode(error) === 'EACCES' ? 'is not executable' : 'is missing'),
  );
