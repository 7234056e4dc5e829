/** Finds how much memory this server may use. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { MemoryLimit } from '../../base/index.ts';
import { platform } from '../platform/index.ts';

/** `sizeMax`: from the profile; 0 if it sets none. */
export function memoryLimit(sizeMax: number): MemoryLimit {
  const [machine, controlGroup] = [totalmem(), platform.groupMemory()];
  const bytes = Math.min(machine, controlGroup, sizeMax || Infinity);
  const source = bytes === machine ? 'machine' : bytes === controlGroup ? 'controlGroup' : 'profile';
  return { bytes, source, heapBytes: getHeapStatistics().heap_size_limit };
}
