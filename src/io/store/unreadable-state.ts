/**
 * Stands for a state that is too damaged to be opened, so that its server can start and wait for a full
 * synchronisation. It leaves the files as they are. Source: PROTOCOL.md §2 Repair.
 */
import type { DamageError } from '../../base/index.ts';
import type { Seq } from '../../core/pair/index.ts';
import type { StateStore } from '../../ports/index.ts';

export function unreadableState(error: DamageError, appliedSeq: Seq): StateStore {
  const fail = (): never => {
    throw error;
  };
  return {
    ...{ appliedSeq, readBytes: 0, usedBytes: 0, reusableBytes: 0 },
    ...{ get: fail, peek: fail, range: fail, last: fail, snapshot: fail, check: fail },
    ...{ checkpoint: fail, install: fail, finishInstall: fail },
    close: () => Promise.resolve(),
  };
}
