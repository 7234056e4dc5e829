/**
 * Runs rule Write on the files of the share. The step machine decides, and this module executes one effect at a
 * time.
 * Source: PROTOCOL.md §2 Write.
 */
import { otherServer, unreachable } from '../../base/index.ts';
import {
  beginWrite,
  type Hold,
  nextWrite,
  type WriteInput,
  type WriteEffect,
  type WriteResult,
  type WriteStart,
} from '../../core/pair/index.ts';
import type { OwnBlock, ShareFiles } from './share-files.ts';

type WritableBlock = Pick<OwnBlock, 'put' | 'close'>;

/** The accesses to the share that a write consists of. */
export type WriteFiles = Pick<ShareFiles, 'blocks' | 'block' | 'mark' | 'moveAside'> &
  Readonly<{ openOwnBlock: () => Promise<WritableBlock> }>;

export type WriteRun = Readonly<{
  start: WriteStart;
  files: WriteFiles;
  /** The current hold; null if there is none. */
  hold: () => Hold | null;
  /** True once the write has been abandoned. It then stops after the access in progress. */
  isStopped: () => boolean;
}>;

/**
 * The write is durable on the share when this returns `written`. Rejects at the first error, and the write is
 * then unresolved.
 */
export async function runWrite(run: WriteRun): Promise<WriteResult> {
  const own = new LazyBlock(() => run.files.openOwnBlock());
  try {
    let step = beginWrite(run.start);
    while (step.do.type !== 'end') {
      if (run.isStopped()) throw new Error('the write was abandoned');
      step = nextWrite(step.state, await execute(run, step.do, own));
    }
    return step.do.outcome;
  } finally {
    own.close();
  }
}

async function execute(
  run: WriteRun,
  effect: Exclude<WriteEffect, { type: 'end' }>,
  own: LazyBlock,
): Promise<WriteInput> {
  const { files, start } = run;
  switch (effect.type) {
    case 'readBoth': {
      const [blocks, mark] = await Promise.all([files.blocks(), files.mark()]);
      return { type: 'both', hold: run.hold(), blocks, mark };
    }
    case 'moveAside':
      await files.moveAside(effect.blocks);
      return { type: 'done' };
    case 'put':
      await (await own.block()).put(effect.copy, effect.content);
      return { type: 'done' };
    case 'readPeer':
      return { type: 'peer', peer: await files.block(otherServer(start.server)) };
    default:
      return unreachable(effect);
  }
}

/** This server's own block, opened when the first copy is written. */
class LazyBlock {
  readonly #open: WriteFiles['openOwnBlock'];
  #block: WritableBlock | null = null;

  constructor(open: WriteFiles['openOwnBlock']) {
    this.#open = open;
  }

  async block(): Promise<WritableBlock> {
    this.#block ??= await this.#open();
    return this.#block;
  }

  close(): void {
    void this.#block?.close();
  }
}
