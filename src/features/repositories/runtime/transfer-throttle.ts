/** Throttles file transfers while frames are waiting to be sent, because both use the same network link. */
import type { Clock } from '../../../base/index.ts';
import type { Bytes } from '../../../ports/index.ts';

/** Pause between two checks whether the frames have been sent. */
const POLL_MS = 2;
/** Maximum wait for each piece, so that files arrive even under a constant load, only later. */
const WAIT_MS_MAX = 1_000;

export type FrameBacklog = Readonly<{
  /** Bytes that have not been passed to the network yet. */
  backlog: () => number;
  clock: Clock;
}>;

/** Returns the same pieces, each once no frame is waiting. */
export async function* throttleTransfer(pieces: Bytes, { backlog, clock }: FrameBacklog): Bytes {
  for await (const piece of pieces) {
    const began = clock.now();
    while (backlog() > 0 && clock.now() - began < WAIT_MS_MAX)
      await new Promise<void>((settle) => void clock.after(POLL_MS, settle));
    yield piece;
  }
}
