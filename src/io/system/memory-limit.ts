/** Finds how much memory this server may use, and measures how much it does. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { MemorySample } from '../../base/index.ts';
import { platform } from '../platform/index.ts';
import type { MemoryLimit } from '../../reports/index.ts';

/** V8's limit includes the young generation, which holds nothing lasting. Without a flag, that takes less than this part. */
const YOUNG_PART = 0.05;

/** `sizeMax`: from the profile; 0 if it sets none. */
export function memoryLimit(sizeMax: number): MemoryLimit {
  const [machine, controlGroup] = [totalmem(), platform.groupMemory()?.limit ?? Infinity];
  const bytes = Math.min(machine, controlGroup, sizeMax || Infinity);
  const source = bytes === machine ? 'machine' : bytes === controlGroup ? 'controlGroup' : 'profile';
  const flags = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ');
  return { bytes, source, heapBytes: oldSpaceBytes(flags, getHeapStatistics().heap_size_limit) };
}

/** V8 does not report this size. Of several flags, the last one counts. */
export function oldSpaceBytes(flags: string, heapSizeLimit: number): number {
  const mib = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size[= ](\d+)/g)].at(-1)?.[1] ?? 0);
  return mib > 0 ? Math.min(mib * 2 ** 20, heapSizeLimit) : Math.floor(heapSizeLimit * (1 - YOUNG_PART));
}

/** Returns a function that measures. A control group counts as a whole, because its other processes share the limit. */
export function memorySampler({ source }: MemoryLimit): () => MemorySample {
  const group = source === 'controlGroup' ? platform.groupMemory() : null;
  return () => {
    const {
      used_heap_size: heapBytes,
      total_physical_size: heapPages,
      external_memory: buffers,
    } = getHeapStatistics();
    const processBytes = group?.unreclaimable() ?? platform.unreclaimableBytes() ?? heapPages + buffers;
    return { heapBytes, bufferBytes: buffers, processBytes };
  };
}
