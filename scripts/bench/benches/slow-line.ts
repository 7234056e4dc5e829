/** Measures a pair whose servers are far from each other. */
import { SlowLine } from '../../../test/support/machines/slow-line.ts';
import type { Bench } from '../bench.ts';
import { endpointsFrom, pairRoles, unstartedPair } from '../brokers.ts';
import { BUSY, SINGLE, throughput, throughputPoint } from './throughput.ts';

const LINES = [
  { mbits: 100, roundTripMs: 10 },
  { mbits: 20, roundTripMs: 50 },
];

export const slowLine: Bench = {
  name: 'slow-line',
  question: 'How many messages per second does a pair carry over a slow line, and how long does each take?',
  setup:
    'As in `throughput`. Needs root. The servers are in two network namespaces, and a program on the same machine delays each packet between them. The clients don’t use that line. A run counts only if the pair stays protected.',
  unit: throughput.unit,
  columns: throughput.columns,
  needsBuild: true,
  takesOthers: false,
  runs: 3,
  options: { ...throughput.options },
  async run(session) {
    if (process.getuid?.() !== 0) throw new Error('slow-line makes network namespaces; run it as root');
    const { pair } = await unstartedPair(session);
    const line = await SlowLine.between(pair, {}, undefined, (end) => session.closeLater(end));
    const servers = await pair.startBoth();
    const changes = (): number => pair.server(servers.active).states().length;
    const subject = { endpoints: endpointsFrom(pair, servers.active), roles: () => pairRoles(pair, servers) };
    for (const settings of LINES) {
      await line.set(settings);
      const name = `${settings.mbits} Mbit/s, ${settings.roundTripMs} ms round trip`;
      const points = [SINGLE, BUSY].map((shape) => throughputPoint(session, { ...subject, name }, shape));
      await session.warmedUp(
        points.map((point) => ({
          ...point,
          measure: async () => {
            await pair.waitUntilProtected();
            const [before, sample] = [changes(), await point.measure()];
            if (changes() > before) throw new Error('the pair did not stay protected');
            return sample;
          },
        })),
      );
    }
  },
};
