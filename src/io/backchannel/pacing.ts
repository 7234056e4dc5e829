/**
 * Keeps a long transfer from filling the queue of the line between the servers. TCP alone would fill it, and heartbeats
 * and messages would then wait for seconds. After each portion, an empty probe goes through the same queue. The next
 * portion waits for its answer, and is smaller if that was late.
 */
import type { Bytes, LineProbe } from '../../ports/index.ts';

/** The delay that a portion may add to the round trip. */
const DELAY_MS = 100;
const [PORTION_MIN, PORTION_FIRST, PORTION_MAX] = [8 * 1024, 32 * 1024, 16 * 1024 * 1024];
/** A probe can overtake data that the kernel holds back, so the time to write a portion limits its size too. */
const WRITE_MS = 250;
const PROBE_MS_MAX = 5_000;
/** After a failed probe, the transfer runs at full speed for this many times as long as it has waited. */
const RETRY_FACTOR = 10;

/** Returns the same bytes, and closes the probe at their end. A short transfer sends no probe. */
export async function* paced(bytes: Bytes, probe: LineProbe, now = () => performance.now()): Bytes {
  let [portion, left, shortestMs, retryAt] = [PORTION_FIRST, PORTION_FIRST, Infinity, -Infinity];
  const roundTrip = async (): Promise<number | null> => {
    const sentAt = now();
    if (sentAt < retryAt) return null;
    const { kind } = await probe.exchange({ out: 0, back: 0 }, PROBE_MS_MAX);
    if (kind === 'answered') return now() - sentAt;
    retryAt = now() + RETRY_FACTOR * (now() - sentAt);
    return null;
  };
  const nextPortion = async (writeMs: number): Promise<number> => {
    const ms = await roundTrip();
    if (ms === null) return PORTION_FIRST;
    if (shortestMs === Infinity) {
      // That probe had to connect first. The line is empty now.
      shortestMs = (await roundTrip()) ?? Infinity;
      return portion;
    }
    shortestMs = Math.min(shortestMs, ms);
    const factor = Math.min(2, DELAY_MS / (ms - shortestMs), WRITE_MS / writeMs);
    return Math.max(PORTION_MIN, Math.min(PORTION_MAX, Math.round(portion * factor)));
  };
  let startedAt = now();
  try {
    for await (const chunk of bytes)
      for (let at = 0; at < chunk.length;) {
        if (left === 0) {
          left = portion = await nextPortion(now() - startedAt);
          startedAt = now();
        }
        const piece = chunk.subarray(at, at + left);
        at += piece.length;
        left -= piece.length;
        yield piece;
      }
  } finally {
    probe.close();
  }
}
