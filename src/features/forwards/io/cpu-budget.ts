/**
 * A budget for the work on payloads in each turn of the event loop, so that clients and the other server don't wait
 * for it.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';

/** Largest piece of work, in bytes. A multiple of 3, so that pieces of base64 can be joined. */
export const SLICE_BYTES = 96 * 1024;

/** For all forwards together, because they share the event loop. It takes a few milliseconds. */
const BYTES_PER_TURN = 2 * SLICE_BYTES;
/** The cost of a piece of work apart from its bytes. */
const OVERHEAD = 512;

const budget: { spent: number; next: Promise<void> | null } = { spent: 0, next: null };

/** Resolves when the caller may work on this many bytes. Callers take turns. */
export async function awaitCpuBudget(bytes: number): Promise<void> {
  while (budget.spent >= BYTES_PER_TURN)
    await (budget.next ??= nextTurn().then(() => {
      budget.spent = 0;
      budget.next = null;
    }));
  budget.spent += bytes + OVERHEAD;
}
