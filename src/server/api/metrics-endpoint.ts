/** Serves the endpoint `/metrics` for Prometheus. src/admin/metrics.ts defines the metrics. */
import { metricsText } from '../../admin/index.ts';
import { turnsOf } from '../../base/index.ts';
import { readProcessMetrics } from '../monitoring/process-metrics.ts';
import { endpoint } from './admin-endpoint.ts';
import { serverStatusOf } from './status.ts';

export const metricsEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the metrics for Prometheus; see docs/operate/monitoring.md.',
  responseSchema: 'text/plain; version=0.0.4; charset=utf-8',
  handle: async (server) => {
    const [status, dropped] = [await serverStatusOf(server), await server.dropMonitor.dropped()];
    const counts = server.connections.stats();
    const text = metricsText({
      status,
      counts: {
        ...counts,
        droppedMessages: counts.droppedMessages + dropped,
        jmsClients: server.amqp.counts,
        amqpSubscriptions: server.broker.queues.countOf('subscription'),
        temporaryQueues: server.broker.queues.countOf('temporary'),
      },
      open: server.problems.current(),
      takeovers: server.takeovers.counts,
      process: await readProcessMetrics(),
      now: server.clock.wall(),
    });
    return turnsOf(server.clock).run(text);
  },
});
