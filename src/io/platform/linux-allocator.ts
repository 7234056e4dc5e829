/**
 * Keeps glibc from holding on to freed memory. After large buffers, it keeps hundreds of megabytes in gaps that the next ones
 * don't fit into. Source: mallopt(3), malloc_trim(3).
 */
import type * as Ffi from 'node:ffi';
import type { Allocator } from './platform.ts';
import { orNull } from './posix.ts';

const [M_TRIM_THRESHOLD, M_MMAP_THRESHOLD] = [-1, -3];
const [LARGE_BYTES, KEPT_BYTES] = [2 * 1024 * 1024, 16 * 1024 * 1024];
const SIGNATURES = {
  mallopt: { arguments: ['i32', 'i32'], return: 'i32' },
  malloc_trim: { arguments: ['u64'], return: 'i32' },
} as const;

/** Returns null with another C library. */
export function glibcAllocator(): Allocator | null {
  const glibc = orNull(() => loadFfi().dlopen(null, SIGNATURES).functions);
  return (
    glibc && {
      releaseLargeAtOnce: () => {
        glibc.mallopt(M_MMAP_THRESHOLD, LARGE_BYTES);
        glibc.mallopt(M_TRIM_THRESHOLD, KEPT_BYTES);
      },
      releaseFreed: () => void glibc.malloc_trim(0n),
    }
  );
}

function loadFfi(): typeof Ffi {
  // Node would tell the operator that the module is experimental.
  const emitWarning = process.emitWarning.bind(process);
  process.emitWarning = () => undefined;
  try {
    return process.getBuiltinModule('node:ffi');
  } finally {
    process.emitWarning = emitWarning;
  }
}
