/** Measures what the check of the stores costs clients. */
import { SERVERS } from '../../../src/base/index.ts';
import { fillState, rate, startTraffic } from '../background-load.ts';
import type { Bench } from '../bench.ts';
import { startedPair } from '../brokers.ts';
import { isLossless } from '../load.ts';
import { sleep } from '../session.ts';

const POLL_MS = 1_000;

export const storeCheck: Bench = {
  name: 'store-check',
  question: 'How much throughput do clients lose while the stores are checked?',
  setup:
    'The traffic of `sync`, on a pair whose state holds 2 GiB. Both servers check their stores at the same time, at the default rate. The time of each check is compared with the 30 s before and the 30 s after it.',
  unit: 'seconds, acknowledged messages per second',
  columns: { checked: 's', 'clients before and after': '1/s', 'clients meanwhile': '1/s', kept: '%' },
  needsBuild: true,
  takesOthers: false,
  runs: 3,
  options: { state: { default: '2048', text: 'MiB of state' } },
  async run(session) {
    const { pair, active, end } = await startedPair(session, [
      'journal.retain=0',
      'store.checkInterval=0',
      'mqtt.queueSizeMax=100 GiB',
    ]);
    await fillState(session, pair, active);
    const traffic = await startTraffic(session, pair, active);
    const timed = async (work: Promise<unknown>): Promise<[bigint, bigint]> => [
      process.hrtime.bigint(),
      await work.then(() => process.hrtime.bigint()),
    ];
    const rest = () => timed(sleep(session.either(30_000, 1_000)));
    const check = async (client: ReturnType<typeof pair.client>): Promise<void> => {
      await client.post('/store-check', {});
      while ((await client.get('/store', {})).check?.result === null) await sleep(POLL_MS);
      if ((await client.get('/store', {})).check?.result !== 'whole') process.exitCode = 1;
    };
    const runs: Record<'before' | 'during' | 'after', [bigint, bigint]>[] = [];
    while (runs.length < session.options.runs) {
      session.progress(`run ${runs.length + 1} of ${session.options.runs}`);
      const before = runs.at(-1)?.after ?? (await rest());
      runs.push({
        before,
        during: await timed(Promise.all(SERVERS.map((name) => check(pair.client(name))))),
        after: await rest(),
      });
    }
    const found = await traffic.finish();
    if (!isLossless(found)) process.exitCode = 1;
    for (const { before, during, after } of runs) {
      const [usual, meanwhile] = [
        (rate(found, ...before) + rate(found, ...after)) / 2,
        rate(found, ...during),
      ];
      const figures = {
        checked: Number(during[1] - during[0]) / 1e9,
        'clients before and after': usual,
        'clients meanwhile': meanwhile,
        kept: (100 * meanwhile) / usual,
      };
      session.report.add('both stores', { figures, processes: {} });
    }
    await end();
  },
};
