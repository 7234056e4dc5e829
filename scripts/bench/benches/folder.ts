/** Measures the effect on messages while a directory is copied to the other server. */
import { randomFillSync } from 'node:crypto';
import { mkdir, open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Bench } from '../bench.ts';
import { startedPair } from '../brokers.ts';
import { costOf, isLossless, startLoad } from '../load.ts';
import { watch } from '../processes.ts';
import type { Sample } from '../report.ts';
import { sleep } from '../session.ts';

const PUBLISHERS = 4;
/** More than are ever in flight, so that messages are sent on time even if the server is late. */
const WINDOW = 4_096;
const MIB = 1024 * 1024;
const FILE_BYTES = 16 * MIB;
const COPY_MS_MAX = 600_000;
/** The load never lasts this long. */
const LOAD_SECONDS_MAX = 3_600;

export const folder: Bench = {
  name: 'folder',
  question: 'How does copying a large directory to the other server affect messages?',
  setup:
    'A pair with one repository, 4 publishers with QoS 1 that send 1,000 messages of 256 B per second together, and 4 durable subscribers. The clock for a message starts when it is due. Copying: 1 GiB in files of 16 MiB, already on the same disk, is moved into the directory of the active server, and the load lasts until the standby has all of it. At rest: the same load with nothing to copy. The two take turns.',
  unit: 'ms, seconds, MB/s',
  columns: {
    rate: '1/s',
    'ack p50': 'ms',
    'ack p99': 'ms',
    'ack max': 'ms',
    'alike after': 's',
    speed: 'MB/s',
    lost: '',
  },
  needsBuild: true,
  takesOthers: false,
  runs: 5,
  options: {
    size: { default: '1024', text: 'MiB in the directory' },
    rate: { default: '1000', text: 'messages per second' },
    seconds: { default: '10', text: 'seconds of load at rest' },
  },
  async run(session) {
    const paths = { primary: join(session.directory, 'one'), secondary: join(session.directory, 'two') };
    const folders = (path: string): string => `repositories={ bulk: { path: "${path}" } }`;
    const { pair, active, endpoints, roles } = await startedPair(
      session,
      ['synchronisation.asideTime=0'],
      (fresh) => {
        fresh.serverSettings.primary.push(folders(paths.primary));
        fresh.serverSettings.secondary.push(folders(paths.secondary));
      },
    );
    const bytes = session.either(session.number('size'), 64) * MIB;
    const measured = async (act: () => Promise<number>): Promise<Sample> => {
      const traffic = startLoad(session, {
        endpoints,
        publishers: PUBLISHERS,
        subscribers: PUBLISHERS,
        window: WINDOW,
        seconds: LOAD_SECONDS_MAX,
        rate: session.number('rate'),
        more: ['--open'],
      });
      // The first second is not counted.
      await sleep(1_000);
      const cost = watch(await roles());
      const ms = await act();
      const processes = cost();
      const found = await traffic.finish();
      if (!isLossless(found)) process.exitCode = 1;
      return {
        figures: {
          rate: found.acksPerSec,
          'ack p50': found.ackMs.p50,
          'ack p99': found.ackMs.p99,
          'ack max': found.ackMs.max,
          'alike after': ms / 1000,
          speed: bytes / 1000 / ms,
          lost: found.lost,
        },
        processes: { ...processes, load: costOf(found) },
      };
    };
    const published = async (act: () => Promise<void>): Promise<number> => {
      const server = pair.server(active);
      const from = server.lines.length;
      const began = performance.now();
      await act();
      await pair.until(
        'a generation on both servers',
        async () => server.lines.slice(from).find((line) => line.includes('is on both servers')) ?? null,
        COPY_MS_MAX,
      );
      return performance.now() - began;
    };
    await session.alternate([
      {
        name: 'at rest',
        measure: () =>
          measured(async () => {
            await sleep(session.either(session.number('seconds'), 2) * 1000);
            return NaN;
          }),
      },
      {
        name: 'copying',
        measure: async () => {
          const [fresh, place] = [join(session.directory, 'fresh'), join(paths[active], 'bulk')];
          await filled(fresh, bytes);
          const sample = await measured(() => published(() => rename(fresh, place)));
          await published(() => rm(place, { recursive: true }));
          return sample;
        },
      },
    ]);
  },
};

/** Writes files with new content. They are on the disk when this fulfils. */
async function filled(directory: string, bytes: number): Promise<void> {
  await mkdir(directory);
  const content = randomFillSync(Buffer.alloc(FILE_BYTES));
  for (let file = 0; file * FILE_BYTES < bytes; file += 1) {
    content.writeUInt32LE(file);
    const handle = await open(join(directory, `${file}`), 'w');
    await handle.writeFile(content);
    await handle.sync();
    await handle.close();
  }
}
