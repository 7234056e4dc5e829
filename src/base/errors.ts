/** Reads errors, whose type is unknown when they are caught. */

/** Returns the message. Anything that is not an error is converted to text. */
export const errorText = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Returns the code, for example `ENOENT`; null if there is none. */
export const errorCode = (error: unknown): string | null =>
  error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : null;

/** Catches the error of a missing file or directory. Throws all others. */
export function nullIfMissing(error: unknown): null {
  if (errorCode(error) === 'ENOENT') return null;
  throw error;
}

/**
 * Returns true unless the error comes from the system, such as `EIO`, or has one of Lockstep's codes. Node's own codes
 * stand for a wrong call. LMDB's are numbers.
 */
export const isBug = (error: unknown): boolean =>
  !(error instanceof Error && 'code' in error) || String(error.code).startsWith('ERR_');
