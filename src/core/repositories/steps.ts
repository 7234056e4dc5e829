/**
 * Chunked work on long lists, which can be interrupted at each `yield`. A repository may have 100,000 files, and
 * messages must wait no longer than a few steps take.
 */
export type Steps<T> = Generator<undefined, T, undefined>;

/** Runs all steps without interruption. */
export function done<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
