/** Runs long work in time slices, so that messages are handled in between. */
import type { Clock } from '../../base/index.ts';
import type { Steps } from '../../core/repositories/index.ts';

/** How long messages may have to wait for a piece of the work. */
const PIECE_MS = 1;
/** Number of steps between two readings of the clock, because a reading costs more than a step. */
const STEPS_A_LOOK = 50;

export async function unhurried<T>(steps: Steps<T>, clock: Clock): Promise<T> {
  let began = clock.now();
  for (let count = 1; ; count += 1) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (count % STEPS_A_LOOK !== 0 || clock.now() - began < PIECE_MS) continue;
    await new Promise<void>((settle) => clock.soon(settle));
    began = clock.now();
  }
}
