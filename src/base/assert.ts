/**
 * Assertions for bugs in this program. If one fails, the process stops, the keeper releases the lock, and the
 * peer takes over. Errors caused by a peer or the environment are never asserted. They are results, errors or
 * violations.
 */

export class InternalError extends Error {
  override name = 'InternalError';
}

/** `value`: added to the message. A template would turn it into text on every call, which is slow. */
export function assert(condition: boolean, message: string, value?: number): asserts condition {
  if (!condition) throw new InternalError(value === undefined ? message : `${message}: ${value}`);
}

/** Ends a switch that names every case. A new case causes a compile error here. */
export function unreachable(value: never): never {
  throw new InternalError(`unreachable: ${JSON.stringify(value)}`);
}

/** Returns a value that must exist. `what` names it in the error if it doesn't. */
export function required<T>(value: T | null | undefined, what: string): T {
  if (value === null || value === undefined) throw new InternalError(`${what} is missing`);
  return value;
}
