/**
 * Runs several jobs side by side, of which only one works at a time. A machine's speed changes within seconds, so builds
 * can only be compared if their runs of one point follow each other directly.
 */
import { Mutex } from '../../src/base/index.ts';

/** `passTurn` lets each other job have a turn first. `resumed` is called at the start of each turn. */
export type Job = Readonly<{ resumed: () => void; run: (passTurn: () => Promise<void>) => Promise<void> }>;

export async function inTurns(jobs: readonly Job[]): Promise<void> {
  const machine = new Mutex();
  const turn = (): Promise<() => void> =>
    new Promise((begin) => void machine.run(() => new Promise<void>((end) => begin(end))));
  await Promise.all(
    jobs.map(async ({ resumed, run }) => {
      let end = await turn();
      resumed();
      try {
        await run(async () => {
          end();
          end = await turn();
          resumed();
        });
      } finally {
        end();
      }
    }),
  );
}
