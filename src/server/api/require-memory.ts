/** Refuses a command that would add to the state while there is no memory for it. */
import type { ApiRefusal } from '../../admin/index.ts';
import type { Op } from '../../core/broker/index.ts';
import type { ServerContext } from '../context.ts';
import { memoryApiErrors } from '../errors.ts';
import { refusedResult } from './admin-endpoint.ts';

/** Returns null if the operation may be proposed. */
export function requireMemory({ connections }: ServerContext, op: Op): ApiRefusal | null {
  const why = connections.memoryGate.admit(op, 'operator');
  return why === null ? null : refusedResult('LS_MEMORY_REFUSED', memoryApiErrors.LS_MEMORY_REFUSED(why));
}
