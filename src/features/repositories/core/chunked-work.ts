/**
 * Chunked work on long lists, which can be interrupted at each `yield`. A repository may have 100,000 files, and
 * messages must wait no longer than a few steps take.
 */
export type ChunkedWork<T> = Generator<undefined, T, undefined>;

/** Runs all steps without interruption. */
export function runToCompletion<T>(work: ChunkedWork<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
