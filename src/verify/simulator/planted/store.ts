/** Bugs in a server's store: after a restart, the data differs from what was stored. Source: PROTOCOL.md §1, §5. */
import { seq } from '../../../core/pair/index.ts';
import type { StoreRoot } from '../../../ports/index.ts';
import type { SimDisk } from '../disk/sim-disk.ts';
import type { Plant } from '../pair/plant.ts';
import { rootWith, stateWith } from './wrappers.ts';

export const replaySkipsLastEntry = (): Plant => ({
  root: (root) =>
    rootWith(root, async ({ journal }) => {
      if (journal.last.seq > journal.firstSeq) await journal.cut(seq(journal.last.seq - 1));
      return {};
    }),
});

export const checkpointForgets = (): Plant => ({
  root: (root) =>
    rootWith(root, ({ state }) => ({
      state: stateWith(state, (changes, appliedSeq) =>
        state.checkpoint([...changes].slice(0, -1), appliedSeq),
      ),
    })),
});

/**
 * Queued messages are dropped from memory before they can be read back, and the journal is trimmed before the
 * state is stored.
 */
export const checkpointToldTooSoon = (): Plant => ({
  root: (root) =>
    rootWith(root, ({ state }) => ({
      state: stateWith(state, (changes, appliedSeq) => {
        void state.checkpoint([...changes], appliedSeq);
        return Promise.resolve();
      }),
    })),
});

/** A restart treats a half-installed store as complete. */
export const halfInstallForgotten = (): Plant => ({
  root: (root, { disk }): StoreRoot => ({
    open: () => {
      completePartialStores(disk);
      return root.open();
    },
    begin: (origin, pairId) => root.begin(origin, pairId),
    swap: (previous, next, keep) => root.swap(previous, next, keep),
    abandon: (next) => root.abandon(next),
  }),
});

function completePartialStores(disk: SimDisk): void {
  for (const [id, content] of disk.stores) {
    if (content.identity.isComplete) continue;
    content.identity = { ...content.identity, isComplete: true };
    content.state.appliedSeq = content.journal.start.last.seq;
    disk.current = id;
  }
}
