/** Runs long work in time slices, so that messages are handled in between. */
import type { Clock } from '../../../base/index.ts';
import type { ChunkedWork } from '../core/index.ts';

/** How long messages may have to wait for a piece of the work. */
const SLICE_MS = 1;
/** Number of steps between two readings of the clock, because a reading costs more than a step. */
const STEPS_PER_CLOCK_READ = 50;

export async function timeSliced<T>(work: ChunkedWork<T>, clock: Clock): Promise<T> {
  let began = clock.now();
  for (let count = 1; ; count += 1) {
    const step = work.next();
    if (step.done === true) return step.value;
    if (count % STEPS_PER_CLOCK_READ !== 0 || clock.now() - began < SLICE_MS) continue;
    await new Promise<void>((settle) => clock.soon(settle));
    began = clock.now();
  }
}
