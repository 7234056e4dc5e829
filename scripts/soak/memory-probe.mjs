// Loaded into a server that has `--expose-gc`. On SIGUSR2, it prints the memory that is left after garbage
// collections, without compiled code.
import { setTimeout as pause } from 'node:timers/promises';
import { getHeapSpaceStatistics } from 'node:v8';

async function report() {
  // Buffers are freed after the collection that finds them.
  for (let round = 0; round < 3; round += 1) {
    globalThis.gc();
    await pause(50);
  }
  // Timers have made new garbage during the pause.
  globalThis.gc();
  const heap = getHeapSpaceStatistics()
    .filter(({ space_name: name }) => !/code|trusted/.test(name))
    .reduce((sum, { space_used_size: bytes }) => sum + bytes, 0);
  console.log(`memory in use: ${heap} ${process.memoryUsage().arrayBuffers}`);
}

process.on('SIGUSR2', () => void report());
