/** Serves the endpoint `/metrics` for Prometheus. src/admin/metrics.ts defines the metrics. */
import { metricsText } from '../../admin/index.ts';
import { measuredProcess } from '../watch/measured-process.ts';
import { order } from './order.ts';
import { statusOf } from './status.ts';

export const metricsPage = order({
  role: 'look',
  meaning: 'Returns the metrics for Prometheus; see MONITORING.md.',
  answers: 'text/plain; version=0.0.4; charset=utf-8',
  act: async (server) => {
    const counts = server.connections.stats();
    return metricsText({
      status: statusOf(server),
      counts: { ...counts, droppedMessages: counts.droppedMessages + server.dropWatch.dropped },
      takeovers: server.takeovers.counts,
      process: await measuredProcess(),
      now: server.clock.wall(),
    });
  },
});
