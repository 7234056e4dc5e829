/** A bug has thrown while an entry was applied, so the state may have half of it. Source: PROTOCOL.md §2 Halt. */
import { errorText } from '../../../base/index.ts';
import type { Op } from './op.ts';

export class OperationError extends Error {
  override name = 'OperationError';
  /** Null if it could not be decoded. */
  readonly op: Op | null;
  /** The number of operations before it in its entry. */
  readonly position: number;

  constructor(op: Op | null, position: number, cause: unknown) {
    super(errorText(cause), { cause });
    this.op = op;
    this.position = position;
  }
}
