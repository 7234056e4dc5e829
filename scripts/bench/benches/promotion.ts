/** Measures how long a second site needs to take over. */
import { join } from 'node:path';
import type { PairUnderTest } from '../../../test/support/processes/pair.ts';
import { ARCHIVE, lockstep, startedArchive, succeed } from '../archive-process.ts';
import type { Bench } from '../bench.ts';
import { startedPair, unstartedPair } from '../brokers.ts';
import { publishAll, subscribed, takeAll } from '../mqtt-load.ts';
import type { Sample } from '../report.ts';
import type { Session } from '../session.ts';

const MIB = 1024 * 1024;
const WAIT_MS = 600_000;

export const promotion: Bench = {
  name: 'promotion',
  question:
    'How long does a second site need from the start of `archive promote` until it delivers a message?',
  setup:
    'A pair queues 1 GiB in messages of 1 KiB after its base backup, so the promotion must apply them all. Both servers are then killed. The commands of the manual run one after the other: promote, restore, start the primary, force-active, and end the quarantine. The file is not copied, and nobody types. The secondary is not started.',
  unit: 'seconds',
  columns: { promote: 's', restore: 's', start: 's', all: 's' },
  needsBuild: true,
  takesOthers: false,
  runs: 5,
  options: {
    state: { default: '1024', text: 'MiB of queued messages' },
    size: { default: '1024', text: 'bytes of each message' },
  },
  async run(session) {
    const { pair, directory } = await lostSite(session);
    await session.alternate([{ name: 'unplanned', measure: () => takeOver(session, pair, directory) }]);
  },
};

async function lostSite(session: Session): Promise<Readonly<{ pair: PairUnderTest; directory: string }>> {
  const { pair, active } = await startedPair(session, [ARCHIVE]);
  const { directory, untilCurrent } = await startedArchive(session, pair);
  const [port, size] = [pair.ports[active].mqtt, session.number('size')];
  const count = Math.floor((session.either(session.number('state'), 20) * MIB) / size);
  session.progress('filling the queue');
  await subscribed(port, 'away', 'bulk');
  await publishAll(port, { topic: 'bulk', size, count, window: 1_000 }, () => undefined);
  await untilCurrent();
  await pair.end();
  return { pair, directory };
}

async function takeOver(session: Session, first: PairUnderTest, directory: string): Promise<Sample> {
  const { pair, end } = await unstartedPair(session);
  const file = join(pair.home, 'north.backup');
  const onArchive = (command: string, words: string, ...more: string[]): Promise<void> =>
    succeed(lockstep(first, 'archive', command, '--directory', directory, '--confirm', words, ...more));
  const seconds = async (work: () => Promise<unknown>): Promise<number> => {
    const began = performance.now();
    await work();
    return (performance.now() - began) / 1_000;
  };
  const promote = await seconds(() =>
    onArchive('promote', 'haprofile1 is off', '--output', file, '--why', 'bench'),
  );
  const restore = await seconds(() => succeed(pair.run('restore', 'primary', [file])));
  const start = await seconds(async () => {
    await pair.start('primary').line(/switched to WAITING/, 0, WAIT_MS);
    await succeed(
      pair.run('force-active', 'primary', ['--why', 'bench', '--end-quarantine'], 'secondary is off\n'),
    );
    await takeAll(pair.ports.primary.mqtt, { clientId: 'away', count: 1 }, () => undefined);
  });
  await end();
  await onArchive('unretire', 'the second site is off');
  return { figures: { promote, restore, start, all: promote + restore + start } };
}
