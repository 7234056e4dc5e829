/**
 * Tunes V8's garbage collector for a server. A server allocates mostly short-lived objects, and its old space hardly
 * grows. V8 concludes that collecting the old space is cheap, and starts at a few MiB more than before: several times a
 * second under load, with its own threads on the cores that messages need. So a small heap may grow further between two
 * collections. A large heap may grow less: during a burst, V8 would let it reach four times its size.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Cancel, Clock } from '../base/index.ts';

/** How far the heap may grow beyond its size after the last collection: by these bytes, within these limits. */
const GROWTH = { bytes: 128 * 1024 * 1024, percentMin: 50, percentMax: 150 } as const;
/** Near the limit of its memory, a server collects after this much growth. Any less would cost too much time. */
const SCARCE_PERCENT = 15;
const DROPPED_BYTES_MIN = 16 * 1024 * 1024;
const POLL_MS = 1_000;

/**
 * Checks the size of the heap regularly until it is cancelled. V8 then keeps the last setting. `bytesMax`: for the heap
 * and the buffers together. V8 does not know that they share a limit.
 */
export function tuneGc(clock: Clock, bytesMax: number): Cancel {
  // After one burst, V8 would create the objects of later messages directly in the old space, where they are far
  // more expensive to collect.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // Otherwise, each 64 MiB of new buffers start a collection of the whole heap, although nearly all of them are young.
  // With large messages or a full synchronisation, that takes a third of the CPU time.
  setFlagsFromString('--external-memory-accounted-in-global-limit');
  let cancel: Cancel = () => undefined;
  const poll = (): void => {
    // The size includes garbage, so the heap usually grows by less.
    const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
    const wanted = Math.max((100 * GROWTH.bytes) / heap, GROWTH.percentMin);
    const possible = Math.max((100 * bytesMax) / (heap + buffers) - 100, SCARCE_PERCENT);
    const percent = Math.round(Math.min(wanted, possible, GROWTH.percentMax));
    setFlagsFromString(`--heap-growing-percent=${percent}`);
    cancel = clock.after(POLL_MS, poll);
  };
  poll();
  return () => cancel();
}

/** Frees a large state that was dropped. V8 would keep it until the next one is in memory too. */
export function collectDropped(bytes: number): void {
  if (bytes >= DROPPED_BYTES_MIN) collectGarbage();
}

type Collect = (options?: Readonly<{ type: 'minor' }>) => void;
let gc: Collect | null = null;

export function collectGarbage(): void {
  if (gc === null) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc') as Collect; // The flag has added it to each new context.
  }
  gc();
  // Another thread frees the buffers. The next collection waits for that.
  gc({ type: 'minor' });
}
