/** Measures the cost of a long backlog. */
import { BacklogPhases, backlogColumns } from '../backlog-phases.ts';
import type { Bench } from '../bench.ts';

export const backlog: Bench = {
  name: 'backlog',
  question: 'How much memory and time does a long backlog take, from its first message to its last?',
  setup:
    'A single server that acknowledges every message after its fdatasync. Four publishers with QoS 1 and 500 messages in flight each send to a durable session that is offline. Then the server is stopped (or killed) and started, and the client receives all messages. The benchmark itself generates the load. Memory is resident memory: that of the process itself (anonymous), and pages of the store that it has read (files), which the kernel can reclaim at any time.',
  unit: 'messages per second, MiB, ms',
  columns: backlogColumns,
  needsBuild: true,
  takesOthers: false,
  runs: 5,
  options: {
    messages: { default: '1000000', text: 'number of messages' },
    size: { default: '256', text: 'bytes per message' },
    kill: { default: 'no', text: 'yes: kill the server with its backlog instead of stopping it' },
  },
  async run(session) {
    const asked = {
      messages: session.either(session.number('messages'), 20_000),
      size: session.number('size'),
      isKilled: session.option('kill') === 'yes',
      isDrained: true,
    };
    for (let run = 1; run <= session.options.runs; run += 1) {
      session.progress(`run ${run} of ${session.options.runs}`);
      await BacklogPhases.run(session, asked, (phase, sample) => session.report.add(phase, sample));
    }
  },
};
