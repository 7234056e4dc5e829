/** Measures how long devices wait for their acknowledgements if each sync is slow. */
import type { Bench } from '../bench.ts';
import { startedPair } from '../brokers.ts';
import { slowSyncs } from '../native.ts';
import type { Sample } from '../report.ts';
import { crowd, published } from './crowd.ts';

export const slowDisk: Bench = {
  name: 'slow-disk',
  question: 'How long do devices wait for an acknowledgement if the disks are slow?',
  setup:
    'As in `crowd`: 1,000 devices send five messages per second each to one subscriber. A preloaded library delays each sync of both servers, in addition to the time that the real disk takes.',
  unit: 'ms; CPU seconds per 100,000 acknowledged messages; MiB',
  columns: crowd.columns,
  needsBuild: true,
  takesOthers: false,
  runs: 3,
  options: {
    sync: { default: '8', text: 'delay of each sync, in ms' },
    seconds: { default: '10', text: 'measured seconds of each run, after a warm-up of three seconds' },
  },
  async run(session) {
    const [syncMs, publishers] = [session.number('sync'), session.either(1_000, 50)];
    session.environment = slowSyncs(syncMs);
    const pair = await startedPair(session);
    const measure = async (): Promise<Sample> => {
      const sample = await published(session, pair, {
        ...{ publishers, subscribers: 1, topics: 'shared', rate: 5 * publishers },
        seconds: session.either(session.number('seconds'), 1),
        more: ['--warmup', session.either(3, 0)],
      });
      if ((sample.figures['ack p50'] ?? 0) < syncMs)
        throw new Error('the library does not delay the syncs of this Node');
      return sample;
    };
    await session.alternate([{ name: `pair: ${publishers} × 5/s, ${syncMs} ms for a sync`, measure }]);
  },
};
