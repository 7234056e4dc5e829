/**
 * Tunes V8's garbage collector for a server. A server allocates mostly short-lived objects, and its old space hardly
 * grows. V8 concludes that collecting the old space is cheap, and starts at a few MiB more than before: several times a
 * second under load, with its own threads on the cores that messages need. So a small heap may grow further between two
 * collections. A large heap may grow less: during a burst, V8 would let it reach four times its size.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import type { Cancel, Clock } from '../base/index.ts';

/** How far the heap may grow beyond its size after the last collection: by these bytes, within these limits. */
const GROWTH = { bytes: 128 * 1024 * 1024, percentMin: 50, percentMax: 150 } as const;
const POLL_MS = 1_000;
/** V8 prints an error for a flag that it does not know. */
const V8_OF_NODE_26 = 14;

/** Checks the size of the heap regularly until it is cancelled. V8 then keeps the last setting. */
export function tuneGc(clock: Clock): Cancel {
  // After one burst, V8 would create the objects of later messages directly in the old space, where they are far
  // more expensive to collect.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // Otherwise, each 64 MiB of new buffers start a collection of the whole heap, although nearly all of them are young.
  // With large messages or a full synchronisation, that takes a third of the CPU time.
  if (Number.parseInt(process.versions.v8) === V8_OF_NODE_26)
    setFlagsFromString('--external-memory-accounted-in-global-limit');
  let cancel: Cancel = () => undefined;
  const poll = (): void => {
    // The size includes garbage, so the heap usually grows by less.
    const wanted = Math.round((100 * GROWTH.bytes) / getHeapStatistics().used_heap_size);
    const percent = Math.min(Math.max(wanted, GROWTH.percentMin), GROWTH.percentMax);
    setFlagsFromString(`--heap-growing-percent=${percent}`);
    cancel = clock.after(POLL_MS, poll);
  };
  poll();
  return () => cancel();
}
