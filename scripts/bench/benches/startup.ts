/** Measures how soon a server with many queued messages is active. */
import { BacklogPhases, backlogColumns } from '../backlog-phases.ts';
import type { Bench } from '../bench.ts';

const VARIANTS = [
  { isKilled: false, isAmqp: false },
  { isKilled: true, isAmqp: false },
  { isKilled: true, isAmqp: true },
] as const;

export const startup: Bench = {
  name: 'startup',
  question:
    'How soon after its start is a server active with one and ten million queued messages, and how much memory does it need?',
  setup:
    'A single server with messages of 256 B for a durable session that is offline, or from AMQP producers for a queue without consumers. The server is stopped or killed, and started again. The clock stops when it has accepted a client. The time includes the 700 ms in which the server waits for the other one.',
  unit: 'ms, MiB resident',
  columns: {
    serves: backlogColumns.serves,
    stops: backlogColumns.stops,
    anonymous: 'MiB',
    files: 'MiB',
  },
  needsBuild: true,
  takesOthers: false,
  runs: 5,
  options: {
    messages: { default: '1000000,10000000', text: 'number of queued messages, one size after the other' },
  },
  async run(session) {
    const sizes = session.options.isQuick ? [20_000] : session.option('messages').split(',').map(Number);
    for (let run = 1; run <= session.options.runs; run += 1)
      for (const messages of sizes)
        for (const { isKilled, isAmqp } of VARIANTS) {
          const title = `${messages} queued${isAmqp ? ' over AMQP' : ''}`;
          if (!session.isWanted(`${title}: ${isKilled ? 'killed' : 'stopped'}`)) continue;
          await session.passTurn();
          session.progress(`${title}, run ${run} of ${session.options.runs}`);
          const asked = { messages, size: 256, isKilled, isAmqp, isDrained: false };
          await BacklogPhases.run(session, asked, (phase, { figures }) => {
            const kept = Object.entries(figures).filter(([name]) => name in this.columns);
            if (/start|rest/.test(phase))
              session.report.add(`${title}: ${phase}`, { figures: Object.fromEntries(kept) });
          });
        }
  },
};
