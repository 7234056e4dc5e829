/** Reads the resource usage of this process, for `/metrics`. */
import type { MetricsSnapshot } from '../../admin/index.ts';
import { openFiles } from '../../io/system/index.ts';

export async function readProcessMetrics(): Promise<MetricsSnapshot['process']> {
  const { user, system } = process.cpuUsage();
  return {
    cpuSeconds: (user + system) / 1e6,
    residentBytes: process.memoryUsage.rss(),
    startedAt: Math.round(Date.now() / 1000 - process.uptime()),
    files: await openFiles(),
  };
}
